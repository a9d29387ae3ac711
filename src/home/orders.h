/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The conversation with godwitd. */
#ifndef GODWIT_HOME_ORDERS_H
#define GODWIT_HOME_ORDERS_H

#include "home/core/shepherd.h"

/* Where an order to move waits. */
enum order_place {
	ORDER_NEW, /* it has just come */
	ORDER_PUT_OFF, /* until the guest has all its memory, and its children their helpers */
	ORDER_PLACE__MAX
};

enum order_result { ORDER_IS_TAKEN, ORDER_IS_FOR_HOME /* the process is to come home now */ };

struct orders *orders_new(void); /* NULL: out of memory */
void orders_forget(struct shepherd *s); /* in the shepherd of a child: they are its maker's */
void shepherd_connect_helper(void *arg);
/* This is our connection to godwitd; owned. link_id: of the only link of a process that was born away, else 0. */
int shepherd_greet(struct shepherd *s, int helper, uint64_t link_id) _must_check_;
int orders_connection(const struct shepherd *s); /* -1 while godwitd is away */
bool orders_may_precopy(const struct shepherd *s);
bool orders_has(const struct shepherd *s, enum order_place which);
enum order_result orders_carry_out(struct shepherd *s, enum order_place which);
bool orders_want_host(const struct shepherd *s); /* the one that is put off is for another host */
int shepherd_say(struct shepherd *s, struct buf *b) _must_check_; /* sends and releases b */
/* The same for figures and traces. They must not fill the connection of a daemon that is stalled. */
bool shepherd_say_if_room(struct shepherd *s, struct buf *b);
int orders_refuse_frozen(const struct shepherd *s, struct err *e) _must_check_; /* a move home */
void shepherd_say_moved(struct shepherd *s, const struct err *e, uint64_t freeze_ns);
void shepherd_say_status(struct shepherd *s);
void shepherd_say_speed(struct shepherd *s, uint32_t mib);
bool shepherd_say_writes_lost(struct shepherd *s, const char *sentence); /* false: godwitd cannot be told now */
int shepherd_say_silence(struct shepherd *s, uint64_t ns) _must_check_; /* of the link; 0: it is over */
void shepherd_say_call(struct shepherd *s, const struct wire_call *call, uint64_t begun_ns, int64_t ret,
		       struct wire_bytes answer); /* to the trace */
[[noreturn]] void shepherd_end(struct shepherd *s, enum helper_end how, unsigned reason, const char *fmt, ...)
    _printf_(4, 5);

#endif
