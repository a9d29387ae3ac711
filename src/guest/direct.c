/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Direct files: the guest has a real file of the host at the number that its deputy has (wire/direct.h).
 * Promise: home makes no call that could tell the difference before it has the file back, with its position and, of a
 * temporary file, its content. What fails here is made again at home. Must not: let the guest use a file when home may
 * be gone; wait for a thread, which may be in a call that waits for a page from us.
 *
 * The guest makes its calls in a stub (image/x86_64/direct.S) while the gate, a word in its page of the clocks, is
 * open. From places without a detour it asks us, and we let it go on. A file goes back in these steps:
 *
 *   due ---> the gate is closed and the threads are interrupted ---> each has stopped or waits for us: DIRECT_BACK
 *       ---> its numbers are stale ---> at the guest's next call they get a plug, and the gate opens
 *
 * The kernel lets us replace a descriptor of a guest only while it waits in a call, and it cannot close one then. On a
 * plug every call of the stub fails.
 */
#include "direct.h"
#include "alone.h"
#include "calls.h"
#include "clock.h"
#include "detours.h"
#include "family.h"
#include "files.h"
#include "link.h"
#include "memory.h"
#include "opener.h"
#include "served.h"
#include "start.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/pidfd.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "../base/clock.h"
#include "../base/file.h"
#include "../base/log.h"
#include "../syscalls/question.h"
#include "../wire/direct.h"

#define LOOK_NS NSEC_PER_SEC /* home waits for two seconds beyond the term */
#define LOOK_TEMPORARY_NS (100 * NSEC_PER_MSEC) /* in so long a guest writes less than DIRECT_ROOM */
#define END_NS (5 * NSEC_PER_SEC)
#define FICLONERANGE_ 0x4020940d /* names its source in memory */

struct direct_file {
	uint32_t id; /* home's number for it */
	enum direct_kind kind;
	enum { FILE_COMES, FILE_IS_USED, FILE_IS_DUE } state;
	int own; /* our descriptor of the same open file */
	int numbers[DIRECT_NUMBERS]; /* the guest's */
	size_t numbers_n;
	int flags; /* as F_GETFL gives them; F_SETFL takes the file home */
	bool writes;
	uint64_t seq, position; /* of the offer */
	struct stat home; /* as home saw it then */
	struct timespec loaded; /* when its content was written here */
};

struct direct {
	struct direct_file v[DIRECT_FILES];
	size_t n;
	int opener; /* -1: not asked for yet */
	bool no_opener;
	int plug;
	bool stale[SYSC_DIRECT_FDS];
	size_t stale_n;
	bool closing; /* the threads are interrupted, for the files that are due */
	struct loop_watch *look;
};

static bool has_number(const struct direct_file *f, int fd)
{
	for (size_t i = 0; i < f->numbers_n; i++) {
		if (f->numbers[i] == fd)
			return true;
	}
	return false;
}

static struct direct_file *find_by_number(struct direct *all, int fd)
{
	for (size_t i = 0; i < all->n; i++) {
		if (all->v[i].state != FILE_COMES && has_number(&all->v[i], fd))
			return &all->v[i];
	}
	return NULL;
}

static struct direct_file *find_by_id(struct direct *all, uint32_t id)
{
	for (size_t i = 0; all && i < all->n; i++) {
		if (all->v[i].id == id)
			return &all->v[i];
	}
	return NULL;
}

bool direct_is_seen(const struct agent *a)
{
	for (size_t i = 0; a->direct && i < a->direct->n; i++) {
		if (a->direct->v[i].kind != DIRECT_TEMPORARY)
			return true;
	}
	return false;
}

/* ---- the guest's table ----------------------------------------------------------------------------------------- */

static void set_gate(struct agent *a)
{
	const struct direct *all = a->direct;

	__atomic_store_n(&a->clock->page->direct, all->n && !all->stale_n && !all->closing, __ATOMIC_SEQ_CST);
}

/* A thread waits in the call `id`. */
static int put_at(struct agent *a, uint64_t id, int fd, int number)
{
	struct seccomp_notif_addfd add = {
	    .id = id, .flags = SECCOMP_ADDFD_FLAG_SETFD, .srcfd = (uint32_t)fd, .newfd = (uint32_t)number};

	return ioctl(a->notify, SECCOMP_IOCTL_NOTIF_ADDFD, &add) < 0 ? -errno : 0;
}

static void make_stale(struct direct *all, const struct direct_file *f)
{
	for (size_t i = 0; i < f->numbers_n; i++) {
		all->stale_n += !all->stale[f->numbers[i]];
		all->stale[f->numbers[i]] = true;
	}
}

static int plug_stale(struct agent *a, uint64_t id)
{
	struct direct *all = a->direct;

	for (int fd = 0; all->stale_n; fd++) {
		int r = all->stale[fd] ? put_at(a, id, all->plug, fd) : 0;

		if (r < 0)
			return r == -ENOENT || r == -ESRCH ? 0 : r; /* it was killed */
		all->stale_n -= all->stale[fd];
		all->stale[fd] = false;
	}
	return 0;
}

/* ---- giving back ----------------------------------------------------------------------------------------------- */

static void forget_file(struct agent *a, struct direct_file *f)
{
	(void)close(f->own);
	*f = a->direct->v[--a->direct->n];
	agent_note_lease(a);
	set_gate(a);
}

static int refuse_file(struct agent *a, uint32_t id, enum direct_how how)
{
	int r = wire_direct_back_encode(&(struct wire_direct_back){.file = id, .how = how}, link_out(a->link));

	return r < 0 ? r : agent_send(a);
}

/* lseek() would wait for a thread that reads into a page which has not come yet. */
static int read_position(const struct agent *a, int fd, uint64_t *ret)
{
	char path[40], text[512];
	off_t at = a->threads_n == 1 ? lseek(fd, 0, SEEK_CUR) : -1;

	*ret = (uint64_t)at;
	if (at >= 0)
		return 0;
	(void)snprintf(path, sizeof(path), "/proc/self/fdinfo/%d", fd);
	if (file_read_small(path, text, sizeof(text)) < 5 || strncmp(text, "pos:", 4) != 0)
		return -EIO;
	*ret = strtoull(text + 4, NULL, 10);
	return 0;
}

/* As home would tell them. */
static int read_attributes(const struct direct_file *f, struct stat *ret)
{
	struct stat here;

	if (fstat(f->own, &here) < 0)
		return -errno;
	*ret = f->kind == DIRECT_TEMPORARY ? f->home : here;
	ret->st_dev = f->home.st_dev;
	if (f->kind != DIRECT_TEMPORARY)
		return 0;
	ret->st_size = here.st_size;
	ret->st_blocks = here.st_blocks > f->home.st_blocks ? here.st_blocks : f->home.st_blocks;
	if (here.st_size != f->home.st_size || memcmp(&here.st_mtim, &f->loaded, sizeof(f->loaded)) != 0)
		ret->st_mtim = ret->st_ctim = here.st_mtim;
	return 0;
}

/* The file has only grown here, so where it has a hole, home has zeros. */
static int send_content(struct agent *a, const struct direct_file *f)
{
	static uint8_t piece[DIRECT_PIECE];

	for (off_t at = 0; (at = lseek(f->own, at, SEEK_DATA)) >= 0;) {
		off_t end = lseek(f->own, at, SEEK_HOLE);

		while (at < end) {
			ssize_t n = pread(f->own, piece, end - at < DIRECT_PIECE ? (size_t)(end - at) : DIRECT_PIECE,
					  at);
			struct wire_direct_content m = {
			    .file = f->id, .at = (uint64_t)at, .content = {piece, (uint32_t)n}};
			int r = n > 0 ? wire_direct_content_encode(&m, link_out(a->link)) : -EIO;

			if (r < 0)
				return r;
			(void)agent_send(a);
			at += n;
		}
		if (end < 0)
			break;
	}
	return errno == ENXIO ? 0 : -errno;
}

/* A later fsync() at home knows nothing of this kernel's cache. */
static int flush_file(const struct direct_file *f)
{
	bool apart = f->kind == DIRECT_COHERENT || f->kind == DIRECT_LOOSE;

	return apart && f->writes && fdatasync(f->own) < 0 ? -errno : 0;
}

/* id: of a call that a thread waits in, or 0. With one, the file is closed on this node when home hears of it. */
static int give_back(struct agent *a, struct direct_file *f, enum direct_how how, uint64_t id)
{
	struct wire_direct_back m = {.file = f->id, .how = how};
	struct stat st;
	int r;

	make_stale(a->direct, f);
	set_gate(a);
	r = id ? plug_stale(a, id) : 0;
	if (r == 0)
		r = read_position(a, f->own, &m.position);
	if (r == 0 && f->kind == DIRECT_TEMPORARY && how == DIRECT_USED) {
		r = read_attributes(f, &st);
		m.attributes = (struct wire_bytes){(void *)&st, sizeof(st)};
		if (r == 0)
			r = send_content(a, f);
	}
	m.error = flush_file(f);
	forget_file(a, f);
	return r < 0 ? r : wire_direct_back_encode(&m, link_out(a->link));
}

static int give_back_due(struct agent *a, uint64_t id)
{
	struct direct *all = a->direct;
	int r = 0;

	for (size_t i = all->n; r == 0 && i-- > 0;) {
		if (all->v[i].state == FILE_IS_DUE)
			r = give_back(a, &all->v[i], DIRECT_USED, id);
	}
	a->files_news |= all->closing && a->threads_n > 1; /* for the calls that were held */
	all->closing = false;
	set_gate(a);
	return r;
}

static bool may_be_in_file(const struct guest_thread *g)
{
	return g->t.stop == TRACEE_RUNNING && g->phase != THREAD_LEAVES &&
	       (g->call.phase == CALL_NONE || g->call.phase == CALL_WAITS_HERE);
}

/* True: no thread is in a call on a direct file, or can begin one. caller: waits for our answer; or NULL. */
static bool close_gate(struct agent *a, const struct guest_thread *caller)
{
	bool first = !a->direct->closing, quiet = true;

	a->direct->closing = true;
	set_gate(a);
	for (size_t i = 0; i < a->threads_n; i++) {
		struct guest_thread *g = a->threads[i];

		if (g == caller || !may_be_in_file(g))
			continue;
		if (first && !g->t.asked)
			(void)!tracee_interrupt(&g->t); /* killed: its end follows */
		quiet &= !g->t.asked;
	}
	return quiet;
}

static void make_due(struct agent *a, struct direct_file *f)
{
	if (f->state == FILE_COMES)
		return;
	f->state = FILE_IS_DUE;
	agent_note_lease(a);
	(void)close_gate(a, NULL);
	a->files_news = true;
}

void direct_stopped(struct agent *a)
{
	a->files_news |= a->direct && a->direct->closing;
}

int direct_go_on(struct agent *a)
{
	int r;

	if (!a->direct || !a->direct->closing || !close_gate(a, NULL))
		return 0;
	for (size_t i = 0; i < a->threads_n; i++) {
		const struct guest_thread *g = a->threads[i];

		if (g->call.phase == CALL_NEEDS_TURN) {
			r = give_back_due(a, g->held.id);
			return r < 0 ? r : agent_send(a);
		}
	}
	r = give_back_due(a, 0);
	return r < 0 ? r : agent_send(a);
}

int direct_give_back(struct agent *a)
{
	if (!a->direct)
		return 0;
	for (size_t i = 0; i < a->direct->n; i++)
		a->direct->v[i].state = FILE_IS_DUE;
	return give_back_due(a, 0);
}

int direct_close_stale(struct agent *a)
{
	struct direct *all = a->direct;
	struct tracee *t = main_tracee(a);
	uint64_t ip = t->syscall_ip;
	int64_t v;
	int r = 0;

	t->syscall_ip = agent_own_call(a);
	for (int fd = 0; r == 0 && all && all->stale_n; fd++) {
		r = all->stale[fd] ? tracee_syscall(t, &v, SYS_close, (uint64_t)fd, 0, 0, 0, 0, 0) : 0;
		all->stale_n -= all->stale[fd];
		all->stale[fd] = false;
	}
	t->syscall_ip = ip;
	return r;
}

static void on_look(void *arg);

static bool look_soon(struct agent *a)
{
	struct direct *all = a->direct;
	bool temporary = false;

	for (size_t i = 0; i < all->n; i++)
		temporary |= all->v[i].kind == DIRECT_TEMPORARY;
	loop_remove(all->look);
	all->look = loop_add_timer(a->loop, clock_mono_ns() + (temporary ? LOOK_TEMPORARY_NS : LOOK_NS), on_look, a);
	return all->look;
}

void direct_mind_term(struct agent *a)
{
	for (size_t i = 0; a->direct && i < a->direct->n && !files_in_term(a); i++)
		if (a->direct->v[i].kind != DIRECT_TEMPORARY)
			make_due(a, &a->direct->v[i]);
}

/* Temporary files must not outgrow this node. */
static void on_look(void *arg)
{
	struct agent *a = arg;
	struct direct *all = a->direct;
	uint64_t bytes = 0;
	struct stat st;

	all->look = NULL;
	direct_mind_term(a);
	for (size_t i = 0; i < all->n; i++) {
		struct direct_file *f = &all->v[i];

		if (f->kind != DIRECT_TEMPORARY)
			continue;
		if (fstat(f->own, &st) < 0 || bytes + (uint64_t)st.st_size > DIRECT_TEMPORARY_MOST ||
		    !direct_has_room(f->own, 0))
			make_due(a, f);
		else
			bytes += (uint64_t)st.st_size;
	}
	if (all->n && !look_soon(a))
		agent_end(a, 1, "out of memory");
}

void direct_end(struct agent *a)
{
	uint64_t deadline = clock_mono_ns() + END_NS;

	if (!direct_is_seen(a))
		return;
	(void)kill(main_tracee(a)->pid, SIGKILL);
	for (size_t i = a->threads_n; i-- > 0;) { /* the main thread's end is told last */
		while (a->threads[i]->t.stop != TRACEE_ENDED && tracee_wait(&a->threads[i]->t, deadline) == 0)
			;
	}
	for (size_t i = 0; i < a->direct->n; i++) {
		(void)flush_file(&a->direct->v[i]);
		(void)close(a->direct->v[i].own);
	}
}

void direct_forget(struct agent *a)
{
	_cleanup_free_ struct direct *all = take_ptr(a->direct);

	if (a->clock->page)
		a->clock->page->direct = 0;
	if (!all)
		return;
	for (size_t i = 0; i < all->n; i++)
		(void)close(all->v[i].own);
	(void)close(all->opener);
	(void)close(all->plug);
}

/* ---- calls ----------------------------------------------------------------------------------------------------- */

/* Calls on a direct file that the host's kernel makes, besides SYSC_DIRECT_CALLS. None of them needs room. */
static const unsigned asked_calls[] = {SYS_preadv, SYS_fsync, SYS_fdatasync, SYS_fadvise64};

static bool is_of_stub(unsigned nr, const uint64_t args[6])
{
	return (nr < 32 && (SYSC_DIRECT_CALLS >> nr & 1)) || (nr == SYS_ioctl && (uint32_t)args[1] == TCGETS);
}

static bool is_asked(const struct direct_file *f, unsigned nr)
{
	for (size_t i = 0; i < ARRAY_SIZE(asked_calls); i++) {
		if (asked_calls[i] == nr)
			return true;
	}
	return nr == SYS_pwritev && f->kind != DIRECT_TEMPORARY;
}

static bool is_of_descriptor(unsigned nr, const uint64_t args[6])
{
	return nr == SYS_fcntl && (args[1] == F_GETFD || args[1] == F_SETFD || args[1] == F_GETFL);
}

/* May the call, made at home, use the position or see other content than the host has? */
static bool needs_it_home(const struct direct_file *f, unsigned nr, const uint64_t args[6])
{
	const struct sysc_row *row = sysc_row(nr);
	bool apart = f->kind == DIRECT_LOOSE || f->kind == DIRECT_TEMPORARY; /* home has not the same content */

	if (row && row->cls == SYSC_EXIT)
		return f->kind != DIRECT_TEMPORARY && (f->writes || nr == SYS_exit_group);
	if (apart && (nr == SYS_linkat || (nr == SYS_ioctl && (uint32_t)args[1] == FICLONERANGE_)))
		return true;
	if (f->kind == DIRECT_LOOSE && sysc_has_path(nr)) /* it may be this file's */
		return true;
	for (size_t i = 0; i < f->numbers_n; i++) {
		int fd = f->numbers[i];

		if (sysc_leaves(nr, args, fd) != SYSC_LEAVES_ALL ||
		    (apart && sysc_names(nr, args, fd) && !is_of_descriptor(nr, args)))
			return true;
	}
	return false;
}

/* Where fstat() is to put the attributes; 0: it is another call. */
static uint64_t attributes_at(struct agent *a, unsigned nr, const uint64_t args[6])
{
	char first;

	if (nr == SYS_fstat)
		return args[1];
	if (nr != SYS_newfstatat || args[3] != AT_EMPTY_PATH || agent_mem_read(a, args[1], &first, 1) < 0 || first)
		return 0;
	return args[2];
}

static int answer_call(struct agent *a, uint64_t id, int64_t ret, uint32_t flags)
{
	int r;

	served_directly(a);
	r = agent_answer(a, id, ret, flags);
	return r < 0 ? r : 1;
}

/* The guest must not be told that this node's disk is full. */
static bool has_room(const struct direct_file *f, unsigned nr, const uint64_t args[6])
{
	if (f->kind != DIRECT_TEMPORARY || (nr != SYS_write && nr != SYS_pwrite64 && nr != SYS_writev))
		return true;
	return direct_has_room(f->own, nr == SYS_writev || args[2] > INT32_MAX ? INT32_MAX : args[2]);
}

/* The guest was not in the stub yet. 0: home is to make the call. */
static int serve_transfer(struct agent *a, const struct seccomp_notif *req, const struct direct_file *f)
{
	unsigned nr = (unsigned)req->data.nr;

	if (!a->young && !a->family->held) /* young processes have our list, and a child of vfork() the code */
		(void)detour_add(a, req->data.instruction_pointer, nr);
	if (nr == SYS_ioctl)
		return answer_call(a, req->id, -ENOTTY, 0);
	return has_room(f, nr, (const uint64_t *)req->data.args)
		   ? answer_call(a, req->id, 0, SECCOMP_USER_NOTIF_FLAG_CONTINUE)
		   : 0;
}

/* 1: it is answered. came_open: the gate was open, so a call that comes from a detour has failed in the stub. */
static int serve_call(struct guest_thread *g, const struct seccomp_notif *req, struct direct_file *f, bool came_open)
{
	const uint64_t *args = (const uint64_t *)req->data.args;
	unsigned nr = (unsigned)req->data.nr;
	struct agent *a = g->a;
	struct stat st;
	uint64_t to;
	int r;

	if (is_of_stub(nr, args)) {
		r = came_open && detour_returns_to(a, req->data.instruction_pointer) ? 0 : serve_transfer(a, req, f);
		if (r == 0)
			f->state = FILE_IS_DUE;
		return r;
	}
	if (sysc_asks_terminal(nr, args))
		return answer_call(a, req->id, -ENOTTY, 0);
	if (nr == SYS_fcntl && args[1] == F_GETFL)
		return answer_call(a, req->id, f->flags, 0);
	if (is_asked(f, nr))
		return answer_call(a, req->id, 0, SECCOMP_USER_NOTIF_FLAG_CONTINUE);
	/* A network file system may wait with the attributes for another thread, which waits for a page. */
	to = f->kind == DIRECT_TEMPORARY || a->threads_n == 1 ? attributes_at(a, nr, args) : 0;
	if (to && read_attributes(f, &st) == 0 && agent_mem_write(a, to, &st, sizeof(st)) == 0)
		return answer_call(a, req->id, 0, 0);
	if (nr != SYS_close || f->numbers_n > 1)
		return 0;
	/* A thread that uses it just now cannot rely on anything. Home might refuse the call, and has no content. */
	if (f->kind != DIRECT_TEMPORARY)
		return give_back(a, f, DIRECT_USED, req->id);
	r = give_back(a, f, DIRECT_CLOSED, req->id);
	return r < 0 ? r : answer_call(a, req->id, 0, 0);
}

/* 1: the call is held, as other threads may still be in the files that are due. */
static int settle_files(struct guest_thread *g, const struct seccomp_notif *req)
{
	struct agent *a = g->a;
	bool due = a->direct->closing;

	for (size_t i = 0; i < a->direct->n; i++)
		due |= a->direct->v[i].state == FILE_IS_DUE;
	if (!due)
		return 0;
	if (close_gate(a, g))
		return give_back_due(a, req->id);
	g->call.phase = CALL_NEEDS_TURN;
	g->held = *req;
	g->held_done = 0;
	return 1;
}

int direct_call(struct guest_thread *g, const struct seccomp_notif *req)
{
	const uint64_t *args = (const uint64_t *)req->data.args;
	struct agent *a = g->a;
	struct direct *all = a->direct;
	struct direct_file *f;
	bool came_open;
	int r;

	if (!all || (!all->n && !all->stale_n && !all->closing))
		return 0;
	came_open = a->clock->page->direct && g->held.id != req->id;
	r = settle_files(g, req);
	if (r == 0)
		r = plug_stale(a, req->id);
	set_gate(a);
	f = find_by_number(all, (int)args[0]);
	if (r == 0 && f)
		r = serve_call(g, req, f, came_open);
	if (r != 0)
		return r;
	for (size_t i = 0; i < all->n; i++) {
		if (all->v[i].state == FILE_IS_USED && needs_it_home(&all->v[i], (unsigned)req->data.nr, args))
			all->v[i].state = FILE_IS_DUE;
	}
	return settle_files(g, req);
}

/* ---- what home says -------------------------------------------------------------------------------------------- */

/* The thread whose call the offer follows from. NULL: another one may move, close or share the file just now. */
static const struct guest_thread *find_caller(const struct agent *a, const struct direct_file *f)
{
	const struct guest_thread *caller = NULL;

	for (size_t i = 0; i < a->threads_n; i++) {
		const struct guest_thread *g = a->threads[i];
		const struct agent_call *c = &g->call;

		if (c->phase == CALL_AT_HOME && c->seq == f->seq)
			caller = g;
		else if (g->fork.active || (c->phase == CALL_AT_HOME && needs_it_home(f, c->nr, c->args)))
			return NULL;
		for (size_t k = 0; g != caller && c->phase == CALL_AT_HOME && k < f->numbers_n; k++) {
			if (sysc_names(c->nr, c->args, f->numbers[k]))
				return NULL;
		}
	}
	return caller;
}

static int begin_file(struct agent *a, struct direct_file *f)
{
	const struct guest_thread *g = find_caller(a, f);
	uint32_t id = f->id;
	struct stat st;
	int r = g && !a->freeze && !a->direct->closing ? plug_stale(a, g->call.id) : -EBUSY;

	if (r == 0 && f->kind == DIRECT_TEMPORARY) {
		r = ftruncate(f->own, f->home.st_size) < 0 || fstat(f->own, &st) < 0 ? -errno : 0;
		f->loaded = r == 0 ? st.st_mtim : f->loaded;
	}
	if (r == 0 && lseek(f->own, (off_t)f->position, SEEK_SET) < 0)
		r = -errno;
	if (r == 0 && (!a->direct->look || f->kind == DIRECT_TEMPORARY) && !look_soon(a))
		r = -ENOMEM;
	if (r == 0)
		r = put_at(a, g->call.id, f->own, f->numbers[0]);
	if (r < 0) {
		forget_file(a, f);
		return refuse_file(a, id, DIRECT_NOT_NOW);
	}
	f->state = FILE_IS_USED;
	set_gate(a);
	for (size_t i = 1; i < f->numbers_n; i++) {
		if (put_at(a, g->call.id, f->own, f->numbers[i]) < 0)
			make_due(a, f);
	}
	return 0;
}

static bool make_direct(struct agent *a)
{
	_cleanup_free_ struct direct *all = calloc(1, sizeof(*all));

	if (!all)
		return false;
	all->opener = -1;
	all->plug = pidfd_open(main_tracee(a)->pid, 0); /* it can be neither read nor written, and has no position */
	if (all->plug >= 0)
		a->direct = take_ptr(all);
	return a->direct;
}

/* The file, or -errno. */
static int open_file(struct agent *a, const struct wire_direct_offer *m)
{
	struct direct *all = a->direct;
	int fd = -ECONNRESET;

	if (all->opener < 0 && !all->no_opener)
		all->opener = opener_start(a, m->uid);
	if (all->opener >= 0)
		fd = opener_open(all->opener,
				 &(struct wire_direct_open){.flags = m->flags, .id = m->id, .path = m->path});
	if (fd != -ECONNRESET)
		return fd;
	log_some(LOG_INFO_,
		 "guest %d gets no direct files: its user has no opener on this node, or that does not answer",
		 a->home_pid);
	all->no_opener = true;
	if (all->opener >= 0)
		(void)close(take_fd(&all->opener));
	return fd;
}

static int parse_offer(struct direct_file *f, const struct wire_direct_offer *m)
{
	struct wire_list list = m->numbers;
	struct wire_direct_number one;

	*f = (struct direct_file){.id = m->file,
				  .kind = m->kind,
				  .flags = (int)m->flags,
				  .writes = (m->flags & O_ACCMODE) != O_RDONLY,
				  .seq = m->seq,
				  .position = m->position};
	if (m->kind == DIRECT_NONE || m->kind >= DIRECT_KIND__MAX || m->attributes.len != sizeof(f->home) ||
	    !m->path.len != (m->kind == DIRECT_TEMPORARY) || !list.count)
		return -EPROTO;
	memcpy(&f->home, m->attributes.data, sizeof(f->home));
	while (f->numbers_n < DIRECT_NUMBERS && wire_direct_number_next(&list, &one)) {
		if (one.fd >= SYSC_DIRECT_FDS)
			return -EPROTO;
		f->numbers[f->numbers_n++] = (int)one.fd;
	}
	return 0;
}

int direct_offered(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_direct_offer m;
	struct direct_file f;
	int r = wire_direct_offer_decode(&m, body, n);

	if (r < 0 || parse_offer(&f, &m) < 0 || find_by_id(a->direct, m.file))
		return -EPROTO;
	/* What it writes by a mapping is told at each call, to keep the order. */
	if (!a->clock->page || !agent_own_call(a) || alone_any(a) || (!a->direct && !make_direct(a)))
		return refuse_file(a, m.file, DIRECT_NEVER);
	if (a->direct->n == DIRECT_FILES || !files_in_term(a))
		return refuse_file(a, m.file, DIRECT_NOT_NOW);
	f.own = open_file(a, &m);
	if (f.own < 0) {
		log_debug("guest %d uses descriptor %d by way of its home: %s", a->home_pid, f.numbers[0],
			  strerror(-f.own));
		return refuse_file(a, m.file, a->direct->no_opener ? DIRECT_NEVER : DIRECT_NOT_THERE);
	}
	a->direct->v[a->direct->n++] = f;
	return f.kind == DIRECT_TEMPORARY ? 0 : begin_file(a, &a->direct->v[a->direct->n - 1]);
}

int direct_content(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_direct_content m;
	struct direct_file *f;
	int r = wire_direct_content_decode(&m, body, n);

	f = r < 0 ? NULL : find_by_id(a->direct, m.file);
	if (!f) /* it was refused */
		return r;
	if (f->state != FILE_COMES || m.at > DIRECT_TEMPORARY_MOST)
		return -EPROTO;
	if (!m.content.len && m.at == (uint64_t)f->home.st_size)
		return begin_file(a, f);
	if (m.content.len && direct_put(f->own, m.content.data, m.content.len, m.at) == 0)
		return 0;
	forget_file(a, f);
	return refuse_file(a, m.file, DIRECT_NOT_THERE);
}

int direct_recalled(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_direct_recall m;
	struct direct_file *f;
	int r = wire_direct_recall_decode(&m, body, n);

	f = r < 0 ? NULL : find_by_id(a->direct, m.file);
	if (f)
		make_due(a, f);
	return r;
}
