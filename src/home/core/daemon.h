/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The connection to godwitd, and the orders that wait to be carried out. */
#ifndef GODWIT_HOME_DAEMON_H
#define GODWIT_HOME_DAEMON_H

#include "shepherd.h"

/* The places in which an order to move waits. */
enum order_place {
	ORDER_NEW, /* The order has just arrived. */
	ORDER_PUT_OFF, /* The order waits until the guest has all its memory, and its children have their helpers. */
	ORDER_PLACE__MAX
};

#define DAEMON_MESSAGE_MAX ((size_t)128 << 10)

struct orders {
	int helper; /* This is the connection to godwitd, or -1 while that is away. */
	struct loop_watch *watch;
	char home[65]; /* This is the name of this node. */
	struct buf waiting[ORDER_PLACE__MAX]; /* Each holds a HELPER_MOVE, or is empty. */
	uint64_t mig; /* This is the id of the move under way, or 0. */
	uint64_t started_ns;
};

struct orders *orders_new(void); /* Returns nullptr if memory is short. */
int orders_connection(const struct shepherd *s); /* Returns -1 while godwitd is away. */
bool orders_has(const struct shepherd *s, enum order_place which);
bool orders_want_host(const struct shepherd *s); /* Returns true if the postponed order is for another host. */
[[nodiscard]] int shepherd_say(struct shepherd *s, struct buf *b); /* Sends the message in b, and releases b. */
/* Works like shepherd_say() for figures and traces, which must not fill the connection to a stalled daemon. Returns
 * false if the message was dropped. */
bool shepherd_try_say(struct shepherd *s, struct buf *b);
void shepherd_say_speed(struct shepherd *s, uint32_t mib);
/* Reports for how long the link has been silent; 0 means that the silence is over. */
[[nodiscard]] int shepherd_say_silence(struct shepherd *s, uint64_t ns);
/* Returns false if godwitd cannot be told now. */
bool shepherd_say_writes_lost(struct shepherd *s, const char *sentence);
void shepherd_say_call(struct shepherd *s, const struct wire_call *call, uint64_t started_ns, int64_t ret,
		       struct wire_bytes answer); /* Sends a line for `godwit trace`. */

#endif
