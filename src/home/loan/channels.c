/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A pipe's end or a stream socket that is lent. The deputy keeps its descriptors, and we work on a copy.
 * Promise: when it is back, it is in its epoll sets again and our copy is closed, before the deputy makes another call.
 * Must not: watch it or change a set until the host has accepted it, as another thread's call may cross the grant.
 *
 *            CHANNEL_TAKEN             anything odd              LOAN_RETURN
 *   OFFERED ---------------> HELD ------------------> RECALLED ---------------> gone, as from the others
 */
#include "channel.h"
#include "peers.h"
#include "home/transport/link.h"
#include "home/transport/stats.h"
#include "home/transport/fatal_signal.h"

#include <errno.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/resource.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"

#define NEXT_NS (200 * NSEC_PER_USEC) /* so long the guest's answer is awaited awake */
#define STALL_MS 100
#define STALL_AT_END_NS (3 * NSEC_PER_SEC) /* so long the end of a process is put off for its last bytes */

void channel_trace(struct shepherd *s, const struct channel *c, const char *fmt, ...)
{
	char what[200], line[300];
	va_list ap;

	if (!s->trace)
		return;
	va_start(ap, fmt);
	(void)vsnprintf(what, sizeof(what), fmt, ap);
	va_end(ap);
	(void)snprintf(line, sizeof(line), "--- channel %d (%s) %s ---", c->loan.fd, channel_type_name(c->stream.type),
		       what);
	stats_say_line(s, line);
}

/* ---- epoll sets ------------------------------------------------------------------------------------------------ */

/* A set knows an entry by its file and its number. So our copy has that number for a moment. */
static int control_as(int set, int op, int own, const struct channel_entry *x)
{
	struct epoll_event e = {.events = x->events, .data.u64 = x->data};
	_cleanup_close_ int ours = fcntl(x->fd, F_DUPFD_CLOEXEC, 0);
	int r;

	if (ours < 0 && errno != EBADF)
		return -errno;
	if (own != x->fd && dup3(own, x->fd, O_CLOEXEC) < 0)
		return -errno;
	r = epoll_ctl(set == x->fd ? ours : set, op, x->fd, &e) < 0 ? -errno : 0;
	if (ours >= 0)
		(void)dup3(ours, x->fd, O_CLOEXEC);
	else
		(void)close(x->fd);
	return r;
}

static int control_entries(struct shepherd *s, const struct channel *c, int op)
{
	int r = 0;

	for (size_t i = 0; r == 0 && i < c->entries_n; i++) {
		_cleanup_close_ int set = proc_copy_fd(s->pid, c->entries[i].set);
		_cleanup_close_ int file = proc_copy_fd(s->pid, c->entries[i].fd);

		r = set < 0 || file < 0 ? MIN(set, file) : control_as(set, op, file, &c->entries[i]);
	}
	return s->state == SHEPHERD_ENDS || (r < 0 && deputy_ends(s)) ? 0 : r;
}

static int take_entries(struct channel *c, struct wire_bytes told)
{
	if (told.len % sizeof(*c->entries) || told.len > sizeof(c->entries))
		return -EPROTO;
	c->entries_n = told.len / sizeof(*c->entries);
	if (told.len)
		memcpy(c->entries, told.data, told.len);
	for (size_t i = 0; i < c->entries_n; i++) {
		if (!loan_has_fd(&c->loan, c->entries[i].fd))
			return -EPROTO;
	}
	return 0;
}

/* ---- the loan -------------------------------------------------------------------------------------------------- */

static bool has_numbers(const struct channel *c)
{
	struct rlimit files = {0};
	bool has = getrlimit(RLIMIT_NOFILE, &files) == 0 && files.rlim_max > 4 * CHANNELS_MOST + WATCHES_MOST;

	for (unsigned i = 0; i < c->loan.fds_n; i++)
		has &= (rlim_t)c->loan.fds[i] < files.rlim_max;
	return has;
}

int channel_lend(struct deputy *d, struct channel *like)
{
	struct shepherd *s = d->s;
	_cleanup_free_ struct channel *c = malloc(sizeof(*c));
	struct loan_tags tags = {0};

	if (!c || loan_count(&s->loans->table, LOANS_OF(LOAN_CHANNEL)) >= CHANNELS_MOST || !has_numbers(like))
		return 0;
	*c = *like;
	c->loan.state = LOAN_OFFERED;
	c->in.flow = &c->in.own;
	c->in.told = BEHIND_UNKNOWN;
	c->out.flow = &c->out.own;
	if (!loan_enter(s, &c->loan))
		return 0;
	like->stream.own = -1;
	loan_set(&tags, LOAN_TAG_CHANNEL, c->stream.type);
	loan_set(&tags, LOAN_TAG_FLAGS, (uint32_t)c->stream.flags);
	loan_set_data(&tags, LOAN_TAG_ENTRIES, c->entries, c->entries_n * sizeof(*c->entries));
	return loan_grant(d, &take_ptr(c)->loan, &tags) < 0 ? -ENOMEM : 1;
}

static int begin_loan(struct shepherd *s, struct channel *c)
{
	uint32_t events = EPOLLET | (channel_reads(c) ? EPOLLIN | EPOLLRDHUP | EPOLLPRI : 0);
	bool watched = stirs_watch(s, c->stream.own, events, STIR_CHANNEL, c->loan.id) == 0;
	int r = control_entries(s, c, EPOLL_CTL_DEL);
	char peer[120];

	c->accepted = c->in.stirred = s->loans->channels->changed = s->status_due = true;
	c->out.due = c->stream.type != CHANNEL_PIPE;
	if (c->loan.state == LOAN_OFFERED)
		c->loan.state = LOAN_HELD;
	if (s->trace) {
		peers_name(&c->stream, peer, sizeof(peer));
		channel_trace(s, c, "is lent%s%s", peer[0] ? ", and leads to " : "", peer);
	}
	if (r == 0)
		r = stirs_tell(s); /* for its end */
	return r < 0 || watched ? r : loan_recall(s, &c->loan);
}

int channel_taken(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct wire_channel_taken m;
	struct channel *c = wire_channel_taken_decode(&m, body, n) < 0 ? nullptr : channel_by_id(s, m.loan);
	int r = !c ? -EPROTO : c->accepted ? 0 : begin_loan(s, c);

	if (r == 0)
		r = channel_take(s, c, m.position);
	if (r < 0)
		return r;
	s->loans->channels->news = true;
	c->in.wants = m.wants ?: c->in.wants;
	c->out.wants = m.room ?: c->out.wants;
	c->out.due |= m.room > 0;
	if (m.linked)
		short_cut_note_link(s, c);
	return short_cut_seek(s, c);
}

static void free_channel(struct shepherd *s, struct channel *c)
{
	short_cut_forget(c);
	cleanup_closep(&c->stream.own);
	loan_remove(&s->loans->table, &c->loan);
	free(c);
}

void channel_recalled(struct shepherd *s, struct loan *l)
{
	s->loans->channels->news = true;
}

void channel_release(struct shepherd *s, struct loan *l)
{
	free_channel(s, (struct channel *)l);
}

int channel_returned(struct shepherd *s, struct loan *l, enum loan_how how, const struct loan_tags *t)
{
	struct channel *c = (struct channel *)l;
	int r = c->accepted ? take_entries(c, t->data[LOAN_TAG_ENTRIES]) : 0;

	channel_pay_debt(s, c);
	if (r == 0 && c->accepted) {
		r = control_entries(s, c, EPOLL_CTL_ADD);
		channel_trace(s, c, "is back");
		s->loans->channels->changed = s->status_due = true;
	}
	offers_note_return(s, c, how, t->value[LOAN_TAG_SERVED]);
	short_cut_end(s, c);
	stirs_close(s, &c->stream.own);
	free_channel(s, c);
	return r;
}

int channels_recall_writing(struct shepherd *s)
{
	struct channel *c;
	int r = 0;

	for (size_t i = 0; r == 0 && (c = channel_next(s, &i));)
		r = channel_writes(c) ? loan_recall(s, &c->loan) : 0;
	return r;
}

/* A signal may tell of another reader, such as the shell that has run its trap. A process that stops makes its calls
 * at home, where they wait. */
int channels_before_signal(struct shepherd *s)
{
	struct channel *c;
	int r = 0;

	for (size_t i = 0; r == 0 && (c = channel_next(s, &i));) {
		bool exposed = c->waiters.n || (c->stream.type == CHANNEL_PIPE && !c->in.flow->paired);

		r = s->head.stopped || (exposed && channel_reads(c)) ? loan_recall(s, &c->loan) : 0;
	}
	return r;
}

bool channels_any_writing(const struct shepherd *s)
{
	const struct channel *c;

	for (size_t i = 0; (c = channel_next(s, &i));) {
		if (channel_writes(c))
			return true;
	}
	return false;
}

/* Our epoll set and our timer may be the maker's, so nothing is removed from them. */
void channels_forget(struct shepherd *s)
{
	struct channels *all = s->loans->channels;

	watches_forget(all);
	offers_forget(all);
	stream_forget();
	cleanup_closep(&all->stirs);
	*all = (struct channels){.stirs = -1};
}

/* ---- what is due ----------------------------------------------------------------------------------------------- */

static void on_time(void *arg)
{
	struct shepherd *s = arg;

	s->loans->channels->timer = nullptr;
	s->loans->channels->news = true;
}

void channels_come_back(struct shepherd *s, uint64_t ns)
{
	struct channels *all = s->loans->channels;
	uint64_t due = clock_mono_ns() + ns;

	if (all->timer && all->timer_ns <= due)
		return;
	loop_remove(all->timer);
	all->timer = loop_add_timer(s->loop, all->timer_ns = due, on_time, s);
	if (!all->timer)
		(void)deputy_lost(s, "out of memory");
}

static int serve_channel(struct shepherd *s, struct channel *c)
{
	int r;

	if (c->loan.state != LOAN_HELD)
		return 0;
	if (!idle_ancestors_sleep(&c->waiters))
		return loan_recall(s, &c->loan);
	r = channel_send_bytes(s, c);
	if (r == 0)
		r = channel_send_doubt(s, c);
	return r < 0 || c->loan.state != LOAN_HELD ? r : channel_send_room(s, c);
}

int channels_go_on(struct shepherd *s)
{
	struct channels *all = s->loans->channels;
	struct channel *c;
	int r = 0;

	if (!all->news || !s->link || s->state != SHEPHERD_RUNS)
		return 0;
	all->news = false;
	for (size_t i = 0; r == 0 && (c = channel_next(s, &i));)
		r = serve_channel(s, c);
	if (all->news)
		loop_come_back(s->loop);
	if (r < 0 || !link_out(s->link)->len)
		return r;
	loop_expect(s->loop, NEXT_NS);
	return shepherd_send(s);
}

/* As for a disk that stalls, home's daemon tells the host meanwhile that we are still there. */
bool channels_stall(struct shepherd *s, int fd, short events, uint64_t since_ns)
{
	(void)poll(&(struct pollfd){fd, events}, 1, fd < 0 ? 1 : STALL_MS);
	if (s->state != SHEPHERD_ENDS && !deputy_ends(s) && !deputy_obeys_end(s))
		return true;
	return clock_mono_ns() < since_ns + STALL_AT_END_NS;
}

void loans_say_channels(struct shepherd *s)
{
	static struct wire_lent_channel v[CHANNELS_MOST];
	static char peers[CHANNELS_MOST][120];
	struct wire_helper_channels m = {.channels.items = v};
	const struct channel *c;

	for (size_t i = 0; s->loans->channels->changed && (c = channel_next(s, &i));) {
		char *peer = peers[m.channels.count];
		pid_t pid;
		const char *node = short_cut_node(c, &pid);

		if (!c->accepted)
			continue;
		peers_name(&c->stream, peer, sizeof(*peers));
		v[m.channels.count++] = (struct wire_lent_channel){c->loan.fd, c->stream.type, wire_str(peer),
								   wire_str(node), pid};
	}
	if (s->loans->channels->changed)
		s->loans->channels->changed = !stats_say_channels(s, &m);
}

void loans_note_new_daemon(struct shepherd *s)
{
	s->loans->channels->changed = true;
}
