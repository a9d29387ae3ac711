/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Answers to LINK_PING, and how long a silent home is waited for. */
#ifndef GODWIT_GUEST_HEARTBEAT_H
#define GODWIT_GUEST_HEARTBEAT_H

#include "agent.h"

struct heartbeat *heartbeat_new(void); /* NULL: out of memory */
void heartbeat_begin(struct agent *a); /* the link stands */
void heartbeat_forget(struct agent *a); /* in the agent of a child, which has a loop of its own */
uint64_t heartbeat_patience_ns(const struct agent *a);
/* The patience of a frozen guest: home is silent while it waits for the next host, and needs this one if that fails. */
uint64_t heartbeat_frozen_ns(const struct agent *a);
uint64_t heartbeat_deadline(const struct agent *a); /* of a wait for home that begins now */
/* That deadline, or a later one while home's daemon vouches for a shepherd that stands still. */
uint64_t heartbeat_prolong(struct agent *a, uint64_t deadline_ns);
int heartbeat_answer(struct agent *a, const uint8_t *body, size_t n) _must_check_; /* LINK_PING */
int heartbeat_set_patience(struct agent *a, const uint8_t *body, size_t n) _must_check_; /* LINK_PATIENCE */
int agent_tell_peak(struct agent *a) _must_check_; /* GUEST_PEAK, if that is news; goes with what is sent next */
int agent_tell_used(struct agent *a, uint64_t id) _must_check_; /* LINK_PONG; goes with what is sent next */

#endif
