/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See messages.h. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/syscall.h>
#include <unistd.h>
#include "base/cleanup.h"
#include "messages.h"

/* Returns true for a shell, also behind env, but not for a script such as compile.sh. */
static bool begins_with_shell(char *const *w)
{
	for (; *w; w++) {
		const char *slash = strrchr(*w, '/'), *name = slash ? slash + 1 : *w;
		size_t n = strlen(name);

		if (strcmp(name, "env") != 0 && **w != '-' && !strchr(*w, '='))
			return n >= 2 && !strcmp(name + n - 2, "sh") && !strchr(name, '.');
	}
	return false;
}

void make_describe(char *const *argv, char *text, size_t cap)
{
	char *const *w = argv;
	size_t n = 0;
	int last = 0;

	while (w[last + 1])
		last++;
	if (last >= 2 && begins_with_shell(w) && w[last - 1][0] == '-' && w[last - 1][strlen(w[last - 1]) - 1] == 'c')
		w += last;
	for (text[0] = '\0'; *w && n + 1 < cap; w++)
		n += (size_t)snprintf(text + n, cap - n, "%s%s", n ? " " : "", *w);
}

int make_send(int fd, const struct make_note *m)
{
	size_t n = offsetof(struct make_note, text) + strnlen(m->text, MAKE_TEXT_MAX - 1) + 1;
	ssize_t r;

	do
		r = send(fd, m, n, MSG_NOSIGNAL);
	while (r < 0 && errno == EINTR);
	return r < 0 ? -errno : 0;
}

int make_receive(int fd, struct make_note *m)
{
	const size_t least = offsetof(struct make_note, text) + 1;
	ssize_t n;

	do
		n = recv(fd, m, sizeof(*m), 0);
	while (n < 0 && errno == EINTR);
	if (n <= 0)
		return n < 0 ? -errno : 0;
	if ((size_t)n < least || m->kind > MAKE_END)
		return -EPROTO;
	((char *)m)[n - 1] = '\0';
	m->node[sizeof(m->node) - 1] = '\0';
	m->why[sizeof(m->why) - 1] = '\0';
	m->what[sizeof(m->what) - 1] = '\0';
	m->text[sizeof(m->text) - 1] = '\0'; /* The last byte may have been padding. */
	return 1;
}

static socklen_t address(struct sockaddr_un *sa, const char *name)
{
	int n;

	*sa = (struct sockaddr_un){.sun_family = AF_UNIX};
	n = snprintf(sa->sun_path + 1, sizeof(sa->sun_path) - 1, "%s", name);
	if ((size_t)n >= sizeof(sa->sun_path) - 1)
		n = sizeof(sa->sun_path) - 2;
	return (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + (size_t)n);
}

static int connect_as(const char *name, int flags)
{
	_cleanup_close_ int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | flags, 0);
	struct sockaddr_un sa;
	socklen_t len = address(&sa, name), size;
	struct ucred peer;

	if (fd < 0 || connect(fd, (const struct sockaddr *)&sa, len) < 0)
		return -errno;
	size = sizeof(peer);
	/* The kernel is asked directly, as fakeroot replaces geteuid() in make. */
	if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) < 0 || peer.uid != (uid_t)syscall(SYS_geteuid))
		return -EPERM;
	return take_fd(&fd);
}

int make_connect(const char *name)
{
	return connect_as(name, 0);
}

int make_connect_now(const char *name)
{
	return connect_as(name, SOCK_NONBLOCK);
}

int make_listen(const char *name)
{
	_cleanup_close_ int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	struct sockaddr_un sa;
	socklen_t len = address(&sa, name);

	if (fd < 0 || bind(fd, (const struct sockaddr *)&sa, len) < 0 || listen(fd, SOMAXCONN) < 0)
		return -errno;
	return take_fd(&fd);
}
