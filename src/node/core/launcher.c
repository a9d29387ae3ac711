/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The daemon's connection to godwit-launcher.
 * Promise: every request is answered once, at the latest at its deadline or when the launcher is lost. An agent or
 * executor that comes too late for its request is killed. Must not: wait for the launcher, or kill a late shepherd,
 * which may have got another order meanwhile and hold its process.
 */
#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>
#include "base/file.h"
#include "base/log.h"
#include "base/sock.h"
#include "launcher.h"
#include "node.h"
#include "random.h"

#define RETRY_NS (NSEC_PER_SEC / 4)
#define LAUNCH_NS (5 * NSEC_PER_SEC)
#define ANSWER_MAX 2048

struct launch {
	struct launch *next;
	struct node *node;
	struct loop_watch *deadline;
	uint64_t id;
	bool stays; /* The helper is not killed when no callback waits for it. */
	launch_fn fn; /* nullptr: the request was forgotten, or has timed out. */
	void *arg;
};

struct launcher {
	int fd; /* -1: not connected */
	struct loop_watch *watch, *retry;
	struct launch *launches; /* These requests have no answer yet. */
};

struct launcher *launcher_new(void)
{
	struct launcher *v = calloc(1, sizeof(*v));

	if (v)
		v->fd = -1;
	return v;
}

static void launch_end(struct launch *l, pid_t pid, const struct err *e)
{
	struct node *n = l->node;
	struct launch **p;

	for (p = &n->launcher->launches; *p != l; p = &(*p)->next)
		assert(*p);
	*p = l->next;
	loop_remove(l->deadline);
	if (l->fn)
		l->fn(n, l->arg, pid, e);
	else if (pid > 0 && !l->stays)
		launch_kill(n, pid);
	free(l);
}

static void on_retry(void *arg)
{
	struct node *n = arg;

	n->launcher->retry = nullptr;
	launcher_connect(n);
}

void launcher_close(struct node *n)
{
	struct err e = {0};

	loop_remove(take_ptr(n->launcher->watch));
	loop_remove(take_ptr(n->launcher->retry));
	if (n->launcher->fd >= 0)
		(void)close(take_fd(&n->launcher->fd));
	(void)err_set(&e, -ECONNRESET, "the launcher was lost");
	while (n->launcher->launches)
		launch_end(n->launcher->launches, 0, &e);
}

static void lose_launcher(struct node *n)
{
	launcher_close(n);
	log_warn("the launcher is gone; no process can move until it is back");
	n->launcher->retry = loop_add_timer(n->loop, clock_mono_ns() + RETRY_NS, on_retry, n);
}

static unsigned reason_of_error(int error)
{
	switch (error) {
	case -ENOTSUP:
		return REASON_NODE_NO_KERNEL;
	case -ESRCH:
		return REASON_NO_SUCH_PROCESS;
	default:
		return REASON_INTERNAL;
	}
}

static void launcher_event(void *arg, int fd, uint32_t events)
{
	struct node *n = arg;
	struct wire_launch_io io;
	struct wire_launch_done m;
	struct wire_header h;
	struct launch *l;
	struct err e = {0};
	uint8_t bytes[ANSWER_MAX];
	ssize_t k = recv(fd, bytes, sizeof(bytes), MSG_DONTWAIT | MSG_TRUNC);

	if (k < 0 && (errno == EAGAIN || errno == EINTR))
		return;
	if (k < WIRE_HEADER_SIZE || (size_t)k > sizeof(bytes) || wire_header_decode(bytes, &h) < 0) {
		lose_launcher(n);
		return;
	}
	if (h.type == WIRE_LAUNCH_IO &&
	    wire_launch_io_decode(&io, bytes + WIRE_HEADER_SIZE, (size_t)k - WIRE_HEADER_SIZE) == 0) {
		n->hooks->call_counts_read(n, io.processes);
		return;
	}
	if (h.type != WIRE_LAUNCH_DONE ||
	    wire_launch_done_decode(&m, bytes + WIRE_HEADER_SIZE, (size_t)k - WIRE_HEADER_SIZE) < 0) {
		lose_launcher(n);
		return;
	}
	for (l = n->launcher->launches; l && l->id != m.id; l = l->next)
		;
	if (m.error) {
		int error = wire_errno(m.error);

		(void)err_reason(&e, reason_of_error(error), error, "launcher");
		wire_str_copy(e.text, sizeof(e.text), m.sentence);
	}
	if (l)
		launch_end(l, (pid_t)m.pid, &e);
}

void launcher_connect(struct node *n)
{
	char path[300];

	assert(!launcher_there(n) && !n->launcher->watch);
	(void)snprintf(path, sizeof(path), "%s/launcher.sock", n->cfg.run_dir);
	n->launcher->fd = sock_connect_unix(path, SOCK_SEQPACKET | SOCK_NONBLOCK, nullptr);
	if (n->launcher->fd >= 0)
		n->launcher->watch = loop_add_fd(n->loop, n->launcher->fd, EPOLLIN, launcher_event, n);
	if (n->launcher->watch) {
		log_info("the launcher is there");
		return;
	}
	if (n->launcher->fd >= 0)
		(void)close(n->launcher->fd);
	n->launcher->fd = -1;
	n->launcher->retry = loop_add_timer(n->loop, clock_mono_ns() + RETRY_NS, on_retry, n);
}

pid_t launcher_pid(const struct node *n)
{
	pid_t pid;
	uid_t uid;
	gid_t gid;

	return launcher_there(n) && sock_peer_cred(n->launcher->fd, &pid, &uid, &gid) == 0 ? pid : 0;
}

bool launcher_lacks(const struct node *n, unsigned capability)
{
	char bound[24];
	pid_t pid;
	uid_t uid;
	gid_t gid;

	return launcher_there(n) && sock_peer_cred(n->launcher->fd, &pid, &uid, &gid) == 0 && uid == 0 &&
	       proc_read_status(pid, "CapBnd", bound, sizeof(bound)) == 0 &&
	       !(strtoull(bound, nullptr, 16) >> capability & 1);
}

bool launcher_there(const struct node *n)
{
	return n->launcher->fd >= 0;
}

static void on_timeout(void *arg)
{
	struct launch *l = arg;
	launch_fn fn = l->fn;
	struct err e = {0};

	l->deadline = nullptr;
	l->fn = nullptr; /* The record stays, so that a helper that comes after all is killed. */
	if (!fn)
		return;
	(void)err_reason(&e, REASON_TIMEOUT, -ETIMEDOUT, "the launcher did not answer");
	fn(l->node, l->arg, 0, &e);
}

/* Sends the request `frame`, which contains `id`, together with fd unless that is -1. */
static struct launch *send_request(struct node *n, uint64_t id, const struct buf *frame, int fd, launch_fn fn,
				   void *arg, struct err *e)
{
	struct launch *l;
	int r;

	if (!launcher_there(n)) {
		(void)err_reason(e, REASON_INTERNAL, -ENOTCONN, "the launcher of %s does not answer", n->name);
		return nullptr;
	}
	l = calloc(1, sizeof(*l));
	if (!l || !frame) {
		free(l);
		(void)err_set(e, -ENOMEM, "out of memory");
		return nullptr;
	}
	r = (int)sock_send_fd(n->launcher->fd, buf_head(frame), frame->len, fd);
	if (r < 0) {
		(void)err_reason(e, REASON_INTERNAL, r, "the launcher of %s takes no request: %s", n->name,
				 strerror(-r));
		free(l);
		return nullptr;
	}
	*l = (struct launch){.next = n->launcher->launches, .node = n, .id = id, .fn = fn, .arg = arg};
	l->deadline = loop_add_timer(n->loop, clock_mono_ns() + LAUNCH_NS, on_timeout, l);
	n->launcher->launches = l;
	return l;
}

struct launch *launch_shepherd(struct node *n, pid_t pid, launch_fn fn, void *arg, struct err *e)
{
	struct wire_launch_shepherd m = {.id = random_id(), .pid = pid};
	struct launch *l = send_request(n, m.id, NODE_FRAME(n, launch_shepherd, &m), -1, fn, arg, e);

	if (l)
		l->stays = true;
	return l;
}

struct launch *launch_agent(struct node *n, uint64_t mig, uint64_t bytes, launch_fn fn, void *arg, struct err *e)
{
	struct wire_launch_agent m = {.id = random_id(), .mig = mig, .bytes = bytes};

	return send_request(n, m.id, NODE_FRAME(n, launch_agent, &m), -1, fn, arg, e);
}

struct launch *launch_executor(struct node *n, uint64_t session, const char *user, uid_t uid, launch_fn fn, void *arg,
			       struct err *e)
{
	struct wire_launch_executor m = {.id = random_id(), .session = session, .user = wire_str(user), .uid = uid};

	return send_request(n, m.id, NODE_FRAME(n, launch_executor, &m), -1, fn, arg, e);
}

struct launch *launch_opener(struct node *n, const char *user, uid_t uid, int fd, launch_fn fn, void *arg,
			     struct err *e)
{
	struct wire_launch_opener m = {.id = random_id(), .user = wire_str(user), .uid = uid};

	return send_request(n, m.id, NODE_FRAME(n, launch_opener, &m), fd, fn, arg, e);
}

struct launch *launch_hook(struct node *n, const struct wire_launch_hook *m, launch_fn fn, void *arg, struct err *e)
{
	return send_request(n, m->id, NODE_FRAME(n, launch_hook, m), -1, fn, arg, e);
}

void launch_forget(struct launch *l)
{
	if (l)
		l->fn = nullptr;
}

void launch_keep(struct launch *l)
{
	launch_forget(l);
	if (l)
		l->stays = true;
}

bool launcher_tell(struct node *n, const struct buf *frame)
{
	return launcher_there(n) && frame && sock_send_fd(n->launcher->fd, buf_head(frame), frame->len, -1) >= 0;
}

void launch_kill(struct node *n, pid_t pid)
{
	struct wire_launch_kill m = {.id = 0, .pid = pid};

	/* Without a launcher the helper cannot be killed, but it exits by itself when its link does not come. */
	launcher_tell(n, NODE_FRAME(n, launch_kill, &m));
}
