/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The guest maps a file.
 * Promise: the deputy maps the file first, at the address that it will have in the guest, so errors are those of home's
 * kernel. Wherever the guest has a file's range, the deputy has the same file at the same address. If that cannot be
 * done, the guest makes the call at home.
 * Must not: let a page of the range be touched before its faults reach the agent.
 *
 * The deputy may have files where the guest has something else, as only the guest's ranges are ever requested. So what
 * the guest unmaps or maps over by itself can be reported later (memory/unmapped.c), and a mapping that only home has
 * created does no harm.
 */
#include "map.h"
#include "guest/answer/answer.h"
#include "guest/core/bring_home.h"
#include "guest/core/family.h"
#include "guest/core/threads.h"
#include "guest/forward/forward.h"
#include "guest/memory/access.h"
#include "guest/memory/dedup.h"
#include "guest/memory/mappings.h"
#include "guest/memory/postcopy.h"
#include "guest/memory/shared_maps.h"
#include "guest/memory/unmapped.h"

#include <errno.h>
#include <linux/userfaultfd.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/syscall.h>

#include "base/fault.h"
#include "wire/reasons.h"

#define HINT_MIN 0x10000ULL
#define STACK_GAP (1ULL << 20) /* The kernel keeps this gap free below a mapping that grows down. */
#define STACK_ROOM ((uint64_t)128 << 20) /* The stack has at least this much space: arch/x86/mm/mmap.c. */
#define STACK_ROOM_MAX ((uint64_t)16 << 30)
#define SPREAD ((uint64_t)2 << 40) /* Randomisation shifts the base of the mappings by less than this. */
/* A search nearby passes at most this many mappings. Reading the full list allows one such search for each ROOM_STEPS
 * mappings in it. */
#define ROOM_STEPS 16
#define MAP_FIXED_NOREPLACE_ 0x100000U
/* These flags must not allocate memory at home. The guest gets its pages when it touches them. */
#define NOT_FORWARDED ((uint64_t)(MAP_FIXED_NOREPLACE_ | MAP_POPULATE | MAP_NONBLOCK))

static struct { /* A search without the full list starts here, and may be done this many more times. */
	uint64_t below;
	size_t times;
} nearby;

/* Mappings are placed downwards from the highest one that belongs to neither the stack nor the vdso. */
uint64_t agent_mmap_base(const struct agent *a, const struct image_maps *m)
{
	const struct image_vma *stack = maps_find(m, a->b.head.mm.start_stack);
	uint64_t room = a->b.head.limit_stack, limit = IMAGE_TASK_END, highest = 0;

	room = MIN(MAX(room, STACK_ROOM), STACK_ROOM_MAX);
	if (stack && stack->start > room)
		limit = stack->start - room;
	for (size_t i = 0; i < m->n && m->v[i].end <= limit; i++) {
		if (m->v[i].end < a->b.head.vdso_start || m->v[i].start > a->b.head.vdso_end)
			highest = m->v[i].end;
	}
	return highest + SPREAD > limit ? highest : limit;
}

static bool hint_fits(const struct image_maps *m, uint64_t hint, uint64_t len)
{
	if (hint < HINT_MIN || hint + len > IMAGE_TASK_END || !maps_free(m, hint, hint + len))
		return false;
	for (size_t i = 0; i < m->n; i++) {
		if ((m->v[i].flags & VMA_GROWSDOWN) && m->v[i].start >= hint + len &&
		    m->v[i].start - (hint + len) < STACK_GAP)
			return false;
	}
	return true;
}

/* Returns a free range at or a little below the last chosen address, or 0. Reading all mappings each time would
 * dominate the start of a program with hundreds of libraries. They are still read now and then, so that higher
 * addresses are used again: the deputy keeps what the guest has unmapped for a while, unless it is mapped over. */
static uint64_t room_nearby(struct agent *a, uint64_t len)
{
	uint64_t end = nearby.below;

	for (int i = 0; nearby.times && i < ROOM_STEPS && end >= len + HINT_MIN; i++) {
		struct image_vma v;

		if (agent_query_mapping(&a->guest, end - len, &v) < 0 || mappings_pending_in(&a->guest, end - len, end))
			return 0;
		if (v.start >= end) {
			nearby.times--;
			nearby.below = end;
			return end - len;
		}
		end = v.start;
	}
	return 0;
}

static bool is_shared(const uint64_t args[6])
{
	return (args[3] & MAP_TYPE) != MAP_PRIVATE;
}

/* Chooses the address of the guest's mapping. Returns 1, 0 if the call has to be made at home, or -errno. */
static int choose_address(struct guest_thread *g, const uint64_t args[6], uint64_t len, uint64_t *ret)
{
	struct agent *a = g->a;
	struct image_maps m;
	uint64_t hint = (args[0] + IMAGE_PAGE - 1) & ~(IMAGE_PAGE - 1);
	bool fixed = args[3] & (MAP_FIXED | MAP_FIXED_NOREPLACE_), shared = is_shared(args);
	int r;

	*ret = args[0];
	if (fixed && (hint != args[0] || hint < HINT_MIN || hint > IMAGE_TASK_END - len))
		return 0;
	if (fixed && !(args[3] & MAP_FIXED_NOREPLACE_))
		return 1;
	if (!fixed && !hint && !shared && (*ret = room_nearby(a, len)) != 0)
		return 1;
	maps_init(&m);
	r = maps_read(&m, main_tracee(a)->pid, false, nullptr);
	/* The ranges that other threads are about to map are not free either. */
	for (size_t i = 0; r == 0 && i < a->guest.threads_n; i++) {
		const struct agent_call *c = &a->guest.threads[i]->call;

		if (call_is_pending_map(c))
			r = maps_replace(&m, &(struct image_vma){.start = c->args[0], .end = c->args[0] + c->args[1]});
	}
	if (r == 0 && fixed) {
		r = maps_free(&m, hint, hint + len);
	} else if (r == 0 && hint_fits(&m, hint, len)) {
		*ret = hint;
		r = 1;
	} else if (r == 0 && shared) {
		*ret = maps_find_below(&m, shared_maps_area().end, len);
		r = *ret != 0;
	} else if (r == 0) {
		*ret = maps_find_below(&m, agent_mmap_base(a, &m), len);
		nearby.below = *ret + len;
		nearby.times = m.n / ROOM_STEPS;
		r = *ret != 0;
	}
	maps_release(&m);
	return r;
}

int agent_map_begin(struct guest_thread *g, const struct seccomp_notif *req)
{
	struct seccomp_notif call = *req;
	uint64_t args[6], len, at;
	bool invalid, too_far;
	int r;

	memcpy(args, req->data.args, sizeof(args));
	len = (args[1] + IMAGE_PAGE - 1) & ~(IMAGE_PAGE - 1);
	/* Home takes the arguments that the kernel refuses anyway, and file offsets that do not fit into those of the
	 * memfd. It also takes a child's mapping in its maker's memory, which the maker's deputy would lack. */
	invalid = !len || args[1] > IMAGE_TASK_END || (args[5] & (IMAGE_PAGE - 1));
	too_far = args[5] >> BUILD_FILE_SHIFT || (args[5] + len) >> BUILD_FILE_SHIFT;
	if (invalid || too_far || g->a->family->shares || !agent_own_call(g->a))
		return 0;
	r = choose_address(g, args, len, &at);
	if (r <= 0)
		return r;
	if (is_shared(args) && (at < shared_maps_area().start || at + len > shared_maps_area().end))
		return 0;
	if (postcopy_absent(g->a, at, len)) /* The deputy is about to lose its memory in that range. */
		postcopy_finish(g->a);
	r = capture_ahead_without(&g->a->precopy, at, at + len);
	if (r < 0)
		return r;
	call.data.args[0] = at;
	call.data.args[1] = len;
	call.data.args[3] = (args[3] & ~NOT_FORWARDED) | MAP_FIXED;
	r = agent_forward(g, &call);
	g->call.replaces = (args[3] & MAP_FIXED) && !(args[3] & MAP_FIXED_NOREPLACE_);
	return r < 0 ? r : 1;
}

int agent_mapped(struct agent *a, const uint8_t *body, size_t n)
{
	struct guest_thread *g;
	struct wire_mapped m;
	int r = wire_mapped_decode(&m, body, n);

	if (r < 0)
		return r;
	g = thread_of_tid(&a->guest, m.tid);
	if (!g || !call_is_pending_map(&g->call) || g->call.seq != m.seq)
		return -EPROTO;
	if (!m.file || m.file >> BUILD_FILE_BITS)
		return -EPROTO;
	g->call.file = m.file;
	dedup_forget(a, m.file);
	return 0;
}

/* Injects one call into the guest. A negative *ret is the kernel's error. */
static int inject_call(struct guest_thread *g, int *ret, unsigned nr, uint64_t a0, uint64_t a1, uint64_t a2,
		       uint64_t a3, uint64_t a4, uint64_t a5)
{
	int64_t v = 0;
	int r = tracee_syscall(&g->t, &v, nr, a0, a1, a2, a3, a4, a5);

	*ret = v < 0 && v > -4096 ? (int)v : 0;
	return r;
}

/* Maps the range and registers it with the userfaultfd. While there are other threads, the range is inaccessible in
 * between. A thread that touches it stops with a fault, and repeats the access at home. */
static int map_range(struct guest_thread *g, int *ret)
{
	struct agent *a = g->a;
	const struct agent_call *c = &g->call;
	uint64_t prot = c->args[2] & (PROT_READ | PROT_WRITE | PROT_EXEC);
	uint64_t offset = ((uint64_t)c->file << BUILD_FILE_SHIFT) | c->args[5];
	uint64_t flags = MAP_PRIVATE | (c->args[3] & MAP_NORESERVE) | (c->replaces ? MAP_FIXED : MAP_FIXED_NOREPLACE_);
	bool alone = a->guest.threads_n == 1, mapped;
	struct uffdio_register reg = {
	    .range = {c->args[0], c->args[1]},
	    .mode = UFFDIO_REGISTER_MODE_MISSING | (a->track ? UFFDIO_REGISTER_MODE_WP : 0),
	};
	int ignored, r = 0;

	*ret = fault_point(FAULT_GUEST_MAP) < 0 ? -ENOMEM : 0;
	if (*ret == 0)
		r = inject_call(g, ret, SYS_mmap, c->args[0], c->args[1], alone ? prot : PROT_NONE, flags,
				(uint64_t)a->b.memfd, offset);
	mapped = r == 0 && *ret == 0;
	if (mapped && ioctl(a->guest.uffd, UFFDIO_REGISTER, &reg) < 0)
		*ret = -errno;
	if (r == 0 && *ret == 0 && !alone)
		r = inject_call(g, ret, SYS_mprotect, c->args[0], c->args[1], prot, 0, 0, 0);
	/* Home has the new file there, so nothing of another may remain here. */
	if (r == 0 && *ret < 0 && (mapped || c->replaces))
		r = inject_call(g, &ignored, SYS_munmap, c->args[0], c->args[1], 0, 0, 0, 0);
	return r;
}

static int map_here(struct guest_thread *g)
{
	struct agent *a = g->a;
	const struct agent_call *c = &g->call;
	struct regs regs;
	int error = 0, r = agent_take_out(g, g->call.id);

	if (r == 0)
		r = tracee_get_regs(&g->t, &regs);
	if (r < 0)
		return r;
	g->t.syscall_ip = agent_own_call(a);
	g->t.meanwhile = a->postcopy->watch ? postcopy_meanwhile : nullptr;
	g->t.meanwhile_arg = a;
	r = map_range(g, &error);
	g->t.meanwhile = nullptr;
	g->t.syscall_ip = 0;
	if (r == 0)
		r = maps_replace(&a->b.target, &(struct image_vma){.start = c->args[0],
								   .end = c->args[0] + c->args[1],
								   .offset = c->args[5],
								   .flags = is_shared(c->args) ? VMA_SHARED : 0,
								   .file = error < 0 ? 0 : c->file});
	if (r == 0 && error == 0)
		r = missing_cut(&a->b.brought, c->args[0], c->args[0] + c->args[1]);
	if (r < 0)
		return r;
	/* The call is restarted: here if another thread has taken the range meanwhile, and otherwise at home. */
	if (error < 0)
		regs_repeat_call(&regs);
	else
		regs_end_call(&regs, (int64_t)c->args[0]);
	r = tracee_set_regs(&g->t, &regs);
	if (r == 0 && error < 0 && error != -EEXIST)
		r = agent_bring_home(a, g, REASON_CALL_HOME, SYS_mmap, sysc_name(SYS_mmap));
	return r;
}

int agent_map_end(struct guest_thread *g, int64_t ret)
{
	struct agent *a = g->a;
	struct uffdio_range range = {g->call.args[0], g->call.args[1]};
	int r;

	if (ret >= 0 && ((uint64_t)ret != g->call.args[0] || !g->call.file))
		return -EPROTO;
	mappings_note_file(a);
	unmapped_note_file(a);
	r = ret < 0 ? answer_error(answer_value(&a->guest, g->call.id, ret)) : map_here(g);
	/* Threads that have faulted meanwhile fault again. */
	(void)ioctl(a->guest.uffd, UFFDIO_WAKE, &range);
	if (ret < 0)
		return r;
	if (r < 0 && g->t.stop != TRACEE_ENDED)
		return r;
	agent_note_stop(g);
	return 0;
}
