/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * godwit exec: a command on another node, natively.
 * Promise: what the command finds there is what this process has here; a command runs at most once, and only with
 * --or-local in another place than was asked for. Must not: read standard input before the command has begun.
 */
#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>
#include "base/clock.h"
#include "base/env.h"
#include "base/family_mark.h"
#include "base/settle.h"
#include "cli/core/cli.h"
#include "cli/core/client.h"
#include "remote.h"
#include "base/readers.h"
#include "exec/anywhere.h"
#include "exec/exec.h"
#include "exec/far.h"
#include "exec/kills.h"
#include "exec/place.h"
#include "exec/view.h"
#include "cli/core/out.h"
#include "cli/core/reason.h"

#define PLACE_SECONDS 5
#define RETRIES 5
#define NODES_MAX 64

/* ---- where
 * ------------------------------------------------------------------------------------------------------------- */

static json_t *list_of(const char *text, struct err *e)
{
	json_t *list = json_array();

	while (list && *text) {
		size_t n = strcspn(text, ",");

		if (n && json_array_append_new(list, json_stringn(text, n)) < 0)
			break;
		text += n + (text[n] == ',');
	}
	if (list && !*text && json_array_size(list) && json_array_size(list) <= NODES_MAX)
		return list;
	json_decref(list);
	(void)err_set(e, -EINVAL, "exec: --from needs the names of nodes, with commas between");
	return nullptr;
}

/* The node, in a static buffer; "" is this one. nullptr with e. */
static const char *choose(struct cli *cx, struct err *e)
{
	static char node[65];
	_cleanup_json_ json_t *reply = nullptr;
	json_t *params, *list;
	const char *name;

	if (cli_given(cx, "node"))
		return cli_value(cx, "node");
	params = json_object();
	if (cli_given(cx, "from")) {
		list = list_of(cli_value(cx, "from"), e);
		if (!list) {
			json_decref(params);
			return nullptr;
		}
		(void)json_object_set_new(params, "nodes", list);
	}
	if (client_ask(cx->at, "Place", params, PLACE_SECONDS, &reply, e) < 0)
		return nullptr;
	name = json_string_value(json_object_get(reply, "node"));
	(void)snprintf(node, sizeof(node), "%s", name && !json_is_true(json_object_get(reply, "self")) ? name : "");
	return node;
}

/* ---- what it is to find
 * --------------------------------------------------------------------------------------------------- */

static bool is_named(const char *variable, const char *names)
{
	size_t k = strcspn(variable, "="), n;

	for (; names && *names; names += n + (names[n] == ',')) {
		n = strcspn(names, ",");
		if (n == k && !strncmp(names, variable, n))
			return true;
	}
	return false;
}

/* The command's environment, by the rules of --clear-env and --env. nullptr: out of memory. */
static char **environment(const struct cli *cx)
{
	char **list, **from;
	size_t n = 0;

	for (from = environ; *from; from++)
		n++;
	list = calloc(n + 1, sizeof(*list));
	for (n = 0, from = environ; list && *from; from++)
		if (!cli_given(cx, "clear-env") || is_named(*from, cli_value(cx, "env")))
			list[n++] = *from;
	return list;
}

/* ---- --time ------------------------------------------------------------------------------------------------------ */

static void say_time(const char *node, uint64_t begin_ns, const struct exec_usage *u)
{
	(void)fprintf(stderr, "godwit: on %s: %.3f s elapsed, %.3f s user, %.3f s system, %" PRIu64 " KB\n", node,
		      (double)(clock_mono_ns() - begin_ns) / 1e9, (double)u->user_us / 1e6, (double)u->system_us / 1e6,
		      u->max_rss_kb);
}

/* Waits for the child. What the terminal sends it has got as well; what somebody sends to us is meant for it. */
static int wait_for(pid_t pid, const sigset_t *set, struct rusage *used)
{
	siginfo_t info;
	int status = 0;
	pid_t r;

	while ((r = wait4(pid, &status, WNOHANG, used)) == 0)
		if (sigwaitinfo(set, &info) > 0 && info.si_signo != SIGCHLD && info.si_code <= 0)
			(void)kill(pid, info.si_signo);
	return r == pid ? status : -1;
}

/* Here, but with a process that stays and tells what was used. */
static int run_timed(const struct cli *cx)
{
	static const int signals[] = {SIGCHLD, SIGINT, SIGQUIT, SIGTERM, SIGHUP, SIGUSR1, SIGUSR2, SIGALRM};
	uint64_t begin = clock_mono_ns();
	struct exec_usage usage;
	struct rusage used;
	pid_t pid, parent = getpid();
	sighandler_t old = signal(SIGCHLD, SIG_DFL); /* ignored, it would not come */
	sigset_t set, mask;
	int status;

	(void)sigemptyset(&set);
	for (size_t i = 0; i < ARRAY_SIZE(signals); i++)
		(void)sigaddset(&set, signals[i]);
	(void)sigprocmask(SIG_BLOCK, &set, &mask);
	pid = fork();
	if (pid == 0) {
		(void)prctl(PR_SET_PDEATHSIG, SIGHUP);
		if (getppid() != parent)
			_exit(CLI_SELF);
		(void)signal(SIGCHLD, old);
		(void)sigprocmask(SIG_SETMASK, &mask, nullptr);
		_exit(cli_exec(cx->argv));
	}
	if (pid < 0)
		(void)sigprocmask(SIG_SETMASK, &mask, nullptr);
	status = pid < 0 ? -1 : wait_for(pid, &set, &used);
	if (status < 0) {
		(void)fprintf(stderr, "godwit: no process can be started: %s\n", strerror(errno));
		return CLI_SELF;
	}
	(void)sigprocmask(SIG_SETMASK, &mask, nullptr);
	usage = exec_usage_of(&used);
	say_time("this node", begin, &usage);
	return cli_end_as(status);
}

static int run_here(const struct cli *cx, const struct exec_session *s)
{
	char **mine = environ;
	int r;

	if (s->dir && chdir(s->dir) < 0) {
		(void)fprintf(stderr, "godwit: the directory %.200s cannot be entered: %s\n", s->dir, strerror(errno));
		return CLI_SELF;
	}
	environ = s->env;
	r = cli_given(cx, "time") ? run_timed(cx) : cli_exec(cx->argv);
	environ = mine;
	return r;
}

static int pack(struct buf *b, char *const *list)
{
	for (; *list; list++)
		if (buf_append(b, *list, strlen(*list) + 1) < 0)
			return -ENOMEM;
	return 0;
}

static void read_limits(uint64_t v[static 2 * RLIM_NLIMITS])
{
	struct family_mark mark;
	struct rlimit l;

	for (int i = 0; i < RLIM_NLIMITS; i++) {
		if (getrlimit((__rlimit_resource_t)i, &l) < 0)
			l.rlim_cur = l.rlim_max = RLIM_INFINITY;
		if (i == RLIMIT_LOCKS && family_mark_decode(l.rlim_cur, &mark)) /* it names a family of this node */
			l.rlim_cur = l.rlim_max;
		v[(size_t)2 * i] = l.rlim_cur;
		v[(size_t)2 * i + 1] = l.rlim_max;
	}
}

static uint64_t blocked_signals(void)
{
	uint64_t bits = 0;
	sigset_t set;

	(void)sigprocmask(SIG_BLOCK, nullptr, &set);
	for (int i = 1; i < NSIG; i++)
		bits |= sigismember(&set, i) == 1 ? 1ULL << (i - 1) : 0;
	return bits;
}

static mode_t file_mask(void)
{
	mode_t m = umask(0);

	(void)umask(m);
	return m;
}

/* EXEC_START into the session's buffer. -errno with e. */
static int describe(struct exec_session *s, struct err *e)
{
	static struct wire_place_entry entries[PLACE_ENTRIES];
	static struct place place;
	uint64_t limits[2 * RLIM_NLIMITS];
	_cleanup_(buf_release) struct buf argv = {0}, env = {0}, given = {0};
	struct wire_exec_start m = {.node = wire_str(s->node),
				    .mask = file_mask(),
				    .nice = getpriority(PRIO_PROCESS, 0),
				    .ignored = s->ignored,
				    .blocked = blocked_signals(),
				    .open = s->open,
				    .tty = s->tty,
				    .merged = s->merged,
				    .null = s->null,
				    .sync = s->sync,
				    .window = EXEC_WINDOW_BYTES,
				    .most = s->most,
				    .patient = s->patient,
				    .abrupt = s->abrupt,
				    .view = s->digest,
				    .root_ns = s->view ? view_root_time() : 0,
				    .pid = getpid(),
				    .top = wire_str(s->far ? s->far : "")};
	struct used_pids used;
	struct winsize w;
	int r;

	buf_init(&argv, 0);
	buf_init(&env, 0);
	buf_init(&given, 0);
	r = s->dir ? place_any(&place, s->dir, e) : place_read(&place, e);
	if (r < 0 && !s->dir && !s->view && anywhere_fits(s->argv)) { /* no node has this one, so it begins in none */
		*e = (struct err){0};
		r = place_any(&place, "/dev/null", e);
	}
	if (r < 0)
		return r;
	place_to_wire(&place, &m, entries);
	if (s->view) {
		kills_find_used_pids(&used);
		m.used_pids = (struct wire_bytes){used.blocks, sizeof(used.blocks)};
	}
	read_limits(limits);
	m.limits = (struct wire_bytes){(const uint8_t *)limits, sizeof(limits)};
	if (s->tty) {
		m.termios = (struct wire_bytes){(const uint8_t *)&s->termios,
						s->termios_of_shell ? 0 : sizeof(s->termios)};
		if (ioctl(0, TIOCGWINSZ, &w) == 0) {
			m.rows = w.ws_row;
			m.cols = w.ws_col;
		}
	}
	r = s->given.words ? pack(&given, s->given.words) : 0;
	if (r == 0)
		r = pack(&argv, s->argv);
	if (r == 0)
		r = pack(&env, s->env);
	if (r == 0) {
		m.argv = (struct wire_bytes){buf_head(&argv), argv.len};
		m.env = (struct wire_bytes){env.len ? buf_head(&env) : nullptr, env.len};
		m.given = (struct wire_bytes){given.len ? buf_head(&given) : nullptr, given.len};
		r = wire_exec_start_encode(&m, &s->f.out);
	}
	if (r == -EMSGSIZE)
		return err_set(e, -E2BIG, "%s", strerror(E2BIG));
	return r < 0 ? err_set(e, r, "the command cannot be described: %s", strerror(-r)) : 0;
}

/* ---- carrying it through
 * ---------------------------------------------------------------------------------------------------- */

static enum exec_result attempt(struct exec_session *s, struct err *e)
{
	_cleanup_close_ int fd = -1;
	char control[256];
	enum exec_result r;

	if (client_path(s->at, control, sizeof(control), e) < 0)
		return EXEC_NOT_BEGUN;
	fd = s->shuns_broker ? exec_own_broker(control, e) : exec_broker(control, e);
	if (fd < 0)
		return EXEC_NOT_BEGUN;
	frames_init(&s->f, fd, WIRE_FROM_EXECUTOR);
	s->digest = s->view ? view_digest() : 0;
	if (describe(s, e) < 0)
		r = e->code == -E2BIG ? EXEC_NO_COMMAND : EXEC_NOT_BEGUN;
	else
		r = exec_carry(s, e);
	frames_release(&s->f);
	return r;
}

/* The other node compares the digest with this node's mounts a moment later, and autofs or a login may come between. */
static bool has_old_digest(const struct exec_session *s, enum exec_result r, const struct err *e)
{
	return r == EXEC_NOT_BEGUN && e->reason == CLI_REASON_DIRECTORY && s->digest && s->digest != view_digest();
}

enum exec_result exec_attempt(struct exec_session *s, struct err *e)
{
	enum exec_result r = EXEC_RETRY;
	bool was_homebound = s->homebound;

	settle_closes(env_run_dir()); /* the command may lock or execute what was just closed here */
	for (int i = 0; i < RETRIES && (r == EXEC_RETRY || has_old_digest(s, r, e)); i++) {
		*e = (struct err){};
		s->homebound = was_homebound;
		r = attempt(s, e);
	}
	if (r != EXEC_RETRY)
		return r;
	(void)err_set(e, -ECONNRESET, "the broker (godwit-execd) does not stay");
	return EXEC_NOT_BEGUN;
}

static int no_command(const char *where, const char *name, const struct err *e)
{
	(void)fprintf(stderr, "godwit: %s%scannot execute \"%.200s\": %s\n", where, *where ? ": " : "", name,
		      strerror(-e->code));
	return e->code == -ENOENT || e->code == -ENOTDIR ? CLI_NOT_FOUND : CLI_NOT_EXECUTABLE;
}

int exec_may_here(const char *at, struct err *e)
{
	_cleanup_json_ json_t *reply = nullptr;
	struct err unheard = {0};

	if (client_ask(at, "Status", nullptr, PLACE_SECONDS, &reply, &unheard) < 0 ||
	    !json_is_true(json_object_get(reply, "gatekeeper")))
		return 0;
	return err_set(e, -EPERM, "%s is a gatekeeper and executes nothing itself", out_str(reply, "name"));
}

static int not_begun(const struct cli *cx, const struct exec_session *s, const struct err *e)
{
	struct err here = {0};

	if (!cli_given(cx, "or-local") || exec_may_here(cx->at, &here) < 0) {
		(void)cli_fail(e);
		if (e->reason == CLI_REASON_DIRECTORY && !s->dir && !s->far && !s->view)
			(void)fputs(
			    "godwit: --own-dir lets the command use this directory over the network; if it does "
			    "not need it, --dir DIR names one of that node in which it begins\n",
			    stderr);
		if (s->homebound && e->reason != CLI_REASON_DIRECTORY && !cli_given(cx, "or-local"))
			(void)fputs("godwit: --or-local has the command run here if another node cannot give it that\n",
				    stderr);
		if (here.code)
			(void)cli_fail(&here);
		return CLI_SELF;
	}
	(void)fprintf(stderr, "godwit: %s; the command runs here\n", e->text);
	return run_here(cx, s);
}

/* With --own-dir: once more, with the directory from here. */
static enum exec_result bring_directory(struct exec_session *s, enum exec_result r, struct err *e)
{
	static char top[PATH_MAX];
	char dir[PATH_MAX];

	if (r != EXEC_NOT_BEGUN || e->reason != CLI_REASON_DIRECTORY || s->dir || !getcwd(dir, sizeof(dir)) ||
	    far_top(dir, top) < 0)
		return r;
	s->far = top;
	*e = (struct err){0};
	return exec_attempt(s, e);
}

/* Returns -errno with e if another node could not give the command what it finds here. */
static int prepare_to_leave(struct exec_session *s, bool may_stay, struct err *e)
{
	const char *script = s->view ? exec_read_script(s->argv) : "";
	bool input = s->open & ~s->null & 1;

	if (s->view && exec_check_words(s->argv, script, e) < 0)
		return e->code;
	/* Keys that are typed ahead are sent to the command, and those that it leaves must come back. */
	if (may_stay && input && isatty(0) && exec_in_foreground() && !(s->tty && exec_can_retype()))
		return err_set(
		    e, -ENOTTY,
		    "another node would take keys that are meant for the next program (avoid that with --no-stdin)");
	return given_find(&s->given, s->open, input && !(s->tty & 1), s->view, s->argv, script, may_stay, e);
}

/* Nothing shows beforehand that a command will use a descriptor which its parent has open, too. */
static void tell_of_descriptors(const struct exec_session *s)
{
	if (!s->tail || !(strstr(s->tail->text, strerror(EBADF)) || strstr(s->tail->text, "/dev/fd/")))
		return;
	if (s->status)
		(void)fprintf(stderr,
			      "godwit: of the descriptors beyond 2, the command had only files that %s shares; "
			      "if it needs another one, run it without godwit exec\n",
			      s->node);
}

static int check_options(const struct cli *cx, struct err *e)
{
	if (cli_given(cx, "node") + cli_given(cx, "from") + cli_given(cx, "best") > 1)
		return err_set(e, -EINVAL, "exec: --node, --from and --best exclude each other");
	if (cli_given(cx, "env") && !cli_given(cx, "clear-env"))
		return err_set(e, -EINVAL,
			       "exec: --env says what --clear-env leaves; without that everything is "
			       "passed on");
	if (cli_given(cx, "dir") && cli_given(cx, "own-dir"))
		return err_set(e, -EINVAL, "exec: --dir and --own-dir exclude each other");
	if (cli_given(cx, "dir") && *cli_value(cx, "dir") != '/')
		return err_set(e, -EINVAL, "exec: --dir needs an absolute path");
	return 0;
}

int verb_exec(struct cli *cx)
{
	static struct exec_tail said;
	_cleanup_free_ char **env = environment(cx);
	struct exec_session s = {
	    .at = cx->at, .dir = cli_value(cx, "dir"), .env = env, .patient = true, .owns_output = true};
	uint64_t begin = clock_mono_ns();
	enum exec_result r;
	struct err e = {0};
	bool may_stay;

	if (check_options(cx, &e) < 0) {
		(void)cli_fail(&e);
		return CLI_SELF;
	}
	exec_look(&s, cli_given(cx, "no-stdin"), cli_given(cx, "no-tty"));
	s.node = s.env ? choose(cx, &e) : nullptr;
	if (!s.env)
		(void)err_set(&e, -ENOMEM, "out of memory");
	if (!s.node)
		return not_begun(cx, &s, &e);
	s.argv = cx->argv;
	/* Which node is the best is a matter of the moment, and the result must not be. A gatekeeper has no result to
	 * match. */
	s.view = *s.node && !s.dir && !cli_given(cx, "node") && exec_may_here(cx->at, &(struct err){}) == 0;
	may_stay = s.view && !cli_given(cx, "from");
	if (*s.node)
		s.homebound = prepare_to_leave(&s, may_stay, &e) < 0;
	if (s.given.unsure)
		s.tail = &said;
	r = !*s.node ? EXEC_HERE : s.homebound ? EXEC_NOT_BEGUN : exec_attempt(&s, &e);
	if (cli_given(cx, "own-dir") && !s.view)
		r = bring_directory(&s, r, &e);
	given_release(&s.given);
	if (r == EXEC_NOT_BEGUN && may_stay) {
		(void)fprintf(stderr, "godwit: %s; the command runs here\n", e.text);
		r = EXEC_HERE;
	}
	switch (r) {
	case EXEC_HERE:
		return run_here(cx, &s);
	case EXEC_DONE:
		tell_of_descriptors(&s);
		if (cli_given(cx, "time"))
			say_time(s.node, begin, &s.usage);
		return cli_end_as(s.status);
	case EXEC_NO_COMMAND:
		return no_command(s.node, cx->argv[0], &e);
	case EXEC_LOST:
		(void)cli_fail(&e);
		(void)readers_kill_with(&(pid_t){getpid()}, 1);
		return CLI_SELF;
	case EXEC_RETRY:
	case EXEC_BUSY:
	case EXEC_NOT_BEGUN:
		break;
	}
	return not_begun(cx, &s, &e);
}
