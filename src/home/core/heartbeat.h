/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The rhythm of LINK_PING, and how long a silent host is waited for. */
#ifndef GODWIT_HOME_HEARTBEAT_H
#define GODWIT_HOME_HEARTBEAT_H

#include "shepherd.h"

struct heartbeat *heartbeat_new(void); /* NULL: out of memory */
void heartbeat_wait_for_thaws(struct shepherd *s); /* no wait for a frozen deputy times out from now on */
void heartbeat_begin(struct shepherd *s); /* the process has its first link */
void heartbeat_soon(struct shepherd *s); /* there is news: the next LINK_PING is due in a second at most */
uint64_t heartbeat_at_once(struct shepherd *s); /* the next LINK_PING is due now; returns its id */
void heartbeat_end(struct shepherd *s); /* it has no host any more */
void heartbeat_forget(struct shepherd *s); /* in a child that has a loop of its own */
int heartbeat_answered(struct shepherd *s, const uint8_t *body, size_t n) _must_check_; /* LINK_PONG */
int heartbeat_configure(struct shepherd *s, const struct wire_helper_settings *m) _must_check_;
/* LINK_PATIENCE goes with the next message. -errno */
int heartbeat_say_patience(struct shepherd *s, struct link *to);
/* We wait for the host outside of the loop, which is no standstill of ours. */
void heartbeat_awaits_host(struct shepherd *s, uint64_t since_ns);
void heartbeat_heard_nothing(struct shepherd *s, uint64_t since_ns); /* in such a wait for a message */
void heartbeat_heard(struct shepherd *s); /* a message has come from the host */
void heartbeat_blame_home(struct shepherd *s); /* the link is lost: ends the process if our own silence explains that */
uint64_t heartbeat_patience_ns(const struct shepherd *s);
uint64_t heartbeat_wait_ns(const struct shepherd *s); /* the same, or less while its checkpoint holds */
[[noreturn]] void heartbeat_give_up(struct shepherd *s); /* the host was silent for that long */
void shepherd_clocks(uint64_t *mono, uint64_t *real, uint64_t *boot);

#endif
