/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Every call of the guest gets its result through these functions, wherever the result comes from. */
#ifndef GODWIT_GUEST_ANSWER_H
#define GODWIT_GUEST_ANSWER_H

#include "iovec.h"
#include "guest/core/threads.h"

/* A handler returns what it has done with a call. It may also return -errno, which ends the agent. */
enum {
	CALL_PASSES, /* The handler has done nothing. The call goes to the next handler, and in the end home. */
	CALL_ANSWERED,
	CALL_WAITS, /* The call is at home, is held, or will be restarted. */
};

/* A call writes these bytes into the guest's memory. */
struct answer_out {
	uint64_t to; /* This is an address, or an offset into `among`. */
	const void *data;
	size_t bytes;
	const struct places *among; /* If this is set, the data go into the buffers of a read. */
	bool segments; /* The data carry their own addresses, as in a REPLY. */
};

struct answer {
	int64_t ret;
	struct answer_out out;
	enum answer_source from;
};

/* Notes the call in which the thread waits. `may_be_lost` says that the host's kernel may lose the answer. */
void answer_expect(struct guest_thread *g, const struct seccomp_notif *req, bool may_be_lost);
/* Returns the id by which the kernel now knows the call that arrived as notification `id`. A suspend changes it. */
uint64_t answer_current_id(const struct agent *a, uint64_t id);
/* Completes the call that arrived as notification `id`. Returns CALL_PASSES if its memory cannot be written, in which
 * case the call still waits. */
[[nodiscard]] int answer_give(struct guest_process *proc, uint64_t id, const struct answer *x);
/* Only writes the memory. This serves results that come in parts, and windows that must open before the thread
 * continues. Returns 0, -EFAULT or -EPROTO. */
[[nodiscard]] int answer_write(struct guest_process *proc, struct answer_out out);

[[nodiscard]] static inline int answer_value(struct guest_process *proc, uint64_t id, int64_t ret)
{
	return answer_give(proc, id, &(struct answer){.ret = ret});
}

[[nodiscard]] static inline int answer_by_kernel(struct guest_process *proc, uint64_t id)
{
	return answer_give(proc, id, &(struct answer){.from = ANSWER_OF_KERNEL});
}

/* Reduces a handler's result to 0 or -errno. */
static inline int answer_error(int r)
{
	return r < 0 ? r : 0;
}

/* Holds the call for a loan. It is dispatched again when its phase is over. The guest already has `done` bytes of it.
 * Returns CALL_WAITS. */
int answer_later(struct guest_thread *g, enum call_phase phase, const struct seccomp_notif *req, uint64_t done);
/* Gives a thread that has just stopped the answer that an older kernel may have lost. Returns 0 or -errno. */
[[nodiscard]] int agent_answer_again(struct guest_thread *g);
/* Ends the call so that the thread stops and restarts it, perhaps on another node. */
[[nodiscard]] int agent_take_back(struct guest_thread *g, uint64_t id);
/* Ends the call in the same way, and waits until the thread has stopped. */
[[nodiscard]] int agent_take_out(struct guest_thread *g, uint64_t id);

/* Returns the restart code of a wait that the host's kernel was about to start. Returns 0 for any other call, which is
 * simply made again. */
int64_t agent_code_of_wait(const struct seccomp_notif *req);
/* Translates one kernel's restart code for another kernel. The first kernel's restart block is lost, but a handler that
 * runs before the restart must still end the call. */
int64_t agent_native_code(int64_t code);

#endif
