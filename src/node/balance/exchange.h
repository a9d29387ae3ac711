/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A process that streams on a host changes places with one that only computes at home. */
#ifndef GODWIT_NODE_EXCHANGE_H
#define GODWIT_NODE_EXCHANGE_H

struct node;

void exchange_second(struct node *n); /* after the policy's own decisions */

#endif
