/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * One epoll set tells us when a channel, a short cut or a quiet descriptor stirs.
 * Promise: whatever the guest learns from home, its host has heard of all that stirred earlier. So a read or a wait
 * that finds nothing there would have found nothing at home. Must not: touch a pipe; stream.c says why.
 */
#include "channel.h"
#include "home/signal/lent_mask.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

#include "base/file.h"

#define ROUND 64

static int note_channel(struct shepherd *s, struct channel *c, uint32_t events)
{
	uint32_t odd = EPOLLERR | EPOLLPRI | (c->stream.type == CHANNEL_PIPE ? 0 : EPOLLHUP);

	c->in.stirred = true;
	c->in.hung_up |= events & (EPOLLHUP | EPOLLRDHUP);
	return events & odd ? loan_recall(s, &c->loan) : 0;
}

static int note_event(struct shepherd *s, const struct epoll_event *e)
{
	enum stir_of of = e->data.u64 >> 32;
	struct channel *c = of == STIR_WATCH ? nullptr : channel_by_id(s, (uint32_t)e->data.u64);

	s->loans->channels->news = true;
	if (of == STIR_WATCH)
		return watch_stirred(s, (int)e->data.u64);
	if (!c)
		return 0;
	return of == STIR_CHANNEL ? note_channel(s, c, e->events) : short_cut_stirred(s, c);
}

static int collect(struct shepherd *s)
{
	struct epoll_event events[ROUND];
	int r = 0, n = ROUND;

	while (r == 0 && n == ROUND) {
		n = epoll_wait(s->loans->channels->stirs, events, ROUND, 0);
		for (int i = 0; r == 0 && i < n; i++)
			r = note_event(s, &events[i]);
	}
	return r;
}

static void on_stir(void *arg, int fd, uint32_t events)
{
	if (collect(arg) < 0)
		(void)deputy_lost(arg, "out of memory");
}

int stirs_tell(struct shepherd *s)
{
	struct channel *c;
	int r;

	if (s->loans->channels->stirs < 0 || s->state != SHEPHERD_RUNS)
		return 0;
	r = collect(s);
	for (size_t i = 0; r == 0 && (c = channel_next(s, &i));)
		r = channel_send_doubt(s, c);
	return r;
}

/* We keep copies of many descriptors, and need their numbers for a moment: channels.c. */
static int begin(struct shepherd *s)
{
	_cleanup_close_ int set = epoll_create1(EPOLL_CLOEXEC);
	struct rlimit files;

	if (set < 0 || !loop_add_fd(s->loop, set, EPOLLIN, on_stir, s))
		return -ENOMEM;
	if (getrlimit(RLIMIT_NOFILE, &files) == 0)
		(void)setrlimit(RLIMIT_NOFILE, &(struct rlimit){files.rlim_max, files.rlim_max});
	s->loans->channels->stirs = take_fd(&set);
	return 0;
}

int stirs_watch(struct shepherd *s, int own, uint32_t events, enum stir_of of, uint32_t which)
{
	struct epoll_event e = {.events = events, .data.u64 = (uint64_t)of << 32 | which};
	const struct channels *all = s->loans->channels;
	int r = all->stirs < 0 ? begin(s) : 0;

	if (r < 0 || epoll_ctl(all->stirs, EPOLL_CTL_MOD, own, &e) == 0)
		return r;
	return epoll_ctl(all->stirs, EPOLL_CTL_ADD, own, &e) < 0 ? -errno : 0;
}

/* The entry would outlive our descriptor, as the deputy has the same file. */
void stirs_close(struct shepherd *s, int *own)
{
	if (*own < 0)
		return;
	(void)epoll_ctl(s->loans->channels->stirs, EPOLL_CTL_DEL, *own, nullptr);
	(void)close(take_fd(own));
}

static uint64_t signals_behind(const char *status, const char *key)
{
	const char *at = strstr(status, key);

	return at ? strtoull(at + strlen(key), nullptr, 16) : 0;
}

/* At home, whoever sends a signal and then writes knows that the handler runs before the read returns. A deputy takes
 * a signal and stops for it in one step, so one of the two looks finds it: ptrace_signal() in kernel/signal.c. */
bool stirs_signal_is_due(struct shepherd *s)
{
	_cleanup_free_ char *status = nullptr;
	uint64_t blocked;

	if (s->threads[0]->signal || proc_read_status_text(s->pid, &status) < 0)
		return true;
	blocked = signal_loan_is_out(s) || signal_loan_lingers(s) ? 0 : signals_behind(status, "\nSigBlk:");
	return ((signals_behind(status, "\nSigPnd:") | signals_behind(status, "\nShdPnd:")) & ~blocked) ||
	       tracee_stands_before(main_tracee(s));
}
