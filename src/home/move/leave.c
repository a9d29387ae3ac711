/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * From home to a host.
 * Promise: until STARTED has come, any failure, also the death of the shepherd, leaves the process running at home with
 * its own registers and mask; it is frozen only after the link stands. Must not: inject anything before that but brk(0)
 * and three questions.
 *
 * While the process still runs, the host is told its mappings and where its pages are (IMAGE_AHEAD), and has that
 * memory ready. The list is a hint: a page that it lacks is allocated when it is written, and mappings that differ
 * are laid out anew. Every effect of a guest passes through the link, so the process may go on at home as long as no
 * call was served.
 */
#include "leave.h"
#include "freeze.h"
#include "home/call/procfs.h"
#include "home/call/restart.h"
#include "home/checkpoint/undo/undo.h"
#include "home/core/deputy.h"
#include "home/core/fate.h"
#include "home/core/transfer.h"
#include "home/host/connect.h"
#include "home/host/watch.h"
#include "home/memory/dedup.h"
#include "home/memory/empty.h"
#include "home/memory/leases.h"
#include "home/memory/mappings.h"
#include "home/memory/postcopy.h"
#include "home/memory/shared_objects.h"
#include "home/shm/exclusive_shm.h"
#include "home/spill/spill.h"
#include "home/time/coarse_clock.h"
#include "home/transport/heartbeat.h"

#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/fault.h"
#include "base/file.h"
#include "base/log.h"
#include "image/alone.h"
#include "image/ending.h"
#include "image/force.h"
#include "image/pages.h"
#include "image/shared_vm.h"
#include "image/sparse.h"
#include "image/watchers.h"
#include "wire/reasons.h"

#define BUSY_NS (20 * NSEC_PER_MSEC)
#define DRY_WAIT_NS (50 * NSEC_PER_MSEC)
#define ONE_WAIT_NS (500 * NSEC_PER_MSEC) /* as long as a freeze would wait for it */
#define MOVE_NS (60 * NSEC_PER_SEC)
#define PROGRAMS_MAX 8 /* that it may begin while it is being frozen */

/* The first reason becomes the error; the list goes along in HELPER_MOVED. */
static int refuse_if_confined(struct shepherd *s, struct err *e)
{
	const struct inspect_reason *why = s->facts.reasons;

	if (!s->facts.n)
		return 0;
	/* As the launcher has it: one that has ended is not there, rather than not to be moved now. */
	(void)err_reason(e, why->reason, why->reason == REASON_ZOMBIE ? -ESRCH : -EBUSY,
			 "process %d (%s) stays home: %s", s->pid, s->facts.comm, why->sentence);
	exclusive_shm_say_more(s, e);
	return e->code;
}

static int take_shared_files(struct shepherd *s, struct err *e)
{
	int r = leases_take_all(s, e);

	return r < 0 ? r : shared_objects_take_all(s, e);
}

/* Both have the same layout. */
static bool same_flags(const struct image_maps *a, const struct image_maps *b)
{
	for (size_t i = 0; i < a->n; i++)
		if ((a->v[i].flags ^ b->v[i].flags) & (VMA_ADVICE | VMA_LOCKED | VMA_SEALED | VMA_KEYED | VMA_UFFD))
			return false;
	return true;
}

/* The frozen process may differ from the one that was inspected while it ran: what it has opened or set since confines
 * it as well. Only /proc/PID/smaps shows advice, and for it the kernel looks at every page: 9 ms for each GiB. */
static int inspect_frozen(struct shepherd *s, struct err *e)
{
	struct image_maps now;
	bool same;
	int r;

	maps_init(&now);
	r = maps_read(&now, s->pid, true, e);
	same = r == 0 && maps_same_layout(&now, &s->maps) && same_flags(&now, &s->maps);
	maps_release(&now);
	if (r < 0)
		return r;
	r = same ? inspect_again(s->pid, &s->facts, &s->maps, e) : inspect_process(s->pid, &s->facts, &s->maps, e);
	for (size_t i = 0; i < s->facts.n; i++) {
		/* What the stop itself shows is no obstacle. */
		if (s->facts.reasons[i].reason == REASON_TRACED)
			s->facts.reasons[i--] = s->facts.reasons[--s->facts.n];
	}
	if (r == 0) {
		inspect_probes(s->pid, &s->facts, &s->maps);
		r = refuse_if_confined(s, e);
	}
	if (r == 0 && !same)
		r = take_shared_files(s, e);
	if (r == 0 && same && !alone_with_memory(s->pid, &s->maps, &s->facts.shares_with))
		return err_reason(e, REASON_SHARED_MEMORY, -EBUSY,
				  "process %d (%s) stays home: it has forked, and shares memory with its child", s->pid,
				  s->facts.comm);
	return r < 0 ? r : exclusive_shm_still(s, e);
}

static void fill_head(struct shepherd *s, struct image_head *h)
{
	h->pid = s->facts.inner_pid;
	(void)snprintf(h->comm, sizeof(h->comm), "%s", s->facts.comm);
	h->personality = s->facts.personality;
	h->mm = s->facts.mm;
	h->vdso_start = s->maps.vdso_start;
	h->vdso_end = s->maps.vdso_end;
	h->limit_as = s->facts.limit_as;
	h->limit_data = s->facts.limit_data;
	h->limit_stack = s->facts.limit_stack;
	h->bytes = s->facts.dirty_bytes;
	h->used = (struct image_cpu){.user = (s->cpu_us - s->cpu_sys_us) * NSEC_PER_USEC,
				     .sys = s->cpu_sys_us * NSEC_PER_USEC};
}

static int await_built(struct link *link, unsigned wanted, struct err *e)
{
	struct wire_header h;
	const uint8_t *body;
	int r = shepherd_recv(link, &h, &body, clock_mono_ns() + MOVE_NS, e);

	return r < 0 ? r : shepherd_judge_built(&h, body, wanted, e);
}

int shepherd_start_guest(struct shepherd *s, struct link *link, struct err *e)
{
	int r = await_built(link, WIRE_IMAGE_READY, e);

	link_be_impatient(link, false);
	if (r == 0 && fault_point(FAULT_SHEP_READY) < 0)
		r = err_reason(e, REASON_FAULT, -EIO, "fault point shep-ready");
	return r < 0 ? r : shepherd_go(s, link, e);
}

int shepherd_go(struct shepherd *s, struct link *link, struct err *e)
{
	uint64_t deadline = shepherd_answer_deadline(s);
	struct wire_go go;
	struct wire_header h;
	const uint8_t *body;
	int r;

	coarse_clock_catch_up(s);
	shepherd_clocks(&go.home_mono_ns, &go.home_real_ns, &go.home_boot_ns);
	r = wire_go_encode(&go, link_out(link));
	if (r == 0)
		r = link_flush_wait(link, deadline, e);
	if (r == 0 && fault_point(FAULT_SHEP_GO_SENT) < 0)
		r = err_reason(e, REASON_FAULT, -EIO, "fault point shep-go-sent");
	if (r == 0)
		r = shepherd_recv(link, &h, &body, deadline, e);
	s->freeze_ns = clock_mono_ns() - s->frozen_ns;
	if (r == 0 && h.type == WIRE_GUEST_DIED)
		r = err_reason(e, REASON_HOST_KILLED, -EIO, "%s", reason_sentence(REASON_HOST_KILLED));
	if (r == 0 && h.type != WIRE_STARTED)
		r = err_reason(e, REASON_PROTOCOL, -EPROTO, "the agent answers GO with %s", wire_type_name(h.type));
	return r;
}

static int open_pagemap(struct shepherd *s, struct err *e)
{
	int fd = pages_open(s->pid);

	if (fd >= 0)
		return fd;
	if (fd == -EACCES || fd == -EPERM)
		return err_reason(e, REASON_NOT_DUMPABLE, -EAGAIN, "process %d changes its user or its program",
				  s->pid);
	return fd == -ENOENT || fd == -ESRCH
		   ? err_reason(e, REASON_NO_SUCH_PROCESS, -ESRCH, "process %d has just ended", s->pid)
		   : err_set(e, fd, "the pagemap of process %d: %s", s->pid, strerror(-fd));
}

/* The process still runs; what the host can do for it now, it need not do during the freeze. */
static int announce_memory(struct shepherd *s, struct link *link, struct err *e)
{
	_cleanup_close_ int pagemap = open_pagemap(s, e);
	struct tracee t;
	struct capture c = {.t = &t, .maps = &s->maps, .pagemap_fd = pagemap, .postcopy = s->postcopy->wanted};
	int r;

	tracee_init(&t, s->pid);
	r = pagemap < 0 ? pagemap : dedup_announce(s, link, &c.twins);
	if (r == 0)
		r = capture_announce(&c, link, e);
	tracee_release(&t);
	s->guarded = c.guarded;
	if (r == 0)
		r = shepherd_check_host(s, e);
	if (r == 0)
		r = link_flush_wait(link, clock_mono_ns() + MOVE_NS, e);
	return r < 0 ? r : await_built(link, WIRE_IMAGE_AHEAD_DONE, e);
}

static int send_process(struct shepherd *s, struct link *link, struct err *e)
{
	_cleanup_close_ int pagemap = open_pagemap(s, e);
	struct capture c = {.t = main_tracee(s),
			    .maps = &s->maps,
			    .pagemap_fd = pagemap,
			    .send_vdso = true,
			    .postcopy = s->postcopy->wanted};
	struct image_threads threads;
	int r;

	if (pagemap < 0)
		return pagemap;
	threads.v = calloc(s->threads_n, sizeof(struct image_thread *));
	if (!threads.v)
		return err_set(e, -ENOMEM, "out of memory");
	for (threads.n = 0; threads.n < s->threads_n; threads.n++)
		threads.v[threads.n] = s->threads[threads.n]->image;
	sparse_mark(&s->maps, s->pid, pagemap);
	r = force_check(c.t, &s->maps, pagemap, e);
	if (r == 0)
		r = capture_send(&c, &s->head, &threads, link, e);
	free(threads.v);
	s->guarded = c.guarded;
	if (r == 0)
		r = shepherd_check_host(s, e);
	s->move_bytes = c.bytes;
	if (r == 0 && c.left) {
		s->move_bytes = s->rss = s->facts.dirty_bytes;
		s->postcopy->kept = true;
		s->postcopy->speed = (struct speed){0};
		s->postcopy->pagemap = take_fd(&pagemap);
	}
	if (e && !e->reason && (r == -ECONNRESET || r == -EPIPE))
		e->reason = REASON_LINK_LOST;
	if (r == 0 && fault_point(FAULT_SHEP_IMAGE_SENT) < 0)
		r = err_reason(e, REASON_FAULT, -EIO, "fault point shep-image-sent");
	return r;
}

/* Until it was frozen it may have begun another program, whose vdso lies elsewhere than the one that it was to stand
 * outside of. */
static int know_frozen(struct shepherd *s, struct err *e)
{
	int r = 1, tries;

	for (tries = 0; r > 0 && tries < PROGRAMS_MAX; tries++) {
		r = inspect_frozen(s, e);
		if (r == 0)
			r = freeze_outside_vdso(s, e);
	}
	return r > 0 ? err_reason(e, REASON_BUSY, -EAGAIN, "process %d begins one program after the other", s->pid) : r;
}

static int send_frozen(struct shepherd *s, struct link *link, struct err *e)
{
	int r = know_frozen(s, e);

	if (r == 0)
		r = dedup_check_announced(s, e);
	if (r == 0) {
		procfs_leave_home(s);
		fill_head(s, &s->head);
		r = freeze_take(s, e);
	}
	if (r == 0 && fault_point(FAULT_SHEP_FROZEN) < 0)
		r = err_reason(e, REASON_FAULT, -EIO, "fault point shep-frozen");
	if (r == 0)
		r = send_process(s, link, e);
	if (r == 0 && tracee_end_is_held(main_tracee(s))) /* it still has its memory, so no step has failed */
		r = err_set(e, -ESRCH, "it has been killed");
	return r;
}

/* Its image is elsewhere, and `link` leads there. */
static int become_deputy(struct shepherd *s, struct link *link, struct err *e)
{
	s->link = link;
	for (size_t i = 0; i < s->threads_n; i++)
		restart_leave(s->threads[i]);
	heartbeat_wait_for_thaws(s);
	if (deputy_make(s, e) < 0)
		return deputy_lost(s, e->text);
	for (size_t i = 0; i < s->threads_n; i++)
		prompt_restore(s->threads[i]->t.pid, &s->threads[i]->prompt);
	return 0;
}

void shepherd_note_host(struct shepherd *s, const struct wire_helper_move *order)
{
	(void)!wire_str_copy(s->host, sizeof(s->host), order->host);
	(void)!wire_str_copy(s->address, sizeof(s->address), order->address);
	s->port = order->port;
	s->address_in_doubt = false;
}

static bool only_reason_is(const struct shepherd *s, enum reason reason)
{
	return s->facts.n == 1 && s->facts.reasons[0].reason == reason;
}

/* How often it has begun to wait. */
static unsigned long long waits_of(pid_t pid)
{
	char text[24];

	return proc_read_status(pid, "voluntary_ctxt_switches", text, sizeof(text)) < 0 ? 0
											: strtoull(text, nullptr, 10);
}

/* That it cannot be stopped is only believed if it stays in one and the same wait: who reads a disk or /mfs is nearly
 * always in some wait, and stops when its call returns. So may a call end that its last move has interrupted. */
static int inspect_to_leave(struct shepherd *s, bool dry_run, struct err *e)
{
	uint64_t begun = clock_mono_ns();
	unsigned long long waits = 0;
	pid_t waiter = 0;

	for (;;) {
		int r = (dry_run ? inspect_process : inspect_running)(s->pid, &s->facts, &s->maps, e);
		bool in_wait = r == 0 && only_reason_is(s, REASON_UNINTERRUPTIBLE);

		if (!in_wait && (r < 0 || !only_reason_is(s, REASON_BUSY)))
			return r;
		if (in_wait && !waiter) {
			waiter = s->facts.waiter;
			waits = waits_of(waiter);
		}
		if (in_wait && (s->facts.waiter != waiter || waits_of(waiter) > waits)) {
			s->facts.n = 0;
			return 0;
		}
		if (clock_mono_ns() - begun > (dry_run ? DRY_WAIT_NS : in_wait ? ONE_WAIT_NS : BUSY_NS))
			return 0;
		(void)poll(nullptr, 0, 1);
	}
}

/* LeakSanitizer makes such a child to trace the process, and fails the program if we do so just then. So it would be
 * too late to find the child in the freeze. */
static int refuse_if_watched(const struct shepherd *s, struct err *e)
{
	pid_t child = shared_vm_child(s->pid);

	return child ? err_reason(e, REASON_VFORK, -EBUSY,
				  "process %d (%s) stays home: it shares its memory with process %d", s->pid,
				  s->facts.comm, child)
		     : 0;
}

static int leave_inspected(struct shepherd *s, const struct wire_helper_move *order, struct err *e)
{
	_cleanup_link_ struct link *link = nullptr;
	int r;

	s->postcopy->wanted = s->facts.dirty_bytes >= CAPTURE_BIG_BYTES && !spill_forbids_postcopy(s);
	s->guarded = false;
	r = take_shared_files(s, e);
	if (r == 0)
		r = shepherd_open_link(s, order, &link, e);
	if (r == 0 && fault_point(FAULT_SHEP_CONNECTED) < 0)
		r = err_reason(e, REASON_FAULT, -EIO, "fault point shep-connected");
	if (r == 0)
		r = announce_memory(s, link, e);
	if (r == 0 && fault_point(FAULT_SHEP_AHEAD) < 0)
		r = err_reason(e, REASON_FAULT, -EIO, "fault point shep-ahead");
	if (r == 0)
		r = refuse_if_watched(s, e);
	if (r < 0)
		return r;
	link_be_impatient(link, true); /* a target that falls silent must not hold a frozen process */
	r = freeze_process(s, e);
	if (r == 0)
		r = send_frozen(s, link, e);
	if (r == 0)
		r = shepherd_start_guest(s, link, e);
	if (r == 0 && fault_point(FAULT_SHEP_STARTED) < 0)
		r = err_reason(e, REASON_FAULT, -EIO, "fault point shep-started");
	if (r < 0) {
		freeze_give_back(s);
		postcopy_forget(s);
		return r;
	}
	shepherd_note_host(s, order);
	r = become_deputy(s, take_ptr(link), e);
	if (r < 0)
		return r;
	if (s->postcopy->kept) /* to read them anew would keep its pages from the guest; postcopy_done() ends that */
		mappings_assume(s, &s->maps);
	return shepherd_watch_link(s);
}

int shepherd_may_leave(struct shepherd *s, bool dry_run, struct err *e)
{
	int r = inspect_to_leave(s, dry_run, e);

	return r < 0 ? r : refuse_if_confined(s, e);
}

int shepherd_leave_for_file(struct shepherd *s, struct link **file, struct err *e)
{
	int r = take_shared_files(s, e);

	s->postcopy->wanted = false;
	if (r == 0)
		r = refuse_if_watched(s, e);
	if (r < 0)
		return r;
	r = freeze_process(s, e);
	if (r == 0)
		r = send_frozen(s, *file, e);
	for (size_t i = 0; r == 0 && i < s->threads_n; i++)
		r = tracee_mask_all(&s->threads[i]->t);
	if (r < 0) {
		freeze_give_back(s);
		return r;
	}
	undo_note_masks(s);
	link_replay(*file);
	(void)strcpy(s->host, HOST_DISK);
	s->rss = s->facts.dirty_bytes;
	s->freeze_ns = clock_mono_ns() - s->frozen_ns;
	return become_deputy(s, take_ptr(*file), e);
}

int shepherd_leave_home(struct shepherd *s, const struct wire_helper_move *order, struct err *e)
{
	int r = shepherd_may_leave(s, order->dry_run, e);

	if (r < 0)
		return r;
	if (order->automatic && watchers_leak_check(s->pid)) /* refuse_if_watched() leaves a gap */
		return err_reason(e, REASON_WATCHED, -EBUSY,
				  "process %d (%s) stays home: a move at its exit would fail LeakSanitizer's check",
				  s->pid, s->facts.comm);
	if (order->dry_run)
		return shared_objects_take_all(s, e); /* unlike a lease, that holds up nobody */
	r = leave_inspected(s, order, e);
	dedup_unannounce(s);
	if (r == 0 || fate_is_pending(s) || !ending_thread(s->pid))
		return r;
	/* Then any step fails, each in its own words. */
	log_info("process %d or its main thread has ended in a move: %s", s->pid, e->text);
	if (!ending_process(s->pid))
		return e->reason == REASON_THREADS ? r : inspect_refuse_exec(s->pid, e);
	return err_reason(e, REASON_NO_SUCH_PROCESS, -ESRCH, "process %d has just ended", s->pid);
}
