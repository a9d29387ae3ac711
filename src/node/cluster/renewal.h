/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A new key for this node. The old key vouches for the new one; when the others have heard that, the new one takes its
 * place, and withdraws the old one. Links have keys of their own, so no process notices.
 * Promise: whatever moment a crash chooses, the node has a key that counts.
 */
#ifndef GODWIT_NODE_RENEWAL_H
#define GODWIT_NODE_RENEWAL_H

struct node;
struct request;

void renewal_start(struct node *n, struct request *req); /* answers req within seconds */
void renewal_free(struct node *n);

#endif
