/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See server.h. */
#include "server.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>
#include "base/clock.h"
#include "base/sock.h"

#define CHILDREN_MAX 32
#define READ_NS (5 * NSEC_PER_SEC)
#define WRITE_NS (10 * NSEC_PER_SEC)

struct server {
	void (*serve)(void *arg, struct http_client *c);
	void *arg;
	int listener;
	uint64_t turns;
	atomic_bool *welcome; /* of each child, and shared with it */
	struct child {
		pid_t pid; /* 0: the place is free */
		int fd;
		uint64_t turn;
	} children[CHILDREN_MAX];
};

bool http_send(int fd, const char *p, size_t n)
{
	uint64_t deadline = clock_mono_ns() + WRITE_NS;

	while (n) {
		ssize_t k = send(fd, p, n, MSG_NOSIGNAL);

		if (k < 0 && (errno != EAGAIN || sock_wait(fd, POLLOUT, deadline) < 0))
			return false;
		if (k > 0) {
			p += k;
			n -= (size_t)k;
		}
	}
	return true;
}

/* Reads until there are n bytes, or (n 0) until the empty line that ends the head. Where that ends, or -errno. */
static ssize_t read_until(int fd, char *buf, size_t *len, size_t cap, size_t n, uint64_t deadline)
{
	for (;;) {
		const char *end = n ? nullptr : memmem(buf, *len, "\r\n\r\n", 4);
		ssize_t k;

		if (end)
			return end + 4 - buf;
		if (n && *len >= n)
			return (ssize_t)n;
		if (*len >= cap)
			return -EMSGSIZE;
		k = recv(fd, buf + *len, cap - *len, 0);
		if (k == 0)
			return -EPIPE;
		if (k < 0 && errno != EAGAIN && errno != EINTR)
			return -errno;
		if (k < 0 && sock_wait(fd, POLLIN, deadline) == -ETIMEDOUT)
			return -ETIMEDOUT;
		if (k > 0)
			*len += (size_t)k;
		buf[*len] = '\0';
	}
}

int http_read_head(struct http_client *c)
{
	ssize_t n = read_until(c->fd, c->bytes, &c->len, HTTP_HEAD_MAX, 0, c->deadline_ns);

	if (n < 0)
		return (int)n;
	c->head_len = (size_t)n;
	memcpy(c->head, c->bytes, c->head_len);
	c->head[n] = '\0';
	return 0;
}

const char *http_read_body(struct http_client *c, size_t n)
{
	if (n > HTTP_BODY_MAX ||
	    read_until(c->fd, c->bytes, &c->len, sizeof(c->bytes) - 1, c->head_len + n, c->deadline_ns) < 0)
		return nullptr;
	return c->bytes + c->head_len;
}

/* A connection that is closed while something has not been read takes the answer with it. */
static void finish(int fd)
{
	uint64_t deadline = clock_mono_ns() + NSEC_PER_SEC;
	char rest[1024];
	ssize_t n;

	(void)shutdown(fd, SHUT_WR);
	do
		n = recv(fd, rest, sizeof(rest), 0);
	while ((n > 0 && clock_mono_ns() < deadline) ||
	       (n < 0 && errno == EAGAIN && sock_wait(fd, POLLIN, deadline) > 0));
}

[[noreturn]] static void be_child(const struct server *s, int place, int fd, pid_t parent)
{
	struct http_client c = {.fd = fd, .deadline_ns = clock_mono_ns() + READ_NS, .is_welcome = &s->welcome[place]};

	(void)close(s->listener);
	for (int i = 0; i < CHILDREN_MAX; i++)
		if (s->children[i].pid)
			(void)close(s->children[i].fd);
	(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
	if (getppid() == parent)
		s->serve(s->arg, &c);
	finish(fd);
	_exit(0);
}

static void reap(struct child *c, int options)
{
	if (!c->pid || waitpid(c->pid, nullptr, options) == 0)
		return;
	(void)close(c->fd);
	c->pid = 0;
}

/* A free place; failing that, the place of the oldest child that is not welcome. -1: there is none. */
static int make_room(struct server *s)
{
	int i, oldest = -1;

	for (i = 0; i < CHILDREN_MAX; i++) {
		if (!s->children[i].pid)
			return i;
		if (!s->welcome[i] && (oldest < 0 || s->children[i].turn < s->children[oldest].turn))
			oldest = i;
	}
	if (oldest >= 0) { /* it ends by that, so the server needs no right to send signals */
		(void)shutdown(s->children[oldest].fd, SHUT_RDWR);
		reap(&s->children[oldest], 0);
	}
	return oldest;
}

static int take_connection(struct server *s)
{
	_cleanup_close_ int fd = accept4(s->listener, nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK);
	int place = fd < 0 ? -1 : make_room(s);
	pid_t self = getpid(), pid;

	if (place < 0)
		return fd < 0 && errno != EINTR && errno != ECONNABORTED && errno != EAGAIN ? -errno : 0;
	s->welcome[place] = false;
	pid = fork();
	if (pid == 0)
		be_child(s, place, fd, self);
	if (pid > 0)
		s->children[place] = (struct child){pid, take_fd(&fd), s->turns++};
	return 0;
}

int http_serve(int listener, int until, void (*serve)(void *arg, struct http_client *c), void *arg)
{
	struct pollfd fds[] = {{.fd = listener, .events = POLLIN}, {.fd = until, .events = POLLRDHUP}};
	struct server s = {.serve = serve, .arg = arg, .listener = listener};
	bool has_children = false;
	int r = 0;

	s.welcome = mmap(nullptr, CHILDREN_MAX * sizeof(*s.welcome), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS,
			 -1, 0);
	if (s.welcome == MAP_FAILED)
		return -ENOMEM;
	(void)signal(SIGCHLD, SIG_DFL);
	while (r == 0 && !fds[1].revents) {
		int n = poll(fds, ARRAY_SIZE(fds), has_children ? 1000 : -1);

		has_children = n > 0;
		for (int i = 0; i < CHILDREN_MAX; i++) {
			reap(&s.children[i], WNOHANG);
			has_children |= s.children[i].pid != 0;
		}
		if (n > 0 && fds[0].revents)
			r = take_connection(&s);
	}
	(void)munmap(s.welcome, CHILDREN_MAX * sizeof(*s.welcome));
	return r;
}
