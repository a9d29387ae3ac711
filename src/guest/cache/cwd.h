/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The path of the working directory. */
#ifndef GODWIT_GUEST_CWD_H
#define GODWIT_GUEST_CWD_H

#include <limits.h>

#include "guest/core/threads.h"

#include "syscalls/question.h"

struct cwd {
	char answered[PATH_MAX]; /* by the deputy; empty: not since the guest has changed it */
	char told[PATH_MAX]; /* by the shepherd, */
	uint64_t told_seq; /* after this call */
};

int cwd_told(struct cwd *c, const uint8_t *body, size_t n) _must_check_;
void cwd_replied(struct cwd *c, const struct agent_call *call, int64_t ret, const struct buf *answer); /* any call */
/* While home's word after the call `seq` holds. False: home knows. */
bool cwd_serve(struct agent *a, const struct cwd *c, uint64_t seq, const struct sysc_question *q, int64_t *ret);

#endif
