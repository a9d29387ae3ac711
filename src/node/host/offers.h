/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A move, seen from the host. */
#ifndef GODWIT_NODE_OFFERS_H
#define GODWIT_NODE_OFFERS_H

#include <stdint.h>
#include "wire/wire.h"

struct helper;
struct node;
struct peer;

void offers_offer(struct node *n, struct peer *p, const struct wire_peer_offer *m);
void offers_job(struct node *n, const struct wire_peer_job *m);
void offers_cancel(struct node *n, struct peer *p, const struct wire_peer_cancel *m);
void offers_helper_hello(struct helper *h);
void offers_helper_prepared(struct helper *h, const struct wire_helper_prepared *m);
void offers_helper_status(struct helper *h);
/* What was promised to it is free again, even if no sample has seen it yet. */
void offers_guest_gone(const struct helper *h);
void offers_helper_lost(struct helper *h);
void offers_link(struct node *n, int fd, uint64_t link_id); /* takes fd over */
void offers_peer_lost(struct node *n, struct peer *p);
void offers_free(struct node *n);
unsigned offers_count(const struct node *n);

#endif
