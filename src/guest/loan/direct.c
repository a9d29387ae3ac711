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
 *   due ---> the gate is closed and the threads are interrupted ---> each has stopped or waits for us: LOAN_RETURN
 *       ---> its numbers are stale ---> at the guest's next call they get a plug, and the gate opens
 *
 * The kernel lets us replace a descriptor of a guest only while it waits in a call, and it cannot close one then. On a
 * plug every call of the stub fails. direct_offers.c takes files, and direct_calls.c has the calls that reach us.
 */
#include "direct_table.h"
#include "guest/time/clock.h"
#include "guest/core/link.h"
#include "guest/memory/access.h"
#include "guest/memory/postcopy.h"
#include "guest/core/threads.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"

#define LOOK_NS NSEC_PER_SEC /* home waits for two seconds beyond the term */
#define LOOK_TEMPORARY_NS (100 * NSEC_PER_MSEC) /* in so long a guest writes less than DIRECT_ROOM */
#define END_NS (5 * NSEC_PER_SEC)

struct direct_file *direct_by_number(const struct agent *a, int fd)
{
	struct loan *l = loan_by_fd(&a->loans->table, LOANS_DIRECT, fd);

	return l && l->state != LOAN_OFFERED ? direct_of(l) : nullptr;
}

bool loans_have_direct(const struct agent *a)
{
	return a->loans->direct;
}

/* ---- the guest's table ----------------------------------------------------------------------------------------- */

void loans_memory_arrived(struct agent *a)
{
	if (a->loans->direct && a->clock->page->direct == DIRECT_GATE_ARRIVING)
		atomic_store_explicit(&a->clock->page->direct, DIRECT_GATE_OPEN, memory_order_seq_cst);
}

void direct_set_gate(struct agent *a)
{
	const struct direct *all = a->loans->direct;
	enum direct_gate gate = a->postcopy->watch ? DIRECT_GATE_ARRIVING : DIRECT_GATE_OPEN;

	if (!direct_count(a) || all->stale_n || all->closing || all->barred)
		gate = DIRECT_GATE_CLOSED;
	atomic_store_explicit(&a->clock->page->direct, gate, memory_order_seq_cst);
}

/* No thread is interrupted for this: node/host/direct.c has the reason. */
void loans_bar_direct(struct agent *a)
{
	if (!a->loans->direct)
		return;
	a->loans->direct->barred = true;
	direct_set_gate(a);
}

/* A thread waits in the call `id`. */
int direct_put_at(struct agent *a, uint64_t id, int fd, int number)
{
	struct seccomp_notif_addfd add = {.id = answer_current_id(a, id),
					  .flags = SECCOMP_ADDFD_FLAG_SETFD,
					  .srcfd = (uint32_t)fd,
					  .newfd = (uint32_t)number};

	return ioctl(a->notify, SECCOMP_IOCTL_NOTIF_ADDFD, &add) < 0 ? -errno : 0;
}

static void make_stale(struct direct *all, const struct direct_file *f)
{
	for (size_t i = 0; i < f->loan.fds_n; i++) {
		all->stale_n += !all->stale[f->loan.fds[i]];
		all->stale[f->loan.fds[i]] = true;
	}
}

int direct_plug_stale(struct agent *a, uint64_t id)
{
	struct direct *all = a->loans->direct;

	for (int fd = 0; all->stale_n; fd++) {
		int r = all->stale[fd] ? direct_put_at(a, id, all->plug, fd) : 0;

		if (r < 0)
			return r == -ENOENT || r == -ESRCH ? 0 : r; /* it was killed */
		all->stale_n -= all->stale[fd];
		all->stale[fd] = false;
	}
	return 0;
}

/* ---- giving back ----------------------------------------------------------------------------------------------- */

void direct_remove(struct agent *a, struct direct_file *f)
{
	(void)close(f->own);
	if (f->loan.kind == LOAN_DIRECT)
		epoch_note(a->epoch, EPOCH_WAY_CLOSES);
	loan_remove(&a->loans->table, &f->loan);
	free(f);
	threads_note_lease(a);
	direct_set_gate(a);
}

/* At the bound of the guests' memory a call fails that needs a page, until godwitd has raised it. True: try again. */
static bool was_short(ssize_t r, uint64_t *until)
{
	return (r == -ENOMEM || r == -EFAULT) && agent_wait_for_memory(until);
}

static ssize_t read_piece(int fd, void *to, size_t size, off_t at)
{
	uint64_t until = 0;
	ssize_t n;

	while ((n = pread(fd, to, size, at)) < 0 && was_short(-errno, &until))
		;
	return n;
}

/* lseek() would wait for a thread that reads into a page which has not come yet. */
static int read_position(const struct agent *a, int fd, uint64_t *ret)
{
	char path[40], text[512];
	off_t at = a->guest.threads_n == 1 ? lseek(fd, 0, SEEK_CUR) : -1;
	uint64_t until = 0;
	ssize_t n;

	*ret = (uint64_t)at;
	if (at >= 0)
		return 0;
	(void)snprintf(path, sizeof(path), "/proc/self/fdinfo/%d", fd);
	while (was_short(n = file_read_small(path, text, sizeof(text)), &until))
		;
	if (n < 5 || strncmp(text, "pos:", 4) != 0)
		return -EIO;
	*ret = strtoull(text + 4, nullptr, 10);
	return 0;
}

/* By home's clock, of a change that this kernel has stamped `at` within the last `most_ns`. Our clock may be wrong. */
static struct timespec time_at_home(const struct agent *a, struct timespec at, uint64_t most_ns)
{
	int64_t now = agent_clock_now(a, CLOCK_REALTIME);
	int64_t age = (int64_t)clock_real_ns() - (at.tv_sec * (int64_t)NSEC_PER_SEC + at.tv_nsec);
	int64_t then = now - MIN(MAX(age, 0), (int64_t)most_ns);

	return then < 0 ? at : (struct timespec){then / (int64_t)NSEC_PER_SEC, then % (int64_t)NSEC_PER_SEC};
}

/* As home would tell them. */
int direct_attributes(const struct agent *a, struct direct_file *f, struct stat *ret)
{
	uint64_t now = clock_mono_ns();
	struct stat here;

	if (fstat(f->own, &here) < 0)
		return -errno;
	if (f->kind != DIRECT_TEMPORARY) {
		*ret = here;
		ret->st_dev = f->home.st_dev;
		/* Else it has a new owner, or the process sees it through a user namespace or an id-mapped mount. */
		return here.st_uid == f->home.st_uid && here.st_gid == f->home.st_gid ? 0 : -ESTALE;
	}
	if (here.st_size != f->home.st_size || memcmp(&here.st_mtim, &f->seen, sizeof(f->seen)) != 0)
		f->home.st_mtim = f->home.st_ctim = time_at_home(a, here.st_mtim, now - f->seen_ns);
	f->home.st_size = here.st_size;
	f->seen = here.st_mtim;
	f->seen_ns = now;
	*ret = f->home;
	ret->st_blocks = MAX(here.st_blocks, f->home.st_blocks);
	return 0;
}

/* The file has only grown here, so where it has a hole, home has zeros. */
static int send_content(struct agent *a, const struct direct_file *f)
{
	static uint8_t piece[DIRECT_PIECE];

	for (off_t at = 0; (at = lseek(f->own, at, SEEK_DATA)) >= 0;) {
		off_t end = lseek(f->own, at, SEEK_HOLE);

		while (at < end) {
			ssize_t n = read_piece(f->own, piece,
					       end - at < DIRECT_PIECE ? (size_t)(end - at) : DIRECT_PIECE, at);
			struct wire_direct_content m = {
			    .file = f->loan.id, .at = (uint64_t)at, .content = {piece, (uint32_t)n}};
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

/* A client of NFS 3 knows only by size and times that its pages are old, and two writes may get the same times. */
void direct_forget_cached(const struct direct_file *f)
{
	if (f->unsettled)
		(void)posix_fadvise(f->own, 0, 0, POSIX_FADV_DONTNEED);
}

/* A later fsync() at home knows nothing of this kernel's cache. */
static int flush_file(const struct direct_file *f)
{
	bool apart = f->kind == DIRECT_COHERENT || f->kind == DIRECT_LOOSE;
	int r = apart && f->writes && fdatasync(f->own) < 0 ? -errno : 0;

	direct_forget_cached(f);
	return r;
}

/* As if this node had died: nobody can tell which of the bytes are still right. */
[[noreturn]] static void lose_content(struct agent *a, int error);
static void lose_content(struct agent *a, int error)
{
	if (wire_guest_died_encode(&(struct wire_guest_died){.status = error}, link_out(a->link)) == 0)
		(void)agent_send(a);
	agent_end(a, 1, "guest %d is lost with its temporary file in " DIRECT_TEMPORARY_DIR ": %s", a->guest.home_pid,
		  strerror(-error));
}

/* A page that the disk has not taken counts as clean, and is later read back wrong. No page lies in the range, so the
 * call only tells the file's error: file_fdatawait_range() in mm/filemap.c. */
static void check_content(struct agent *a, const struct direct_file *f)
{
	if (sync_file_range(f->own, INT64_MAX - 1, 1, SYNC_FILE_RANGE_WAIT_BEFORE) < 0 &&
	    (errno == EIO || errno == ENOSPC))
		lose_content(a, -errno);
}

/* id: of a call that a thread waits in, or 0. With one, the file is closed on this node when home hears of it. */
int direct_send_back(struct agent *a, struct direct_file *f, enum loan_how how, uint64_t id)
{
	struct loan_tags tags = {0};
	uint32_t loan = f->loan.id;
	uint64_t position = 0;
	struct stat st;
	int r;

	make_stale(a->loans->direct, f);
	direct_set_gate(a);
	r = id ? direct_plug_stale(a, id) : 0;
	if (r == 0)
		r = read_position(a, f->own, &position);
	loan_set(&tags, LOAN_TAG_POSITION, position);
	if (r == 0 && f->kind == DIRECT_TEMPORARY && how == LOAN_USED) {
		r = direct_attributes(a, f, &st);
		loan_set_data(&tags, LOAN_TAG_STAT, &st, sizeof(st));
		if (r == 0)
			r = send_content(a, f);
		if (r < 0)
			lose_content(a, r);
		check_content(a, f);
	}
	loan_set(&tags, LOAN_TAG_ERROR, (uint64_t)flush_file(f));
	direct_remove(a, f);
	return r < 0 ? r : loan_put_return(link_out(a->link), loan, how, &tags);
}

int direct_send_back_due(struct agent *a, uint64_t id)
{
	struct direct *all = a->loans->direct;
	struct direct_file *f;
	int r = 0;

	for (size_t i = 0; r == 0 && (f = direct_next(a, &i));) {
		if (f->loan.state == LOAN_RECALLED)
			r = direct_send_back(a, f, LOAN_USED, id);
	}
	a->loans_due |= all->closing && a->guest.threads_n > 1; /* for the calls that were held */
	all->closing = false;
	direct_set_gate(a);
	return r;
}

static bool may_be_in_file(const struct guest_thread *g)
{
	return g->t.stop == TRACEE_RUNNING && g->phase != THREAD_EXITING &&
	       (g->call.phase == CALL_NONE || g->call.phase == CALL_WAITS_HERE);
}

/* True: no thread is in a call on a direct file, or can begin one. caller: waits for our answer; or nullptr. */
bool direct_close_gate(struct agent *a, const struct guest_thread *caller)
{
	bool first = !a->loans->direct->closing, quiet = true;

	a->loans->direct->closing = true;
	direct_set_gate(a);
	for (size_t i = 0; i < a->guest.threads_n; i++) {
		struct guest_thread *g = a->guest.threads[i];

		if (g == caller || !may_be_in_file(g))
			continue;
		if (first && !g->t.asked)
			(void)!tracee_interrupt(&g->t); /* killed: its end follows */
		quiet &= !g->t.asked;
	}
	return quiet;
}

void direct_make_due(struct agent *a, struct direct_file *f)
{
	if (f->loan.state == LOAN_OFFERED)
		return;
	f->loan.state = LOAN_RECALLED;
	threads_note_lease(a);
	(void)direct_close_gate(a, nullptr);
	a->loans_due = true;
}

int direct_recall(struct agent *a, struct loan *l)
{
	direct_make_due(a, direct_of(l));
	return 0;
}

void direct_stopped(struct agent *a)
{
	a->loans_due |= a->loans->direct && a->loans->direct->closing;
}

int loans_go_on(struct agent *a)
{
	int r;

	if (!a->loans->direct || !a->loans->direct->closing || !direct_close_gate(a, nullptr))
		return 0;
	for (size_t i = 0; i < a->guest.threads_n; i++) {
		const struct guest_thread *g = a->guest.threads[i];

		if (g->call.phase == CALL_NEEDS_TURN) {
			r = direct_send_back_due(a, g->held.id);
			return r < 0 ? r : agent_send(a);
		}
	}
	r = direct_send_back_due(a, 0);
	return r < 0 ? r : agent_send(a);
}

int direct_give_back(struct agent *a)
{
	struct direct_file *f;

	if (!a->loans->direct)
		return 0;
	for (size_t i = 0; (f = direct_next(a, &i));)
		f->loan.state = LOAN_RECALLED;
	return direct_send_back_due(a, 0);
}

int direct_close_stale(struct agent *a)
{
	struct direct *all = a->loans->direct;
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

bool direct_look_soon(struct agent *a)
{
	struct direct *all = a->loans->direct;
	bool temporary = loan_count(&a->loans->table, LOANS_OF(LOAN_TEMPORARY));

	loop_remove(all->look);
	all->look = loop_add_timer(a->loop, clock_mono_ns() + (temporary ? LOOK_TEMPORARY_NS : LOOK_NS), on_look, a);
	return all->look;
}

/* A process that home may have given up must not go on writing. */
void loans_mind_term(struct agent *a)
{
	struct direct_file *f;

	for (size_t i = 0; (f = direct_next(a, &i)) && !term_lasts(a);) {
		if (loan_ends_at(f->loan.kind, LOAN_AT_TERM))
			direct_make_due(a, f);
	}
}

/* Temporary files must not outgrow this node. */
static void on_look(void *arg)
{
	struct agent *a = arg;
	struct direct *all = a->loans->direct;
	struct direct_file *f;
	uint64_t bytes = 0;
	struct stat st;

	all->look = nullptr;
	loans_mind_term(a);
	for (size_t i = 0; (f = direct_next(a, &i));) {
		if (f->kind != DIRECT_TEMPORARY)
			continue;
		check_content(a, f);
		if (fstat(f->own, &st) < 0 || bytes + (uint64_t)st.st_size > DIRECT_TEMPORARY_MOST ||
		    !direct_has_room(f->own, 0))
			direct_make_due(a, f);
		else
			bytes += (uint64_t)st.st_size;
	}
	if (direct_count(a) && !direct_look_soon(a))
		agent_end(a, 1, "out of memory");
}

void loans_end(struct agent *a)
{
	uint64_t deadline = clock_mono_ns() + END_NS;
	struct direct_file *f;

	if (!loan_count(&a->loans->table, LOANS_OF(LOAN_DIRECT)))
		return;
	(void)kill(main_tracee(a)->pid, SIGKILL);
	for (size_t i = a->guest.threads_n; i-- > 0;) { /* the main thread's end is told last */
		while (a->guest.threads[i]->t.stop != TRACEE_ENDED &&
		       tracee_wait(&a->guest.threads[i]->t, deadline) == 0)
			;
	}
	for (size_t i = 0; (f = direct_next(a, &i));) {
		(void)flush_file(f);
		(void)close(f->own);
	}
}

void direct_forget(struct loans *of_maker)
{
	_cleanup_free_ struct direct *all = take_ptr(of_maker->direct);
	struct loan *l;

	if (!all)
		return;
	for (size_t i = 0; (l = loan_next(&of_maker->table, LOANS_DIRECT, &i));)
		(void)close(direct_of(l)->own);
	(void)close(all->opener);
	(void)close(all->plug);
}
