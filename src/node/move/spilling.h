/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Processes whose cold pages lie on other nodes, seen from their home: docs/network-ram.md. */
#ifndef GODWIT_NODE_SPILLING_H
#define GODWIT_NODE_SPILLING_H

#include <jansson.h>
#include "node/core/config.h"
#include "wire/wire.h"

#define SPILLED_IMAGE_BYTES (32ULL << 20) /* that a process which spills is taken to bring to its next host */

struct helper;
struct node;
struct tracked;

struct spilling { /* a shepherd's, as in HELPER_SPILL */
	uint64_t heard_ns; /* 0: its process does not spill */
	uint64_t absent, stored;
	uint64_t travelled, travelled_ns, per_s;
	struct wire_keeper_state *keepers; /* owned */
	size_t keepers_n;
	uint64_t not_before_ns; /* no keeper gets more earlier */
};

bool spilling_is_on(const struct tracked *t);
void spilling_heard(struct helper *h, const struct wire_helper_spill *m);
bool spilling_ends_keeper(struct tracked *t); /* it is to leave its host. False: it is no keeper */
void spilling_json(const struct tracked *t, json_t *to); /* adds `spill` */

#endif
