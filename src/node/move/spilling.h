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

bool spilling_is_on(const struct tracked *t);
void spilling_heard(struct helper *h, const struct wire_helper_spill *m);
bool spilling_ends_keeper(struct tracked *t); /* it is to leave its host. False: it is no keeper */
void spilling_json(const struct tracked *t, json_t *to); /* adds `spill` */

#endif
