/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Shepherds that were stopped together with their processes. */
#ifndef GODWIT_NODE_STOPPED_H
#define GODWIT_NODE_STOPPED_H

struct node;

void stopped_second(struct node *n);

#endif
