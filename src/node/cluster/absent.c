/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See absent.h. Promise: the parts of a cluster that were apart for any time meet again, as each goes on dialling the
 * last addresses of the others. Must not: dial more than one in a second, or make a peer of one that does not answer.
 */
#include "absent.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "conns.h"
#include "members.h"
#include "node/core/node.h"
#include "peers.h"

#define ABSENT_MAX 256 /* the latest ones; one that answers tells of all others */
#define EVERY_NS (15 * NSEC_PER_SEC)

static void drop(struct absent **at)
{
	struct absent *a = *at;

	*at = a->next;
	free(a);
}

void absent_note(struct node *n, const char *name, const char *address, uint16_t port)
{
	struct absent *a = port && *address && config_name_ok(name) ? calloc(1, sizeof(*a)) : nullptr;
	unsigned kept = 1;

	if (!a)
		return;
	*a = (struct absent){.next = n->absent, .port = port};
	(void)snprintf(a->name, sizeof(a->name), "%s", name);
	(void)snprintf(a->address, sizeof(a->address), "%s", address);
	n->absent = a;
	for (struct absent **at = &a->next; *at;) {
		if (!strcmp((*at)->name, name) || ++kept > ABSENT_MAX)
			drop(at);
		else
			at = &(*at)->next;
	}
}

static struct absent **longest_untried(struct node *n)
{
	struct absent **best = &n->absent;

	for (struct absent **at = best; *at; at = &(*at)->next)
		if ((*at)->try_ns < (*best)->try_ns)
			best = at;
	return best;
}

void absent_second(struct node *n)
{
	struct absent **at = longest_untried(n), *a = *at;
	uint64_t now = clock_mono_ns();
	struct err e = {0};

	if (!a || now < a->try_ns)
		return;
	if (peer_find(n, a->name) || !members_known(n, a->name)) { /* it is back, or has left */
		drop(at);
		return;
	}
	a->try_ns = now + EVERY_NS;
	(void)!conn_dial(n, a->address, a->port, &e); /* its greeting makes it a peer */
}

void absent_free(struct node *n)
{
	while (n->absent)
		drop(&n->absent);
}
