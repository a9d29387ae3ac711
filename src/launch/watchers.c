/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See watchers.h. */
#include "watchers.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "base/file.h"
#include "base/log.h"
#include "base/sock.h"
#include "base/unfinished.h"

/* Each watcher hears of every written file of the machine. It runs with the ids of its first job. */
static struct watcher {
	uid_t user;
	gid_t group;
	int socket; /* -1: this place is free. */
} watchers[48];

/* Returns the user's watcher, or else a free place, or nullptr. */
static struct watcher *find_watcher(uid_t user, gid_t group)
{
	struct watcher *vacant = nullptr;

	for (struct watcher *w = watchers; w < watchers + ARRAY_SIZE(watchers); w++) {
		if (w->socket >= 0 && sock_has_input(w->socket))
			(void)close(take_fd(&w->socket));
		if (w->socket < 0)
			vacant = w;
		else if (w->user == user && w->group == group)
			return w;
	}
	return vacant;
}

static void start_watcher(struct watcher *w, uid_t user, gid_t group, int connection)
{
	char path[320], *argv[] = {path, nullptr};
	struct err e = {};
	int pair[2];

	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) < 0)
		return;
	cleanup_closep(&w->socket);
	*w = (struct watcher){user, group, pair[0]};
	if (sock_send_fd(w->socket, "", 1, connection) < 0 ||
	    spawn_find("godwit-watcher", path, sizeof(path), &e) < 0 || spawn_connected(argv, pair[1], &e) < 0)
		log_warn("godwit-watcher cannot be started: %s", e.text);
	(void)close(pair[1]);
}

static void on_connection(void *, int listener, uint32_t)
{
	_cleanup_close_ int connection = accept4(listener, nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK);
	uid_t user;
	gid_t group;
	struct watcher *w = sock_peer_cred(connection, &(pid_t){}, &user, &group) < 0 ? nullptr
										      : find_watcher(user, group);

	if (w && (w->socket < 0 || sock_send_fd(w->socket, "", 1, connection) == -EPIPE))
		start_watcher(w, user, group, connection);
}

void watchers_continue(pid_t child)
{
	struct proc_stat st;

	if (proc_read_stat(child, &st) == 0 && !strcmp(st.comm, "godwit-watcher"))
		(void)kill(child, SIGCONT);
}

void watchers_listen(struct launcher *l)
{
	char path[sizeof(l->run) + sizeof(WATCHER_SOCKET)];
	struct err e = {};
	int listener;

	if (geteuid() != 0)
		return;
	for (size_t i = 0; i < ARRAY_SIZE(watchers); i++)
		watchers[i].socket = -1;
	(void)snprintf(path, sizeof(path), "%s/" WATCHER_SOCKET, l->run);
	listener = sock_listen_unix(path, SOCK_SEQPACKET | SOCK_NONBLOCK, 0666, &e);
	if (listener < 0 || !loop_add_fd(l->loop, listener, EPOLLIN, on_connection, nullptr))
		log_warn("--retry needs --repeat-output, as it cannot watch files: %s", e.text);
}
