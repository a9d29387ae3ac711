/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A named semaphore (sem_open(3)) is a page that the guest may not touch. Each instruction that tries is made at home
 * (src/home/semaphores.c), and so is each wait and wake: calls.c.
 * Promise: such an instruction is made once, and behind all that the guest has written. Must not: let a thread go on,
 * begin a handler or give its image while home's answer is due.
 */
#include "semaphores.h"
#include "alone.h"
#include "calls.h"
#include "clock.h"
#include "files.h"
#include "link.h"
#include "memory.h"
#include "names.h"
#include "signal_loan.h"
#include "stops.h"
#include "threads.h"

#include <errno.h>
#include <sys/syscall.h>

#include "../base/clock.h"
#include "../wire/reasons.h"

#define LOST_MOST 64 /* swaps in a row; processes at home are quicker, and might win for ever */
#define ANSWER_NS (400 * NSEC_PER_USEC) /* a trip over a local network */

struct sysc_range semaphores_span(const struct agent *a)
{
	const struct image_maps *m = &a->b.target;
	struct sysc_range span = {0};

	for (size_t i = 0; i < m->n; i++) {
		if (m->v[i].flags & VMA_SEMAPHORE)
			span = (struct sysc_range){span.end ? span.start : m->v[i].start, m->v[i].end};
	}
	return span;
}

bool semaphores_have(const struct agent *a, uint64_t addr)
{
	const struct image_vma *v = maps_find(&a->b.target, addr);

	return v && (v->flags & VMA_SEMAPHORE);
}

static bool closes_one(const struct agent *a, unsigned nr, const uint64_t args[6])
{
	return nr == SYS_munmap && args[0] % IMAGE_PAGE == 0 && args[1] - 1 < IMAGE_PAGE && semaphores_have(a, args[0]);
}

bool semaphores_are_remapped(const struct agent *a, unsigned nr, const uint64_t args[6])
{
	const struct image_maps *m = &a->b.target;
	const struct image_vma *v = m->v + maps_above(m->v, m->n, sizeof(*v), args[0]);

	for (; v < m->v + m->n && sysc_touches(nr, args, &(struct sysc_range){v->start, v->end}); v++) {
		if (v->flags & VMA_SEMAPHORE)
			return !closes_one(a, nr, args);
	}
	return false;
}

void semaphores_note_call(struct agent *a, unsigned nr, const uint64_t args[6])
{
	if (closes_one(a, nr, args) && maps_remove(&a->b.target, args[0], args[0] + IMAGE_PAGE) < 0)
		agent_end(a, 1, "out of memory");
}

/* As before a call. 1: only home can keep the order. */
static int settle(struct agent *a)
{
	int r = alone_tell(a);

	scans_close_window(a);
	if (r == 0)
		r = files_settle(a, SYS_futex, (const uint64_t[6]){UINT64_MAX});
	if (r == 0)
		r = names_flush(a);
	return r != 0 ? r : signal_loan_end(a);
}

static int ask_home(struct guest_thread *g)
{
	const struct access *x = &g->access;
	struct agent *a = g->a;
	struct wire_semaphore_access m = {.tid = g->image->tid,
					  .op = (uint8_t)x->op,
					  .bytes = (uint8_t)x->bytes,
					  .addr = x->addr,
					  .operand = x->operand,
					  .expected = x->expected};
	int r = wire_semaphore_access_encode(&m, link_out(a->link));

	g->phase = THREAD_ACCESSES;
	loop_expect(a->loop, ANSWER_NS);
	return r < 0 ? r : agent_send(a);
}

static bool decode_fault(struct guest_thread *g)
{
	uint8_t code[ACCESS_CODE_BYTES];
	struct user_regs_struct regs;

	return tracee_get_regs(&g->t, &regs) == 0 && agent_mem_read(g->a, REG_IP(&regs), code, sizeof(code)) == 0 &&
	       access_decode(code, &regs, &g->access) && g->access.addr == (uintptr_t)g->t.info.si_addr &&
	       g->access.addr % g->access.bytes == 0;
}

int semaphore_fault(struct guest_thread *g)
{
	struct agent *a = g->a;
	int r;

	if (g->t.stop != TRACEE_SIGNAL || g->t.sig != SIGSEGV || g->t.info.si_code != SEGV_ACCERR ||
	    !semaphores_have(a, (uintptr_t)g->t.info.si_addr))
		return 0;
	r = !a->home_asked && g->swaps_lost < LOST_MOST && decode_fault(g) ? settle(a) : 1;
	if (r == 0) {
		r = ask_home(g);
	} else if (r > 0) {
		g->swaps_lost = 0;
		r = agent_bring_home(a, g, REASON_SHARED_MEMORY, 0, "it uses a semaphore in a way that needs home");
	}
	return r < 0 ? r : 1;
}

static int complete_access(struct guest_thread *g, uint64_t old)
{
	struct user_regs_struct regs;
	int r = tracee_get_regs(&g->t, &regs);

	if (r < 0)
		return r;
	if (g->access.op == ACCESS_SWAP)
		g->swaps_lost = access_has_failed(&g->access, old) ? g->swaps_lost + 1 : 0;
	access_complete(&g->access, old, &regs);
	return tracee_set_regs(&g->t, &regs);
}

int semaphore_accessed(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_semaphore_accessed m;
	struct guest_thread *g = wire_semaphore_accessed_decode(&m, body, n) < 0 ? NULL : thread_of_tid(a, m.tid);
	int r;

	if (!g || g->phase != THREAD_ACCESSES)
		return -EPROTO;
	loop_arrived(a->loop, 0);
	agent_clock_heard(a, m.home_mono_ns);
	r = m.made ? complete_access(g, m.old) : 0;
	if (r < 0 && r != -ESRCH) /* else its end follows */
		return r;
	g->phase = THREAD_GOES;
	g->t.stop = TRACEE_EVENT; /* the fault is over, or comes again */
	agent_note_stop(g);
	return files_end_pipes(a);
}
