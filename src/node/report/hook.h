/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The administrator's program for the end and the loss of processes; see hook.c. */
#ifndef GODWIT_NODE_HOOK_H
#define GODWIT_NODE_HOOK_H

#include <jansson.h>

struct hooks;
struct node;

struct hooks *hooks_open(struct node *n); /* nullptr: out of memory; the other functions accept that */
void hooks_close(struct hooks *k);
void hooks_go_on(struct hooks *k); /* with those that wait for the launcher */
void hooks_call(struct hooks *k, json_t *event); /* it stays the caller's; nothing happens when no program is named */

#endif
