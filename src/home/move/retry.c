/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A coming home that failed is tried again.
 * Promise: a signal that is held, and a guest that waits for home, are never forgotten: the pauses between the tries
 * grow, and after a minute it is decided. Then a guest that can go on without home stays where it is, and one that
 * cannot is ended by SIGKILL, with a sentence in the log. Must not: repeat what godwitd has ordered; its giver was told
 * that it failed.
 *
 * Between two tries the guest runs. While a signal is held the deputy stands still, so that no second one can take its
 * place, and the guest waits for the next try, at the latest in its next call: the kernel would have delivered the
 * signal before it.
 *
 * A move home may fail for lack of memory, a deputy in an uninterruptible call, an unreadable mapped file, a limit on
 * memory, vm.max_map_count, a closed memfd with F_SEAL_FUTURE_WRITE, or a mapping that noexec or a security module
 * forbids to execute.
 */
#include "retry.h"
#include "home/core/deputy.h"
#include "home/core/fate.h"
#include "home/core/home_request.h"
#include "home/memory/leases.h"

#include "base/clock.h"
#include "base/fault.h"
#include "base/log.h"
#include "wire/reasons.h"

#define FIRST_NS (100 * NSEC_PER_MSEC)
#define PAUSE_MAX_NS (5 * NSEC_PER_SEC)
#define THAW_POLL_NS (500 * NSEC_PER_MSEC)
#define LIMIT_NS (60 * NSEC_PER_SEC)

static void on_pause_end(void *arg)
{
	struct shepherd *s = arg;

	s->retry->timer = nullptr; /* home is possible again: step.c */
}

static void begin_pause(struct shepherd *s, uint64_t ns)
{
	s->retry->timer = loop_add_timer(s->loop, clock_mono_ns() + ns, on_pause_end, s);
	if (!s->retry->timer)
		(void)deputy_lost(s, "out of memory");
}

/* A guest whose host or home wants it away can go on as well; one that needs home itself cannot. A host that remains
 * short of memory asks again, and its kernel has the last word. */
static bool can_stay(const struct shepherd *s)
{
	unsigned reason = s->request->reason;

	return !threads_signal_held(s) &&
	       (s->request->optional || shepherd_on_disk(s) || reason == REASON_EVICTED || reason == REASON_LEAVING ||
		reason == REASON_HOST_MEMORY || reason == REASON_LIMIT);
}

void retry_cancel_request(struct shepherd *s)
{
	shepherd_cancel_home(s);
	leases_broken(s); /* the kernel tells of a writer only once, perhaps while that wish stood */
}

void retry_drop_signal(struct shepherd *s)
{
	if (s->request->reason == REASON_SIGNAL)
		retry_cancel_request(s);
}

static int give_up(struct shepherd *s, const struct err *why)
{
	char text[ERR_TEXT_MAX + 40];

	retry_forget(s);
	if (!can_stay(s)) {
		(void)snprintf(text, sizeof(text), "it cannot be taken home: %s", why->text);
		return deputy_lost(s, text);
	}
	log_warn("process %d stays on %s, although %s: %s", s->pid, s->host, reason_sentence(s->request->reason),
		 why->text);
	retry_cancel_request(s);
	return 0;
}

int retry_later(struct shepherd *s, const struct err *why)
{
	uint64_t now = clock_mono_ns(), pause = FIRST_NS << (s->retry->failed < 16 ? s->retry->failed : 16);

	loop_remove(s->retry->timer);
	s->retry->timer = nullptr;
	if (!s->request->pending)
		return 0;
	if (!s->retry->since_ns)
		s->retry->since_ns = now;
	s->retry->failed++;
	if (now - s->retry->since_ns > LIMIT_NS || fault_point(FAULT_SHEP_AGAIN) < 0)
		return give_up(s, why);
	begin_pause(s, pause < PAUSE_MAX_NS ? pause : PAUSE_MAX_NS);
	return 0;
}

void retry_after_thaw(struct shepherd *s)
{
	retry_forget(s);
	if (s->request->pending)
		begin_pause(s, THAW_POLL_NS);
}
