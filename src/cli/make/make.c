/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * godwit make: make (or ninja) unmodified, whose recipes find their nodes here.
 * Promise: make's exit code or signal; without a daemon, or without us, a build is as it is without Godwit; nothing is
 * left when make has ended. Must not: know what a recipe means, or run one.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/pidfd.h>
#include <sys/prctl.h>
#include <sys/random.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/vfs.h>
#include <sys/wait.h>
#include <sysexits.h>
#include <unistd.h>
#include "base/env.h"
#include "base/file.h"
#include "base/settle.h"
#include "base/loop.h"
#include "cli/core/cli.h"
#include "cli/core/client.h"
#include "cli/exec/remote.h"
#include "exec/fresh.h"
#include "messages.h"
#include "make.h"
#include "cli/core/out.h"
#include "wire/direct.h"

#define FIRST_SECONDS 3
#define ANSWER_NS NSEC_PER_SEC /* from the first byte of an answer to its end */
#define REST_NS NSEC_PER_SEC /* what a recipe has left running may go on talking */

/* ---- the nodes --------------------------------------------------------------------------------------------------- */

static void daemon_lost(struct build *b)
{
	loop_remove(take_ptr(b->answer));
	client_close(&b->daemon);
	make_nodes_forget(&b->nodes);
}

static void on_answer(void *arg, int fd, uint32_t events)
{
	struct build *b = arg;
	_cleanup_json_ json_t *reply = nullptr;
	struct err e = {0};

	loop_remove(take_ptr(b->answer));
	if (client_receive(&b->daemon, clock_mono_ns() + ANSWER_NS, &reply, nullptr, &e) < 0) {
		daemon_lost(b);
		return;
	}
	make_nodes_update(&b->nodes, reply, clock_mono_ns());
	make_schedule(b);
}

static void look(void *arg)
{
	struct build *b = arg;
	struct err e = {0};

	(void)loop_add_timer(b->loop, clock_mono_ns() + MAKE_LOOK_NS, look, b);
	if (b->answer) /* it is silent for long: nothing of it is believed any more */
		daemon_lost(b);
	if (b->daemon.fd < 0 && client_open_path(&b->daemon, b->control, &e) < 0)
		return;
	if (client_send(&b->daemon, "Nodes", nullptr, false, &e) < 0) {
		daemon_lost(b);
		return;
	}
	b->answer = loop_add_fd(b->loop, b->daemon.fd, EPOLLIN, on_answer, b);
	make_schedule(b); /* who was left alone may be asked again */
}

/* The first look is waited for, so that the first recipes have a choice. */
static void look_first(struct build *b)
{
	_cleanup_json_ json_t *reply = nullptr;
	struct err e = {0};

	if (client_ask(b->control, "Nodes", nullptr, FIRST_SECONDS, &reply, &e) == 0) {
		make_nodes_update(&b->nodes, reply, clock_mono_ns());
		return;
	}
	make_say(b, "", e.text, "all recipes run here");
}

/* ---- make -------------------------------------------------------------------------------------------------------- */

[[noreturn]] static void become_tool(const struct build *b, char **argv, pid_t parent, const sigset_t *mask)
{
	int null;

	(void)prctl(PR_SET_PDEATHSIG, SIGTERM);
	if (getppid() != parent)
		_exit(CLI_SELF);
	if (cli_given(b->cx, "no-stdin")) {
		null = open("/dev/null", O_RDONLY);
		(void)dup2(null, 0);
		if (null > 0)
			(void)close(null);
	}
	(void)sigprocmask(SIG_SETMASK, mask, nullptr);
	make_jobs_inherit(&b->tokens);
	_exit(cli_exec(argv));
}

static void on_tool(void *arg, int fd, uint32_t events)
{
	loop_stop(((struct build *)arg)->loop, 0);
}

/* What the terminal sends, make has got as well; what somebody sends us is meant for make. */
static void on_signal(void *arg, int fd, uint32_t events)
{
	struct build *b = arg;
	struct signalfd_siginfo info;

	if (read(fd, &info, sizeof(info)) != sizeof(info) || info.ssi_pid == (uint32_t)getpid())
		return;
	if (info.ssi_code > 0 && info.ssi_signo == SIGHUP && getsid(0) == getpid())
		(void)kill(0, SIGHUP); /* a terminal that has gone tells only the leader of its session */
	else if (info.ssi_code <= 0)
		(void)pidfd_send_signal(b->tool, (int)info.ssi_signo, nullptr, 0);
}

static int begin(struct build *b, char **argv, const char *name, pid_t *ret, struct err *e)
{
	static const int signals[] = {SIGINT, SIGQUIT, SIGTERM, SIGHUP, SIGUSR1, SIGUSR2};
	pid_t parent = getpid();
	struct rlimit files;
	sigset_t set, mask;
	int fd, listening = make_listen(name);

	if (listening < 0)
		return err_set(e, listening, "no socket for the recipes: %s", strerror(-listening));
	(void)signal(SIGCHLD, SIG_DFL); /* were it ignored, make's status would be lost */
	(void)sigemptyset(&set);
	for (size_t i = 0; i < ARRAY_SIZE(signals); i++)
		(void)sigaddset(&set, signals[i]);
	(void)sigprocmask(SIG_BLOCK, &set, &mask);
	*ret = fork();
	if (*ret == 0)
		become_tool(b, argv, parent, &mask);
	if (*ret < 0)
		return err_set(e, -errno, "no process can be started: %s", strerror(errno));
	b->tool = pidfd_open(*ret, 0);
	if (getrlimit(RLIMIT_NOFILE, &files) == 0) { /* one for each recipe */
		files.rlim_cur = files.rlim_max;
		(void)setrlimit(RLIMIT_NOFILE, &files);
	}
	fd = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
	b->tool_watch = b->tool < 0 ? nullptr : loop_add_fd(b->loop, b->tool, EPOLLIN, on_tool, b);
	if (!b->tool_watch || fd < 0 || !loop_add_fd(b->loop, listening, EPOLLIN, make_accept_recipe, b) ||
	    !loop_add_fd(b->loop, fd, EPOLLIN, on_signal, b) ||
	    !loop_add_timer(b->loop, clock_mono_ns() + MAKE_LOOK_NS, look, b)) {
		(void)kill(*ret, SIGTERM);
		return err_set(e, -ENOMEM, "make cannot be followed");
	}
	if (b->progress)
		make_show_progress(b);
	return 0;
}

/* make may end before we have heard of its last recipes, or of their end. */
static void hear_the_rest(struct build *b)
{
	uint64_t deadline = clock_mono_ns() + REST_NS;

	loop_remove(take_ptr(b->tool_watch));
	loop_remove(take_ptr(b->tokens_watch));
	make_jobs_close(&b->tokens);
	while (loop_has_news(b->loop) && clock_mono_ns() < deadline)
		(void)loop_once(b->loop, 0);
}

static void finish(struct build *b)
{
	const char *page = cli_value(b->cx, "report");
	struct rusage used;
	double cpu = 0;
	int r;

	make_hide_progress(b);
	if (getrusage(RUSAGE_CHILDREN, &used) == 0)
		cpu = (double)(used.ru_utime.tv_sec + used.ru_stime.tv_sec) +
		      (double)(used.ru_utime.tv_usec + used.ru_stime.tv_usec) / 1e6;
	if (!cli_given(b->cx, "quiet")) {
		make_summary(&b->history, &b->nodes, cpu, stderr);
		if (b->nodes.n > 1)
			make_stays_tell(&b->stays, stderr);
	}
	r = page ? make_report(&b->history, &b->nodes, page) : 0;
	if (r < 0)
		(void)fprintf(stderr, "godwit make: the report %s cannot be written: %s\n", page, strerror(-r));
}

/* No process of ours waits for a recipe that runs here, so it is the build that fails if one has lost writes. */
static int settle(int status, uint64_t begun_ns)
{
	struct err e = {0};

	settle_closes(env_run_dir());
	if (settle_find_loss(env_run_dir(), getpid(), SETTLE_BELOW, begun_ns, &e) == 0)
		return status;
	(void)fprintf(stderr, "godwit make: %s\n", e.text);
	return status ? status : W_EXITCODE(EX_IOERR, 0);
}

static bool is_cached_loosely(const char *path)
{
	struct statfs fs;

	return statfs(path, &fs) == 0 && direct_kind_of((uint64_t)fs.f_type) == DIRECT_LOOSE;
}

/* The build may be in a directory that an argument names, as after -C. */
static bool needs_sync(const struct cli *cx)
{
	struct named words = {.argv = cx->argv};

	for (const char *path = "."; path; path = named_next(&words))
		if (is_cached_loosely(path))
			return true;
	return cli_given(cx, "sync");
}

static int prepare(struct build *b, const char *tool, char ***ret_argv, char *name, size_t cap, struct err *e)
{
	char library[512];
	uint64_t random_number = 0;

	(void)!getrandom(&random_number, sizeof(random_number), 0);
	srandom((unsigned)random_number);
	if (client_path(b->cx->at, b->control, sizeof(b->control), e) < 0)
		return e->code;
	if (file_find_program("libgodwit-make.so", library, sizeof(library)) < 0)
		return err_set(e, -EIO, "libgodwit-make.so is not installed");
	if (make_nodes_init(&b->nodes, (double)sysconf(_SC_NPROCESSORS_ONLN)) < 0 || loop_new(&b->loop) < 0)
		return err_set(e, -ENOMEM, "out of memory");
	look_first(b);
	*ret_argv = make_tool_argv(b, tool);
	if (!*ret_argv)
		return err_set(e, -ENOMEM, "out of memory");
	(void)snprintf(name, cap, "godwit-make-%d-%016" PRIx64 "%s%s%s", getpid(), random_number,
		       needs_sync(b->cx) ? MAKE_SYNCED : "",
		       b->is_make || make_jobs_suit_make(&b->tokens) ? "" : MAKE_OLDER,
		       make_tokens_are_places(b) && !cli_given(b->cx, "remote") ? MAKE_DIRECT : "");
	return make_tool_environment(library, name, e);
}

static void build_release(struct build *b)
{
	make_forget_recipes(b);
	client_close(&b->daemon);
	loop_free(b->loop);
	make_jobs_close(&b->tokens);
	while (b->history.n)
		free(b->history.list[--b->history.n].command);
	free(b->history.list);
	make_nodes_release(&b->nodes);
}

/* An option of ours among the arguments of make, which would answer with all that it knows; nullptr: there is none.
 * --quiet is one of make, too. */
static const char *misplaced(const struct cli *cx)
{
	for (char **w = cx->argv; *w && strcmp(*w, "--") != 0; w++)
		for (const struct cli_option *o = cx->verb->options; o->name; o++) {
			size_t n = strlen(o->name);

			if (strcmp(o->name, "quiet") != 0 && !strncmp(*w, "--", 2) && !strncmp(*w + 2, o->name, n) &&
			    ((*w)[2 + n] == '=' || !(*w)[2 + n]))
				return o->name;
		}
	return nullptr;
}

/* Is this make one of a build whose recipes are placed already? */
static bool is_inner(void)
{
	const char *said = getenv("GODWIT_MAKE");
	char name[64] = "";
	int fd = said && sscanf(said, "%63s", name) == 1 ? make_connect(name) : -1;

	if (fd >= 0)
		(void)close(fd);
	return fd >= 0;
}

/* It only becomes the tool. */
static int run_inner(const struct cli *cx, const char *tool)
{
	_cleanup_free_ char **argv = calloc((size_t)cx->argc + 2, sizeof(*argv));

	if (!argv)
		return CLI_SELF;
	argv[0] = (char *)(uintptr_t)tool;
	memcpy(argv + 1, cx->argv, (size_t)cx->argc * sizeof(*argv));
	return cli_exec(argv);
}

int verb_make(struct cli *cx)
{
	const char *tool = cli_given(cx, "tool") ? cli_value(cx, "tool") : "make";
	_cleanup_(build_release) struct build b = {.cx = cx, .daemon = CLIENT_INIT, .tokens = MAKE_JOBS_INIT};
	_cleanup_free_ char **argv = nullptr;
	struct err e = {0}, here = {0};
	char name[64];
	int status = W_EXITCODE(CLI_SELF, 0);
	uint64_t begun_ns = settle_now_ns();
	pid_t pid = -1;

	if (misplaced(cx)) {
		(void)err_set(&e, -EINVAL, "make: --%s has to stand before the arguments of make", misplaced(cx));
		(void)cli_fail(&e);
		return CLI_SELF;
	}
	if (is_inner())
		return run_inner(cx, tool);
	b.history.begin_ns = clock_mono_ns();
	b.progress = !cli_given(cx, "quiet") && isatty(2) && !isatty(1);
	if (exec_may_here(cx->at, &here) < 0) {
		(void)err_set(&e, here.code, "%s; `godwit exec godwit make` builds on another node", here.text);
		(void)cli_fail(&e);
		return CLI_SELF;
	}
	if (prepare(&b, tool, &argv, name, sizeof(name), &e) < 0 || begin(&b, argv, name, &pid, &e) < 0) {
		(void)cli_fail(&e);
		return CLI_SELF;
	}
	(void)loop_run(b.loop);
	while (waitpid(pid, &status, 0) < 0 && errno == EINTR)
		;
	hear_the_rest(&b);
	finish(&b);
	return cli_end_as(settle(status, begun_ns));
}
