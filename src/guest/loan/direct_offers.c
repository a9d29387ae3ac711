/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What home says about direct files (direct.c): it grants one, or sends the content of a temporary one.
 * Promise: an offer is taken before the reply that follows it, or refused. Must not: let the guest see an error of
 * ours.
 *
 * On a network file system, we drop our cached pages of a file that has changed within SETTLED_SECONDS, as neither
 * client can tell reliably that the other has changed it.
 */
#include "direct_table.h"
#include "guest/memory/exclusive_shm.h"
#include "guest/time/clock.h"
#include "guest/core/link.h"
#include "opener.h"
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

/* The thread whose call the offer follows from. nullptr: another one may move, close or share the file just now. */
static const struct guest_thread *find_caller(const struct agent *a, const struct direct_file *f)
{
	const struct guest_thread *caller = nullptr;

	for (size_t i = 0; i < a->guest.threads_n; i++) {
		const struct guest_thread *g = a->guest.threads[i];
		const struct agent_call *c = &g->call;

		if (c->phase == CALL_AT_HOME && c->seq == f->seq)
			caller = g;
		else if (g->fork.active || (c->phase == CALL_AT_HOME && direct_needs_home(a, f, c->nr, c->args)))
			return nullptr;
		for (size_t k = 0; g != caller && c->phase == CALL_AT_HOME && k < f->loan.fds_n; k++) {
			if (sysc_names(c->nr, c->args, f->loan.fds[k]))
				return nullptr;
		}
	}
	return caller;
}

static enum loan_how begin_file(struct agent *a, struct direct_file *f)
{
	const struct guest_thread *g = find_caller(a, f);
	struct stat st;
	int r = g && !a->freeze && !a->loans->direct->closing ? direct_plug_stale(a, g->call.id) : -EBUSY;

	if (r == 0 && f->kind == DIRECT_TEMPORARY) {
		r = ftruncate(f->own, f->home.st_size) < 0 || fstat(f->own, &st) < 0 ? -errno : 0;
		f->seen = r == 0 ? st.st_mtim : f->seen;
		f->seen_ns = clock_mono_ns();
	}
	if (r == 0 && lseek(f->own, (off_t)f->position, SEEK_SET) < 0)
		r = -errno;
	if (r == 0 && (!a->loans->direct->look || f->kind == DIRECT_TEMPORARY) && !direct_look_soon(a))
		r = -ENOMEM;
	if (r == 0)
		r = direct_put_at(a, g->call.id, f->own, f->loan.fds[0]);
	if (r < 0) {
		direct_remove(a, f);
		return LOAN_NOT_NOW;
	}
	f->loan.state = LOAN_HELD;
	direct_set_gate(a);
	for (size_t i = 1; i < f->loan.fds_n; i++) {
		if (direct_put_at(a, g->call.id, f->own, f->loan.fds[i]) < 0)
			direct_make_due(a, f);
	}
	return LOAN_USED;
}

static bool make_direct(struct agent *a)
{
	_cleanup_free_ struct direct *all = calloc(1, sizeof(*all));

	if (!all)
		return false;
	all->opener = -1;
	all->plug = pidfd_open(main_tracee(a)->pid, 0); /* it can be neither read nor written, and has no position */
	if (all->plug >= 0)
		a->loans->direct = take_ptr(all);
	return a->loans->direct;
}

/* A file server that has just started lets opens wait. Each attempt holds the guest up, so the pauses grow. */
static void pause_opens(struct agent *a)
{
	struct direct *all = a->loans->direct;

	all->pause_ns = all->pause_ns ? 2 * all->pause_ns : FIRST_PAUSE_NS;
	all->again_ns = clock_mono_ns() + all->pause_ns;
	(void)close(take_fd(&all->opener));
	log_some(LOG_INFO_, "guest %d gets no new direct files for %u s: an open on this node has taken too long",
		 a->guest.home_pid, (unsigned)(all->pause_ns / NSEC_PER_SEC));
}

/* The file, or -errno. */
static int open_file(struct agent *a, const struct loan_tags *t)
{
	struct direct *all = a->loans->direct;
	const struct wire_direct_open m = {(uint32_t)t->value[LOAN_TAG_FLAGS], t->data[LOAN_TAG_IDENTITY],
					   t->data[LOAN_TAG_PATH]};
	int fd = -ECONNRESET;

	if (all->opener < 0 && !all->no_opener)
		all->opener = opener_start(a, (uint32_t)t->value[LOAN_TAG_UID]);
	if (all->opener >= 0)
		fd = opener_open(all->opener, &m);
	if (fd == -ETIMEDOUT)
		pause_opens(a);
	if (fd != -ECONNRESET)
		return fd;
	log_some(LOG_INFO_, "guest %d gets no direct files: its user has no opener on this node, or that has ended",
		 a->guest.home_pid);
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

	if (!a->loans->direct->told_no_temporary && !a->loans->direct->no_opener)
		log_some(LOG_INFO_, "guest %d cannot keep temporary files in " DIRECT_TEMPORARY_DIR ": %s",
			 a->guest.home_pid, why);
	a->loans->direct->told_no_temporary = true;
}

/* Either node's clock may be ahead. */
static bool has_changed_lately(const struct agent *a, const struct stat *st)
{
	return st->st_ctime >
	       MIN(time(nullptr), agent_clock_now(a, CLOCK_REALTIME) / (int64_t)NSEC_PER_SEC) - SETTLED_SECONDS;
}

static int parse_grant(const struct agent *a, struct direct_file *f, const struct loan_grant *m)
{
	const struct loan_tags *t = &m->tags;
	uint64_t kind = t->value[LOAN_TAG_SHARING];
	bool temporary = m->loan.kind == LOAN_TEMPORARY;

	if (kind == DIRECT_NONE || kind >= DIRECT_KIND__MAX || (kind == DIRECT_TEMPORARY) != temporary ||
	    t->data[LOAN_TAG_STAT].len != sizeof(f->home) || !t->data[LOAN_TAG_PATH].len != temporary ||
	    !m->loan.fds_n || !m->loan.id)
		return -EPROTO;
	*f = (struct direct_file){.loan = m->loan,
				  .kind = kind,
				  .flags = (int)t->value[LOAN_TAG_FLAGS],
				  .writes = (t->value[LOAN_TAG_FLAGS] & O_ACCMODE) != O_RDONLY,
				  .seq = m->seq,
				  .position = t->value[LOAN_TAG_POSITION]};
	f->loan.state = LOAN_OFFERED;
	memcpy(&f->home, t->data[LOAN_TAG_STAT].data, sizeof(f->home));
	f->unsettled = f->kind == DIRECT_LOOSE && (f->writes || has_changed_lately(a, &f->home));
	for (unsigned i = 0; i < f->loan.fds_n; i++) {
		if ((unsigned)f->loan.fds[i] >= SYSC_DIRECT_FDS)
			return -EPROTO;
	}
	return 0;
}

int direct_take(struct agent *a, const struct loan_grant *m)
{
	_cleanup_free_ struct direct_file *f = malloc(sizeof(*f));

	if (f && parse_grant(a, f, m) < 0)
		return -EPROTO;
	/* What it writes by a mapping is told at each call, to keep the order. */
	if (!a->clock->page || !agent_own_call(a) || exclusive_shm_needs_order(a) ||
	    (!a->loans->direct && !make_direct(a)) || a->loans->direct->barred)
		return LOAN_NEVER;
	if (!f || direct_count(a) == DIRECT_FILES || !term_lasts(a) || clock_mono_ns() < a->loans->direct->again_ns)
		return LOAN_NOT_NOW;
	f->own = open_file(a, &m->tags);
	if (f->own < 0) {
		log_debug("guest %d uses descriptor %d by way of its home: %s", a->guest.home_pid, f->loan.fd,
			  strerror(-f->own));
		if (f->kind == DIRECT_TEMPORARY)
			tell_no_temporary(a, f->own);
		return a->loans->direct->no_opener ? LOAN_NEVER : LOAN_NOT_THERE;
	}
	if (loan_add(&a->loans->table, &f->loan) < 0) {
		(void)close(f->own);
		return LOAN_NOT_NOW;
	}
	direct_forget_cached(f);
	if (f->kind == DIRECT_TEMPORARY) {
		(void)take_ptr(f);
		return LOAN_USED;
	}
	epoch_note(a->epoch, EPOCH_WAY_OPENS);
	return (int)begin_file(a, take_ptr(f));
}

int direct_content(struct agent *a, const uint8_t *body, size_t n)
{
	enum loan_how how = LOAN_NOT_THERE;
	struct wire_direct_content m;
	struct direct_file *f;
	int r = wire_direct_content_decode(&m, body, n);

	f = r < 0 ? nullptr : direct_of(loan_by_id(&a->loans->table, LOANS_DIRECT, m.file));
	if (!f) /* it was refused */
		return r;
	if (f->loan.state != LOAN_OFFERED || m.at > DIRECT_TEMPORARY_MOST)
		return -EPROTO;
	if (m.content.len && direct_put(f->own, m.content.data, m.content.len, m.at) == 0)
		return 0;
	if (!m.content.len && m.at == (uint64_t)f->home.st_size)
		how = begin_file(a, f);
	else
		direct_remove(a, f);
	return how == LOAN_USED ? 0 : loan_refuse(a, m.file, how);
}
