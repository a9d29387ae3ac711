/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * godwit-launcher: the one program of Godwit that keeps all of root's rights. It starts shepherds, agents and users'
 * helpers for godwitd, and ends them. Promise: only the daemon's user may connect; it can ask only for what requests.c
 * lists; helpers live on when the launcher ends. Must not: read a byte that came over the network.
 */
#include <errno.h>
#include <pwd.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>
#include "base/env.h"
#include "base/file.h"
#include "base/log.h"
#include "base/prompt.h"
#include "base/sock.h"
#include "base/units.h"
#include "children.h"
#include "quotas.h"
#include "memory.h"
#include "requests.h"
#include "shares.h"
#include "watchers.h"

#define CLIENTS_MAX 8
#define REQUEST_MAX 16384 /* bytes; the longest request is shorter */

/* ---- the daemon's connection ------------------------------------------------------------------------------------ */

static void client_close(struct client *c)
{
	struct client **p;

	for (p = &c->launcher->clients; *p != c; p = &(*p)->next)
		;
	*p = c->next;
	c->launcher->n_clients--;
	loop_remove(c->watch);
	(void)close(c->fd);
	free(c);
}

static void send_answer(struct client *c, const struct order *o, pid_t pid, const struct err *e)
{
	struct wire_launch_done m = {
	    .id = o->id, .error = e->code, .pid = pid > 0 ? pid : 0, .sentence = wire_str(e->text)};
	_cleanup_(buf_release) struct buf b = {0};

	buf_init(&b, 0);
	if (wire_launch_done_encode(&m, &b) < 0 || send(c->fd, buf_head(&b), b.len, MSG_NOSIGNAL | MSG_DONTWAIT) < 0)
		client_close(c);
}

static void client_event(void *arg, int fd, uint32_t events)
{
	struct client *c = arg;
	uint8_t bytes[REQUEST_MAX];
	_cleanup_close_ int passed = -1;
	ssize_t n = sock_recv_fd(fd, bytes, sizeof(bytes), &passed);
	struct order o = {.fd = passed};
	struct err e = {0};
	pid_t pid = 0;
	int r;

	if (n == -EAGAIN || n == -EINTR)
		return;
	if (n <= 0 && n != -EMSGSIZE) {
		client_close(c);
		return;
	}
	r = n < 0 ? -EPROTO : requests_serve(c, bytes, (size_t)n, &o, &pid, &e);
	if (r > 0)
		return;
	if (r < 0) {
		log_warn("the daemon sent something that is no request; its connection is closed");
		client_close(c);
		return;
	}
	if (e.code)
		log_info("refused: %s", e.text);
	send_answer(c, &o, pid, &e);
}

static void accept_client(void *arg, int fd, uint32_t events)
{
	struct launcher *l = arg;
	_cleanup_close_ int s = accept4(fd, nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK);
	struct client *c;
	pid_t pid;
	uid_t uid;
	gid_t gid;

	if (s < 0 || sock_peer_cred(s, &pid, &uid, &gid) < 0)
		return;
	if (uid != l->user || l->n_clients >= CLIENTS_MAX) {
		log_warn("refused a connection of process %d, user id %u", pid, uid);
		return;
	}
	c = calloc(1, sizeof(*c));
	if (!c)
		return;
	*c = (struct client){.launcher = l, .next = l->clients, .fd = s, .pid = pid};
	c->watch = loop_add_fd(l->loop, s, EPOLLIN, client_event, c);
	if (!c->watch) {
		free(c);
		return;
	}
	(void)take_fd(&s);
	l->clients = c;
	l->n_clients++;
}

/* ---- start ------------------------------------------------------------------------------------------------------ */

/* The user as whom godwitd runs: named, else godwit, else nobody. Without root, our own. */
static int daemon_user(const char *name, uid_t *ret_uid, struct err *e)
{
	const struct passwd *pw;

	if (geteuid() != 0) {
		*ret_uid = geteuid();
		return 0;
	}
	pw = name ? getpwnam(name) : getpwnam("godwit");
	if (!pw && !name)
		pw = getpwnam("nobody");
	if (!pw)
		return err_set(e, -ENOENT, "there is no user %s", name ? name : "nobody");
	*ret_uid = pw->pw_uid;
	return 0;
}

static int open_socket(struct launcher *l, struct err *e)
{
	char path[300];

	if (file_mkdir_p(l->run, 0755) < 0)
		return err_set(e, -errno, "the directory %s cannot be made", l->run);
	(void)snprintf(path, sizeof(path), "%s/launcher.sock", l->run);
	l->fd = sock_listen_unix(path, SOCK_SEQPACKET | SOCK_NONBLOCK, 0600, e);
	if (l->fd < 0)
		return l->fd;
	/* lchown: should the directory not be ours alone, then at least nothing else changes its owner. */
	if (geteuid() == 0 && lchown(path, l->user, (gid_t)-1) < 0)
		return err_set(e, -errno, "%s cannot be given to the daemon's user", path);
	return 0;
}

static void on_signal(void *arg, int signo)
{
	struct launcher *l = arg;

	if (signo == SIGCHLD)
		children_reap(l);
	else
		loop_stop(l->loop, 0);
}

static int run_launcher(struct launcher *l, struct err *e)
{
	sigset_t set;
	int r = loop_new(&l->loop);

	if (r < 0)
		return err_set(e, r, "out of memory");
	(void)sigemptyset(&set);
	(void)sigaddset(&set, SIGCHLD);
	(void)sigaddset(&set, SIGTERM);
	(void)sigaddset(&set, SIGINT);
	(void)signal(SIGPIPE, SIG_IGN);
	r = loop_add_signals(l->loop, &set, on_signal, l);
	if (r < 0 || !loop_add_fd(l->loop, l->fd, EPOLLIN, accept_client, l))
		return err_set(e, r < 0 ? r : -ENOMEM, "the loop cannot be set up");
	if (geteuid() == 0 && group_find(&l->memory, "memory", "godwit-guests", l->run, e) < 0)
		log_warn("the memory of guests has no bound: %s", e->text);
	if (geteuid() == 0 && group_find(&l->commands, "cpu", "godwit-commands", l->run, e) < 0)
		log_warn("users of other nodes do not share the processors equally: %s", e->text);
	if (geteuid() == 0 && group_find(&l->jobs, "cpu", "godwit-guests", l->run, e) < 0)
		log_warn("no limit holds for the processors of a guest, a user or a job: %s", e->text);
	e->code = 0;
	if (l->memory.v2 && !l->memory.unit && strstr(l->memory.dir, ".service"))
		log_warn(UNIT_GUESTS " is not there: no limit or share of a unit holds for guests and commands of "
				     "other nodes (docs/operate.md)");
	/* a launcher before us may have left some */
	(void)!shares_sweep(&l->commands);
	(void)!quotas_sweep(&l->jobs);
	if (group_remove(&l->memory) == -EBUSY)
		patience_begin(&l->patience, l->loop, &l->memory);
	prompt_raise_daemon();
	r = spawn_protect();
	if (r < 0 && geteuid() == 0)
		log_info("the launcher and shepherds have no protection from the OOM killer: %s", strerror(-r));
	children_start_gate(l);
	watchers_listen(l);
	children_start_files(l);
	log_info("ready in %s for user id %u", l->run, l->user);
	return loop_run(l->loop);
}

static void launcher_free(struct launcher *l)
{
	patience_end(&l->patience);
	(void)!quotas_sweep(&l->jobs);
	(void)!group_remove(&l->memory);
	(void)!shares_sweep(&l->commands);
	loop_remove(l->sweep);
	while (l->clients)
		client_close(l->clients);
	children_forget(l);
	loop_free(l->loop);
	if (l->fd >= 0)
		(void)close(l->fd);
}

static const char help[] =
    "usage: godwit-launcher [--run DIR] [--user USER] [--exec nobody|users|all] [--tree DIR]\n"
    "Starts the helpers of Godwit for godwitd; runs as root, in the foreground.\n"
    "  --run DIR    sockets (" RUN_DIR ", or GODWIT_RUN)\n"
    "  --user USER  the user as whom godwitd runs (godwit, else nobody)\n"
    "  --exec WHO   whose commands (godwit exec) other nodes may have executed here:\n"
    "               nobody's, all, or those of users (the default): root and other system\n"
    "               accounts are users only if " EXEC_ALLOW_FILE " names them\n"
    "  --tree DIR   shows the files of all nodes there, and the cluster's state in /run/godwit/cluster\n"
    "  --version, --help\n";

int main(int argc, char **argv)
{
	struct launcher l = {.fd = -1, .patience.fd = -1, .who = EXEC_USERS};
	const char *user = nullptr, *dir = nullptr;
	struct err e = {0};
	int i, r;

	log_open("godwit-launcher", LOG_INFO_);
	(void)umask(022); /* users have to reach the sockets */
	for (i = 1; i < argc; i++) {
		if (!strcmp(argv[i], "--help") || !strcmp(argv[i], "--version")) {
			(void)fputs(argv[i][2] == 'h' ? help : "godwit-launcher " GODWIT_VERSION "\n", stdout);
			return 0;
		}
		if (i + 1 < argc && !strcmp(argv[i], "--run")) {
			dir = argv[++i];
		} else if (i + 1 < argc && !strcmp(argv[i], "--user")) {
			user = argv[++i];
		} else if (i + 1 < argc && !strcmp(argv[i], "--tree")) {
			l.tree = argv[++i];
		} else if (i + 1 < argc && !strcmp(argv[i], "--exec") && exec_users_find(argv[i + 1], &l.who) == 0) {
			i++;
		} else {
			log_error("%s is not understood (see --help)", argv[i]);
			return 2;
		}
	}
	dir = dir && *dir ? dir : env_run_dir();
	if (strlen(dir) >= sizeof(l.run)) {
		log_error("the name of the directory is too long");
		return 2;
	}
	memcpy(l.run, dir, strlen(dir) + 1);
	r = daemon_user(user, &l.user, &e);
	if (r == 0)
		r = open_socket(&l, &e);
	if (r == 0)
		r = run_launcher(&l, &e);
	if (r < 0)
		log_error("%s", e.text);
	launcher_free(&l);
	return r < 0 ? 1 : 0;
}
