/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A shared object that has stayed at home, such as a named semaphore, is memory that the guest may not touch. Each
 * instruction that tries is made at home (src/home/memory/shared_objects.c), and so is each wait and wake: dispatch.c.
 * An instruction that instruction.h does not know brings the guest home, as does a call with a buffer there.
 * Home's answers bring the words of some semaphores, and one of them serves the loads that follow at once
 * (core/epoch.h). Promise: such an instruction is made once, and behind all that the guest has written. Must not: let
 * a thread go on, begin a handler or give its image while home's answer is due.
 *
 * A sem_wait() or sem_post() takes two trips, or one right after another trip. A wait that sleeps takes two more, and a
 * post that wakes one more. Futex calls and changes of mappings anywhere in shared_objects_span() go to the agent. The
 * futex2 calls bring a guest home that has any such object.
 */
#include "shared_objects.h"
#include "instruction.h"
#include "guest/core/bring_home.h"
#include "guest/core/epoch.h"
#include "guest/core/link.h"
#include "guest/core/stats.h"
#include "guest/core/threads.h"
#include "guest/forward/forward.h"
#include "guest/loan/loans.h"
#include "guest/memory/access.h"
#include "guest/memory/exclusive_shm.h"
#include "guest/memory/mappings.h"
#include "guest/memory/postcopy.h"
#include "guest/time/clock.h"

#include <errno.h>
#include <limits.h>
#include <linux/futex.h>
#include <stdlib.h>
#include <sys/syscall.h>

#include "base/clock.h"
#include "wire/reasons.h"

/* After this many failed swaps in a row, the guest goes home. Processes there are quicker, and might win forever. */
#define LOST_MOST 64
/* The fault and the switches take this long, and no clock of the agent sees them. */
#define STOP_NS (25 * NSEC_PER_USEC)
#define NEXT_NS (100 * NSEC_PER_USEC) /* The agent polls this long for the next access, as one seldom comes alone. */

struct shared_objects {
	struct wire_semaphore_word v[WIRE_SEMAPHORE_WORDS_SEMAPHORES_MAX];
	size_t n;
	struct stamp stamp;
};

struct shared_objects *shared_objects_new(void)
{
	return calloc(1, sizeof(struct shared_objects));
}

struct sysc_range shared_objects_span(const struct agent *a)
{
	const struct image_maps *m = &a->b.target;
	struct sysc_range span = {0};

	for (size_t i = 0; i < m->n; i++) {
		if (m->v[i].flags & VMA_AT_HOME)
			span = (struct sysc_range){span.end ? span.start : m->v[i].start, m->v[i].end};
	}
	return span;
}

static bool closes_one(const struct agent *a, unsigned nr, const uint64_t args[6])
{
	const struct image_vma *v = nr == SYS_munmap ? maps_find(&a->b.target, args[0]) : nullptr;

	return v && (v->flags & VMA_AT_HOME) && args[0] == v->start && v->end - v->start - args[1] < IMAGE_PAGE;
}

bool shared_objects_are_touched(const struct agent *a, unsigned nr, const uint64_t args[6])
{
	const struct image_maps *m = &a->b.target;
	const struct image_vma *v = m->v + maps_above(m->v, m->n, sizeof(*v), args[0]);

	if (sysc_is(nr, args) == SYSC_IS_FUTEX2)
		return shared_objects_span(a).end;
	for (; v < m->v + m->n && sysc_touches(nr, args, &(struct sysc_range){v->start, v->end}); v++) {
		if (v->flags & VMA_AT_HOME)
			return !closes_one(a, nr, args);
	}
	return false;
}

void shared_objects_note_call(struct agent *a, unsigned nr, const uint64_t args[6])
{
	struct image_maps *m = &a->b.target;

	if (closes_one(a, nr, args)) /* The object stays listed for a while, like any file that is unmapped. */
		m->v[maps_above(m->v, m->n, sizeof(*m->v), args[0])].flags &= ~(uint32_t)VMA_AT_HOME;
}

/* Brings home up to date, as before a call. Returns 1 if only home can keep the order. */
static int settle(struct agent *a)
{
	int r = exclusive_shm_tell(a);

	return r != 0 ? r : loans_before_trip(a, nullptr);
}

static int ask_home(struct guest_thread *g)
{
	const struct access *x = &g->access;
	struct agent *a = g->a;
	struct wire_object_access m = {.tid = g->image->tid,
				       .op = (uint8_t)x->op,
				       .bytes = (uint8_t)x->bytes,
				       .addr = x->addr,
				       .operand = x->operand,
				       .expected = x->expected};
	int r = wire_object_access_encode(&m, link_out(a->link));

	agent_note_question(g);
	g->phase = THREAD_REMOTE_ACCESS;
	g->access_ns = clock_mono_ns();
	loop_expect(a->loop, AGENT_REPLY_NS);
	return r < 0 ? r : agent_send(a);
}

/* No kernel would release a robust mutex for a guest that dies. The C library lists the mutex as pending before it
 * touches it. */
static bool uses_robust_mutex(struct guest_thread *g)
{
	struct robust_list_head head;
	void *list = nullptr;
	size_t len;

	if (syscall(SYS_get_robust_list, g->t.pid, &list, &len) < 0)
		return true;
	return list && (agent_mem_read(g->proc, (uintptr_t)list, &head, sizeof(head)) < 0 ||
			mappings_is_shared_object(g->proc, (uintptr_t)head.list_op_pending));
}

static bool home_can_make(struct guest_thread *g)
{
	const struct access *x = &g->access;

	return x->addr == (uintptr_t)g->t.info.si_addr && x->addr % x->bytes == 0 &&
	       (x->op == ACCESS_LOAD || !uses_robust_mutex(g));
}

/* Resumes the thread. Its instruction is either complete, or faults again. */
static void go_on(struct guest_thread *g)
{
	g->phase = THREAD_NORMAL;
	g->t.stop = TRACEE_EVENT;
	agent_note_stop(g);
	stats_waited(g->a, STOP_NS);
	loop_expect(g->a->loop, NEXT_NS);
}

/* A value might show the guest that a signal has been sent, and that signal stays pending while signals are lent. */
static bool words_hold(const struct agent *a)
{
	const struct shared_objects *told = a->objects;

	return epoch_holds(a->epoch, &told->stamp, EPOCH_FOR_SEMAPHORES, clock_mono_ns(), false) && !loans_signals(a);
}

/* Home has read each semaphore at a different moment, and all its other answers are older. So only one stays valid. */
static bool load_here(struct agent *a, const struct access *x, uint64_t *ret)
{
	struct shared_objects *told = a->objects;
	const struct wire_semaphore_word *w = told->v;
	uint64_t word;

	while (w < told->v + told->n && x->addr - w->addr >= 2 * sizeof(w->first))
		w++;
	if (x->op != ACCESS_LOAD || w == told->v + told->n || !words_hold(a))
		return false;
	word = x->addr - w->addr < sizeof(word) ? w->first : w->second;
	*ret = word >> x->addr % sizeof(word) * CHAR_BIT;
	told->v[0] = *w;
	told->n = 1;
	epoch_renew(a->epoch, &told->stamp);
	return true;
}

static int leave_to_home(struct guest_thread *g)
{
	g->swaps_lost = 0;
	return agent_bring_home(g->a, g, REASON_SHARED_MEMORY, 0, "it uses shared memory in a way that needs home");
}

static int make_access(struct guest_thread *g)
{
	struct agent *a = g->a;
	uint64_t word;
	int r = loans_event(a, LOANS_CALL);

	if (r < 0)
		return r;
	if (a->home_asked || g->swaps_lost >= LOST_MOST || !instruction_decode(g) || !home_can_make(g))
		return leave_to_home(g);
	if (load_here(a, &g->access, &word)) {
		go_on(g);
		return instruction_complete(g, word);
	}
	r = settle(a);
	return r < 0 ? r : r > 0 ? leave_to_home(g) : ask_home(g);
}

int object_fault(struct guest_thread *g)
{
	int r;

	if (g->t.stop != TRACEE_SIGNAL || g->t.sig != SIGSEGV || g->t.info.si_code != SEGV_ACCERR ||
	    !mappings_is_shared_object(g->proc, (uintptr_t)g->t.info.si_addr))
		return 0;
	loop_arrived(g->a->loop, 0);
	r = make_access(g);
	return r < 0 ? r : 1;
}

int object_accessed(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_object_accessed m;
	struct guest_thread *g = wire_object_accessed_decode(&m, body, n) < 0 ? nullptr
									      : thread_of_tid(&a->guest, m.tid);
	int r;

	if (!g || g->phase != THREAD_REMOTE_ACCESS)
		return -EPROTO;
	loop_arrived(a->loop, 0);
	agent_clock_heard(a, m.home_mono_ns);
	stats_trip(a, clock_mono_ns() - g->access_ns, a->postcopy->watch);
	if (m.made && g->access.op == ACCESS_SWAP)
		g->swaps_lost = access_has_failed(&g->access, m.old) ? g->swaps_lost + 1 : 0;
	go_on(g);
	r = m.made ? instruction_complete(g, m.old) : 0;
	return r < 0 ? r : loans_event(a, LOANS_SIGNAL);
}

int semaphore_words(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_semaphore_words m;
	const struct guest_thread *g = wire_semaphore_words_decode(&m, body, n) < 0 ? nullptr
										    : thread_of_tid(&a->guest, m.tid);
	struct shared_objects *told = a->objects;

	if (!g)
		return -EPROTO;
	for (told->n = 0; told->n < ARRAY_SIZE(told->v) && wire_semaphore_word_next(&m.semaphores, &told->v[told->n]);)
		told->n++;
	told->stamp = epoch_stamp(a->epoch, g->effects, clock_mono_ns());
	return 0;
}
