/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What home says about direct files (direct.c): it offers one, sends the content of a temporary one, or wants one back.
 * Promise: an offer is taken before the reply that follows it, or refused. Must not: let the guest see an error of
 * ours.
 */
#include "direct_table.h"
#include "guest/memory/exclusive_shm.h"
#include "guest/time/clock.h"
#include "file.h"
#include "guest/core/link.h"
#include "opener.h"
#include "guest/move/start.h"
#include "guest/core/threads.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/pidfd.h>
#include <time.h>
#include <unistd.h>

#include "base/log.h"

#define FIRST_PAUSE_NS (5 * NSEC_PER_SEC)
#define SETTLED_SECONDS 60 /* the clock of a file's server may be behind ours */

static int refuse_file(struct agent *a, uint32_t id, enum direct_how how)
{
	int r = wire_direct_back_encode(&(struct wire_direct_back){.file = id, .how = how}, link_out(a->link));

	return r < 0 ? r : agent_send(a);
}

/* The thread whose call the offer follows from. NULL: another one may move, close or share the file just now. */
static const struct guest_thread *find_caller(const struct agent *a, const struct direct_file *f)
{
	const struct guest_thread *caller = NULL;

	for (size_t i = 0; i < a->threads_n; i++) {
		const struct guest_thread *g = a->threads[i];
		const struct agent_call *c = &g->call;

		if (c->phase == CALL_AT_HOME && c->seq == f->seq)
			caller = g;
		else if (g->fork.active || (c->phase == CALL_AT_HOME && direct_needs_home(f, c->nr, c->args)))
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
	int r = g && !a->freeze && !a->direct->closing ? direct_plug_stale(a, g->call.id) : -EBUSY;

	if (r == 0 && f->kind == DIRECT_TEMPORARY) {
		r = ftruncate(f->own, f->home.st_size) < 0 || fstat(f->own, &st) < 0 ? -errno : 0;
		f->seen = r == 0 ? st.st_mtim : f->seen;
		f->seen_ns = clock_mono_ns();
	}
	if (r == 0 && lseek(f->own, (off_t)f->position, SEEK_SET) < 0)
		r = -errno;
	if (r == 0 && (!a->direct->look || f->kind == DIRECT_TEMPORARY) && !direct_look_soon(a))
		r = -ENOMEM;
	if (r == 0)
		r = direct_put_at(a, g->call.id, f->own, f->numbers[0]);
	if (r < 0) {
		direct_remove(a, f);
		return refuse_file(a, id, DIRECT_NOT_NOW);
	}
	f->state = FILE_IS_USED;
	direct_set_gate(a);
	for (size_t i = 1; i < f->numbers_n; i++) {
		if (direct_put_at(a, g->call.id, f->own, f->numbers[i]) < 0)
			direct_make_due(a, f);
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

/* A file server that has just started lets opens wait. Each attempt holds the guest up, so the pauses grow. */
static void pause_opens(struct agent *a)
{
	struct direct *all = a->direct;

	all->pause_ns = all->pause_ns ? 2 * all->pause_ns : FIRST_PAUSE_NS;
	all->again_ns = clock_mono_ns() + all->pause_ns;
	(void)close(take_fd(&all->opener));
	log_some(LOG_INFO_, "guest %d gets no new direct files for %u s: an open on this node has taken too long",
		 a->home_pid, (unsigned)(all->pause_ns / NSEC_PER_SEC));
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
	if (fd == -ETIMEDOUT)
		pause_opens(a);
	if (fd != -ECONNRESET)
		return fd;
	log_some(LOG_INFO_, "guest %d gets no direct files: its user has no opener on this node, or that has ended",
		 a->home_pid);
	all->no_opener = true;
	if (all->opener >= 0)
		(void)close(take_fd(&all->opener));
	return fd;
}

/* Once for each guest. */
static void tell_no_temporary(struct agent *a, int error)
{
	const char *why = error == -EMEDIUMTYPE ? "it is in memory"
			  : error == -EDQUOT    ? "it has quotas"
						: strerror(-error);

	if (!a->direct->told_no_temporary && !a->direct->no_opener)
		log_some(LOG_INFO_, "guest %d cannot keep temporary files in " DIRECT_TEMPORARY_DIR ": %s", a->home_pid,
			 why);
	a->direct->told_no_temporary = true;
}

/* Either node's clock may be ahead. */
static bool has_changed_lately(const struct agent *a, const struct stat *st)
{
	return st->st_ctime >
	       MIN(time(NULL), agent_clock_now(a, CLOCK_REALTIME) / (int64_t)NSEC_PER_SEC) - SETTLED_SECONDS;
}

static int parse_offer(const struct agent *a, struct direct_file *f, const struct wire_direct_offer *m)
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
	f->unsettled = f->kind == DIRECT_LOOSE && (f->writes || has_changed_lately(a, &f->home));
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

	if (r < 0 || parse_offer(a, &f, &m) < 0 || direct_by_id(a->direct, m.file))
		return -EPROTO;
	/* What it writes by a mapping is told at each call, to keep the order. */
	if (!a->clock->page || !agent_own_call(a) || exclusive_shm_needs_order(a) || (!a->direct && !make_direct(a)))
		return refuse_file(a, m.file, DIRECT_NEVER);
	if (a->direct->n == DIRECT_FILES || !files_in_term(a) || clock_mono_ns() < a->direct->again_ns)
		return refuse_file(a, m.file, DIRECT_NOT_NOW);
	f.own = open_file(a, &m);
	if (f.own < 0) {
		log_debug("guest %d uses descriptor %d by way of its home: %s", a->home_pid, f.numbers[0],
			  strerror(-f.own));
		if (f.kind == DIRECT_TEMPORARY)
			tell_no_temporary(a, f.own);
		return refuse_file(a, m.file, a->direct->no_opener ? DIRECT_NEVER : DIRECT_NOT_THERE);
	}
	direct_forget_cached(&f);
	a->direct->v[a->direct->n++] = f;
	return f.kind == DIRECT_TEMPORARY ? 0 : begin_file(a, &a->direct->v[a->direct->n - 1]);
}

int direct_content(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_direct_content m;
	struct direct_file *f;
	int r = wire_direct_content_decode(&m, body, n);

	f = r < 0 ? NULL : direct_by_id(a->direct, m.file);
	if (!f) /* it was refused */
		return r;
	if (f->state != FILE_COMES || m.at > DIRECT_TEMPORARY_MOST)
		return -EPROTO;
	if (!m.content.len && m.at == (uint64_t)f->home.st_size)
		return begin_file(a, f);
	if (m.content.len && direct_put(f->own, m.content.data, m.content.len, m.at) == 0)
		return 0;
	direct_remove(a, f);
	return refuse_file(a, m.file, DIRECT_NOT_THERE);
}

int direct_recalled(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_direct_recall m;
	struct direct_file *f;
	int r = wire_direct_recall_decode(&m, body, n);

	f = r < 0 ? NULL : direct_by_id(a->direct, m.file);
	if (f)
		direct_make_due(a, f);
	return r;
}
