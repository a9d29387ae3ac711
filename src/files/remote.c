/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See remote.h. A link is asked for (ExecOpen, as that user), then dialled, then open, until it is lost. What is asked
 * meanwhile waits in `held`.
 */
#include "remote.h"
#include "../link/removed.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include "../base/clock.h"
#include "../base/log.h"
#include "../base/sock.h"
#include "../wire/reasons.h"
#include "files.h"

#define OPEN_SECONDS 5 /* for the daemon, and as long again to connect */
#define PING_NS (3 * NSEC_PER_SEC)
#define IDLE_NS (60 * NSEC_PER_SEC) /* without an open file */
#define SOON_NS NSEC_PER_MSEC
#define RETRY_NS NSEC_PER_SEC /* so long a node that could not be reached is not tried again */

struct remote_call {
	remote_fn fn; /* NULL: free */
	void *arg;
	uint64_t asked_ns;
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

static void lost(struct remote *r, int error, const char *why)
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
	for (uint32_t i = 0; i < r->cap_calls; i++) {
		if (!r->calls[i].fn)
			continue;
		take_call(r, i, &c);
		c.fn(c.arg, &a);
	}
	for (uint32_t i = 1; i < r->cap_files; i++)
		if (r->files[i])
			r->all->wanted(r->all->arg, r->files[i]);
}

/* ---- an open link ----------------------------------------------------------------------------------------------- */

/* Has another user of this node written there what is not done yet? */
static bool others_write(const struct remote *r)
{
	const struct remote *o;

	for (o = r->all->list; o && (o == r || !o->ahead || strcmp(o->node, r->node) != 0); o = o->next)
		;
	return o;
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
		lost(r, ENOMEM, "out of memory");
	else
		buf_release(&r->held);
}

static void flush(struct remote *r)
{
	struct err e = {0};

	send_held(r);
	if (r->state != REMOTE_OPEN || !link_out(r->link)->len)
		return;
	r->said_ns = clock_mono_ns();
	/* An error is found again by the next event. */
	(void)!link_flush(r->link, &e);
	(void)!loop_set_events(r->watch, link_events(r->link) | EPOLLIN);
}

void remotes_flush(struct remotes *all)
{
	struct remote *r, *next;

	for (r = all->list; r; r = next) {
		next = r->next;
		flush(r);
	}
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
		c.fn(c.arg, &a);
		awake_stay(r->all->loop);
		return 0;
	case WIRE_FILES_WANTED:
		if (wire_files_wanted_decode(&w, body, h->length) < 0)
			return -EPROTO;
		if (w.file < r->cap_files && r->files[w.file])
			r->all->wanted(r->all->arg, r->files[w.file]);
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

static void link_event(void *arg, int fd, uint32_t events)
{
	struct remote *r = arg;
	struct err e = {0};
	const uint8_t *body;
	struct wire_header h;
	int n;

	while (r->state == REMOTE_OPEN && (n = link_recv(r->link, &h, &body, &e)) != 0) {
		r->heard_ns = clock_mono_ns();
		if (n < 0 || frame(r, &h, body) < 0)
			lost(r, EIO, n < 0 ? e.text : "it sent something unexpected");
	}
	if (r->state == REMOTE_OPEN)
		(void)!loop_set_events(r->watch, link_events(r->link) | EPOLLIN);
}

/* By a reset, as an orderly end would wait behind the questions that the executor is not to carry out any more. */
static void give_up(struct remote *r)
{
	(void)setsockopt(link_fd(r->link), SOL_SOCKET, SO_LINGER, &(struct linger){.l_onoff = 1},
			 sizeof(struct linger));
	lost(r, EIO, "it has fallen silent");
}

static void pulse(void *arg)
{
	struct remote *r = arg;
	struct wire_exec_ping m = {.id = 0};
	uint64_t now = clock_mono_ns();

	r->pulse = NULL;
	if (r->state == REMOTE_OPEN && now > r->heard_ns + FILES_SILENT_NS && !sock_has_input(link_fd(r->link)))
		give_up(r);
	if (r->state == REMOTE_OPEN && removed_since(r->all->run, r->node, r->removed_mark))
		lost(r, EIO, "it was removed from the cluster");
	if (r->state == REMOTE_OPEN && !r->n_files && !r->n_calls && (r->going || now > r->used_ns + IDLE_NS)) {
		r->going = true; /* whoever asks next gets a new one */
		lost(r, EIO, "it is not needed");
	}
	if (r->state == REMOTE_LOST && !r->n_files && !r->n_calls && now > r->used_ns + RETRY_NS) {
		remote_free(r);
		return;
	}
	if (r->state == REMOTE_OPEN && now >= r->said_ns + PING_NS && wire_exec_ping_encode(&m, link_out(r->link)) == 0)
		flush(r);
	r->pulse = loop_add_timer(r->all->loop, now + NSEC_PER_SEC, pulse, r);
}

/* ---- opening one ------------------------------------------------------------------------------------------------ */

static void dialled(void *arg, struct link *link, const struct err *e)
{
	struct remote *r = arg;

	r->dial = NULL;
	r->link = link;
	if (link)
		r->watch = loop_add_fd(r->all->loop, link_fd(link), EPOLLIN, link_event, r);
	if (!r->watch) {
		lost(r, EIO, link ? "out of memory" : e->text);
		return;
	}
	link_set_accept(link, WIRE_FROM_EXECUTOR);
	r->state = REMOTE_OPEN;
	r->heard_ns = r->said_ns = r->used_ns = clock_mono_ns();
	flush(r);
}

static size_t unhex(const char *s, uint8_t *to, size_t cap)
{
	size_t n = 0;

	while (n < cap && s && sscanf(s + 2 * n, "%2hhx", &to[n]) == 1)
		n++;
	return n;
}

static void told(void *arg, const json_t *reply, const struct err *e)
{
	struct remote *r = arg;
	const char *address = json_string_value(json_object_get(reply, "address"));
	const char *link = json_string_value(json_object_get(reply, "link"));
	uint16_t port = (uint16_t)json_integer_value(json_object_get(reply, "port"));
	uint8_t psk[LINK_PSK_MAX];
	struct err why = {0};

	r->ask = NULL;
	if (!address || !link) {
		lost(r, e->reason == REASON_USER || e->reason == REASON_NOT_PERMITTED ? EACCES : EIO,
		     e->code ? e->text : "the daemon has no address of it");
		return;
	}
	const struct dial_to to = {
	    .run_dir = r->all->run,
	    .node = r->node,
	    .address = address,
	    .port = port,
	    .link_id = strtoull(link, NULL, 16),
	    .psk = {psk, unhex(json_string_value(json_object_get(reply, "key")), psk, sizeof(psk))},
	    .deadline_ns = clock_mono_ns() + OPEN_SECONDS * NSEC_PER_SEC};

	r->state = REMOTE_DIALING;
	r->dial = dial_new(r->all->loop, &to, dialled, r, &why);
	explicit_bzero(psk, sizeof(psk));
	if (!r->dial)
		lost(r, EIO, why.text);
}

struct remote *remote_get(struct remotes *all, const char *node, uid_t uid)
{
	uint64_t now = clock_mono_ns();
	struct err e = {0};
	struct remote *r;

	for (r = all->list; r; r = r->next)
		if (r->uid == uid && !r->going && !strcmp(r->node, node) &&
		    (r->state != REMOTE_LOST || now < r->used_ns + RETRY_NS))
			break;
	if (r)
		return r;
	r = calloc(1, sizeof(*r));
	if (!r)
		return NULL;
	*r = (struct remote){.next = all->list, .all = all, .uid = uid, .removed_mark = removed_mark(all->run)};
	(void)snprintf(r->node, sizeof(r->node), "%s", node);
	buf_init(&r->held, 0);
	buf_init(&r->unhurried, 0);
	all->list = r;
	r->pulse = loop_add_timer(all->loop, now + NSEC_PER_SEC, pulse, r);
	r->ask = ask_daemon(all->loop, all->run, uid, "ExecOpen", json_pack("{s:s, s:b}", "node", node, "files", 1),
			    OPEN_SECONDS, told, r, &e);
	if (!r->ask)
		lost(r, EIO, e.text);
	return r;
}

void remotes_doubt(struct remotes *all, uid_t uid)
{
	for (struct remote *r = all->list; r; r = r->next)
		if (r->uid == uid)
			r->doubted_ns = clock_mono_ns();
}

/* ---- questions -------------------------------------------------------------------------------------------------- */

static uint32_t call_new(struct remote *r, remote_fn fn, void *arg)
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
	r->calls[i - 1] = (struct remote_call){.fn = fn, .arg = arg, .asked_ns = clock_mono_ns()};
	r->n_calls++;
	return i;
}

/* Where the next question goes, with the unhurried ones in it. NULL: out of memory. */
static struct buf *queue(struct remote *r)
{
	struct buf *to = r->state == REMOTE_OPEN && !r->held.len && !others_write(r) ? link_out(r->link) : &r->held;

	if (buf_append(to, buf_head(&r->unhurried), r->unhurried.len) < 0)
		return NULL;
	buf_clear(&r->unhurried);
	return to;
}

static void soon(void *arg)
{
	struct remote *r = arg;

	r->soon = NULL;
	if (!queue(r))
		lost(r, ENOMEM, "out of memory");
}

void remote_mention(struct remote *r, struct wire_files_ask *m)
{
	if (r->state == REMOTE_OPEN && !r->soon)
		r->soon = loop_add_timer(r->all->loop, clock_mono_ns() + SOON_NS, soon, r);
	if (!r->soon || wire_files_ask_encode(m, &r->unhurried) < 0)
		(void)!remote_ask(r, m, NULL, NULL);
}

int remote_ask(struct remote *r, struct wire_files_ask *m, remote_fn fn, void *arg)
{
	struct remote_call unused;
	struct buf *to;
	int n;

	if (r->state == REMOTE_LOST)
		return r->error;
	m->id = fn ? call_new(r, fn, arg) : 0;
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
	r->ahead += bytes;
	return true;
}

void remote_written(struct remote *r, size_t bytes)
{
	r->ahead -= r->ahead < bytes ? r->ahead : bytes;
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
	r->files[number] = NULL;
	r->n_files--;
}
