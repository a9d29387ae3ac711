/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The link to home, and how long the agent waits for a silent home. */
#ifndef GODWIT_GUEST_LINK_H
#define GODWIT_GUEST_LINK_H

#include "agent.h"

/* The link does not know what a message means, so it calls its reader. messages.c has the only one. */
struct link_reader {
	/* The event loop has found the link readable. */
	void (*readable)(struct agent *a);
	/* This message has arrived during agent_await_page(). Its handler must not wait for a page. */
	void (*message_while_waiting)(struct agent *a, const struct wire_header *h, const uint8_t *body);
	/* A wait outside the event loop has lasted another half second. The function must not use the link. */
	void (*still_waiting)(struct agent *a);
};

/* Returns null if memory is short. */
struct link_end *agent_link_new(const struct link_reader *reader);
/* Drops the maker's link in the agent of a child. */
void agent_link_forget(struct agent *a);
/* Makes the TLS handshake on `fd`, which is consumed, and watches the link. */
[[nodiscard]] int agent_link_start(struct agent *a, int fd, struct err *e);
/* From now on, the link continues on a new connection when one fails. */
[[nodiscard]] int agent_link_last(struct agent *a);

/* Flushes link_out(). Always returns 0, as a lost link ends the agent. */
int agent_send(struct agent *a);
/* Receives a message into *h and *body, which stay valid until the next one. Returns 0 if none has arrived. With a
 * deadline of 0, the function does not wait. */
[[nodiscard]] int agent_receive(struct agent *a, uint64_t deadline_ns, struct wire_header *h, const uint8_t **body);
/* Waits until the next reply with pages has been handled. Most other messages are queued for the event loop. */
void agent_await_page(struct agent *a);

/* Sets and returns how long home may be silent: the setting `patience`. */
void agent_link_set_timeout(struct agent *a, uint64_t ns);
uint64_t agent_link_timeout_ns(const struct agent *a);
/* Returns the timeout of a frozen guest, which is at least five minutes. Home is silent while it waits for the next
 * host, and needs this one if that host fails. */
uint64_t agent_link_frozen_timeout_ns(const struct agent *a);
/* Returns whichever of the two timeouts applies in the agent's state. */
uint64_t agent_link_current_timeout_ns(const struct agent *a);
/* Returns the deadline, or a later one while home's daemon vouches for a stalled shepherd. */
uint64_t agent_link_extend(struct agent *a, uint64_t deadline_ns);

#endif
