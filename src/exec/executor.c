/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * godwit-executor: executes the commands that come over one link, as one user.
 * Promise: it is that user, in every respect, before it reads a byte that came over the network; when the link is lost,
 * and however it ends itself, all its commands end. Must not: serve a second link, or be a user of another number than
 * on the caller's node.
 *
 * Started by godwit-launcher as root. A command is what it would be if the user had started it here: there is no fence
 * around it, as there is around a guest.
 */
#include <errno.h>
#include <getopt.h>
#include <grp.h>
#include <inttypes.h>
#include <linux/capability.h>
#include <pwd.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <poll.h>
#include <sys/epoll.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>
#include "../base/clock.h"
#include "../base/fault.h"
#include "../base/file.h"
#include "../base/leases.h"
#include "../base/log.h"
#include "../base/sock.h"
#include "../files/files.h"
#include "../files/serve.h"
#include "../wire/link_timeout.h"
#include "../wire/reasons.h"
#include "executor.h"
#include "frames.h"
#include "keeper.h"

#define MESSAGE_MAX 4096
#define KEY_NS (5 * NSEC_PER_SEC)
#define LINK_NS (15 * NSEC_PER_SEC)
#define HANDSHAKE_NS (5 * NSEC_PER_SEC)
/* To fork ahead takes CPU time from what runs, so it waits for the end of a short command, and for the caller to be
 * told. */
#define AHEAD_LONG_NS (50 * NSEC_PER_MSEC)
#define AHEAD_END_NS NSEC_PER_MSEC

struct orders {
	const char *run, *user;
	uint64_t session;
	uid_t uid;
};

/* ---- the link --------------------------------------------------------------------------------------------------- */

static void end(const char *why)
{
	log_info("ends: %s", why);
	_exit(0); /* each keeper sees the end of its socket */
}

void executor_flush(struct executor *x)
{
	struct buf *out = link_out(x->link);
	struct err e = {0};
	bool full;

	if (out->len)
		x->said_ns = clock_mono_ns();
	(void)!link_flush(x->link, &e);
	(void)!loop_set_events(x->watch, link_events(x->link) | EPOLLIN);
	full = out->len >= EXEC_BACKLOG;
	if (full != x->full) {
		x->full = full;
		commands_wake(x);
	}
}

/* When there was nothing else to say, that we are there. */
static void say_alive(struct executor *x)
{
	struct wire_exec_ping m = {.id = 0};

	if (clock_mono_ns() >= x->said_ns + EXEC_PING_NS && wire_exec_ping_encode(&m, link_out(x->link)) == 0)
		executor_flush(x);
}

/* ---- files ------------------------------------------------------------------------------------------------------ */

static void link_event(void *arg, int fd, uint32_t events);

/* After a stall, as of a frozen machine, the caller may have told its programs that their questions have failed. They
 * may have written anew by another executor. */
static void end_if_given_up(void *arg)
{
	const struct executor *x = arg;

	if (x->files_patience_ns && clock_boot_ns() > x->heard_boot_ns + x->files_patience_ns + FILES_EXECUTOR_MORE_NS)
		end("the caller's node has been silent for too long");
}

/* What has come before the link's end is still carried out. */
static void files_said(void *arg, bool idle)
{
	struct executor *x = arg;

	if (x->over.code && idle)
		end(x->over.text);
	if (!x->over.code && link_out(x->link)->len)
		executor_flush(x);
}

static void files_failed(void *arg, int error)
{
	end(strerror(-error));
}

static pid_t fork_placeholder(void *arg, pid_t pid, int socket)
{
	struct executor *x = arg;

	return keeper_fork_placeholder(&x->maker, pid, socket);
}

/* A link has commands or files; only the user's own node asks for these. */
static int serve_files(struct executor *x)
{
	const struct serve_link link = {.loop = x->loop,
					.out = link_out(x->link),
					.run = x->run,
					.begins = end_if_given_up,
					.said = files_said,
					.failed = files_failed,
					.fork_placeholder = fork_placeholder,
					.arg = x};

	if (x->client || x->n_commands || (!x->serve && serve_new(&x->serve, &link) < 0))
		return -EPROTO;
	loop_stop(x->loop, 0); /* serve_run() goes on with it */
	return 0;
}

static void watch_link(void *arg)
{
	struct executor *x = arg;

	loop_remove(x->watch);
	x->watch = loop_add_fd(x->loop, link_fd(x->link), link_events(x->link) | EPOLLIN, link_event, x);
	if (!x->watch)
		end("out of memory");
}

/* The first ping of a link for files says how long an outage is waited for. */
static int on_ping(struct executor *x, const struct wire_exec_ping *m)
{
	const struct link_way way = {.node = x->caller, .guest = true, .anew = watch_link, .arg = x};
	struct err e = {0};

	if (!m->id)
		return 0;
	if (m->id > PATIENCE_MAX || serve_files(x) < 0 || link_last(x->link, &way, &e) < 0)
		return -EPROTO;
	x->files_patience_ns = m->id * NSEC_PER_SEC;
	link_be_patient(x->link, x->files_patience_ns + FILES_CALLER_MORE_NS);
	return 0;
}

/* ---- the account ------------------------------------------------------------------------------------------------ */

static void take_no_more_commands(struct executor *x)
{
	struct wire_exec_going m = {.id = 0};

	if (x->daemon < 0)
		return;
	loop_remove(take_ptr(x->daemon_watch));
	(void)close(take_fd(&x->daemon));
	(void)!wire_exec_going_encode(&m, link_out(x->link));
	executor_flush(x);
}

/* Commands that run go on, as in a login. The next executor tells the caller why it is refused. */
static void check_account(struct executor *x)
{
	if (login_is_open(&x->login))
		return;
	if (x->serve)
		end("the account has been closed");
	take_no_more_commands(x);
}

/* ---- what comes ------------------------------------------------------------------------------------------------- */

#define ON(NAME, name, call)                                                             \
	case WIRE_##NAME: {                                                              \
		struct wire_##name m;                                                    \
                                                                                         \
		return wire_##name##_decode(&m, body, h->length) < 0 ? -EPROTO : (call); \
	}

static int frame(struct executor *x, const struct wire_header *h, const uint8_t *body)
{
	if (h->type == WIRE_EXEC_START || h->type == WIRE_FILES_ASK)
		check_account(x);
	switch (h->type) {
		ON(EXEC_START, exec_start, command_start(x, &m))
		ON(FILES_ASK, files_ask, serve_files(x) < 0 ? -EPROTO : serve_ask(x->serve, &m))
		ON(CLIENT_START, client_start, command_client(x, &m))
		ON(EXEC_DATA, exec_data, command_data(x, &m))
		ON(EXEC_EOF, exec_eof, command_eof(x, &m))
		ON(EXEC_WINDOW, exec_window, command_window(x, &m))
		ON(EXEC_SIGNAL, exec_signal, command_signal(x, &m))
		ON(EXEC_WINSIZE, exec_winsize, command_winsize(x, &m))
		ON(EXEC_CANCEL, exec_cancel, command_cancel(x, &m))
		ON(EXEC_PING, exec_ping, on_ping(x, &m))
	default:
		return -EPROTO;
	}
}

static void link_event(void *arg, int fd, uint32_t events)
{
	struct executor *x = arg;
	const uint8_t *body;
	struct wire_header h;
	struct err e = {0};
	int r;

	while ((r = link_recv(x->link, &h, &body, &e)) > 0) {
		end_if_given_up(x);
		x->heard_ns = clock_mono_ns();
		x->heard_boot_ns = clock_boot_ns();
		r = frame(x, &h, body);
		if (r < 0) {
			log_warn("%s came out of place", wire_type_name(h.type));
			end(strerror(-r));
		}
		say_alive(x); /* to begin hundreds of commands takes its time on a node with much to do */
	}
	if (r < 0 && !x->serve)
		end(e.text);
	if (r < 0)
		x->over = e;
	else
		executor_flush(x);
}

static void look_at_files_link(struct executor *x)
{
	uint64_t now = clock_mono_ns();

	end_if_given_up(x);
	if (link_look(x->link))
		link_event(x, link_fd(x->link), EPOLLIN);
	if (link_is_silent(link_fd(x->link), x->heard_ns, EXEC_SILENT_NS))
		serve_end_leases(x->serve);
	if (link_searches(x->link))
		loop_set_deadline(x->pulse, now + link_search_ns(x->link));
}

static void pulse(void *arg)
{
	struct executor *x = arg;
	uint64_t now = clock_mono_ns();

	x->pulse = loop_add_timer(x->loop, now + (x->files_patience_ns ? NSEC_PER_SEC : EXEC_PING_NS), pulse, x);
	if (!x->pulse)
		end("out of memory");
	if (x->files_patience_ns) {
		look_at_files_link(x);
	} else {
		link_look(x->link);
		if (!x->paused &&
		    link_is_silent(link_fd(x->link), x->heard_ns, x->patient ? LINK_PATIENCE_NS : EXEC_SILENT_NS))
			end("the caller's node has fallen silent");
	}
	say_alive(x);
}

/* The daemon only passes on further connections of the link. Its end means that no more commands are taken, because it
 * was blocked, or for the next daemon does not know us. */
static void daemon_event(void *arg, int fd, uint32_t events)
{
	struct executor *x = arg;
	uint8_t msg[MESSAGE_MAX];
	int connection = -1;

	if (sock_recv_fd(fd, msg, sizeof(msg), &connection) > 0) {
		link_take_connection(x->link, connection);
		loop_set_deadline(x->pulse, 0);
		return;
	}
	take_no_more_commands(x);
}

/* ---- keepers ---------------------------------------------------------------------------------------------------- */

/* Room for one more in the list. */
static int grow_keepers(struct executor *x)
{
	size_t cap = x->cap_keepers ? 2 * x->cap_keepers : 64;
	pid_t *p;

	if (x->n_keepers < x->cap_keepers)
		return 0;
	p = realloc(x->keepers, cap * sizeof(*p));
	if (!p)
		return -ENOMEM;
	x->keepers = p;
	x->cap_keepers = cap;
	return 0;
}

static int start_maker(struct executor *x, struct err *e)
{
	int r = grow_keepers(x);

	if (r == 0)
		r = keeper_maker_start(&x->maker);
	if (r < 0)
		return err_reason(e, REASON_INTERNAL, r, "no command can be started: %s", strerror(-r));
	x->keepers[x->n_keepers++] = x->maker.pid;
	if (x->login.pid)
		x->keepers[x->n_keepers++] = x->login.pid;
	return 0;
}

static int fork_keeper(struct executor *x, struct keeper *ret)
{
	int r = grow_keepers(x);

	if (r == 0)
		r = keeper_fork(&x->maker, ret);
	if (r == 0)
		x->keepers[x->n_keepers++] = ret->pid;
	return r;
}

static void fork_ahead(void *arg)
{
	struct executor *x = arg;

	x->ahead = nullptr;
	if (!x->next.pid && fork_keeper(x, &x->next) < 0)
		x->next.pid = 0; /* the next command will say why */
}

static void ahead(struct executor *x, uint64_t ns)
{
	if (x->next.pid || x->client)
		return;
	loop_remove(x->ahead);
	x->ahead = loop_add_timer(x->loop, clock_mono_ns() + ns, fork_ahead, x);
}

int executor_keeper(struct executor *x, const struct keeper_start *s, struct keeper *ret)
{
	int r = -EPIPE;

	if (!s->view.digest) /* In a view, /dev/shm is the caller's. */
		login_open_session(&x->login);
	if (x->next.pid && x->next.view && x->next.view != keeper_view_key(s))
		keeper_close(&x->next);
	*ret = x->next;
	x->next.pid = 0;
	if (ret->pid)
		r = keeper_begin(ret, s);
	if (r == -EPIPE) { /* there was none, or somebody has killed it */
		r = fork_keeper(x, ret);
		if (r == 0)
			r = keeper_begin(ret, s);
	}
	ahead(x, AHEAD_LONG_NS);
	return r;
}

void executor_release(struct executor *x, struct keeper *k, bool alone)
{
	if (alone && k->has_whole_tree && x->next.pid && !x->next.has_whole_tree)
		keeper_close(&x->next);
	if (!alone || x->next.pid || x->client) {
		keeper_close(k);
	} else if (keeper_again(&x->maker, k) == 0) {
		x->next = *k;
		loop_remove(take_ptr(x->ahead));
	}
	ahead(x, AHEAD_END_NS);
}

static void on_signal(void *arg, int signo)
{
	struct executor *x = arg;
	bool strays = false;
	int status;
	size_t i;
	pid_t pid;

	if (signo == SIGTERM)
		end("told to");
	if (signo == SIGIO && x->serve)
		serve_wanted(x->serve);
	if (signo == SIGIO || x->serve) /* The server of files waits for its own children. */
		return;
	while ((pid = waitpid(-1, &status, WNOHANG)) > 0) {
		for (i = 0; i < x->n_keepers && x->keepers[i] != pid; i++)
			;
		/* Who killed a keeper has left us its children; when those end, theirs. */
		strays |= i == x->n_keepers || WIFSIGNALED(status);
		if (i < x->n_keepers)
			x->keepers[i] = x->keepers[--x->n_keepers];
	}
	if (strays)
		keeper_kill_strays(x->keepers, x->n_keepers);
}

/* ---- start ------------------------------------------------------------------------------------------------------ */

/* Of root's rights, one stays until a command is executed: leases on files of others that the user may read
 * (src/files/serve.h). Without it they are only read anew each time. The other is for the maker of keepers alone. */
static int keep_capabilities(bool mounts)
{
	struct __user_cap_header_struct head = {.version = _LINUX_CAPABILITY_VERSION_3};
	struct __user_cap_data_struct data[2] = {};
	uint32_t wanted = 1U << CAP_LEASE | (mounts ? 1U << CAP_SYS_ADMIN : 0);

	if (geteuid() == 0)
		return 0;
	if (syscall(SYS_capget, &head, data) < 0)
		return -errno;
	wanted &= data[0].permitted;
	data[0] = (struct __user_cap_data_struct){.effective = wanted, .permitted = wanted};
	data[1] = (struct __user_cap_data_struct){};
	return syscall(SYS_capset, &head, data) < 0 ? -errno : 0;
}

/* From root to the user, for good. */
static int become_user(const struct orders *o, struct login *login, struct err *e)
{
	const struct passwd *pw = getpwnam(o->user);

	if (!pw)
		return err_reason(e, REASON_USER, -ENOENT, "there is no user %s", o->user);
	if (pw->pw_uid != o->uid)
		return err_reason(e, REASON_USER, -EPERM,
				  "user %s has the number %u here, and %u there, so files would be another's", o->user,
				  pw->pw_uid, o->uid);
	if (geteuid() != 0)
		return geteuid() == o->uid ? 0 : err_reason(e, REASON_USER, -EPERM, "only root can become %s", o->user);
	if (login_start(login, o->user, e) < 0)
		return e->code;
	(void)prctl(PR_SET_KEEPCAPS, o->uid != 0);
	if (initgroups(o->user, pw->pw_gid) < 0 || setresgid(pw->pw_gid, pw->pw_gid, pw->pw_gid) < 0 ||
	    setresuid(o->uid, o->uid, o->uid) < 0 || keep_capabilities(true) < 0)
		return err_reason(e, REASON_INTERNAL, -errno, "cannot become the user %s: %s", o->user,
				  strerror(errno));
	return 0;
}

static int say_hello(int fd, const struct orders *o, const struct err *e)
{
	struct wire_executor_hello m = {
	    .session = o->session, .error = e->code, .reason = e->reason, .sentence = wire_str(e->text)};
	_cleanup_(buf_release) struct buf b = {0};

	buf_init(&b, MESSAGE_MAX);
	return wire_executor_hello_encode(&m, &b) == 0 && sock_send_fd(fd, buf_head(&b), b.len, -1) > 0 ? 0 : -EIO;
}

/* One order of the daemon: its body in msg. -errno */
static int order(int fd, unsigned type, uint64_t deadline, uint8_t msg[static MESSAGE_MAX], struct wire_header *h,
		 int *ret_fd)
{
	int r = sock_wait(fd, POLLIN, deadline);
	ssize_t n = r < 0 ? r : sock_recv_fd(fd, msg, MESSAGE_MAX, ret_fd);

	if (n < 0)
		return (int)n;
	if (n < WIRE_HEADER_SIZE || wire_header_decode(msg, h) < 0 || h->type != type ||
	    h->length != (size_t)n - WIRE_HEADER_SIZE)
		return -EPROTO;
	return 0;
}

static int open_link(struct executor *x, struct err *e)
{
	uint8_t key[MESSAGE_MAX], msg[MESSAGE_MAX];
	struct wire_executor_link passed;
	struct wire_executor_key k;
	struct wire_header h;
	char identity[20];
	int fd = -1, r;

	r = order(x->daemon, WIRE_EXECUTOR_KEY, clock_mono_ns() + KEY_NS, key, &h, nullptr);
	if (r == 0)
		r = wire_executor_key_decode(&k, key + WIRE_HEADER_SIZE, h.length);
	if (r == 0)
		r = order(x->daemon, WIRE_EXECUTOR_LINK, clock_mono_ns() + LINK_NS, msg, &h, &fd);
	if (r == 0)
		r = wire_executor_link_decode(&passed, msg + WIRE_HEADER_SIZE, h.length);
	if (r < 0 || fd < 0 || passed.link_id != k.link_id)
		return err_set(e, r < 0 ? r : -EPROTO, "no link came");
	x->client = k.client;
	x->files_only = k.files;
	(void)!wire_str_copy(x->caller, sizeof(x->caller), k.home);
	(void)snprintf(identity, sizeof(identity), "%016" PRIx64, k.link_id);
	r = link_new_psk(&x->link, fd, true, identity, k.psk.data, k.psk.len, e);
	explicit_bzero(key, sizeof(key));
	if (r < 0)
		return r;
	link_offer_compression(x->link, x->run);
	link_set_accept(x->link, WIRE_FROM_CALLER);
	return link_handshake_wait(x->link, clock_mono_ns() + HANDSHAKE_NS, e);
}

static int begin(struct executor *x)
{
	struct rlimit files;
	sigset_t set;

	(void)signal(SIGPIPE, SIG_IGN);
	(void)prctl(PR_SET_CHILD_SUBREAPER, 1); /* for what a killed keeper leaves */
	if (getrlimit(RLIMIT_NOFILE, &files) == 0) {
		x->files = files.rlim_cur;
		files.rlim_cur = files.rlim_max;
		(void)setrlimit(RLIMIT_NOFILE, &files);
	}
	(void)sigemptyset(&set);
	(void)sigaddset(&set, SIGTERM);
	(void)sigaddset(&set, SIGCHLD);
	(void)sigaddset(&set, SIGIO);
	if (loop_new(&x->loop) < 0 || loop_add_signals(x->loop, &set, on_signal, x) < 0)
		return -ENOMEM;
	x->heard_ns = x->said_ns = clock_mono_ns();
	x->watch = loop_add_fd(x->loop, link_fd(x->link), EPOLLIN, link_event, x);
	x->daemon_watch = loop_add_fd(x->loop, x->daemon, EPOLLIN, daemon_event, x);
	x->pulse = loop_add_timer(x->loop, x->heard_ns + EXEC_PING_NS, pulse, x);
	return x->watch && x->daemon_watch && x->pulse ? 0 : -ENOMEM;
}

static int parse(struct orders *o, int argc, char **argv)
{
	static const struct option options[] = {{"run", required_argument, nullptr, 'r'},
						{"session", required_argument, nullptr, 's'},
						{"uid", required_argument, nullptr, 'i'},
						{"user", required_argument, nullptr, 'u'},
						{0}};
	int opt;

	while ((opt = getopt_long(argc, argv, "", options, nullptr)) != -1) {
		if (opt == 'r')
			o->run = optarg;
		else if (opt == 's')
			o->session = strtoull(optarg, nullptr, 10);
		else if (opt == 'i')
			o->uid = (uid_t)strtoul(optarg, nullptr, 10);
		else if (opt == 'u')
			o->user = optarg;
		else
			return -EINVAL;
	}
	return o->run && o->user && o->session && o->uid != (uid_t)-1 ? 0 : -EINVAL;
}

int main(int argc, char **argv)
{
	struct orders o = {.uid = (uid_t)-1};
	struct executor x = {.daemon = -1};
	char path[300];
	struct err e = {0}, hello = {0};
	int r;

	log_open("godwit-executor", LOG_INFO_);
	if (parse(&o, argc, argv) < 0) {
		(void)fprintf(stderr, "usage: godwit-executor --run DIR --session N --uid N --user NAME (started by "
				      "godwit-launcher)\n");
		return 2;
	}
	(void)snprintf(path, sizeof(path), "%s/exec.sock", o.run);
	x.daemon = sock_connect_unix(path, SOCK_SEQPACKET, &e);
	if (x.daemon < 0) {
		log_error("%s", e.text);
		return 1;
	}
	lease_gate_connect(o.run);
	r = become_user(&o, &x.login, &hello);
	if (r == 0)
		r = start_maker(&x, &hello);
	if (keep_capabilities(false) < 0)
		return 1;
	if (say_hello(x.daemon, &o, &hello) < 0 || r < 0)
		return 1;
	x.run = o.run;
	if (open_link(&x, &e) < 0 || begin(&x) < 0) {
		log_info("ends: %s", e.code ? e.text : "out of memory");
		return 1;
	}
	link_event(&x, link_fd(x.link), EPOLLIN); /* what came with the end of the handshake */
	if (!x.serve)
		(void)loop_run(x.loop);
	if (x.serve)
		serve_run(x.serve);
	return 0;
}
