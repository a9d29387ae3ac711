/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Describes processes and nodes as the control interface lists them. The caller owns each result. */
#ifndef GODWIT_NODE_ROWS_H
#define GODWIT_NODE_ROWS_H

#include <jansson.h>

struct helper;
struct node;
struct tracked;

/* These two return a row of the method Processes. */
json_t *row_of_process(const struct node *n, struct tracked *t);
json_t *row_of_guest(const struct node *n, const struct helper *h);
/* Returns what the process has used lately. */
json_t *row_usage(const struct node *n, const struct tracked *t);
/* Returns the constant "home", "away" or "frozen". */
const char *row_place_state(const struct tracked *t);
/* Returns the list of the method Nodes. */
json_t *rows_of_nodes(struct node *n);

#endif
