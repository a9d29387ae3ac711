/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See ask.h. */
#include "ask.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>
#include "../base/buf.h"
#include "../base/clock.h"
#include "../base/sock.h"
#include "../wire/reasons.h"

#define REPLY_MAX (8U << 20)
#define READ_BYTES 16384

struct ask {
	struct loop *loop;
	struct loop_watch *watch, *deadline;
	struct buf in;
	ask_fn fn;
	void *arg;
	int fd;
};

/* The kernel notes at connect(2) who connects. Only this thread becomes the user: the C library's function would have
 * all of them do so. */
static int connect_as(uid_t uid, const char *run, struct err *e)
{
	uid_t own = geteuid();
	char path[300];
	int fd;

	(void)snprintf(path, sizeof(path), "%s/control.sock", run);
	if (uid != own && syscall(SYS_setresuid, -1, uid, -1) < 0)
		return err_reason(e, REASON_NOT_PERMITTED, -errno, "cannot ask as user %u: %s", uid, strerror(errno));
	fd = sock_connect_unix(path, SOCK_STREAM | SOCK_NONBLOCK, nullptr);
	if (uid != own && syscall(SYS_setresuid, -1, own, -1) < 0)
		abort(); /* it would go on as somebody else */
	return fd < 0 ? err_reason(e, REASON_NO_DAEMON, fd, "no godwitd answers on this node") : fd;
}

void ask_forget(struct ask *a)
{
	if (!a)
		return;
	loop_remove(a->watch);
	loop_remove(a->deadline);
	buf_release(&a->in);
	(void)close(a->fd);
	free(a);
}

static void answer(struct ask *a, const json_t *reply, const struct err *e)
{
	ask_fn fn = a->fn;
	void *arg = a->arg;

	ask_forget(a);
	fn(arg, reply, e);
}

static void late(void *arg)
{
	struct ask *a = arg;
	struct err e = {0};

	a->deadline = nullptr;
	(void)err_reason(&e, REASON_TIMEOUT, -ETIMEDOUT, "the daemon has not answered in time");
	answer(a, nullptr, &e);
}

static void read_reply(struct ask *a)
{
	json_t *reply = json_loadb((const char *)buf_head(&a->in), a->in.len - 1, 0, nullptr);
	const json_t *params = json_object_get(reply, "parameters");
	const char *error = json_string_value(json_object_get(reply, "error"));
	const char *sentence = json_string_value(json_object_get(params, "sentence"));
	struct err e = {0};

	if (!json_is_object(params))
		(void)err_reason(&e, REASON_PROTOCOL, -EPROTO, "the answer of the daemon cannot be read");
	else if (error && !strcmp(error, "org.godwit.Refused") && sentence)
		(void)err_reason(&e, (unsigned)json_integer_value(json_object_get(params, "number")), -EREMOTEIO, "%s",
				 sentence);
	else if (error)
		(void)err_reason(&e, REASON_PROTOCOL, -EINVAL, "the daemon answered with the error %.100s", error);
	answer(a, e.code ? nullptr : params, &e);
	json_decref(reply);
}

static void event(void *arg, int fd, uint32_t events)
{
	struct ask *a = arg;
	uint8_t *p = buf_reserve(&a->in, READ_BYTES);
	ssize_t n = p ? recv(fd, p, READ_BYTES, MSG_DONTWAIT) : -1;
	struct err e = {0};

	if (p && n < 0 && (errno == EAGAIN || errno == EINTR))
		return;
	if (n <= 0) {
		(void)err_reason(&e, REASON_NO_DAEMON, -EPIPE, "godwitd has ended the connection");
		answer(a, nullptr, &e);
		return;
	}
	buf_commit(&a->in, (size_t)n);
	if (!buf_head(&a->in)[a->in.len - 1])
		read_reply(a);
}

struct ask *ask_daemon(struct loop *loop, const char *run, uid_t uid, const char *method, json_t *params,
		       unsigned seconds, ask_fn fn, void *arg, struct err *e)
{
	json_t *request = json_pack("{s:o}", "parameters", params ? params : json_object());
	_cleanup_free_ char *text = nullptr;
	struct ask *a = nullptr;
	char name[64];
	int fd;

	(void)snprintf(name, sizeof(name), "org.godwit.%s", method);
	if (request && json_object_set_new(request, "method", json_string(name)) == 0)
		text = json_dumps(request, JSON_COMPACT);
	json_decref(request);
	if (text)
		a = calloc(1, sizeof(*a));
	if (!a) {
		(void)err_set(e, -ENOMEM, "out of memory");
		return nullptr;
	}
	fd = connect_as(uid, run, e);
	if (fd < 0) {
		free(a);
		return nullptr;
	}
	*a = (struct ask){.loop = loop, .fn = fn, .arg = arg, .fd = fd};
	buf_init(&a->in, REPLY_MAX);
	a->watch = loop_add_fd(loop, fd, EPOLLIN, event, a);
	a->deadline = loop_add_timer(loop, clock_mono_ns() + seconds * NSEC_PER_SEC, late, a);
	/* A request is shorter than what a new socket takes at once. */
	if (!a->watch || !a->deadline || send(fd, text, strlen(text) + 1, MSG_NOSIGNAL) != (ssize_t)strlen(text) + 1) {
		(void)err_reason(e, REASON_NO_DAEMON, -EPIPE, "godwitd takes no request");
		ask_forget(a);
		return nullptr;
	}
	return a;
}
