/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Serves the files of /proc that describe the guest itself.
 * Promise: the deputy has the real file open, so all but its content is as it is at home, and the process can move with
 * the descriptor in both directions. What the process reads while it is away describes the guest. A file that cannot be
 * served remotely (see the table in src/image/procfs.c) is opened at home. Must not: return content that describes the
 * deputy.
 *
 * Such a file is recognised by the target of /proc/PID/fd, after each open and, once there is one, before each read. So
 * links and directories on the way to it make no difference, nor does what has become of its descriptor since. A read
 * at offset 0 asks the host (VIEW_ASK, VIEW_TELL) while the deputy is stopped. Further reads continue in the text that
 * was composed then, as in the kernel, by any descriptor of that open file. The kernel keeps the position. If the
 * process moves meanwhile, the call has not started, and the guest repeats it.
 *
 * Arguments and environment are memory of the process. The deputy gets the guest's copy of them, and makes the call.
 *
 * For another process that is away, stat and status show the state that its shepherd reports (task/task_state.c), and
 * no tracer. If that shepherd does not answer within a second, the kernel's text is used.
 *
 * If the process comes home while it reads maps, a half-read line stays incomplete if its mapping has changed. During a
 * move, a thread may see another in state t.
 */
#include "procfs.h"
#include "calls.h"
#include "finish.h"
#include "home/core/buffers.h"
#include "home/core/deputy.h"
#include "home/core/fate.h"
#include "home/core/idmap.h"
#include "home/signal/stop.h"
#include "home/task/task_state.h"
#include "home/task/threads.h"
#include "home/transport/link.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/kcmp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>

#include "base/clock.h"
#include "base/fault.h"
#include "base/file.h"
#include "image/procfs_live.h"
#include "wire/reasons.h"

/* This often, the shepherd checks that the one it has asked for a state still exists. */
#define POLL_NS (20 * NSEC_PER_MSEC)
#define STATE_NS NSEC_PER_SEC

/* The text that was composed for one file of /proc, and read up to `pos`. The slot is free if it is empty and not
 * ended. */
struct shepherd_view {
	int fd; /* The text was read by this descriptor, which may have been closed since. */
	struct view of;
	uint64_t pos;
	struct buf text;
	bool ended; /* The text has been read to its end, and the descriptor is still positioned there. */
};

struct procfs {
	struct shepherd_view views[16];
	unsigned next; /* This slot is evicted next. */
	int states_fd; /* This is the socket of task_state_listen(). */
	struct loop_watch *look; /* This timer runs while a thread waits for another process's state. */
};

struct procfs *procfs_new(void)
{
	_cleanup_free_ struct procfs *p = calloc(1, sizeof(*p));

	if (p)
		p->states_fd = task_state_listen();
	return p && p->states_fd >= 0 ? take_ptr(p) : nullptr;
}

/* ---- the texts that are kept ----------------------------------------------------------------------------------- */

static bool is_used(const struct shepherd_view *k)
{
	return k->text.len || k->ended;
}

static bool same_view(const struct view *a, const struct view *b)
{
	return a->kind == b->kind && a->pid == b->pid && a->tid == b->tid;
}

static bool leads_to(const struct shepherd *s, int fd, const struct view *v)
{
	struct view now;

	return view_of_descriptor(s->pid, fd, &now) == 0 && same_view(&now, v);
}

static bool are_duplicates(const struct shepherd *s, int fd, int other)
{
	return syscall(SYS_kcmp, s->pid, s->pid, KCMP_FILE, (unsigned long)fd, (unsigned long)other) == 0;
}

/* Returns the text for a descriptor at this position, or nullptr. A descriptor at the very position of a closed one is
 * taken for its duplicate. To be sure of that, the shepherd would have to keep the file open. */
static struct shepherd_view *find_view(struct shepherd *s, int fd, const struct view *v, uint64_t pos)
{
	struct shepherd_view *duplicate = nullptr, *closed = nullptr;

	for (size_t i = 0; pos && i < ARRAY_SIZE(s->procfs->views); i++) {
		struct shepherd_view *k = &s->procfs->views[i];

		if (!is_used(k) || !same_view(&k->of, v) || k->pos != pos)
			continue;
		if (k->fd == fd)
			return k;
		if (are_duplicates(s, k->fd, fd))
			duplicate = k;
		else if (!leads_to(s, k->fd, v))
			closed = k;
	}
	if (duplicate || !closed)
		return duplicate;
	closed->fd = fd;
	return closed;
}

static void forget_view(struct shepherd_view *k)
{
	buf_release(&k->text);
	k->ended = false;
}

/* A file that has just been opened is not a duplicate of any other. */
static void forget_closed(struct shepherd *s, int fd, const struct view *v)
{
	for (size_t i = 0; i < ARRAY_SIZE(s->procfs->views); i++) {
		struct shepherd_view *k = &s->procfs->views[i];

		if (is_used(k) && same_view(&k->of, v) && (k->fd == fd || !leads_to(s, k->fd, v)))
			forget_view(k);
	}
}

/* The slot with the highest rank is reused for the descriptor. */
static unsigned rank_for_reuse(const struct shepherd_view *k, int fd, const struct view *v)
{
	if (!is_used(k))
		return 3;
	if (k->fd != fd)
		return k->ended;
	return same_view(&k->of, v) ? 4 : 2;
}

/* Returns a slot for the descriptor. The order of preference is its own, an empty one, that of a closed file with its
 * number, one whose text has been read, and finally any. */
static struct shepherd_view *claim_view(struct shepherd *s, int fd, const struct view *v)
{
	struct shepherd_view *best = &s->procfs->views[s->procfs->next++ % ARRAY_SIZE(s->procfs->views)];
	unsigned good = 0;

	for (size_t i = 0; i < ARRAY_SIZE(s->procfs->views); i++) {
		struct shepherd_view *k = &s->procfs->views[i];
		unsigned is = rank_for_reuse(k, fd, v);

		if (is > good) {
			good = is;
			best = k;
		}
	}
	forget_view(best);
	/* All other texts together may take only as much memory as a single one. */
	for (size_t i = 0, sum = 0; i < ARRAY_SIZE(s->procfs->views); i++) {
		sum += s->procfs->views[i].text.len;
		if (sum > VIEW_TEXT_MAX)
			forget_view(&s->procfs->views[i]);
	}
	best->fd = fd;
	best->of = *v;
	return best;
}

/* ---- opening ---------------------------------------------------------------------------------------------------- */

static int close_again(struct deputy *d, int64_t fd)
{
	int64_t v;
	int r = deputy_stop(d);

	if (r == 0)
		r = tracee_mask_all(&d->t);
	if (r == 0)
		r = tracee_syscall(&d->t, &v, SYS_close, (uint64_t)fd, 0, 0, 0, 0, 0);
	return r == 0 ? tracee_unmask(&d->t) : r;
}

int procfs_opened(struct deputy *d, int64_t ret)
{
	struct shepherd *s = d->s;
	struct view v;
	int r;

	if (ret >= 0 && call_is(&d->call.m) == SYSC_IS_TAKE_DESCRIPTORS)
		s->facts.views = true;
	if (ret < 0 || call_is(&d->call.m) != SYSC_IS_OPEN)
		return 0;
	r = view_of_descriptor(s->pid, (int)ret, &v);
	if (r == -EBADF) /* Another thread has closed the descriptor already. */
		return 0;
	if (r == 0 && v.kind != VIEW_HOME) {
		s->facts.views |= v.kind != VIEW_RIGHT;
		forget_closed(s, (int)ret, &v);
		return 0;
	}
	r = close_again(d, ret);
	return r < 0 ? r : 1;
}

/* ---- reading ---------------------------------------------------------------------------------------------------- */

bool procfs_concerns(struct deputy *d)
{
	const struct sysc_transfer t = sysc_transfer(d->call.m.nr);

	/* A write matters only for a file that is never served remotely. */
	if (!d->s->facts.views || (!t.reads && !t.writes))
		return false;
	d->view->fd = (int)d->call.m.args[0];
	/* A descriptor that the shepherd may not inspect is read at home. */
	if (view_of_descriptor(d->s->pid, d->view->fd, &d->view->of) < 0)
		d->view->of.kind = VIEW_HOME;
	return d->view->of.kind == VIEW_HOME || (t.reads && d->view->of.kind != VIEW_RIGHT);
}

/* Copies n bytes of text into the call's buffers in the deputy. */
static int scatter_text(struct deputy *d, const uint8_t *p, uint64_t n, uint64_t *ret)
{
	bool vector = sysc_transfer(d->call.m.nr).vector;
	uint64_t at = d->call.args[1] - d->scratch, count = vector ? d->call.args[2] : 1;
	int r = 0;

	*ret = 0;
	for (uint64_t i = 0; r == 0 && n && i < count; i++) {
		struct iovec v = {(void *)(uintptr_t)d->call.args[1], d->call.args[2]};
		uint64_t part;

		if (vector && (at > d->image_size || (i + 1) * sizeof(v) > d->image_size - at))
			return -EPROTO;
		if (vector)
			memcpy(&v, d->local + at + i * sizeof(v), sizeof(v));
		part = v.iov_len < n ? v.iov_len : n;
		r = part ? tracee_write(&d->t, (uint64_t)(uintptr_t)v.iov_base, p, part) : 0;
		p += part;
		n -= part;
		*ret += part;
	}
	return r;
}

/* Returns ESRCH if the process that the file describes has ended, and EBADF if another thread has closed or replaced
 * the descriptor. */
static int seek_descriptor(struct deputy *d, uint64_t pos)
{
	int64_t v = 0;
	int r = tracee_mask_all(&d->t);

	if (r == 0)
		r = tracee_syscall(&d->t, &v, SYS_lseek, (uint64_t)d->view->fd, pos, SEEK_SET, 0, 0, 0);
	if (r == 0)
		r = tracee_unmask(&d->t);
	if (r < 0 || v == (int64_t)pos)
		return r;
	return v == -ESRCH || view_is_theirs(d->view->of.kind) ? ESRCH : EBADF;
}

static int deliver_view(struct deputy *d, struct shepherd_view *k)
{
	uint64_t rest = d->view->pos < k->text.len ? k->text.len - d->view->pos : 0, n = 0;
	int r = buffers_place(d);

	if (r == -ENOMEM)
		return call_take_home(d, REASON_CALL_HOME);
	if (r == 0)
		r = scatter_text(d, rest ? buf_head(&k->text) + d->view->pos : nullptr, rest, &n);
	if (r == 0 && n && d->view->moves)
		r = seek_descriptor(d, d->view->pos + n);
	if (d->t.stop == TRACEE_ENDED)
		return process_ended(d->s);
	if (r != 0)
		return r < 0 ? r : call_finish(d, -r);
	k->pos = d->view->pos + n;
	if (!n) {
		buf_release(&k->text);
		k->ended = true;
	}
	return call_finish(d, (int64_t)n);
}

/* Returns the thread that the file describes. */
static pid_t subject_thread(const struct deputy *d)
{
	return (pid_t)(d->view->of.tid ? d->view->of.tid : d->view->of.pid);
}

static int ask_host(struct deputy *d)
{
	const struct image_mm *mm = &d->s->facts.mm;
	struct wire_view_ask m = {.seq = d->call.m.seq,
				  .tid = d->call.m.tid,
				  .about = subject_thread(d),
				  .whole = !d->view->of.tid,
				  .kind = (uint8_t)d->view->of.kind};
	int r;

	if (m.kind == VIEW_ARGUMENTS) {
		m.addr = mm->arg_start;
		m.bytes = mm->env_end - mm->arg_start;
	}
	if (fault_point(FAULT_SHEP_VIEW) < 0 ||
	    (m.kind == VIEW_ARGUMENTS && (mm->env_end <= mm->arg_start || m.bytes > VIEW_ARGUMENTS_MAX)))
		return call_take_home(d, REASON_CALL_HOME);
	r = wire_view_ask_encode(&m, link_out(d->s->link));
	if (r < 0)
		return r;
	d->call.phase = CALL_ASKS;
	d->state = DEPUTY_HELD;
	return shepherd_send(d->s);
}

/* ---- files of another process ----------------------------------------------------------------------------------- */

static int leave_to_kernel(struct deputy *d)
{
	struct procfs *p = d->s->procfs;

	for (size_t i = 0; i < ARRAY_SIZE(p->views); i++) {
		if (p->views[i].fd == d->view->fd)
			forget_view(&p->views[i]);
	}
	return call_start(d);
}

static int deliver_state(struct deputy *d, char state)
{
	struct shepherd_view *k = claim_view(d->s, d->view->fd, &d->view->of);
	_cleanup_free_ char *text = nullptr;

	/* The shepherd may see more than the process. So it does not read by the process's descriptor, which may be any
	 * file by now, and only about a process that is still a guest of the same user. */
	if (view_text(&k->of, k->of.kind, &text) < 0 || !task_state_known(subject_thread(d)))
		return leave_to_kernel(d);
	if (k->of.kind == VIEW_THEIR_STATUS && idmap_map_status(d->s, &text) < 0)
		return leave_to_kernel(d);
	if (view_with_state(k->of.kind, text, state, &k->text) < 0)
		return leave_to_kernel(d);
	return deliver_view(d, k);
}

static bool waits_for_state(const struct deputy *d)
{
	return d->call.phase == CALL_ASKS && view_is_theirs(d->view->of.kind);
}

/* A `state` of 0 means that no answer has come. */
static int go_on_with(struct deputy *d, char state)
{
	int r;

	d->call.phase = CALL_NONE;
	r = call_stop_deputy(d);
	if (r == 0)
		r = state ? deliver_state(d, state) : leave_to_kernel(d);
	if (call_conclude(d, r) < 0)
		return deputy_lost(d->s, "the deputy cannot read a file of /proc");
	return 0;
}

static void on_state(void *arg, int fd, uint32_t events)
{
	char state = 0;
	struct deputy *d = task_state_take(arg, fd, &state);

	if (d && waits_for_state(d))
		(void)go_on_with(d, state);
}

static void on_poll(void *arg)
{
	struct shepherd *s = arg;
	struct deputy *given_up = nullptr;
	bool any = false;

	for (size_t i = 0; i < s->threads_n; i++) {
		struct deputy *d = s->threads[i];

		if (!waits_for_state(d))
			continue;
		any = true;
		if (clock_mono_ns() - d->call.started_ns > STATE_NS || !task_state_known(subject_thread(d)))
			given_up = d;
	}
	s->procfs->look = any ? loop_add_timer(s->loop, clock_mono_ns() + POLL_NS, on_poll, s) : nullptr;
	if (any && !s->procfs->look)
		(void)deputy_lost(s, "out of memory");
	else if (given_up)
		(void)go_on_with(given_up, 0);
}

/* If the kernel has supplied the start of the text, it also supplies the rest. */
static int ask_state(struct deputy *d)
{
	struct procfs *p = d->s->procfs;

	if (d->view->pos || !task_state_ask(d, subject_thread(d)))
		return leave_to_kernel(d);
	if (!p->look)
		p->look = loop_add_timer(d->s->loop, clock_mono_ns() + POLL_NS, on_poll, d->s);
	d->call.phase = CALL_ASKS;
	d->state = DEPUTY_HELD;
	return p->look ? 0 : -ENOMEM;
}

int procfs_watch(struct shepherd *s)
{
	s->procfs->look = nullptr;
	return loop_add_fd(s->loop, s->procfs->states_fd, EPOLLIN, on_state, s) ? 0 : -ENOMEM;
}

/* ---- the call -------------------------------------------------------------------------------------------------- */

int procfs_start_call(struct deputy *d)
{
	const uint64_t *args = d->call.m.args;
	const struct sysc_transfer t = sysc_transfer(d->call.m.nr);
	bool has_extensions = t.flags &&
			      (args[5] || args[3] == ~0ULL); /* These are the flags and the offset -1 of preadv2(). */
	bool is_readable, has_bad_offset = t.at && (int64_t)args[3] < 0;
	struct shepherd_view *k;
	struct proc_fd info;

	d->call.started_ns = clock_mono_ns();
	if (d->view->of.kind == VIEW_HOME || proc_read_fd(d->s->pid, d->view->fd, &info) < 0 || has_extensions)
		return call_take_home(d, REASON_CALL_HOME);
	d->view->pos = info.position;
	is_readable = (info.flags & O_ACCMODE) != O_WRONLY && !(info.flags & O_PATH);
	/* The kernel answers a call that fails, or that has nothing to do. */
	if (!is_readable || !args[2] || has_bad_offset)
		return call_start(d);
	d->view->moves = !t.at;
	if (t.at)
		d->view->pos = args[3];
	if (d->view->of.kind == VIEW_ARGUMENTS)
		return ask_host(d);
	k = find_view(d->s, d->view->fd, &d->view->of, d->view->pos);
	if (k)
		return deliver_view(d, k);
	return view_is_theirs(d->view->of.kind) ? ask_state(d) : ask_host(d);
}

/* ---- the answer ------------------------------------------------------------------------------------------------ */

static char *copy_string(struct wire_bytes b)
{
	char *p = malloc((size_t)b.len + 1);

	if (p) {
		memcpy(p, b.data, b.len);
		p[b.len] = '\0';
	}
	return p;
}

/* A thread that waits for its deputy does not count as running, whatever it does on its host. */
static bool thread_runs(const struct deputy *d, const struct wire_view_tell *m)
{
	struct deputy *of = threads_find(d->s, subject_thread(d));

	return of == d || (m->running && of && of->state != DEPUTY_BUSY);
}

static int compose_view(struct deputy *d, const struct wire_view_tell *m, struct buf *out)
{
	struct shepherd *s = d->s;
	const struct view *v = &d->view->of;
	bool figures = v->kind == VIEW_STAT || v->kind == VIEW_STATM || v->kind == VIEW_STATUS;
	_cleanup_free_ char *text = copy_string(m->text), *status = copy_string(m->status), *own = nullptr,
			    *maps = nullptr;
	struct view_host host = {
	    .status = status, .running = thread_runs(d, m), .used = {m->cpu_user_ns, m->cpu_sys_ns}};
	struct view_sizes sizes;
	int r;

	if (!text || !status)
		return -ENOMEM;
	if (v->kind == VIEW_ROLLUP)
		return buf_append(out, text, m->text.len);
	r = view_text(v, v->kind == VIEW_SMAPS ? VIEW_SMAPS : VIEW_MAPS, &maps);
	if (r == 0)
		r = view_maps(text, maps, s->maps.vdso_start, s->maps.vdso_end, figures ? nullptr : out, &sizes);
	if (r == 0 && figures)
		r = view_text(v, v->kind, &own);
	if (r == 0 && v->kind == VIEW_STATUS)
		r = idmap_map_status(s, &own);
	return r < 0 || !figures ? r : view_figures(v->kind, own, &host, &sizes, out);
}

static int answer_read(struct deputy *d, const struct wire_view_tell *m)
{
	const struct image_mm *mm = &d->s->facts.mm;
	struct shepherd_view *k;
	int r;

	if (m->error)
		return call_take_home(d, REASON_CALL_HOME);
	if (d->view->of.kind == VIEW_ARGUMENTS) {
		if (m->text.len != mm->env_end - mm->arg_start)
			return -EPROTO;
		r = tracee_write(&d->t, mm->arg_start, m->text.data, m->text.len);
		return r < 0 ? call_take_home(d, REASON_CALL_HOME) : call_start(d);
	}
	if (!leads_to(d->s, d->view->fd, &d->view->of)) /* Another thread has closed or replaced the descriptor. */
		return procfs_concerns(d) ? procfs_start_call(d) : call_start(d);
	k = claim_view(d->s, d->view->fd, &d->view->of);
	r = compose_view(d, m, &k->text);
	if (r < 0) {
		buf_release(&k->text);
		return call_take_home(d, REASON_CALL_HOME);
	}
	return deliver_view(d, k);
}

int procfs_told(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct wire_view_tell m;
	struct deputy *d;
	int r = wire_view_tell_decode(&m, body, n);

	if (r < 0)
		return r;
	if (!m.tid)
		task_state_told(&m);
	d = threads_find(s, (pid_t)m.tid);
	/* A move may have come between the question and its answer. */
	if (!d || d->call.phase != CALL_ASKS || d->call.m.seq != m.seq || waits_for_state(d))
		return 0;
	d->call.phase = CALL_NONE;
	r = call_stop_deputy(d);
	return call_conclude(d, r == 0 ? answer_read(d, &m) : r);
}

/* ---- leaving and coming home ------------------------------------------------------------------------------------ */

static void note_end(struct shepherd *s, int fd)
{
	struct shepherd_view *k;
	struct view v;
	struct proc_fd info;

	if (view_of_descriptor(s->pid, fd, &v) < 0 || v.kind < VIEW_MAPS || v.kind > VIEW_STATUS)
		return;
	if (proc_read_fd(s->pid, fd, &info) < 0 || !info.position)
		return;
	k = claim_view(s, fd, &v);
	k->pos = info.position;
	k->ended = true;
}

static void each_descriptor(struct shepherd *s, void (*fn)(struct shepherd *s, int fd))
{
	_cleanup_closedir_ DIR *dir = nullptr;
	struct dirent *d;

	dir = opendir(proc_path(s->pid, "fd"));
	while (dir && (d = readdir(dir))) {
		if (d->d_name[0] != '.')
			fn(s, (int)strtol(d->d_name, nullptr, 10));
	}
}

static void forget_views(struct shepherd *s)
{
	for (size_t i = 0; i < ARRAY_SIZE(s->procfs->views); i++)
		forget_view(&s->procfs->views[i]);
}

/* A process does not leave with a file that it has read in part, so only those at their end need a record. */
void procfs_leave_home(struct shepherd *s)
{
	forget_views(s);
	if (s->facts.views)
		each_descriptor(s, note_end);
}

/* The kernel has buffered the deputy's text at this position. Seeking replaces it by the process's own. */
static void go_on_at_home(struct shepherd *s, int fd)
{
	struct tracee *t = main_tracee(s);
	struct shepherd_view *k;
	struct view v;
	struct buf now, old;
	struct proc_fd info;
	int64_t at;

	if (view_of_descriptor(s->pid, fd, &v) < 0 || v.kind == VIEW_RIGHT || proc_read_fd(s->pid, fd, &info) < 0)
		return;
	k = find_view(s, fd, &v, info.position);
	if (!k)
		return;
	buf_init(&now, 0);
	buf_init(&old, 0);
	if (view_read(&v, true, &now) == 0 && buf_append(&now, "", 1) == 0 &&
	    buf_append(&old, buf_head(&k->text), k->text.len) == 0 && buf_append(&old, "", 1) == 0) {
		uint64_t pos = k->ended ? now.len - 1
					: view_position(v.kind, (char *)buf_head(&old), info.position,
							(char *)buf_head(&now));

		if (tracee_syscall(t, &at, SYS_lseek, (uint64_t)fd, 0, SEEK_SET, 0, 0, 0) == 0)
			(void)!tracee_syscall(t, &at, SYS_lseek, (uint64_t)fd, pos, SEEK_SET, 0, 0, 0);
	}
	buf_release(&now);
	buf_release(&old);
	forget_view(k); /* Duplicates share the position that has just been set. */
}

void procfs_come_home(struct shepherd *s)
{
	bool any = false;

	for (size_t i = 0; i < ARRAY_SIZE(s->procfs->views); i++)
		any |= is_used(&s->procfs->views[i]);
	if (any)
		each_descriptor(s, go_on_at_home);
}
