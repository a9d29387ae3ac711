/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Windows: a call that the agent answers costs two switches between processes, which is far more than a small read()
 * at home. So the agent keeps what comes next of a file in a ring of memory that it shares with the guest, and a stub
 * in the guest copies from there (detours.c). Writes go the other way. loan/file.c says when a window may be open.
 * One more window has the signal mask and the actions that the guest may change (loan/signals.c).
 * While a guest reads or writes on, the agent moves the window, so that the guest need not wait for it.
 * Promise: closing one is a single atomic step and waits for no thread: each call is before it, whole, or goes to the
 * agent.
 * Must not: believe what the guest has written into the table; open one while another process has the memory.
 *
 * preadv() and pwritev() have no window. Nor have the writes of a process that also writes a file by a shared mapping.
 * Of two written files whose descriptors differ by a multiple of 256, only one has the window.
 */
#include "windows.h"
#include "guest/answer/answer.h"
#include "detours.h"
#include "guest/core/family.h"
#include "guest/time/clock.h"
#include "footprint.h"
#include "guest/memory/mappings.h"

#include <ctype.h>
#include <errno.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/log.h"
#include "image/pages.h"

#define NAME "godwit-windows"
#define GUEST_AT 0x1fff00000000ULL /* far from where a kernel puts mappings */
#define GUEST_FD (SYSC_DIRECT_FDS + 1) /* the last that a guest may have: move/fence.c */
#define ROOMS_AT WINDOW_TABLE /* two for writes: the guest fills one while the other is sent */
#define RINGS_AT (ROOMS_AT + 2 * sizeof(struct window_room))
#define SINGLE_RINGS 16 /* the first ones are left for files that need one */
#define HOLD_NS (20 * NSEC_PER_USEC) /* a thread that runs has made its call by then */
#define SIZE (RINGS_AT + (uint64_t)RINGS * RING_BYTES)

struct windows {
	enum { WINDOWS_NONE, WINDOWS_MAPPED, WINDOWS_IMPOSSIBLE } state; /* in the guest */
	uint8_t *memory; /* our mapping of it all; nullptr: not made yet */
	int fd; /* of that, until the guest has it */
	uint64_t taken, used; /* a bit for each ring; used: it has pages */
	struct window opened[WINDOWS]; /* as we have left each */
};

struct window *windows_table(const struct agent *a)
{
	return a->windows && a->windows->state == WINDOWS_MAPPED ? (struct window *)a->windows->memory : nullptr;
}

static int make_memory(struct agent *a)
{
	_cleanup_close_ int fd = -1;
	struct window *table;
	struct stat st;

	if (!a->windows && !(a->windows = calloc(1, sizeof(*a->windows))))
		return -ENOMEM;
	if (a->windows->memory)
		return 0;
	fd = memfd_create(NAME, MFD_CLOEXEC);
	if (fd < 0 || ftruncate(fd, SIZE) < 0 || fstat(fd, &st) < 0)
		return -errno;
	table = mmap(nullptr, SIZE, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	if (table == MAP_FAILED)
		return -errno;
	for (unsigned i = 0; i < WINDOWS; i++)
		table[i].at = a->windows->opened[i].at = WINDOW_CLOSED;
	a->windows->memory = (uint8_t *)table;
	mappings_hide(a, (struct sysc_range){GUEST_AT, GUEST_AT + SIZE}, st.st_ino);
	a->windows->fd = take_fd(&fd);
	return 0;
}

static uint8_t *ring_at(const struct windows *all, unsigned i)
{
	return all->memory + RINGS_AT + (uint64_t)i * RING_BYTES;
}

static uint64_t rings_for(uint64_t bytes)
{
	return (1ULL << (bytes + RING_BYTES - 1) / RING_BYTES) - 1;
}

uint8_t *ring_take(struct agent *a, uint64_t bytes)
{
	uint64_t rings = rings_for(bytes);

	if (make_memory(a) < 0)
		return nullptr;
	for (unsigned i = rings > 1 ? SINGLE_RINGS : 0; i < RINGS && rings << i >> i == rings; i++) {
		if (a->windows->taken & rings << i)
			continue;
		if (windows_table(a) && (~a->windows->used & rings << i))
			(void)footprint_look(a);
		a->windows->taken |= rings << i;
		a->windows->used |= rings << i;
		return ring_at(a->windows, i);
	}
	return nullptr;
}

void ring_release(struct agent *a, const uint8_t *ring, uint64_t bytes)
{
	a->windows->taken &= ~(rings_for(bytes) << (uint64_t)(ring - ring_at(a->windows, 0)) / RING_BYTES);
}

void rings_trim(struct agent *a)
{
	struct windows *all = a->windows;

	if (!all || all->used == all->taken)
		return;
	(void)footprint_look(a);
	for (unsigned i = 0; i < RINGS; i++) {
		if ((all->used & ~all->taken) >> i & 1)
			(void)madvise(ring_at(all, i), RING_BYTES, MADV_REMOVE);
	}
	all->used = all->taken;
	(void)footprint_look(a);
}

uint64_t windows_size(const struct agent *a)
{
	return windows_table(a) ? SIZE : 0;
}

static int add_pages(void *ctx, uint64_t addr, uint64_t pages)
{
	*(uint64_t *)ctx += pages * IMAGE_PAGE;
	return 0;
}

uint64_t windows_resident(const struct agent *a)
{
	uint64_t bytes = 0, at = GUEST_AT + RINGS_AT;

	if (!windows_table(a))
		return 0;
	(void)!pages_clean(a->guest.pagemap, GUEST_AT, at, add_pages, &bytes);
	for (uint64_t used = a->windows->used; used; used >>= 1, at += RING_BYTES) {
		if (used & 1)
			(void)!pages_clean(a->guest.pagemap, at, at + RING_BYTES, add_pages, &bytes);
	}
	return bytes;
}

/* The thread that waits in call `id` gets a descriptor of the memory. */
static int hand_over(struct agent *a, uint64_t id)
{
	_cleanup_close_ int fd = take_fd(&a->windows->fd);
	struct seccomp_notif_addfd add = {.id = answer_current_id(a, id),
					  .flags = SECCOMP_ADDFD_FLAG_SETFD,
					  .srcfd = (uint32_t)fd,
					  .newfd = GUEST_FD};

	if (ioctl(a->notify, SECCOMP_IOCTL_NOTIF_ADDFD, &add) < 0)
		return -errno;
	return 0;
}

static int map_in_guest(struct guest_thread *g)
{
	struct agent *a = g->a;
	int64_t v;
	int r = tracee_syscall(&g->t, &v, SYS_mmap, GUEST_AT, SIZE, PROT_READ | PROT_WRITE,
			       MAP_SHARED | MAP_FIXED_NOREPLACE, GUEST_FD, 0);

	if (r < 0 || v < 0)
		return r;
	a->kept[a->kept_n++] = (struct sysc_range){GUEST_AT, GUEST_AT + SIZE};
	r = tracee_syscall(&g->t, &v, SYS_madvise, GUEST_AT, SIZE, MADV_DONTFORK, 0, 0, 0);
	if (r < 0 || v < 0)
		return r;
	a->windows->state = WINDOWS_MAPPED;
	atomic_store_explicit(&a->clock->page->windows, GUEST_AT, memory_order_release);
	return 0;
}

/* Afterwards the thread stands before its own call. */
static int map_before_call(struct guest_thread *g, uint64_t id)
{
	struct regs regs;
	int r = agent_take_out(g, id);

	if (r < 0 || (r = tracee_get_regs(&g->t, &regs)) < 0)
		return r;
	g->t.syscall_ip = agent_own_call(g->a);
	r = map_in_guest(g);
	g->t.syscall_ip = 0;
	regs_repeat_call(&regs);
	return r < 0 ? r : tracee_set_regs(&g->t, &regs);
}

int windows_prepare(struct guest_thread *g, const struct seccomp_notif *req)
{
	struct agent *a = g->a;
	int r;

	if (!MACHINE_CODE || make_memory(a) < 0 || a->windows->state != WINDOWS_NONE ||
	    !family_has_memory_alone(&a->guest) || a->cloning)
		return 0;
	a->windows->state = WINDOWS_IMPOSSIBLE;
	/* The mapping would count against the program's limit. */
	r = a->b.head.limit_as != RLIM_INFINITY   ? -ENOMEM
	    : a->clock->page && agent_own_call(a) ? hand_over(a, req->id)
						  : -ENOTSUP;
	if (r < 0) {
		log_info("guest %d gets no windows, the agent answers each read and write: %s", a->guest.home_pid,
			 strerror(-r));
		return 0;
	}
	(void)footprint_look(a);
	r = map_before_call(g, req->id);
	if (r < 0 && g->t.stop != TRACEE_ENDED)
		return r;
	agent_note_stop(g);
	return 1;
}

/* With its lock, which this gives back. */
static void set_window(struct agent *a, unsigned i, const struct window *to)
{
	struct window *w = &windows_table(a)[i];

	a->windows->opened[i] = *to;
	memcpy(&w->begin, &to->begin, offsetof(struct window, busy) - offsetof(struct window, begin));
	atomic_store_explicit(&w->at, to->at, memory_order_release);
	atomic_store_explicit(&w->busy, 0, memory_order_release);
}

/* Takes the lock of a closed window, and leads calls like this one there. */
static bool lock_closed(struct agent *a, const struct seccomp_notif *req, unsigned i)
{
	struct window *w = windows_table(a);

	return w && a->windows->opened[i].at < 0 && family_has_memory_alone(&a->guest) &&
	       detour_add(a, req->data.instruction_pointer, (uint32_t)req->data.nr) &&
	       !atomic_exchange_explicit(&w[i].busy, 1, memory_order_acquire);
}

static bool open_window(struct agent *a, const struct seccomp_notif *req, unsigned i, struct window to)
{
	if (to.end > WINDOW_END_MOST || to.at > WINDOW_END_MOST || !lock_closed(a, req, i))
		return false;
	to.fd = (int32_t)req->data.args[0];
	set_window(a, i, &to);
	return true;
}

/* Where the guest has come to. That is where it began, if it has scribbled on the table. */
static int64_t believed(const struct window *was, int64_t at)
{
	if (was->nr == SYS_write)
		return at < 0 || (uint32_t)at > was->end || at >> 32 > WINDOW_RUNS ? was->at : at;
	return at < was->begin || at > was->end ? was->at : at;
}

static int64_t close_window(struct agent *a, unsigned i)
{
	struct window *was = &a->windows->opened[i];
	int64_t at = believed(was,
			      atomic_exchange_explicit(&windows_table(a)[i].at, WINDOW_CLOSED, memory_order_acq_rel));

	was->at = WINDOW_CLOSED;
	return at;
}

static bool show_view(struct agent *a, const struct seccomp_notif *req, const struct window_view *v, uint64_t position,
		      int nr)
{
	const struct window w = {.at = (int64_t)position,
				 .begin = (int64_t)v->begin,
				 .end = (int64_t)v->end,
				 .base = GUEST_AT + (uint64_t)(v->ring - a->windows->memory),
				 .wrap = ring_wrap(v->whole),
				 .nr = nr,
				 .last = v->last,
				 .pipe = v->pipe};

	return open_window(a, req, req->data.args[0] % FILE_WINDOWS, w);
}

bool window_show(struct agent *a, const struct seccomp_notif *req, const struct window_view *v, uint64_t position)
{
	return show_view(a, req, v, position, SYS_read);
}

bool window_show_placed(struct agent *a, const struct seccomp_notif *req, const struct window_view *v)
{
	return show_view(a, req, v, v->begin, SYS_pread64);
}

bool window_offer(struct agent *a, const struct seccomp_notif *req, const struct window_offer *o)
{
	const struct window w = {.begin = o->position,
				 .end = (int64_t)o->room,
				 .fd = (int32_t)req->data.args[0],
				 .base = GUEST_AT + ROOMS_AT,
				 .nr = SYS_write,
				 .pipe = o->pipe};
	struct window_table *t = (struct window_table *)windows_table(a);

	if (!lock_closed(a, req, WRITE_WINDOW))
		return false;
	for (size_t i = 0; i < ARRAY_SIZE(t->writable); i++)
		t->writable[i] = (int32_t)i + 1; /* no descriptor that is looked for there */
	for (const struct window_member *m = o->members; m < o->members + o->members_n; m++) {
		uint8_t i = (uint8_t)m->fd;

		if (i == (uint8_t)w.fd && m->fd != w.fd)
			continue;
		t->writable[i] = m->fd;
		if (m->seeks)
			setbit(t->seekable, i);
		else
			clrbit(t->seekable, i);
	}
	set_window(a, WRITE_WINDOW, &w);
	return true;
}

bool window_show_signals(struct agent *a, const struct seccomp_notif *req, const struct signals_view *v)
{
	struct window_signals *to;

	if (!lock_closed(a, req, SIGNAL_WINDOW))
		return false;
	to = &((struct window_table *)windows_table(a))->signals;
	to->fixed = ~v->lent;
	to->refused_flags = v->refused_flags;
	to->settable = v->settable;
	to->changes = 0;
	to->of[0][0].mask = v->mask;
	for (unsigned sig = 1; v->settable && sig < WINDOW_SIGNALS; sig++)
		to->of[sig][0] = v->actions[sig];
	set_window(a, SIGNAL_WINDOW, &(struct window){.end = UINT32_MAX});
	return true;
}

static bool hold_window(struct agent *a, unsigned i)
{
	struct window *w = &windows_table(a)[i], *was = &a->windows->opened[i];
	uint64_t deadline = clock_mono_ns() + HOLD_NS;

	while (atomic_exchange_explicit(&w->busy, 1, memory_order_acquire)) {
		if (clock_mono_ns() > deadline)
			return false;
	}
	was->at = believed(was, atomic_load_explicit(&w->at, memory_order_relaxed));
	return true;
}

bool window_hold(struct agent *a, int fd, uint64_t *ret_position)
{
	unsigned i = (unsigned)fd % FILE_WINDOWS;

	if (!hold_window(a, i))
		return false;
	*ret_position = (uint64_t)a->windows->opened[i].at;
	return true;
}

void window_show_next(struct agent *a, int fd, const struct window_view *v)
{
	unsigned i = (unsigned)fd % FILE_WINDOWS;
	struct window w = a->windows->opened[i];

	if (v)
		w.begin = (int64_t)v->begin;
	if (v && v->end <= WINDOW_END_MOST) {
		w.end = (int64_t)v->end;
		w.last = v->last;
	}
	set_window(a, i, &w);
}

static struct window_writes writes_until(const struct agent *a, int64_t at)
{
	const void *room = a->windows->memory + (a->windows->opened[WRITE_WINDOW].base - GUEST_AT);

	return (struct window_writes){.room = room, .bytes = (uint32_t)at, .runs = (uint32_t)(at >> 32)};
}

bool window_hold_writes(struct agent *a, struct window_writes *ret)
{
	if (!hold_window(a, WRITE_WINDOW))
		return false;
	*ret = writes_until(a, a->windows->opened[WRITE_WINDOW].at);
	return true;
}

void window_offer_next(struct agent *a, size_t room, int64_t position)
{
	struct window w = a->windows->opened[WRITE_WINDOW];
	uint64_t first = GUEST_AT + ROOMS_AT;

	w.at = 0;
	w.begin = position;
	w.end = (int64_t)room;
	w.base = w.base == first ? first + sizeof(struct window_room) : first;
	set_window(a, WRITE_WINDOW, &w);
}

uint64_t window_position(struct agent *a, int fd)
{
	return (uint64_t)close_window(a, (unsigned)fd % FILE_WINDOWS);
}

struct window_writes window_written(struct agent *a)
{
	return writes_until(a, close_window(a, WRITE_WINDOW));
}

bool window_next_write(struct window_writes *w, struct window_write *ret)
{
	const volatile struct window_run *run;
	uint32_t start = w->done_bytes, end;
	int64_t shift;

	if (w->done_runs == w->runs) /* also without a room */
		return false;
	run = &w->room->runs[w->done_runs];
	end = ++w->done_runs == w->runs ? w->bytes : run[1].start;
	shift = run->shift;
	w->done_bytes = MIN(MAX(end, start), w->bytes);
	if (shift >= (int64_t)WINDOW_PLACE_END) {
		*ret = (struct window_write){.fd = run->fd, .seeks = true, .at = (uint64_t)shift % WINDOW_PLACE_END};
		return true;
	}
	*ret = (struct window_write){.fd = run->fd,
				     .placed = shift != WINDOW_UNPLACED,
				     .at = shift != WINDOW_UNPLACED ? (uint64_t)shift + start : 0,
				     .content = {w->room->bytes + start, w->done_bytes - start}};
	return true;
}

bool window_close_signals(struct agent *a, struct signals_view *ret)
{
	const struct window_table *t = (struct window_table *)windows_table(a);
	int64_t halves;

	if (!t || a->windows->opened[SIGNAL_WINDOW].at < 0)
		return false;
	halves = close_window(a, SIGNAL_WINDOW);
	if (!ret)
		return true;
	ret->mask = t->signals.of[0][halves & 1].mask;
	ret->settable = t->signals.settable;
	ret->changes = t->signals.changes;
	for (unsigned sig = 1; ret->settable && sig < WINDOW_SIGNALS; sig++)
		ret->actions[sig] = t->signals.of[sig][halves >> sig & 1];
	return true;
}

void windows_forget(struct agent *a)
{
	if (!a->windows || !a->windows->memory)
		return;
	if (a->windows->state == WINDOWS_MAPPED)
		a->kept_n--;
	if (a->windows->fd >= 0)
		(void)close(a->windows->fd);
	(void)munmap(a->windows->memory, SIZE);
	*a->windows = (struct windows){0}; /* The mapping stays hidden, as a child of vfork() has it, too. */
	if (a->clock->page)
		atomic_store_explicit(&a->clock->page->windows, 0, memory_order_release);
}

size_t windows_hide_text(char *text, size_t n)
{
	char *from = memmem(text, n, "/memfd:" NAME, sizeof("/memfd:" NAME) - 1), *to = from, *end = text + n;

	if (!from)
		return n;
	while (from > text && from[-1] != '\n')
		from--;
	while (to < end && (to[-1] != '\n' || isupper((unsigned char)*to))) /* its attributes begin with a capital */
		to++;
	memmove(from, to, (size_t)(end - to));
	return n - (size_t)(to - from);
}
