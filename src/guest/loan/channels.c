/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A pipe's end or a stream socket that home has lent (src/home/loan/channels.c).
 * Promise: home has all that the guest has read and written by it, and its epoll entries, before the deputy makes a
 * call that could tell. Must not: answer a call with rare flags, an address or control data, nor tell the guest of an
 * end or an error. In doubt, the channel goes back.
 */
#include "channel.h"
#include "events.h"
#include "guest/core/link.h"
#include "guest/memory/access.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

int channel_tell(struct agent *a, struct channel *c, uint64_t wants, uint64_t room)
{
	const struct wire_channel_taken m = {c->loan.id, c->in.position, (uint32_t)wants, (uint32_t)room,
					     short_cut_is_open(c)};

	c->in.told = c->in.position;
	c->in.untold = 0;
	return wire_channel_taken_encode(&m, link_out(a->link));
}

/* ---- calls at home --------------------------------------------------------------------------------------------- */

static bool sends_only_bytes(struct agent *a, unsigned nr, const uint64_t args[6])
{
	struct msghdr m;

	return sysc_is(nr, args) == SYSC_IS_SEND_MESSAGE && agent_mem_read(&a->guest, args[1], &m, sizeof(m)) == 0 &&
	       !m.msg_controllen;
}

static unsigned events_of_call(struct agent *a, const struct channel *c, unsigned nr, const uint64_t args[6])
{
	if (!loan_has_fd(&c->loan, (int)args[0]) && sends_only_bytes(a, nr, args))
		return LOAN_AT_TRIP;
	return loan_events_of_call(&c->loan, nr, args, a->guest.threads_n == 1) |
	       (waits_concern(a, c, nr, args) ? LOAN_AT_POSITION : 0);
}

static bool probes(const struct agent *a, uint64_t id)
{
	for (size_t i = 0; i < a->guest.threads_n; i++) {
		if (a->guest.threads[i]->wait.id == id)
			return a->guest.threads[i]->wait.stage == WAIT_PROBES;
	}
	return false;
}

int channel_sync(struct agent *a, struct loan *l, const struct seccomp_notif *req, unsigned *events)
{
	struct channel *c = (struct channel *)l;

	if (req && !probes(a, req->id))
		*events = events_of_call(a, c, (unsigned)req->data.nr, call_args(req));
	channel_close_window(a, c);
	return c->in.position > c->in.told ? channel_tell(a, c, 0, 0) : 0;
}

/* ---- the loan -------------------------------------------------------------------------------------------------- */

/* A call that has crossed the grant is still at home, as its reply comes later. */
static bool is_contested(struct agent *a, const struct channel *c, uint64_t seq)
{
	for (size_t i = 0; i < a->guest.threads_n; i++) {
		const struct agent_call *x = &a->guest.threads[i]->call;

		if (x->phase == CALL_AT_HOME && x->seq != seq &&
		    loan_ends_at(LOAN_CHANNEL, events_of_call(a, c, x->nr, x->args)))
			return true;
	}
	return a->guest.young;
}

static bool read_grant(struct channel *c, const struct loan_grant *m)
{
	struct wire_bytes entries = m->tags.data[LOAN_TAG_ENTRIES];

	if (!m->loan.id || !m->loan.fds_n || m->tags.value[LOAN_TAG_CHANNEL] - 1 >= CHANNEL_TYPE__MAX - 1 ||
	    entries.len % sizeof(*c->entries) || entries.len > sizeof(c->entries))
		return false;
	c->loan = m->loan;
	c->entries_n = entries.len / sizeof(*c->entries);
	if (entries.len)
		memcpy(c->entries, entries.data, entries.len);
	c->type = m->tags.value[LOAN_TAG_CHANNEL];
	c->flags = (int)m->tags.value[LOAN_TAG_FLAGS];
	c->in.behind = BEHIND_UNKNOWN;
	c->in.window = -1;
	return true;
}

/* Only the pages that a backlog reaches are ever touched. */
static bool take_ring(struct agent *a, struct channel *c)
{
	void *p;

	if (c->type == CHANNEL_PIPE && lent_look_soon(a))
		c->in.shows = (c->in.ring = ring_take(a, RING_BYTES));
	if (c->in.ring)
		return true;
	p = mmap(nullptr, RING_BYTES, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	c->in.ring = p == MAP_FAILED ? nullptr : p;
	return c->in.ring;
}

static void free_channel(struct agent *a, struct channel *c)
{
	loan_remove(&a->loans->table, &c->loan);
	if (c->in.shows) {
		ring_release(a, c->in.ring, RING_BYTES);
		(void)lent_look_soon(a); /* rings_trim() */
	} else if (c->in.ring) {
		(void)munmap(c->in.ring, RING_BYTES);
	}
	buf_release(&c->out.kept);
	buf_release(&c->out.marks);
	free(c);
}

int channel_take(struct agent *a, const struct loan_grant *m)
{
	struct channel *c = calloc(1, sizeof(*c));
	int r = !c ? LOAN_NOT_NOW : read_grant(c, m) ? LOAN_USED : -EPROTO;

	if (r == LOAN_USED &&
	    (loan_count(&a->loans->table, LOANS_OF(LOAN_CHANNEL)) >= CHANNELS_MOST || is_contested(a, c, m->seq) ||
	     (channel_reads(c) && !take_ring(a, c)) || loan_add(&a->loans->table, &c->loan) < 0))
		r = LOAN_NOT_NOW;
	if (r != LOAN_USED) {
		if (c)
			free_channel(a, c);
		return r;
	}
	c->seq = a->guest.seq;
	entries_note_edge(c, POLLIN | POLLOUT);
	a->loans_due = true; /* a wait that is held may have it in its list */
	return channel_tell(a, c, 0, 0);
}

int channel_give_back(struct agent *a, struct loan *l)
{
	struct channel *c = (struct channel *)l;
	struct loan_tags tags = {0};
	int r = writes_end(a);

	channel_close_window(a, c);
	if (r == 0)
		r = channel_send_kept(a, c);
	if (r == 0)
		r = channel_tell(a, c, 0, 0);
	if (r == 0)
		r = channel_put_unread(a, c);
	loan_set(&tags, LOAN_TAG_SERVED, c->served);
	loan_set_data(&tags, LOAN_TAG_ENTRIES, c->entries, c->entries_n * sizeof(*c->entries));
	if (r == 0)
		r = loan_put_return(link_out(a->link), l->id, LOAN_USED, &tags);
	for (size_t i = 0; i < c->entries_n; i++)
		watch_forget(a, c->entries[i].set);
	short_cut_end(a, c);
	free_channel(a, c);
	a->loans_due = true;
	return r;
}

void channels_forget(struct loans *of_maker)
{
	struct loan *l;

	for (size_t i = 0; (l = loan_next(&of_maker->table, LOANS_OF(LOAN_CHANNEL), &i));)
		short_cut_forget((struct channel *)l);
	watches_forget(of_maker->channels);
}

/* ---- calls ----------------------------------------------------------------------------------------------------- */

/* A read may offer room for control data, as home sends no bytes that have any. */
static bool read_buffers(struct agent *a, const struct seccomp_notif *req, struct exchange *x)
{
	struct msghdr m;

	if (x->is.form != SYSC_MESSAGE)
		return iovecs_of(a, req->data.args, x->is.form == SYSC_VECTOR, &x->places);
	return agent_mem_read(&a->guest, req->data.args[1], &m, sizeof(m)) == 0 && !m.msg_name &&
	       (x->is.reads || !m.msg_controllen) &&
	       iovecs_of(a, (const __u64[6]){0, (uintptr_t)m.msg_iov, m.msg_iovlen}, true, &x->places);
}

static int serve_exchange(struct guest_thread *g, const struct seccomp_notif *req, struct channel *c,
			  struct sysc_exchange is)
{
	unsigned known = MSG_DONTWAIT | MSG_NOSIGNAL |
			 (is.reads ? MSG_PEEK | MSG_WAITALL | MSG_CMSG_CLOEXEC : MSG_MORE);
	static struct exchange x;

	x.is = is;
	x.blocks = !(c->flags & O_NONBLOCK) && !(is.flags & MSG_DONTWAIT);
	if ((is.flags & ~known) || is.addressed || (is.socket && c->type == CHANNEL_PIPE) ||
	    !(is.reads ? channel_reads(c) : channel_writes(c)) || !read_buffers(g->a, req, &x))
		return CALL_PASSES;
	(void)held_begin(g, req);
	return is.reads ? channel_read(g, req, c, &x) : channel_write(g, req, c, &x);
}

/* A call that a move has interrupted may be half done at home. */
int channel_serve(struct guest_thread *g, const struct seccomp_notif *req, struct loan *l)
{
	const struct sysc_exchange is = sysc_exchange((unsigned)req->data.nr, call_args(req));
	struct channel *c = (struct channel *)l;
	int r = CALL_PASSES;

	if (g->reissue.place == REISSUE_AT_HOME)
		return CALL_PASSES;
	if (is.reads || is.writes)
		r = serve_exchange(g, req, c, is);
	else if (call_is(req) == SYSC_IS_UNREAD && channel_reads(c))
		r = channel_tell_unread(g, req, c);
	else if (call_is(req) == SYSC_IS_SEEK && req->data.args[2] <= SEEK_END) /* bash asks both before each line */
		r = channel_refuse(g->a, req, c, -ESPIPE);
	else if (call_is(req) == SYSC_IS_ISATTY && c->type == CHANNEL_PIPE)
		r = channel_refuse(g->a, req, c, -ENOTTY);
	c->served += r == CALL_ANSWERED;
	return r;
}
