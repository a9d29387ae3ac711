/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What is wrong with this node. */
#ifndef GODWIT_NODE_DOCTOR_H
#define GODWIT_NODE_DOCTOR_H

#include <jansson.h>
#include <stdint.h>
#include "base/err.h"

struct node;
struct peer;
struct request;
struct wire_peer_refuse;

void doctor_start(struct request *req);
/* PEER_ACCEPT and PEER_REFUSE. False: it answers another offer. */
bool doctor_accepted(struct peer *p, uint64_t mig);
bool doctor_refused(struct peer *p, const struct wire_peer_refuse *w);
void doctor_probe(struct node *n, json_t *list); /* appends what the probes of this machine find */

#endif
