/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The one way by which a call of the guest gets its result, whoever has found it. */
#ifndef GODWIT_GUEST_ANSWER_H
#define GODWIT_GUEST_ANSWER_H

#include "iovec.h"
#include "threads.h"

/* What a handler has done with a call. It may also return -errno, which ends the agent. */
enum {
	CALL_PASSES, /* nothing: it is the next handler's, and in the end home's */
	CALL_ANSWERED,
	CALL_WAITS, /* it is at home, is held, or will be made again */
};

enum answer_source {
	ANSWER_OF_AGENT, /* a loan, the cache, a clock, or home's REPLY */
	ANSWER_OF_DIRECT_FILE,
	ANSWER_OF_KERNEL, /* the host's kernel makes the call, and has the result */
};

/* Bytes that a call writes into the guest's memory. */
struct answer_out {
	uint64_t to; /* an address */
	const void *data;
	size_t bytes;
	const struct places *among; /* not NULL: the buffers of a read, in which `to` is an offset */
	bool segments; /* the data say where they go, as in a REPLY */
};

struct answer {
	int64_t ret;
	struct answer_out out;
	enum answer_source from;
};

/* Notes the call that g waits in. may_be_lost: this kernel may lose its answer. */
void answer_expect(struct guest_thread *g, const struct seccomp_notif *req, bool may_be_lost);
/* Ends the call that came as notification `id`. CALL_PASSES: its memory cannot be written, and the call still waits. */
int answer_give(struct agent *a, uint64_t id, const struct answer *x) _must_check_;
/* The first half of that, for a result that comes in parts, or if a window must open before the thread goes on. 0,
 * -EFAULT or -EPROTO. */
int answer_write(struct agent *a, struct answer_out out) _must_check_;

static inline int _must_check_ answer_value(struct agent *a, uint64_t id, int64_t ret)
{
	return answer_give(a, id, &(struct answer){.ret = ret});
}

static inline int _must_check_ answer_by_kernel(struct agent *a, uint64_t id)
{
	return answer_give(a, id, &(struct answer){.from = ANSWER_OF_KERNEL});
}

/* For who returns 0 or -errno. */
static inline int answer_error(int r)
{
	return r < 0 ? r : 0;
}

/* The call stays unanswered, and is decided anew when its phase is over. done: bytes of it that the guest has. */
int answer_later(struct guest_thread *g, enum call_phase phase, const struct seccomp_notif *req, uint64_t done);
/* The thread has stopped: it gets the answer that an older kernel may have lost. -errno */
int agent_answer_again(struct guest_thread *g) _must_check_;
int agent_take_back(struct guest_thread *g, uint64_t id) _must_check_; /* the call is made again elsewhere */
/* Out of the call that the notification is about, to a stop. */
int agent_take_out(struct guest_thread *g, uint64_t id) _must_check_;
/* The restart code of a wait that the kernel here was about to begin; 0: another call, which is simply made again. */
int64_t agent_code_of_wait(const struct seccomp_notif *req);

#endif
