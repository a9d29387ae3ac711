/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See control.h.
 * Promise: within one connection, a request starts only after the previous one has been answered. Only the loop starts
 * requests and ends connections, so an answer invalidates nothing that its caller holds. Each round of the loop starts
 * one request, and users take turns. The cost of a request does not depend on the number of clients.
 * Must not: block, or trust anything about a request except the sender's credentials from the kernel.
 */
#include "control.h"

#include <assert.h>
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/param.h>
#include <sys/queue.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>
#include "base/buf.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/loop.h"
#include "base/sock.h"
#include "wire/reasons.h"
#include "json.h"

enum client_state {
	CLIENT_READS, /* No complete request has arrived. */
	CLIENT_READY, /* A request, or the next part of an answer, waits for its turn. */
	CLIENT_BUSY, /* A request is being served. */
	CLIENT_LOST, /* The loop will end the connection. */
};

TAILQ_HEAD(client_list, control_client);

struct control_user { /* A user has this record while they have clients. */
	struct control_user *next;
	uid_t uid;
	unsigned n_clients, n_queued; /* The second number is part of the first. */
	size_t bytes; /* The buffers of these clients take so much. */
	struct client_list ready;
	uint64_t turn; /* The user's last request started in this turn. */
};

struct control_client {
	struct control *control;
	struct control_user *user;
	TAILQ_ENTRY(control_client) link; /* The client is in the list of its state: see list_of(). */
	struct loop_watch *watch, *deadline;
	struct request *busy; /* This request is being served; nullptr: none is. */
	struct buf in, out;
	int fd;
	pid_t pid;
	enum client_state state;
	bool ended; /* No more input will come, but answers may still be sent. */
	uint64_t silent_ns; /* The client entered CLIENT_READS at this time. */
	size_t bytes; /* The client's buffers add so much to its user's sum. */
	bool queued; /* The client's request is a waiting job. */
};

struct control {
	struct loop *loop;
	struct loop_watch *watch;
	struct loop_watch *turns; /* This watch of an always readable descriptor is enabled while there is work. */
	const struct control_method *methods;
	void *data;
	const char *interface;
	struct client_list reading, busy, lost;
	struct control_user *users;
	unsigned n_clients, n_queued, slots; /* Root gets a few more slots. */
	uint64_t turn; /* So many turns have been given. */
	uid_t admin;
	int fd, turns_fd;
};

static struct control_user *user_find(const struct control *c, uid_t uid)
{
	struct control_user *u;

	for (u = c->users; u && u->uid != uid; u = u->next)
		;
	return u;
}

/* Counts one more client of the user. Returns nullptr if memory is short. */
static struct control_user *user_enter(struct control *c, uid_t uid)
{
	struct control_user *u = user_find(c, uid);

	if (!u) {
		u = calloc(1, sizeof(*u));
		if (!u)
			return nullptr;
		*u = (struct control_user){.next = c->users, .uid = uid, .turn = c->turn};
		TAILQ_INIT(&u->ready);
		c->users = u;
	}
	u->n_clients++;
	return u;
}

static void user_leave(struct control *c, struct control_user *u)
{
	struct control_user **p;

	assert(u->n_clients);
	if (--u->n_clients)
		return;
	assert(!u->n_queued && !u->bytes && TAILQ_EMPTY(&u->ready));
	for (p = &c->users; *p != u; p = &(*p)->next)
		;
	*p = u->next;
	free(u);
}

/* The connections of waiting jobs have limits of their own. */
static unsigned user_connections(const struct control_user *u)
{
	return u ? u->n_clients - u->n_queued : 0;
}

static struct client_list *list_of(const struct control_client *c)
{
	switch (c->state) {
	case CLIENT_READS:
		return &c->control->reading;
	case CLIENT_READY:
		return &c->user->ready;
	case CLIENT_BUSY:
		return &c->control->busy;
	default:
		return &c->control->lost;
	}
}

/* Moves the client to the end of the list of that state. */
static void client_enter(struct control_client *c, enum client_state state)
{
	struct client_list *from = list_of(c), *to;

	assert(c->state != CLIENT_LOST || state == CLIENT_LOST);
	TAILQ_REMOVE(from, c, link);
	c->state = state;
	to = list_of(c);
	TAILQ_INSERT_TAIL(to, c, link);
}

static void client_count_bytes(struct control_client *c)
{
	assert(c->user->bytes >= c->bytes);
	c->user->bytes -= c->bytes;
	c->bytes = c->in.cap + c->out.cap;
	c->user->bytes += c->bytes;
}

/* Returns true if the buffers of the user's clients exceed their limit. Only a client with buffered data is checked. */
static bool user_exceeds_bytes(struct control_client *c)
{
	client_count_bytes(c);
	return c->user->bytes > CONTROL_USER_BYTES;
}

static void client_leave_queue(struct control_client *c)
{
	assert(c->user->n_queued >= c->queued && c->control->n_queued >= c->user->n_queued);
	c->user->n_queued -= c->queued;
	c->control->n_queued -= c->queued;
	c->queued = false;
}

/* Ends the connection. A request that is being served lives on without a client. Only the loop's callbacks may call
 * this. */
static void client_end(struct control_client *c)
{
	struct request *req = take_ptr(c->busy);
	struct client_list *list = list_of(c);

	assert(!req || req->client == c);
	TAILQ_REMOVE(list, c, link);
	client_leave_queue(c);
	c->user->bytes -= c->bytes;
	c->control->n_clients--;
	user_leave(c->control, c->user);
	loop_remove(c->watch);
	loop_remove(c->deadline);
	(void)close(c->fd);
	buf_release(&c->in);
	buf_release(&c->out);
	free(c);
	if (!req)
		return;
	req->client = nullptr;
	if (req->gone)
		req->gone(req, req->gone_arg);
}

static void on_request_timeout(void *arg)
{
	struct control_client *c = arg;

	c->deadline = nullptr;
	client_end(c);
}

static enum client_state state_due(const struct control_client *c)
{
	if (c->state == CLIENT_LOST)
		return CLIENT_LOST;
	if (c->busy)
		return c->busy->part ? CLIENT_READY : CLIENT_BUSY;
	if (c->in.len && memchr(buf_head(&c->in), 0, c->in.len))
		return CLIENT_READY;
	return c->ended && !c->out.len ? CLIENT_LOST : CLIENT_READS;
}

/* No input is read until a request has been answered, so the client's socket buffer bounds what it can send. */
static uint32_t events_wanted(const struct control_client *c)
{
	uint32_t events = 0;

	if (c->out.len && c->state != CLIENT_LOST)
		events |= EPOLLOUT;
	if (c->state == CLIENT_READS && !c->ended)
		events |= EPOLLIN;
	return events;
}

/* Updates the client's state, deadline and watch after any change. */
static void client_settle(struct control_client *c)
{
	struct control *k = c->control;
	enum client_state state = state_due(c);

	if (state == CLIENT_READS && c->state != CLIENT_READS)
		c->silent_ns = clock_mono_ns();
	if (state != c->state)
		client_enter(c, state);
	client_count_bytes(c);
	if (state != CLIENT_READS || !c->in.len)
		loop_remove(take_ptr(c->deadline));
	else if (!c->deadline)
		c->deadline = loop_add_timer(k->loop, clock_mono_ns() + CONTROL_REQUEST_NS, on_request_timeout, c);
	(void)!loop_set_events(c->watch, events_wanted(c));
	if (state == CLIENT_READY || state == CLIENT_LOST)
		(void)!loop_set_events(k->turns, EPOLLIN);
}

/* Sends as much as the socket takes. */
static void client_flush(struct control_client *c)
{
	ssize_t n;

	while (c->out.len > 0 && c->state != CLIENT_LOST) {
		n = send(c->fd, buf_head(&c->out), c->out.len, MSG_NOSIGNAL | MSG_DONTWAIT);
		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0 && errno == EAGAIN)
			break;
		if (n < 0)
			client_enter(c, CLIENT_LOST);
		else
			buf_consume(&c->out, (size_t)n);
	}
	if (!c->out.len)
		buf_release(&c->out);
	else if (user_exceeds_bytes(c))
		client_enter(c, CLIENT_LOST);
	client_settle(c);
}

/* Appends one message. A client that does not read is cut when its replies exceed the bound. */
static void client_send(struct control_client *c, json_t *msg)
{
	_cleanup_free_ char *text = msg ? json_dumps(msg, JSON_COMPACT) : nullptr;

	json_decref(msg);
	if (!text || (c->state != CLIENT_LOST && buf_append(&c->out, text, strlen(text) + 1) < 0))
		client_enter(c, CLIENT_LOST);
	client_flush(c);
}

/* Sends the final answer to a request. The client's next request has its turn later. */
static void req_finish(struct request *req, json_t *msg)
{
	struct control_client *c = req->client;
	bool silent = !c || req->oneway;

	assert(!c || c->busy == req);
	json_decref(req->params);
	free(req);
	if (c) {
		c->busy = nullptr;
		client_leave_queue(c);
	}
	if (!silent) {
		client_send(c, msg);
		return;
	}
	json_decref(msg);
	if (c)
		client_settle(c);
}

static json_t *params_message(json_t *reply)
{
	return json_pack("{s:o}", "parameters", reply ? reply : json_object());
}

void req_reply(struct request *req, json_t *reply)
{
	req_finish(req, params_message(reply));
}

void req_write(struct request *req, const void *p, size_t n)
{
	struct control_client *c = req->client;
	bool is_wanted = c && !req->oneway && c->state != CLIENT_LOST;

	if (is_wanted && (!p || buf_append(&c->out, p, n) < 0))
		client_enter(c, CLIENT_LOST);
}

void req_go_on(struct request *req, void (*part)(struct request *req, void *gone_arg))
{
	assert(req->client && part);
	req->part = part;
	client_flush(req->client);
}

int req_socket(const struct request *req)
{
	if (!req->client || req->oneway)
		return -EPIPE;
	return req->client->out.len ? -EAGAIN : req->client->fd;
}

void req_answered(struct request *req)
{
	struct control_client *c = req->client;

	req->oneway = true;
	req_finish(req, nullptr);
	if (c)
		client_flush(c);
}

void req_continue(struct request *req, json_t *reply)
{
	json_t *msg = params_message(reply);

	if (!req->client || !msg || json_object_set_new(msg, "continues", json_true()) < 0) {
		json_decref(msg);
		return;
	}
	client_send(req->client, msg);
}

static void req_error(struct request *req, const char *error, json_t *params)
{
	req_finish(req, json_pack("{s:s, s:o}", "error", error, "parameters", params ? params : json_object()));
}

void req_refuse(struct request *req, unsigned reason, const char *fmt, ...)
{
	char text[ERR_TEXT_MAX];
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	req_error(req, "org.godwit.Refused",
		  json_pack("{s:s, s:i, s:o}", "reason", reason_word(reason), "number", (int)reason, "sentence",
			    json_text(text)));
}

void req_refuse_err(struct request *req, const struct err *e)
{
	req_refuse(req, e->reason ? e->reason : REASON_INTERNAL, "%s", e->text[0] ? e->text : "it failed");
}

void req_invalid(struct request *req, const char *parameter)
{
	req_error(req, "org.varlink.service.InvalidParameter", json_pack("{s:s}", "parameter", parameter));
}

static int refuse_job(struct request *req, unsigned waiting, const char *whose)
{
	req_refuse(req, REASON_NODE_FULL,
		   "%u jobs%s are waiting on this node, which is the limit. Try again when some have begun", waiting,
		   whose);
	return -EBUSY;
}

int req_join_queue(struct request *req)
{
	struct control_client *c = req->client;

	if (!c || c->queued)
		return 0;
	if (c->user->n_queued >= c->control->slots * 3 / 4)
		return refuse_job(req, c->user->n_queued, " of yours");
	if (c->control->n_queued >= c->control->slots * 7 / 8)
		return refuse_job(req, c->control->n_queued, "");
	c->queued = true;
	c->user->n_queued++;
	c->control->n_queued++;
	if (!c->in.len)
		buf_release(&c->in);
	client_count_bytes(c);
	return 0;
}

bool req_may_kill(const struct request *req, uid_t real, uid_t saved)
{
	return req->uid == 0 || req->uid == real || req->uid == saved;
}

static json_t *get_parameter(const struct request *req, const char *name)
{
	json_t *v = json_object_get(req->params, name);

	return json_is_null(v) ? nullptr : v;
}

int req_string(struct request *req, const char *name, bool needed, size_t max, const char **ret)
{
	json_t *v = get_parameter(req, name);

	if (!v && !needed)
		return 0;
	if (!json_is_string(v) || json_string_length(v) > max ||
	    strlen(json_string_value(v)) != json_string_length(v)) {
		req_invalid(req, name);
		return -EINVAL;
	}
	*ret = json_string_value(v);
	return 0;
}

int req_int(struct request *req, const char *name, bool needed, int64_t min, int64_t max, int64_t *ret)
{
	json_t *v = get_parameter(req, name);

	if (!v && !needed)
		return 0;
	if (!json_is_integer(v) || json_integer_value(v) < min || json_integer_value(v) > max) {
		req_invalid(req, name);
		return -EINVAL;
	}
	*ret = json_integer_value(v);
	return 0;
}

int req_bool(struct request *req, const char *name, bool needed, bool *ret)
{
	json_t *v = get_parameter(req, name);

	if (!v && !needed)
		return 0;
	if (!json_is_boolean(v)) {
		req_invalid(req, name);
		return -EINVAL;
	}
	*ret = json_is_true(v);
	return 0;
}

ssize_t control_frame(const char *p, size_t n, json_t **ret)
{
	const char *end = memchr(p, '\0', n);
	json_t *msg;

	if (!end)
		return 0;
	msg = json_loadb(p, (size_t)(end - p), JSON_REJECT_DUPLICATES, nullptr);
	if (!json_is_object(msg) || !json_is_string(json_object_get(msg, "method"))) {
		json_decref(msg);
		return -EBADMSG;
	}
	*ret = msg;
	return end - p + 1;
}

static void varlink_info(struct request *req)
{
	req_reply(req, json_pack("{s:s, s:s, s:s, s:s, s:[s,s]}", "vendor", "Godwit", "product", "godwitd", "version",
				 GODWIT_VERSION, "url", "https://godwit.org/", "interfaces", "org.varlink.service",
				 "org.godwit"));
}

static const char service_interface[] =
    "interface org.varlink.service\n"
    "method GetInfo() -> (vendor: string, product: string, version: string, url: string, interfaces: []string)\n"
    "method GetInterfaceDescription(interface: string) -> (description: string)\n"
    "error InterfaceNotFound (interface: string)\n"
    "error MethodNotFound (method: string)\n"
    "error MethodNotImplemented (method: string)\n"
    "error InvalidParameter (parameter: string)\n"
    "error PermissionDenied ()\n"
    "error ExpectedMore ()\n";

static void varlink_description(struct request *req, const char *own)
{
	const char *name = nullptr;

	if (req_string(req, "interface", true, 256, &name) < 0)
		return;
	if (!strcmp(name, "org.godwit"))
		req_reply(req, json_pack("{s:s}", "description", own));
	else if (!strcmp(name, "org.varlink.service"))
		req_reply(req, json_pack("{s:s}", "description", service_interface));
	else
		req_error(req, "org.varlink.service.InterfaceNotFound", json_pack("{s:s}", "interface", name));
}

/* Finds the method of the message and calls it, if this caller may. */
static void req_dispatch(struct control *c, struct request *req, const char *method)
{
	const struct control_method *m;

	if (!strcmp(method, "org.varlink.service.GetInfo")) {
		varlink_info(req);
		return;
	}
	if (!strcmp(method, "org.varlink.service.GetInterfaceDescription")) {
		varlink_description(req, c->interface);
		return;
	}
	for (m = c->methods; m->name && strcmp(m->name, method) != 0; m++)
		;
	if (!m->name)
		req_error(req, "org.varlink.service.MethodNotFound", json_pack("{s:s}", "method", method));
	else if (m->access == ACCESS_ADMIN && req->uid != 0 && req->uid != c->admin)
		req_refuse(req, REASON_NOT_PERMITTED, "only root may do this");
	else if (m->needs_more && !req->more)
		req_error(req, "org.varlink.service.ExpectedMore", nullptr);
	else
		m->fn(req);
}

/* Makes a request from a message and starts it. After an error, the connection must end. */
static int client_request(struct control_client *c, json_t *msg)
{
	json_t *params = json_object_get(msg, "parameters");
	struct request *req;

	assert(c->state == CLIENT_READY && !c->busy);
	if (params && !json_is_object(params) && !json_is_null(params))
		return -EBADMSG;
	req = calloc(1, sizeof(*req));
	if (!req)
		return -ENOMEM;
	*req = (struct request){.client = c,
				.data = c->control->data,
				.pid = c->pid,
				.uid = c->user->uid,
				.params = json_is_object(params) ? json_incref(params) : json_object(),
				.more = json_is_true(json_object_get(msg, "more")),
				.oneway = json_is_true(json_object_get(msg, "oneway"))};
	c->busy = req;
	client_settle(c);
	req_dispatch(c->control, req, json_string_value(json_object_get(msg, "method")));
	return 0;
}

/* Starts the first request in the client's input. */
static void client_serve(struct control_client *c)
{
	json_t *msg = nullptr;
	ssize_t n = control_frame((const char *)buf_head(&c->in), c->in.len, &msg);

	if (n > 0) {
		buf_consume(&c->in, (size_t)n);
		n = client_request(c, msg);
		json_decref(msg);
	}
	if (n < 0)
		client_end(c);
}

/* Returns the first ready client of the user who was served longest ago. */
static struct control_client *next_client(const struct control *c)
{
	const struct control_user *best = nullptr;

	for (const struct control_user *u = c->users; u; u = u->next)
		if (!TAILQ_EMPTY(&u->ready) && (!best || u->turn < best->turn))
			best = u;
	return best ? TAILQ_FIRST(&best->ready) : nullptr;
}

static void take_part(struct control_client *c)
{
	void (*part)(struct request *req, void *gone_arg) = c->busy->part;

	assert(part);
	c->busy->part = nullptr;
	part(c->busy, c->busy->gone_arg);
}

static void control_turn(void *arg, int fd, uint32_t events)
{
	struct control *c = arg;
	struct control_client *k = TAILQ_FIRST(&c->lost);

	if (k) {
		client_end(k);
		return;
	}
	k = next_client(c);
	if (!k) {
		(void)!loop_set_events(c->turns, 0);
		return;
	}
	k->user->turn = ++c->turn;
	client_enter(k, CLIENT_READY); /* The client's next part comes after the user's other clients. */
	if (k->busy)
		take_part(k);
	else
		client_serve(k);
}

static void client_read(struct control_client *c)
{
	uint8_t *p = buf_reserve(&c->in, 4096);
	ssize_t n = p ? recv(c->fd, p, 4096, MSG_DONTWAIT) : -1;

	if (n >= 0) {
		c->ended = n == 0;
		buf_commit(&c->in, (size_t)n);
		if (c->in.len >= 4096 && user_exceeds_bytes(c))
			client_enter(c, CLIENT_LOST);
	} else if (!p || (errno != EAGAIN && errno != EINTR)) {
		client_enter(c, CLIENT_LOST);
	}
	client_settle(c);
}

static void client_event(void *arg, int fd, uint32_t events)
{
	struct control_client *c = arg;

	if (events & (EPOLLERR | EPOLLHUP)) {
		/* A complete request starts even if its client does not wait for the answer. */
		if (c->state != CLIENT_READY)
			client_end(c);
		return;
	}
	if (events & EPOLLOUT)
		client_flush(c);
	if (events & EPOLLIN && c->state == CLIENT_READS && !c->ended)
		client_read(c);
}

/* Returns a connection that may be closed for a new one of this user: an idle one of the user who has the most. */
static struct control_client *spare_client(const struct control *c, uid_t uid)
{
	uint64_t until = clock_mono_ns() - CONTROL_SILENT_NS;
	struct control_client *k, *best = nullptr;
	unsigned most = user_connections(user_find(c, uid));

	for (k = TAILQ_FIRST(&c->reading); k; k = TAILQ_NEXT(k, link)) {
		unsigned n = user_connections(k->user);
		bool is_idle = !k->in.len && !k->out.len && k->silent_ns <= until;

		if (!is_idle || n < most)
			continue;
		if (n > most || (best && k->silent_ns < best->silent_ns))
			best = k;
		most = n;
	}
	return best;
}

/* Returns true if there is a slot for one more connection of this user, perhaps after closing an idle one. */
static bool make_slot(struct control *c, uid_t uid)
{
	unsigned more = uid == 0 ? CONTROL_CLIENTS_ROOT : 0;
	struct control_client *k;

	if (uid != 0 && user_connections(user_find(c, uid)) >= CONTROL_CLIENTS_PER_USER)
		return false;
	if (c->n_clients < c->slots + more && c->n_clients - c->n_queued < CONTROL_CLIENTS_MAX + more)
		return true;
	k = spare_client(c, uid);
	if (k)
		client_end(k);
	return k;
}

static void control_accept(void *arg, int fd, uint32_t events)
{
	struct control *c = arg;
	_cleanup_close_ int s = accept4(fd, nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK);
	struct control_client *k;
	pid_t pid;
	uid_t uid;
	gid_t gid;

	if (s < 0 || sock_peer_cred(s, &pid, &uid, &gid) < 0)
		return;
	if (!make_slot(c, uid))
		return;
	k = calloc(1, sizeof(*k));
	if (!k)
		return;
	*k = (struct control_client){
	    .control = c, .user = user_enter(c, uid), .fd = s, .pid = pid, .silent_ns = clock_mono_ns()};
	buf_init(&k->in, CONTROL_REQUEST_MAX + 4096);
	buf_init(&k->out, CONTROL_REPLY_MAX);
	if (k->user)
		k->watch = loop_add_fd(c->loop, s, EPOLLIN, client_event, k);
	if (!k->watch) {
		if (k->user)
			user_leave(c, k->user);
		free(k);
		return;
	}
	(void)take_fd(&s);
	TAILQ_INSERT_TAIL(&c->reading, k, link);
	c->n_clients++;
}

static struct control_client *any_client(const struct control *c)
{
	const struct client_list *lists[] = {&c->lost, &c->busy, &c->reading};

	for (size_t i = 0; i < ARRAY_SIZE(lists); i++)
		if (!TAILQ_EMPTY(lists[i]))
			return TAILQ_FIRST(lists[i]);
	return next_client(c);
}

void control_free(struct control *c)
{
	if (!c)
		return;
	while (c->n_clients)
		client_end(any_client(c));
	assert(!c->users && !c->n_queued);
	loop_remove(c->watch);
	loop_remove(c->turns);
	if (c->fd >= 0)
		(void)close(c->fd);
	if (c->turns_fd >= 0)
		(void)close(c->turns_fd);
	free(c);
}

int control_open(struct loop *loop, const char *path, const struct control_method *methods, void *data, uid_t admin,
		 const char *interface, struct control **ret, struct err *e)
{
	struct control *c = calloc(1, sizeof(*c));
	struct rlimit files = {.rlim_cur = RLIM_INFINITY};
	int r;

	if (!c)
		return err_set(e, -ENOMEM, "out of memory");
	*c = (struct control){
	    .loop = loop, .methods = methods, .data = data, .interface = interface, .admin = admin, .turns_fd = -1};
	(void)getrlimit(RLIMIT_NOFILE, &files);
	c->slots = (unsigned)MIN(files.rlim_cur / 2, CONTROL_SLOTS_MAX);
	TAILQ_INIT(&c->reading);
	TAILQ_INIT(&c->busy);
	TAILQ_INIT(&c->lost);
	c->fd = sock_listen_unix(path, SOCK_STREAM, 0666, e);
	if (c->fd < 0) {
		r = c->fd;
		control_free(c);
		return r;
	}
	c->turns_fd = eventfd(1, EFD_CLOEXEC | EFD_NONBLOCK);
	c->watch = loop_add_fd(loop, c->fd, EPOLLIN, control_accept, c);
	if (c->turns_fd >= 0)
		c->turns = loop_add_fd(loop, c->turns_fd, 0, control_turn, c);
	if (!c->watch || !c->turns) {
		control_free(c);
		return err_set(e, -ENOMEM, "out of memory");
	}
	*ret = c;
	return 0;
}

void control_hold(struct control *c, bool held)
{
	(void)!loop_set_events(c->watch, held ? 0 : EPOLLIN); /* Changing a watch takes no memory. */
}

unsigned control_clients(const struct control *c)
{
	return c->n_clients;
}
