/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Answers of home that cannot change. */
#ifndef GODWIT_GUEST_FIXED_H
#define GODWIT_GUEST_FIXED_H

#include "guest/core/agent.h"

/* One that a thread has got. */
struct fixed_answer {
	uint64_t args[6];
	int64_t ret;
	uint16_t nr, bytes;
	bool known;
	uint8_t segments[160]; /* of the REPLY: some thirty groups */
};

struct fixed_answers {
	struct fixed_answer v[8];
	unsigned next; /* to be replaced */
};

/* 1: the call is answered as it was before; 0: it is home's. */
int answers_call(struct guest_thread *g, const struct seccomp_notif *req) _must_check_;
/* Home has answered the call that the thread is in. */
void answers_replied(struct guest_thread *g, int64_t ret, const struct buf *segments);

#endif
