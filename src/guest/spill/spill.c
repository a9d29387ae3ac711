/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Pages leave in rounds. The guest is frozen as for a move, so no page is written between its copy and its removal:
 *
 *   over budget: BRING_HOME -> FREEZE_SPILL -> SPILL_PAGES..., IMAGE_END -> SPILL_KEPT: MADV_DONTNEED -> RESUME
 *
 * A clock hand sweeps the addresses, which approximates first in, first out. Accesses are not tracked.
 * Promise: a page is dropped only when the store has it. Must not: spill what the kernel uses without waiting for it:
 * stacks, futex words, restartable sequences and robust lists.
 */
#include "spill.h"
#include "guest/core/family.h"
#include "guest/core/link.h"
#include "guest/core/threads.h"
#include "guest/memory/access.h"

#include <errno.h>
#include <linux/userfaultfd.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/syscall.h>

#include "base/clock.h"
#include "base/file.h"
#include "image/pages.h"
#include "wire/reasons.h"

#define BLOCK FORECAST_BLOCK /* The store has slots of this size. */
#define BATCH_PART 16 /* A round ends this fraction below the budget, within the next two limits. */
#define BATCH_LEAST (2ULL << 20)
#define BATCH_MOST (256ULL << 20)
#define SHORT_PART 8 /* This fraction of the guest is spilled when the host runs short. */
#define STACK_MOST (16ULL << 20) /* A larger mapping with a stack pointer in it is a heap, as in Go. */
#define FASTEST (2ULL << 30) /* A guest fills at most this many bytes in a second. */
#define SAMPLE_MIN_NS (2 * NSEC_PER_MSEC)
#define PARTS_AT_ONCE 1024

struct agent_spill *spill_new(void)
{
	struct agent_spill *s = malloc(sizeof(*s));

	if (s)
		*s = (struct agent_spill){.uffd = -1, .budget = UINT64_MAX};
	return s;
}

/* A userfaultfd belongs to one address space, so a child can only spill on its next host. */
void spill_after_fork(struct agent *a)
{
	struct agent_spill *s = a->spill;

	cleanup_closep(&s->uffd);
	*s = (struct agent_spill){
	    .uffd = -1, .budget = UINT64_MAX, .of_maker = a->family->shares && a->postcopy->missing.n};
}

/* ---- the budget -------------------------------------------------------------------------------------------------- */

static uint64_t resident_bytes(struct agent *a)
{
	char text[200], *pages;

	if (file_read_small(proc_path(main_tracee(a)->pid, "statm"), text, sizeof(text)) <= 0)
		return 0;
	(void)strtoull(text, &pages, 10);
	return strtoull(pages, nullptr, 10) * IMAGE_PAGE;
}

static void sample_size(void *arg)
{
	struct agent *a = arg;
	struct agent_spill *s = a->spill;
	uint64_t bytes = resident_bytes(a), headroom = MIN(s->budget - MIN(s->budget, bytes), FASTEST);

	s->sampler = nullptr;
	s->headroom = headroom;
	if (bytes > s->budget && a->state == AGENT_RUNNING && !a->freeze && !a->home_asked)
		a->evicted = REASON_HOST_MEMORY;
	if (s->budget != UINT64_MAX)
		s->sampler = loop_add_timer(
		    a->loop, clock_mono_ns() + MAX(headroom * NSEC_PER_SEC / FASTEST, SAMPLE_MIN_NS), sample_size, a);
}

static void sample_soon(struct agent *a)
{
	loop_remove(a->spill->sampler);
	a->spill->sampler = loop_add_timer(a->loop, clock_mono_ns() + SAMPLE_MIN_NS, sample_size, a);
}

int spill_budget_told(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_helper_budget m;
	int r = wire_helper_budget_decode(&m, body, n);

	if (r == 0 && a->postcopy->spills) {
		a->spill->budget = m.bytes;
		sample_soon(a);
	}
	return r;
}

void spill_host_is_short(struct agent *a)
{
	uint64_t bytes = resident_bytes(a);

	if (a->postcopy->watch && !a->postcopy->spills) /* The guest will soon have its full size. */
		bytes = MAX(bytes, a->b.head.bytes);
	a->spill->budget = MIN(a->spill->budget, bytes - bytes / SHORT_PART);
}

/* Pages may arrive in a stream during which no timer runs. */
void spill_note_installed(struct agent *a, uint64_t bytes)
{
	struct agent_spill *s = a->spill;

	s->short_until = 0;
	s->headroom -= MIN(s->headroom, bytes);
	if (s->headroom || s->budget == UINT64_MAX)
		return;
	loop_remove(s->sampler);
	sample_size(a);
}

bool spill_handle_shortage(struct agent *a)
{
	agent_interrupt_all(a);
	spill_host_is_short(a);
	a->evicted = REASON_HOST_MEMORY;
	return agent_wait_for_memory(&a->spill->short_until);
}

/* Returns the size of the absent parts that overlap the range. */
static uint64_t absent_bytes(const struct missing *m, uint64_t addr, uint64_t n)
{
	uint64_t sum = 0;

	for (const struct missing_part *p = missing_from(m, addr);
	     p && p < m->v + m->n && p->start - MIN(p->start, addr) < n; p++)
		sum += p->end - p->start;
	return sum;
}

bool spill_fits_budget(struct agent *a, uint64_t addr, uint64_t n)
{
	uint64_t bytes = a->postcopy->spills ? absent_bytes(&a->postcopy->missing, addr, n) : 0;

	return !bytes || (a->spill->budget != UINT64_MAX && resident_bytes(a) + bytes <= a->spill->budget) ||
	       bytes <= BATCH_LEAST;
}

static uint64_t store_end(const struct missing *m)
{
	uint64_t end = 0;

	for (const struct missing_part *p = m->v; p < m->v + m->n; p++)
		end = MAX(end, p->home + (p->end - p->start));
	return end;
}

int spill_tell(struct agent *a)
{
	const struct missing *m = &a->postcopy->missing;
	struct wire_spill_state state;

	if (!a->postcopy->spills || a->spill->leaving.n)
		return 0;
	state = (struct wire_spill_state){absent_bytes(m, 0, IMAGE_TASK_END), store_end(m)};
	return wire_spill_state_encode(&state, link_out(a->link));
}

/* ---- a round ----------------------------------------------------------------------------------------------------- */

struct round {
	struct agent *a;
	uint64_t left; /* This many bytes have yet to be sent. */
	struct missing hot; /* These blocks stay on the host. */
	bool *taken; /* Each slot of the store has one flag. */
	uint64_t slots, next; /* These are the number of slots, and the first that may be free. */
	uint64_t block, slot; /* This block was the last to get a slot, and got this one. */
};

static int keep_hot(struct round *r, uint64_t addr)
{
	uint64_t start = (addr - MIN(addr, IMAGE_PAGE)) / BLOCK * BLOCK;

	return addr < IMAGE_TASK_END ? missing_add(&r->hot, start, roundup(addr + IMAGE_PAGE, BLOCK), start) : 0;
}

/* Any register may point to the word of a priority-inheriting futex whose call will be restarted. */
static int note_thread(struct round *r, const struct image_maps *m, const struct image_thread *t)
{
	const struct image_vma *stack = maps_find(m, REG_SP(&t->regs));
	uint64_t words[sizeof(t->regs) / sizeof(uint64_t) + 3] = {t->rseq.ptr, t->robust_ptr, t->tid_address};
	int k = 0;

	memcpy(words + 3, &t->regs, sizeof(t->regs));
	for (size_t i = 0; k == 0 && i < ARRAY_SIZE(words); i++)
		k = keep_hot(r, words[i]);
	if (k == 0 && stack && stack->end - stack->start <= STACK_MOST)
		k = missing_add(&r->hot, stack->start, stack->end, stack->start);
	return k;
}

static int note_slots(struct round *r)
{
	const struct missing *m = &r->a->postcopy->missing;

	r->slots = howmany(store_end(m), BLOCK);
	r->taken = calloc(r->slots + 1, sizeof(*r->taken));
	if (!r->taken)
		return -ENOMEM;
	for (const struct missing_part *p = m->v; p < m->v + m->n; p++) {
		for (uint64_t slot = p->home / BLOCK; slot * BLOCK < p->home + (p->end - p->start); slot++)
			r->taken[slot] = true;
	}
	return 0;
}

/* Returns the offset of the page in the store. */
static uint64_t place_for(struct round *r, uint64_t addr)
{
	if (addr / BLOCK != r->block) {
		while (r->next < r->slots && r->taken[r->next])
			r->next++;
		r->block = addr / BLOCK;
		r->slot = r->next++;
	}
	return r->slot * BLOCK + addr % BLOCK;
}

/* Sends pages that lie in one block. */
static int send_part(struct round *r, uint64_t start, uint64_t end)
{
	struct agent *a = r->a;
	struct wire_spill_pages m = {.at = place_for(r, start), .data = {a->batch, end - start}};
	int k = tracee_read(main_tracee(a), start, a->batch, m.data.len);

	if (k == 0)
		k = wire_spill_pages_encode(&m, link_out(a->link));
	if (k == 0)
		k = missing_add(&a->spill->leaving, start, end, m.at);
	r->left -= MIN(r->left, m.data.len);
	return k < 0 ? k : agent_send(a);
}

static int send_run(void *ctx, uint64_t addr, uint64_t pages)
{
	struct round *r = ctx;
	uint64_t unused;
	int k = 0;

	for (uint64_t end = addr + pages * IMAGE_PAGE, next; k == 0 && addr < end; addr = next) {
		if (!r->left || r->next >= SPILL_STORE_MAX / BLOCK)
			return -ECANCELED;
		r->a->spill->hand = next = MIN(end, roundup(addr + 1, BLOCK));
		k = missing_at(&r->hot, addr, &unused) ? 0 : send_part(r, addr, next);
	}
	return k;
}

/* The kernel refuses to register a mapping that pre-copy has tracked. */
static bool watch_mapping(struct agent *a, const struct image_maps *m, size_t i)
{
	const struct image_vma *v = &m->v[i];
	struct uffdio_register reg = {.range = {v->start, v->end - v->start}, .mode = UFFDIO_REGISTER_MODE_MISSING};

	return maps_side_by_side(m, i, 0) && !(v->flags & (VMA_SHARED | VMA_LOCKED | VMA_GROWSDOWN)) &&
	       ioctl(a->postcopy->uffd, UFFDIO_REGISTER, &reg) == 0;
}

static int send_range(struct round *r, const struct image_maps *m, uint64_t start, uint64_t end)
{
	int k = 0;

	for (size_t i = maps_above(m->v, m->n, sizeof(*m->v), start); k == 0 && i < m->n && m->v[i].start < end; i++) {
		if (watch_mapping(r->a, m, i))
			k = pages_each(r->a->guest.pagemap, MAX(start, m->v[i].start), MIN(end, m->v[i].end), send_run,
				       r);
	}
	return k;
}

static int send_round(struct round *r, const struct image_maps *m)
{
	struct agent *a = r->a;
	uint64_t hand = a->spill->hand;
	int k = note_slots(r);

	for (size_t i = 0; k == 0 && i < a->guest.threads_n; i++)
		k = note_thread(r, m, a->guest.threads[i]->image);
	a->guest.files_covered = true;
	if (k == 0)
		k = send_range(r, m, hand, IMAGE_TASK_END);
	if (k == 0)
		k = send_range(r, m, 0, hand);
	return k == -ECANCELED ? 0 : k;
}

int spill_send_pages(struct agent *a, const struct image_maps *m, bool all)
{
	struct agent_spill *s = a->spill;
	uint64_t bytes = resident_bytes(a),
		 batch = MIN(MAX(MIN(s->budget, bytes) / BATCH_PART, BATCH_LEAST), BATCH_MOST);
	struct round r = {
	    .a = a, .left = all ? UINT64_MAX : bytes - MIN(bytes, s->budget) + batch, .block = UINT64_MAX};
	int k = 0;

	if (s->uffd >= 0 && (k = postcopy_spills(a, take_fd(&s->uffd))) == 0)
		postcopy_begin(a);
	if (k == 0 && a->postcopy->spills && agent_own_call(a))
		k = send_round(&r, m);
	missing_release(&r.hot);
	free(r.taken);
	if (k == 0)
		k = wire_image_end_encode(&(struct wire_image_end){0}, link_out(a->link));
	return k < 0 ? k : agent_send(a);
}

/* The call waits until its UFFD_EVENT_REMOVE is read. At that time, no page of the range counts as missing yet. */
static int drop_pages(struct agent *a, uint64_t start, uint64_t end)
{
	struct tracee *t = main_tracee(a);
	uint64_t ip = t->syscall_ip;
	int64_t ret = 0;
	int r;

	t->syscall_ip = agent_own_call(a);
	t->meanwhile = postcopy_meanwhile;
	t->meanwhile_arg = a;
	r = tracee_syscall(t, &ret, SYS_madvise, start, end - start, MADV_DONTNEED, 0, 0, 0);
	t->meanwhile = nullptr;
	t->syscall_ip = ip;
	return r < 0 ? r : (int)ret;
}

int spill_kept(struct agent *a, const uint8_t *body, size_t n)
{
	struct missing *leaving = &a->spill->leaving;
	int r = 0;

	for (size_t i = 0, end; r == 0 && i < leaving->n; i = end) {
		for (end = i + 1; end < leaving->n && leaving->v[end].start == leaving->v[end - 1].end;)
			end++;
		r = drop_pages(a, leaving->v[i].start, leaving->v[end - 1].end);
		for (const struct missing_part *p = leaving->v + i; r == 0 && p < leaving->v + end; p++)
			r = missing_add(&a->postcopy->missing, p->start, p->end, p->home);
	}
	missing_release(leaving);
	a->spill->budget = MAX(a->spill->budget, resident_bytes(a) + BATCH_LEAST / 2); /* The rest cannot be spilled. */
	if (r == 0)
		r = spill_tell(a);
	return r < 0 ? r : agent_send(a);
}

/* If the store has refused the pages, they are offered again with the next budget. */
void spill_resumes(struct agent *a)
{
	if (a->spill->leaving.n || !a->postcopy->spills)
		a->spill->budget = UINT64_MAX;
	missing_release(&a->spill->leaving);
	if (a->postcopy->spills)
		sample_soon(a);
}

/* ---- moves ------------------------------------------------------------------------------------------------------- */

int spill_send_list(struct agent *a)
{
	const struct missing *all = &a->postcopy->missing;
	static struct wire_spilled_part parts[PARTS_AT_ONCE];
	size_t i = 0;
	int r;

	if (!a->postcopy->spills)
		return 0;
	do {
		struct wire_image_spilled m = {.parts.items = parts};

		for (; i < all->n && m.parts.count < PARTS_AT_ONCE; i++)
			parts[m.parts.count++] = (struct wire_spilled_part){
			    all->v[i].start, (all->v[i].end - all->v[i].start) / IMAGE_PAGE, all->v[i].home};
		r = wire_image_spilled_encode(&m, link_out(a->link));
	} while (r == 0 && agent_send(a) == 0 && i < all->n);
	return r;
}

int spill_announce(struct agent *a, const uint8_t *body, size_t n)
{
	int r = a->spill->uffd >= 0 ? postcopy_spills(a, take_fd(&a->spill->uffd)) : 0;

	return r < 0 ? r : missing_add_spilled(&a->postcopy->missing, body, n);
}
