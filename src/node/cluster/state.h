/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What survives a restart. */
#ifndef GODWIT_NODE_STATE_H
#define GODWIT_NODE_STATE_H

#include "base/err.h"

struct node;

/* As the daemon's user. A file that was restored with another owner would count as missing, and be overwritten. */
[[nodiscard]] int state_check_readable(const struct node *n, struct err *e);
[[nodiscard]] int state_load(struct node *n, struct err *e); /* keys, node.json, peers.json */
[[nodiscard]] int state_save(const struct node *n, struct err *e); /* node.json */
void state_save_peers(const struct node *n); /* failures are logged; the file is a convenience */
void state_load_peers(struct node *n); /* after policy_new() */
void state_find_name(struct node *n); /* that of the configuration, else of the host */
void state_forget(struct node *n); /* name, address, port and settings are those of a node that was in no cluster */

#endif
