/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The way out for every REPLY of a thread. */
#ifndef GODWIT_HOME_REPLY_H
#define GODWIT_HOME_REPLY_H

#include "home/core/shepherd.h"

/* Sends an encoded answer, and polls briefly for the next call. */
[[nodiscard]] int call_send_answer(struct shepherd *s);
[[nodiscard]] int call_reply(struct shepherd *s, const struct wire_call *call, int64_t ret, struct wire_bytes segments);
[[nodiscard]] int call_answer(struct deputy *d, int64_t ret); /* Sends a REPLY without buffers. */
/* Queues what the host must know before any answer to a thread: semaphore words, and changes of what is lent. */
[[nodiscard]] int call_before_answer(struct shepherd *s, int64_t tid);

#endif
