/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * godwit-launcher: the one program of Godwit that stays root. It starts shepherds, agents and users' helpers for
 * godwitd, and ends them. Promise: only the daemon's user may connect; a request that is not in the table, or whose
 * check fails, does nothing; helpers live on when the launcher ends. Must not: read a byte that came over the network,
 * nor grow another kind of request lightly.
 */
#include <errno.h>
#include <inttypes.h>
#include <pwd.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>
#include "base/clock.h"
#include "base/fault.h"
#include "base/file.h"
#include "base/log.h"
#include "base/loop.h"
#include "base/prompt.h"
#include "base/sock.h"
#include "base/units.h"
#include "wire/wire.h"
#include "spawn.h"
#include "check.h"
#include "io.h"
#include "jobs.h"
#include "memory.h"
#include "patience.h"
#include "shares.h"

#define CHILDREN_MAX 4096
#define CLIENTS_MAX 8
#define HOOK_VALUES 16 /* as LAUNCH_HOOK has it */
#define CALLS_MAX 32 /* as LAUNCH_CALLS has it */
#define REQUEST_MAX 16384 /* bytes; the longest request is shorter */
#define SWEEP_NS (100 * NSEC_PER_MSEC)
#define SWEEPS 50
#define TERM_NS (2 * NSEC_PER_SEC) /* from SIGTERM to SIGKILL */
#define FILES_AGAIN_NS (2 * NSEC_PER_SEC)

struct child {
	struct child *next;
	struct launcher *launcher;
	struct loop_watch *killer;
	pid_t pid;
};

struct client {
	struct launcher *launcher;
	struct client *next;
	struct loop_watch *watch;
	int fd;
	pid_t pid; /* of the daemon */
};

struct launcher {
	struct loop *loop;
	struct client *clients;
	struct child *children;
	unsigned n_clients, n_children;
	struct zygote shepherds, agents;
	char run[256];
	struct group memory; /* of the guests */
	struct group commands; /* of users of other nodes */
	struct group jobs; /* of guests that have a limit at home */
	struct patience patience; /* with those who wait for memory in it */
	struct loop_watch *sweep; /* timer: groups are to be removed */
	const char *tree; /* where the files of all nodes are to be; NULL: nowhere, and no godwit-files */
	pid_t files; /* godwit-files, which is started again when it has ended */
	unsigned sweeps; /* how often that is tried yet */
	uid_t user; /* the daemon's */
	enum exec_users who; /* may have executors */
	int fd;
};

/* What a request has in it; the other fields are 0. */
struct order {
	uint64_t id, mig, bytes, session;
	int64_t pid;
	uid_t uid;
	char user[65];
	char job[17];
	uint32_t cpu_milli;
	struct wire_launch_hook hook; /* leads into the request */
	int fd; /* that came with it; -1: none */
};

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

/* ---- helpers -------------------------------------------------------------------------------------------------- */

/* z: of its program; NULL: it is executed, and becomes a user. connection: of an opener; else -1. */
static pid_t start_child(struct launcher *l, char *const argv[], struct zygote *z, const char *group, int connection,
			 struct err *e)
{
	struct child *c;
	pid_t pid;

	if (l->n_children >= CHILDREN_MAX)
		return err_set(e, -EAGAIN, "%u helpers run already", l->n_children);
	if (fault_point(FAULT_LAUNCH_FORK) < 0)
		return err_set(e, -EIO, "fault point launch-fork");
	c = calloc(1, sizeof(*c));
	if (!c)
		return err_set(e, -ENOMEM, "out of memory");
	if (connection >= 0)
		pid = spawn_connected(argv, connection, e);
	else
		pid = z ? spawn_by_zygote(z, argv, group, e) : spawn_helper(argv, true, group, e);
	if (pid < 0) {
		free(c);
		return pid;
	}
	*c = (struct child){.next = l->children, .launcher = l, .pid = pid};
	l->children = c;
	l->n_children++;
	return pid;
}

static pid_t start_helper(struct launcher *l, char *const argv[], struct zygote *z, const char *group, struct err *e)
{
	return start_child(l, argv, z, group, -1, e);
}

static void kill_late(void *arg)
{
	struct child *c = arg;

	c->killer = NULL;
	(void)kill(c->pid, SIGKILL);
}

/* A helper has ended, perhaps the last of its group. What lived with it ends a little later. */
static void sweep_groups(void *arg)
{
	struct launcher *l = arg;

	int jobs = jobs_sweep(&l->jobs), guests = group_remove(&l->memory), commands = shares_sweep(&l->commands);

	l->sweep = NULL;
	if (guests == 0)
		patience_end(&l->patience);
	if ((guests == -EBUSY || commands == -EBUSY || jobs == -EBUSY) && l->sweeps-- > 0)
		l->sweep = loop_add_timer(l->loop, clock_mono_ns() + SWEEP_NS, sweep_groups, l);
}

/* Nothing else depends on it: a node without /dev/fuse has no such files, and no other loss. */
static void start_files(void *arg)
{
	struct launcher *l = arg;
	char path[320], tree[256], arg_run[] = "--run", arg_tree[] = "--tree";
	char *argv[] = {path, arg_run, l->run, arg_tree, tree, NULL};
	struct err e = {0};

	if (!l->tree || snprintf(tree, sizeof(tree), "%s", l->tree) >= (int)sizeof(tree) || geteuid() != 0 ||
	    access("/dev/fuse", F_OK) < 0 || spawn_find("godwit-files", path, sizeof(path), &e) < 0)
		return;
	l->files = spawn_helper(argv, false, NULL, &e);
	if (l->files < 0)
		log_warn("%s", e.text);
}

static void reap_children(void *arg, int signo)
{
	struct launcher *l = arg;
	struct child **p, *c;
	int status;
	pid_t pid;

	if (signo != SIGCHLD) {
		loop_stop(l->loop, 0);
		return;
	}
	while ((pid = waitpid(-1, &status, WNOHANG)) > 0) {
		if (pid == l->files)
			(void)!loop_add_timer(l->loop, clock_mono_ns() + FILES_AGAIN_NS, start_files, l);
		for (p = &l->children; *p && (*p)->pid != pid; p = &(*p)->next)
			;
		c = *p;
		if (!c)
			continue;
		if (WIFSIGNALED(status))
			log_warn("helper %d was ended by signal %d", pid, WTERMSIG(status));
		*p = c->next;
		l->n_children--;
		loop_remove(c->killer);
		free(c);
	}
	l->sweeps = SWEEPS;
	if (!l->sweep)
		sweep_groups(l);
}

/* ---- the table of permitted requests ---------------------------------------------------------------------------- */

static int decode_shepherd(struct order *o, const uint8_t *body, size_t n)
{
	struct wire_launch_shepherd m;
	int r = wire_launch_shepherd_decode(&m, body, n);

	if (r == 0)
		*o = (struct order){.id = m.id, .pid = m.pid};
	return r;
}

static int check_shepherd(struct client *c, const struct order *o, struct err *e)
{
	return check_target(o->pid, c->pid, e);
}

static pid_t do_shepherd(struct client *c, const struct order *o, struct err *e)
{
	char path[320], pid[24], arg_run[] = "--run", arg_pid[] = "--pid";
	char *argv[] = {path, arg_run, c->launcher->run, arg_pid, pid, NULL};

	(void)snprintf(pid, sizeof(pid), "%" PRId64, o->pid);
	return spawn_find("godwit-shepherd", path, sizeof(path), e) < 0
		   ? e->code
		   : start_helper(c->launcher, argv, &c->launcher->shepherds, NULL, e);
}

static int decode_agent(struct order *o, const uint8_t *body, size_t n)
{
	struct wire_launch_agent m;
	int r = wire_launch_agent_decode(&m, body, n);

	if (r == 0)
		*o = (struct order){.id = m.id, .mig = m.mig, .bytes = m.bytes};
	return r;
}

static int check_agent(struct client *c, const struct order *o, struct err *e)
{
	return o->mig ? 0 : err_set(e, -EINVAL, "an agent needs the number of its move");
}

/* The file by which an agent enters the group, NULL: there is none. A guest without a bound is better than no guest:
 * the daemon watches its memory all the same, and godwit doctor says that there is no bound. */
static const char *guests_group(struct launcher *l, uint64_t bytes, char *procs, size_t cap)
{
	struct err e = {0};

	if (!l->memory.dir[0])
		return NULL;
	if (memory_make(&l->memory, bytes, l->user, procs, cap, &e) == 0) {
		patience_begin(&l->patience, l->loop, &l->memory);
		return procs;
	}
	log_warn("the memory of guests has no bound: %s", e.text);
	return e.code == -ENOTSUP ? procs : NULL; /* limits of the groups above still hold */
}

static pid_t do_agent(struct client *c, const struct order *o, struct err *e)
{
	char path[320], mig[24], procs[600], arg_run[] = "--run", arg_mig[] = "--mig";
	char *argv[] = {path, arg_run, c->launcher->run, arg_mig, mig, NULL};

	(void)snprintf(mig, sizeof(mig), "%" PRIu64, o->mig);
	if (spawn_find("godwit-agent", path, sizeof(path), e) < 0)
		return e->code;
	return start_helper(c->launcher, argv, &c->launcher->agents,
			    guests_group(c->launcher, o->bytes, procs, sizeof(procs)), e);
}

static int decode_executor(struct order *o, const uint8_t *body, size_t n)
{
	struct wire_launch_executor m;
	int r = wire_launch_executor_decode(&m, body, n);

	if (r == 0)
		*o = (struct order){.id = m.id, .session = m.session, .uid = m.uid};
	return r < 0 ? r : wire_str_copy(o->user, sizeof(o->user), m.user);
}

static int check_executor(struct client *c, const struct order *o, struct err *e)
{
	return check_user(o->user, o->uid, c->launcher->user, c->launcher->who, e);
}

/* It becomes that user by itself, before it hears anything of the network: asking who that is may take long. */
static pid_t do_executor(struct client *c, const struct order *o, struct err *e)
{
	char path[320], session[24], uid[16], user[65], arg_run[] = "--run", arg_session[] = "--session";
	char arg_uid[] = "--uid", arg_user[] = "--user";
	char *argv[] = {path, arg_run, c->launcher->run, arg_session, session, arg_uid, uid, arg_user, user, NULL};
	struct err why = {0};
	pid_t pid;

	(void)snprintf(session, sizeof(session), "%" PRIu64, o->session);
	(void)snprintf(uid, sizeof(uid), "%u", o->uid);
	memcpy(user, o->user, sizeof(user));
	pid = spawn_find("godwit-executor", path, sizeof(path), e) < 0 ? e->code
								       : start_helper(c->launcher, argv, NULL, NULL, e);
	/* Only now, so that its start does not have to wait for what the user runs already. */
	if (pid > 0 && c->launcher->commands.dir[0] && shares_enter(&c->launcher->commands, o->uid, pid, &why) < 0)
		log_warn("users of other nodes do not share the processors equally: %s", why.text);
	return pid;
}

static int decode_opener(struct order *o, const uint8_t *body, size_t n)
{
	struct wire_launch_opener m;
	int r = wire_launch_opener_decode(&m, body, n);

	if (r == 0)
		*o = (struct order){.id = m.id, .uid = m.uid};
	return r < 0 ? r : wire_str_copy(o->user, sizeof(o->user), m.user);
}

/* It gives a node no more than an executor of that user would, and so has the same check. */
static pid_t do_opener(struct client *c, const struct order *o, struct err *e)
{
	char path[320], uid[16], user[65];
	char *argv[] = {path, user, uid, NULL};

	if (o->fd < 0)
		return err_set(e, -EINVAL, "an opener needs the connection to its agent");
	(void)snprintf(uid, sizeof(uid), "%u", o->uid);
	memcpy(user, o->user, sizeof(user));
	return spawn_find("godwit-opener", path, sizeof(path), e) < 0
		   ? e->code
		   : start_child(c->launcher, argv, NULL, NULL, o->fd, e);
}

static int decode_hook(struct order *o, const uint8_t *body, size_t n)
{
	struct wire_launch_hook m;
	int r = wire_launch_hook_decode(&m, body, n);

	if (r == 0)
		*o = (struct order){.id = m.id, .uid = m.uid, .hook = m};
	return r < 0 ? r : wire_str_copy(o->user, sizeof(o->user), m.user);
}

static int check_hook_of(struct client *c, const struct order *o, struct err *e)
{
	char program[80];

	(void)!wire_str_copy(program, sizeof(program), o->hook.program);
	if (o->uid == c->launcher->user && o->uid != 0)
		return err_set(e, -EPERM, "nothing is called as the user of the daemon");
	return check_hook(program, e);
}

/* Its environment travels as arguments: the helper becomes the user first. */
static pid_t do_hook(struct client *c, const struct order *o, struct err *e)
{
	char path[320], uid[16], user[65], program[80], event[17], values[HOOK_VALUES][601];
	char *argv[6 + HOOK_VALUES] = {path, user, uid, program, event};
	struct wire_list list = o->hook.values;
	struct wire_hook_value v;

	(void)snprintf(uid, sizeof(uid), "%u", o->uid);
	memcpy(user, o->user, sizeof(user));
	(void)!wire_str_copy(program, sizeof(program), o->hook.program);
	(void)!wire_str_copy(event, sizeof(event), o->hook.event);
	for (size_t n = 0; n < HOOK_VALUES && wire_hook_value_next(&list, &v);) {
		(void)!wire_str_copy(values[n], sizeof(values[n]), v.text);
		if (strncmp(values[n], "GODWIT_", 7) != 0 || !strchr(values[n], '='))
			return err_set(e, -EINVAL, "a hook's variables begin with GODWIT_");
		argv[5 + n] = values[n];
		n++;
	}
	return spawn_find("godwit-hook", path, sizeof(path), e) < 0 ? e->code
								    : start_helper(c->launcher, argv, NULL, NULL, e);
}

static int decode_kill(struct order *o, const uint8_t *body, size_t n)
{
	struct wire_launch_kill m;
	int r = wire_launch_kill_decode(&m, body, n);

	if (r == 0)
		*o = (struct order){.id = m.id, .pid = m.pid};
	return r;
}

static struct child *child_find(struct launcher *l, int64_t pid)
{
	struct child *c;

	for (c = l->children; c && c->pid != pid; c = c->next)
		;
	return c;
}

static int check_kill(struct client *c, const struct order *o, struct err *e)
{
	return child_find(c->launcher, o->pid)
		   ? 0
		   : err_set(e, -ESRCH, "%lld is no helper of this launcher", (long long)o->pid);
}

/* A helper that is asked first can clean up behind itself; one that does not listen is ended. */
static pid_t do_kill(struct client *c, const struct order *o, struct err *e)
{
	struct child *k = child_find(c->launcher, o->pid);

	(void)kill(k->pid, SIGTERM);
	if (!k->killer)
		k->killer = loop_add_timer(c->launcher->loop, clock_mono_ns() + TERM_NS, kill_late, k);
	if (!k->killer)
		(void)kill(k->pid, SIGKILL);
	return k->pid;
}

static int decode_limit(struct order *o, const uint8_t *body, size_t n)
{
	struct wire_launch_limit m;
	int r = wire_launch_limit_decode(&m, body, n);

	if (r == 0)
		*o = (struct order){.id = m.id, .pid = m.pid, .cpu_milli = m.cpu_milli};
	return r < 0 ? r : wire_str_copy(o->job, sizeof(o->job), m.job);
}

static int check_limit(struct client *c, const struct order *o, struct err *e)
{
	if (!o->job[0] || o->job[strspn(o->job, "0123456789abcdef")])
		return err_set(e, -EINVAL, "a job's name has hexadecimal digits");
	return o->pid ? check_kill(c, o, e) : 0;
}

static pid_t do_limit(struct client *c, const struct order *o, struct err *e)
{
	int r = jobs_limit(&c->launcher->jobs, o->job, o->cpu_milli, (pid_t)o->pid, e);

	return r < 0 ? r : (pid_t)o->pid;
}

/* Answers what processes have read and written, which is no order. One that is asked about may leave soon: then its
 * shepherd need not be linked and set up while others compete for the processors. */
static int count_calls(struct client *c, const uint8_t *body, size_t n)
{
	struct wire_process_io io[CALLS_MAX];
	struct wire_io_calls one, counts[CALLS_MAX];
	struct wire_launch_called old;
	struct wire_launch_io reply;
	struct wire_launch_calls m;
	struct err e = {0};
	bool understood = false;
	char path[320];
	uint32_t k = 0;
	int r;
	_cleanup_(buf_release) struct buf b = {0};

	buf_init(&b, 0);
	if (wire_launch_calls_decode(&m, body, n) < 0)
		return -EPROTO;
	while (k < CALLS_MAX && wire_io_calls_next(&m.processes, &one)) {
		understood |= one.calls != 0;
		if (io_read(one.pid, &io[k]) < 0)
			continue;
		counts[k] = (struct wire_io_calls){.pid = one.pid, .calls = io[k].reads + io[k].writes};
		k++;
	}
	old.processes = (struct wire_list){.items = counts, .count = k};
	reply.processes = (struct wire_list){.items = io, .count = k};
	r = understood ? wire_launch_io_encode(&reply, &b) : wire_launch_called_encode(&old, &b);
	/* A daemon that takes no answer now will ask again. */
	if (r == 0)
		(void)!send(c->fd, buf_head(&b), b.len, MSG_NOSIGNAL | MSG_DONTWAIT);
	if (understood && spawn_find("godwit-shepherd", path, sizeof(path), &e) == 0)
		spawn_zygote(&c->launcher->shepherds, path);
	return 0;
}

static const struct request {
	unsigned type;
	int (*decode)(struct order *o, const uint8_t *body, size_t n);
	int (*check)(struct client *c, const struct order *o, struct err *e);
	pid_t (*run)(struct client *c, const struct order *o, struct err *e);
	int (*question)(struct client *c, const uint8_t *body, size_t n); /* instead of these; answers by itself */
} requests[] = {
    {WIRE_LAUNCH_SHEPHERD, decode_shepherd, check_shepherd, do_shepherd},
    {WIRE_LAUNCH_AGENT, decode_agent, check_agent, do_agent},
    {WIRE_LAUNCH_EXECUTOR, decode_executor, check_executor, do_executor},
    {WIRE_LAUNCH_OPENER, decode_opener, check_executor, do_opener},
    {WIRE_LAUNCH_HOOK, decode_hook, check_hook_of, do_hook},
    {WIRE_LAUNCH_KILL, decode_kill, check_kill, do_kill},
    {WIRE_LAUNCH_LIMIT, decode_limit, check_limit, do_limit},
    {WIRE_LAUNCH_CALLS, .question = count_calls},
};

/* ---- the daemon's connection ------------------------------------------------------------------------------------ */

/* Does what one message asks for. 1: it is answered already; -EPROTO: not a request. */
static int serve_request(struct client *c, const uint8_t *p, size_t n, struct order *o, pid_t *ret_pid, struct err *e)
{
	struct wire_header h;
	int fd = o->fd, r;
	size_t i;

	if (n < WIRE_HEADER_SIZE || wire_header_decode(p, &h) < 0 || h.length != n - WIRE_HEADER_SIZE)
		return -EPROTO;
	for (i = 0; i < ARRAY_SIZE(requests) && requests[i].type != h.type; i++)
		;
	if (i < ARRAY_SIZE(requests) && requests[i].question)
		return requests[i].question(c, p + WIRE_HEADER_SIZE, h.length) < 0 ? -EPROTO : 1;
	if (i == ARRAY_SIZE(requests) || requests[i].decode(o, p + WIRE_HEADER_SIZE, h.length) < 0)
		return -EPROTO;
	o->fd = fd;
	r = fault_point(FAULT_LAUNCH_RECEIVED) < 0 ? err_set(e, -EIO, "fault point launch-received")
						   : requests[i].check(c, o, e);
	*ret_pid = r < 0 ? r : requests[i].run(c, o, e);
	if (*ret_pid > 0 && fault_point(FAULT_LAUNCH_FORKED) < 0)
		log_debug("fault point launch-forked"); /* only its kill and stall mean something here */
	return 0;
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
	r = n < 0 ? -EPROTO : serve_request(c, bytes, (size_t)n, &o, &pid, &e);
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
	_cleanup_close_ int s = accept4(fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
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
	r = loop_add_signals(l->loop, &set, reap_children, l);
	if (r < 0 || !loop_add_fd(l->loop, l->fd, EPOLLIN, accept_client, l))
		return err_set(e, r < 0 ? r : -ENOMEM, "the loop cannot be set up");
	if (geteuid() == 0 && group_find(&l->memory, "memory", "godwit-guests", l->run, e) < 0)
		log_warn("the memory of guests has no bound: %s", e->text);
	if (geteuid() == 0 && group_find(&l->commands, "cpu", "godwit-commands", l->run, e) < 0)
		log_warn("users of other nodes do not share the processors equally: %s", e->text);
	if (geteuid() == 0 && group_find(&l->jobs, "cpu", "godwit-guests", l->run, e) < 0)
		log_warn("guests are not held to what their job may use: %s", e->text);
	e->code = 0;
	if (l->memory.v2 && !l->memory.unit && strstr(l->memory.dir, ".service"))
		log_warn(UNIT_GUESTS " is not there: no limit or share of a unit holds for guests and commands of "
				     "other nodes (docs/real-machines.md)");
	/* a launcher before us may have left some */
	(void)!shares_sweep(&l->commands);
	(void)!jobs_sweep(&l->jobs);
	if (group_remove(&l->memory) == -EBUSY)
		patience_begin(&l->patience, l->loop, &l->memory);
	prompt_raise_daemon();
	start_files(l);
	log_info("ready in %s for user id %u", l->run, l->user);
	return loop_run(l->loop);
}

static void launcher_free(struct launcher *l)
{
	struct child *c;

	patience_end(&l->patience);
	(void)!jobs_sweep(&l->jobs);
	(void)!group_remove(&l->memory);
	(void)!shares_sweep(&l->commands);
	loop_remove(l->sweep);
	while (l->clients)
		client_close(l->clients);
	while ((c = l->children)) {
		l->children = c->next;
		free(c);
	}
	loop_free(l->loop);
	if (l->fd >= 0)
		(void)close(l->fd);
}

static const char help[] =
    "usage: godwit-launcher [--run DIR] [--user USER] [--exec nobody|users|all] [--tree DIR]\n"
    "Starts the helpers of Godwit for godwitd; runs as root, in the foreground.\n"
    "  --run DIR    sockets (/run/godwit, or GODWIT_RUN)\n"
    "  --user USER  the user as whom godwitd runs (godwit, else nobody)\n"
    "  --exec WHO   whose commands (godwit exec) other nodes may have executed here:\n"
    "               nobody's, those of users but root (the default), or all\n"
    "  --tree DIR   shows the files of all nodes there, and the cluster's state in /run/godwit/cluster\n"
    "  --version, --help\n";

int main(int argc, char **argv)
{
	struct launcher l = {.fd = -1, .patience.fd = -1, .who = EXEC_USERS};
	const char *user = NULL, *dir = getenv("GODWIT_RUN");
	struct err e = {0};
	int i, r;

	log_open("godwit-launcher", LOG_INFO_);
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
	dir = dir && *dir ? dir : "/run/godwit";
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
