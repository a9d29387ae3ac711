/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See remote.h. A link outlives its connection, as a guest's does (link_last()). What is asked while there is none yet,
 * or while it is silent, waits in `held`.
 */
#include "remote_open.h"
#include "caller.h"
#include "../link/removed.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include "../base/clock.h"
#include "../base/confinement.h"
#include "../base/log.h"
#include "../base/sock.h"
#include "files.h"
#include "recall.h"

#define PING_NS (3 * NSEC_PER_SEC)
#define IDLE_NS (60 * NSEC_PER_SEC) /* without an open file */
#define SOON_NS NSEC_PER_MSEC
#define RETRY_NS NSEC_PER_SEC /* so long a node that could not be reached is not tried again */
#define LONG_NS (500 * NSEC_PER_MSEC) /* who waits longer may have been killed */
#define STUCK_NS NSEC_PER_SEC /* writes that are not done by then hold up no other user */
#define ERRNO_MOST 511 /* the kernel takes no answer with a higher one */

struct remote_call {
	remote_fn fn; /* nullptr: free */
	void *arg;
	uint64_t asked_ns;
	pid_t thread; /* that waits; 0: none */
	uint32_t next_free; /* index + 1 */
};

/* ---- the end of a link ------------------------------------------------------------------------------------------ */

static void remote_free(struct remote *r)
{
	struct remote **p;

	for (p = &r->all->list; *p != r; p = &(*p)->next)
		;
	*p = r->next;
	buf_release(&r->held);
	recall_free(r->recall);
	free(r->calls);
	free(r->files);
	free(r);
}

static void take_call(struct remote *r, uint32_t i, struct remote_call *ret)
{
	*ret = r->calls[i];
	r->calls[i] = (struct remote_call){.next_free = r->free_call};
	r->free_call = i + 1;
	r->n_calls--;
}

static void keep_nothing(struct remote *r)
{
	for (uint32_t i = 1; i < r->cap_files; i++)
		if (r->files[i])
			r->all->wanted(r->all->arg, r->files[i], false);
}

void remote_lost(struct remote *r, int error, const char *why)
{
	struct wire_files_answer a = {.error = -error};
	struct remote_call c;

	if (r->state == REMOTE_LOST)
		return;
	if (r->state != REMOTE_OPEN || r->n_calls || r->n_files)
		log_some(LOG_INFO_, "files of %s for user %u: %s", r->node, r->uid, why);
	r->state = REMOTE_LOST;
	r->error = error;
	r->used_ns = clock_mono_ns();
	r->ahead = 0;
	ask_forget(take_ptr(r->ask));
	loop_remove(take_ptr(r->watch));
	dial_forget(take_ptr(r->dial));
	link_free(take_ptr(r->link));
	loop_remove(take_ptr(r->soon));
	buf_release(&r->unhurried);
	buf_release(&r->held);
	r->all->locks_end(r->all->arg, r);
	for (uint32_t i = 0; i < r->cap_calls; i++) {
		if (!r->calls[i].fn)
			continue;
		take_call(r, i, &c);
		c.fn(c.arg, &a);
	}
	keep_nothing(r);
}

/* ---- an open link ----------------------------------------------------------------------------------------------- */

/* Has another user of this node written there what is not done yet? */
static bool others_write(const struct remote *r)
{
	for (const struct remote *o = r->all->list; o; o = o->next)
		if (o != r && o->ahead && o->state == REMOTE_OPEN && o->heard_ns < o->ahead_ns + STUCK_NS &&
		    !strcmp(o->node, r->node))
			return true;
	return false;
}

/* Does another user wait until what was written to this node is done? */
static bool others_wait(const struct remote *r)
{
	for (const struct remote *o = r->all->list; o; o = o->next)
		if (o != r && o->state == REMOTE_OPEN && o->held.len && !strcmp(o->node, r->node))
			return true;
	return false;
}

static void send_held(struct remote *r)
{
	if (r->state != REMOTE_OPEN || !r->held.len || others_write(r))
		return;
	if (buf_append(link_out(r->link), buf_head(&r->held), r->held.len) < 0)
		remote_lost(r, ENOMEM, "out of memory");
	else
		buf_release(&r->held);
}

/* Also what an earlier connection has lost. An error is found again by the next event. */
static void send_out(struct remote *r)
{
	struct err e = {0};

	if (r->link && link_out(r->link)->len)
		r->said_ns = clock_mono_ns();
	if (r->link)
		(void)!link_flush(r->link, &e);
	if (r->watch)
		(void)!loop_set_events(r->watch, link_events(r->link) | EPOLLIN);
}

static void flush(struct remote *r)
{
	send_held(r);
	if (r->link && link_out(r->link)->len)
		send_out(r);
}

void remotes_flush(struct remotes *all)
{
	struct remote *r, *next;

	for (r = all->list; r; r = next) {
		next = r->next;
		flush(r);
	}
}

/* By ENOSYS the kernel would stop asking for the operation, on all nodes and for all users. */
static int32_t error_for_kernel(int32_t error)
{
	return error == -ENOSYS ? -EOPNOTSUPP : error > 0 || error < -ERRNO_MOST ? -EIO : error;
}

static int frame(struct remote *r, const struct wire_header *h, const uint8_t *body)
{
	struct wire_files_answer a;
	struct wire_files_wanted w;
	struct remote_call c;

	switch (h->type) {
	case WIRE_FILES_ANSWER:
		if (wire_files_answer_decode(&a, body, h->length) < 0 || !a.id || a.id > r->cap_calls ||
		    !r->calls[a.id - 1].fn)
			return -EPROTO;
		take_call(r, a.id - 1, &c);
		r->asked_ns = c.asked_ns;
		a.error = error_for_kernel(a.error);
		c.fn(c.arg, &a);
		awake_stay(r->all->loop);
		return 0;
	case WIRE_FILES_WANTED:
		if (wire_files_wanted_decode(&w, body, h->length) < 0)
			return -EPROTO;
		if (w.file < r->cap_files && r->files[w.file])
			r->all->wanted(r->all->arg, r->files[w.file], true);
		return 0;
	case WIRE_EXEC_GOING:
		r->going = true;
		return 0;
	case WIRE_EXEC_PING:
		return 0;
	default:
		return -EPROTO;
	}
}

static void note_heard(struct remote *r)
{
	uint64_t now = clock_mono_ns();

	if (now > r->heard_ns + PING_NS + NSEC_PER_SEC) /* it was not the disk that held the writes up */
		r->ahead_ns = now;
	r->heard_ns = now;
	if (r->state == REMOTE_SILENT)
		log_some(LOG_INFO_, "files of %s for user %u: it answers again", r->node, r->uid);
	r->state = REMOTE_OPEN;
}

static void link_event(void *arg, int fd, uint32_t events)
{
	struct remote *r = arg;
	struct err e = {0};
	const uint8_t *body;
	struct wire_header h;
	int n;

	while (r->link && (n = link_recv(r->link, &h, &body, &e)) != 0) {
		if (n > 0)
			note_heard(r);
		if (n < 0 || frame(r, &h, body) < 0)
			remote_lost(r, EIO, n < 0 ? e.text : "it sent something unexpected");
	}
	send_out(r);
}

/* ---- while nothing comes ---------------------------------------------------------------------------------------- */

static void ignore(void *arg, const struct wire_files_answer *a)
{
}

/* False: it has been sent. */
static bool take_back(struct remote *r, uint32_t id)
{
	uint8_t *at = buf_head(&r->held);
	struct wire_files_ask m;
	struct wire_header h;

	for (size_t left = r->held.len, n; at && left && wire_header_decode(at, &h) == 0; left -= n, at += n) {
		n = WIRE_HEADER_SIZE + h.length;
		if (wire_files_ask_decode(&m, at + WIRE_HEADER_SIZE, h.length) == 0 && m.id == id) {
			memmove(at, at + n, left - n);
			r->held.len -= n;
			return true;
		}
	}
	return false;
}

static void let_killed_go(struct remote *r, uint64_t now)
{
	for (uint32_t i = 0; r->n_calls && i < r->cap_calls; i++) {
		struct remote_call c = r->calls[i];

		if (!c.thread || now < c.asked_ns + LONG_NS || !caller_is_killed(c.thread))
			continue;
		if (take_back(r, i + 1))
			take_call(r, i, &c);
		else
			r->calls[i] = (struct remote_call){.fn = ignore};
		c.fn(c.arg, &(struct wire_files_answer){.error = -EINTR});
	}
}

/* By a reset, as an orderly end would wait behind the questions that the executor is not to carry out any more. */
static void give_up(struct remote *r)
{
	(void)setsockopt(link_fd(r->link), SOL_SOCKET, SO_LINGER, &(struct linger){.l_onoff = 1},
			 sizeof(struct linger));
	remote_lost(r, EIO, "it has been silent for longer than this node's patience");
}

static void look_at_silence(struct remote *r, uint64_t now)
{
	if (now <= r->heard_ns + FILES_SILENT_NS || sock_has_input(link_fd(r->link)))
		return;
	if (now > r->heard_ns + r->patience_ns + FILES_HOLDERS_MORE_NS)
		r->all->locks_end(r->all->arg, r);
	if (now > r->heard_ns + r->patience_ns + FILES_CALLER_MORE_NS) {
		give_up(r);
	} else if (r->state == REMOTE_OPEN) {
		log_some(LOG_INFO_, "files of %s for user %u wait: it is silent", r->node, r->uid);
		r->state = REMOTE_SILENT;
		keep_nothing(r);
	}
}

static void look_at_link(struct remote *r, uint64_t now)
{
	struct wire_exec_ping m = {.id = 0};

	if (link_look(r->link))
		link_event(r, link_fd(r->link), EPOLLIN);
	if (r->link && !r->watch)
		remote_lost(r, EIO, "out of memory");
	if (r->link)
		look_at_silence(r, now);
	if (r->link && removed_since(r->all->run, r->node, r->removed_mark))
		remote_lost(r, EIO, "it was removed from the cluster");
	if (r->link && !r->n_files && !r->n_calls && (r->going || now > r->used_ns + IDLE_NS)) {
		r->going = true; /* whoever asks next gets a new one */
		remote_lost(r, EIO, "it is not needed");
	}
	if (r->link && now >= r->said_ns + PING_NS && wire_exec_ping_encode(&m, link_out(r->link)) == 0)
		flush(r);
}

static void pulse(void *arg)
{
	struct remote *r = arg;
	uint64_t now = clock_mono_ns(), pause = NSEC_PER_SEC;

	r->pulse = nullptr;
	let_killed_go(r, now);
	if (r->state == REMOTE_WAITING)
		remote_open(r);
	if (r->link)
		look_at_link(r, now);
	if (r->state == REMOTE_LOST && !r->n_files && !r->n_calls && now > r->used_ns + RETRY_NS) {
		remote_free(r);
		return;
	}
	if (r->link && link_searches(r->link))
		pause = link_search_ns(r->link);
	r->pulse = loop_add_timer(r->all->loop, now + pause, pulse, r);
}

/* ---- opening one ------------------------------------------------------------------------------------------------ */

static void watch_link(void *arg)
{
	struct remote *r = arg;

	loop_remove(r->watch);
	r->watch = loop_add_fd(r->all->loop, link_fd(r->link), link_events(r->link) | EPOLLIN, link_event, r);
}

void remote_opened(struct remote *r, struct link *link)
{
	const struct link_way way = {.run_dir = r->all->run, .node = r->node, .anew = watch_link, .arg = r};
	struct wire_exec_ping m = {.id = (uint32_t)(r->patience_ns / NSEC_PER_SEC)};
	struct err e = {0};

	r->link = link;
	watch_link(r);
	if (!r->watch || link_last(link, &way, &e) < 0 || wire_exec_ping_encode(&m, link_out(link)) < 0) {
		remote_lost(r, EIO, "out of memory");
		return;
	}
	link_be_patient(link, r->patience_ns + FILES_CALLER_MORE_NS);
	link_set_accept(link, WIRE_FROM_EXECUTOR);
	r->state = REMOTE_OPEN;
	r->heard_ns = r->said_ns = r->used_ns = clock_mono_ns();
	flush(r);
}

struct remote *remote_get(struct remotes *all, const char *node, uid_t uid, bool needed)
{
	uint64_t now = clock_mono_ns();
	bool replaces = false;
	struct remote *r;

	for (r = all->list; r; r = r->next) {
		if (r->uid != uid || strcmp(r->node, node) != 0)
			continue;
		r->needed |= needed;
		if (!r->going && (r->state != REMOTE_LOST || now < r->used_ns + RETRY_NS))
			return r;
		replaces |= r->going;
	}
	r = calloc(1, sizeof(*r));
	if (!r)
		return nullptr;
	*r = (struct remote){
	    .next = all->list, .all = all, .uid = uid, .heard_ns = now, .removed_mark = removed_mark(all->run)};
	(void)snprintf(r->node, sizeof(r->node), "%s", node);
	r->needed = needed;
	r->until_ns = replaces ? now + REMOTE_GRACE_NS : 0;
	buf_init(&r->held, 0);
	buf_init(&r->unhurried, 0);
	all->list = r;
	r->pulse = loop_add_timer(all->loop, now + NSEC_PER_SEC, pulse, r);
	remote_open(r);
	return r;
}

/* ---- questions -------------------------------------------------------------------------------------------------- */

static uint32_t call_new(struct remote *r, pid_t thread, remote_fn fn, void *arg)
{
	uint32_t i, cap = r->cap_calls ? 2 * r->cap_calls : 64;
	struct remote_call *more;

	if (!r->free_call) {
		more = reallocarray(r->calls, cap, sizeof(*more));
		if (!more)
			return 0;
		r->calls = more;
		for (i = cap; i-- > r->cap_calls;) {
			more[i] = (struct remote_call){.next_free = r->free_call};
			r->free_call = i + 1;
		}
		r->cap_calls = cap;
	}
	i = r->free_call;
	r->free_call = r->calls[i - 1].next_free;
	r->calls[i - 1] = (struct remote_call){.fn = fn, .arg = arg, .asked_ns = clock_mono_ns(), .thread = thread};
	r->n_calls++;
	return i;
}

/* Where the next question goes, with the unhurried ones in it. nullptr: out of memory. */
static struct buf *queue(struct remote *r)
{
	struct buf *to = r->state == REMOTE_OPEN && !r->held.len && !others_write(r) ? link_out(r->link) : &r->held;

	if (buf_append(to, buf_head(&r->unhurried), r->unhurried.len) < 0)
		return nullptr;
	buf_clear(&r->unhurried);
	return to;
}

static void soon(void *arg)
{
	struct remote *r = arg;

	r->soon = nullptr;
	if (!queue(r))
		remote_lost(r, ENOMEM, "out of memory");
}

void remote_mention(struct remote *r, struct wire_files_ask *m)
{
	if (r->state == REMOTE_OPEN && !r->soon)
		r->soon = loop_add_timer(r->all->loop, clock_mono_ns() + SOON_NS, soon, r);
	if (!r->soon || wire_files_ask_encode(m, &r->unhurried) < 0)
		(void)!remote_ask(r, m, nullptr, nullptr);
}

int remote_ask(struct remote *r, struct wire_files_ask *m, remote_fn fn, void *arg)
{
	return remote_ask_for(r, 0, m, fn, arg);
}

int remote_ask_for(struct remote *r, pid_t thread, struct wire_files_ask *m, remote_fn fn, void *arg)
{
	struct remote_call unused;
	struct buf *to;
	int n;
	struct err e = {};

	/* A confined process keeps the files that it was given, but opens none. */
	if (thread && m->path.len && confinement_check_often(thread, &e) < 0) {
		log_some(LOG_INFO_, "process %d gets no files of %s: %s", thread, r->node, e.text);
		return EACCES;
	}
	if (r->state == REMOTE_LOST)
		return r->error;
	m->id = fn ? call_new(r, thread, fn, arg) : 0;
	if (fn && !m->id)
		return ENOMEM;
	r->used_ns = clock_mono_ns();
	to = queue(r);
	n = to ? wire_files_ask_encode(m, to) : -ENOMEM;
	if (n < 0 && fn)
		take_call(r, m->id - 1, &unused);
	return n == -EMSGSIZE ? ENAMETOOLONG : -n;
}

bool remote_may_write_ahead(struct remote *r, size_t bytes)
{
	if (r->state != REMOTE_OPEN || r->held.len || r->ahead + bytes > FILES_AHEAD || others_write(r) ||
	    others_wait(r))
		return false;
	if (!r->ahead)
		r->ahead_ns = clock_mono_ns();
	r->ahead += bytes;
	return true;
}

void remote_written(struct remote *r, size_t bytes)
{
	r->ahead -= r->ahead < bytes ? r->ahead : bytes;
	r->ahead_ns = clock_mono_ns();
}

uint32_t remote_number(struct remote *r, void *file)
{
	uint32_t i, cap = r->cap_files ? 2 * r->cap_files : 64;
	void **more;

	for (i = 1; r->n_files + 1 < r->cap_files && i < r->cap_files; i++) {
		if (!r->files[i]) {
			r->files[i] = file;
			r->n_files++;
			return i;
		}
	}
	if (cap > FILES_OPEN_MAX)
		return 0;
	more = reallocarray(r->files, cap, sizeof(*more));
	if (!more)
		return 0;
	memset(more + r->cap_files, 0, (cap - r->cap_files) * sizeof(*more));
	i = r->cap_files ? r->cap_files : 1;
	r->files = more;
	r->cap_files = cap;
	r->files[i] = file;
	r->n_files++;
	return i;
}

void remote_number_free(struct remote *r, uint32_t number)
{
	r->files[number] = nullptr;
	r->n_files--;
}
