/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * godwit recipe: one command of a build, in the place of the process that make has started for it. godwit cc: the same
 * for a compiler that anything has started. Promise: it ends as the command does; a node's own failure is no failure of
 * the command, which then runs elsewhere; what has been lost is not started again before its node must have ended it.
 * Must not: run anything while another copy of it may still run.
 *
 * On another node, a command that the rule has let go runs in a view of this node's files (exec/view.h). So it uses
 * this node's compiler, headers and libraries, whatever the other one has.
 *
 * At home the command takes this process, so that nothing is between it and make.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>
#include "base/clock.h"
#include "base/file.h"
#include "cli/core/cli.h"
#include "cli/core/client.h"
#include "exec/exec.h"
#include "exec/fresh.h"
#include "messages.h"
#include "pid.h"
#include "exec/place.h"
#include "cli/core/out.h"
#include "recipe.h"
#include "wire/reasons.h"

#define ATTEMPTS 3 /* on other nodes */
#define OUTPUTS_MAX 16
#define PLACE_SECONDS 5
/* From the loss of a link to when the executor must have noticed, too, and have ended the command. */
#define LOST_NS (EXEC_SILENT_NS + EXEC_GRACE_NS + NSEC_PER_SEC)

[[noreturn]] static void run_here(const struct recipe *r)
{
	(void)prctl(PR_SET_PDEATHSIG, 0);
	if (r->sync)
		fresh_command(r->argv);
	if (strchr(r->file, '/'))
		(void)execve(r->file, r->argv, environ);
	else
		(void)execvp(r->file, r->argv);
	(void)fprintf(stderr, "%s: %s\n", r->argv[0], strerror(errno));
	_exit(errno == ENOENT || errno == ENOTDIR ? CLI_NOT_FOUND : CLI_NOT_EXECUTABLE);
}

/* An input that several commands share, each taking what it wants of it, cannot be read ahead for one of them. */
static bool input_is_shared(void)
{
	struct pollfd p = {.fd = 0, .events = POLLIN};
	struct stat st;

	if (fstat(0, &st) < 0 || S_ISREG(st.st_mode))
		return false;
	if (S_ISCHR(st.st_mode))
		return isatty(0);
	/* What make gives to those that are to have none is a pipe that nobody writes. */
	return !(S_ISFIFO(st.st_mode) && poll(&p, 1, 0) == 1 && (p.revents & (POLLIN | POLLHUP)) == POLLHUP);
}

static void tell(struct recipe *r, enum make_kind kind, int status, const struct exec_usage *used, const char *text)
{
	struct make_note m = {.kind = kind, .status = status, .cpu_us = used ? used->user_us + used->system_us : 0};
	size_t n = strlen(r->node);

	if (!strncmp(text, r->node, n) && !strncmp(text + n, ": ", 2)) /* Whoever prints it names the node. */
		text += n + 2;
	(void)snprintf(m.text, sizeof(m.text), "%s", text);
	(void)snprintf(r->why, sizeof(r->why), "%s", text);
	if (r->fd >= 0)
		(void)!make_send(r->fd, &m);
}

/* Waits for a place, as long as that takes: the coordinator's end is an answer, too. Returns only when it is another
 * node. */
static void wait_for_place(struct recipe *r, bool here)
{
	struct make_note m = {.kind = MAKE_BEGIN, .here = here, .stays = r->stays};

	make_describe(r->argv, m.text, sizeof(m.text));
	if (r->rule.why)
		(void)snprintf(m.why, sizeof(m.why), "%s", r->rule.why);
	(void)snprintf(m.what, sizeof(m.what), "%s", r->rule.what);
	if (r->fd < 0 || make_send(r->fd, &m) < 0 || make_receive(r->fd, &m) != 1 || m.kind != MAKE_GO || !m.node[0])
		run_here(r);
	(void)snprintf(r->node, sizeof(r->node), "%s", m.node);
	(void)snprintf(r->at, sizeof(r->at), "%s", m.text);
	r->vouched = m.vouched;
	r->most = m.most;
}

/* ---- on another node --------------------------------------------------------------------------------------------- */

/* make collects the output of a recipe in a file without a name, to which everybody appends. There it can be taken
 * back; ends: -1, or how long those files were. */
static void note_output(off_t ends[3])
{
	struct stat st;

	for (int i = 1; i < 3; i++)
		ends[i] = fstat(i, &st) == 0 && S_ISREG(st.st_mode) && !st.st_nlink && fcntl(i, F_GETFL) & O_APPEND
			      ? st.st_size
			      : -1;
}

/* Compilers colour what they say to a terminal. They have one there, too, whose output the one here treats. */
static void show_terminal(struct exec_session *s)
{
	for (int i = 1; i < 3; i++)
		if (s->open >> i & 1 && tcgetattr(i, &s->termios) == 0)
			s->tty |= (uint8_t)(1 << i);
	s->termios.c_oflag &= ~(tcflag_t)OPOST;
}

/* What a run has said that does not count is not to be taken for the words of the next one. */
static void disown_output(const struct recipe *r, const char *why, size_t said, const off_t ends[3])
{
	bool gone = true;

	for (int i = 1; i < 3; i++)
		gone = ends[i] >= 0 && ftruncate(i, ends[i]) == 0 && gone;
	if (said && !gone && r->fd >= 0) /* godwit cc says it in any case */
		(void)fprintf(stderr, "godwit: %s: %s; the above does not count, the command runs again\n", r->node,
			      why);
}

/* The named pipe of the jobserver is this node's. A make there would warn of it, and one before 4.4 would end at once;
 * gcc -flto starts one. The environment without it, in one block; nullptr: out of memory. */
static char **without_jobserver(void)
{
	size_t n = 0, bytes = 0;
	char **env, *text, *word, *end;

	while (environ[n])
		bytes += strlen(environ[n++]) + 1;
	env = calloc(1, (n + 1) * sizeof(*env) + bytes);
	text = env ? (char *)(env + n + 1) : nullptr;
	for (size_t i = 0; env && i < n; i++) {
		env[i] = text;
		text = stpcpy(text, environ[i]) + 1;
		if (strncmp(env[i], "MAKEFLAGS=", 10) != 0 && strncmp(env[i], "MFLAGS=", 7) != 0)
			continue;
		while ((word = strstr(env[i], " --jobserver-auth=fifo:"))) {
			end = word + 1 + strcspn(word + 1, " ");
			(void)memmove(word, end, strlen(end) + 1);
		}
	}
	return env;
}

/* Files that come over the network have limits of their own (docs/files.md), so only what ends a build counts. */
static bool failed_far(int status)
{
	int signo = WIFSIGNALED(status) ? WTERMSIG(status) : 0;

	return status && signo != SIGINT && signo != SIGTERM && signo != SIGHUP && signo != SIGQUIT && signo != SIGPIPE;
}

/* The regular files among a recipe's outputs, with their times; zero: there is none. */
struct outputs {
	char list[MAKE_OUTPUTS];
	const char *path[OUTPUTS_MAX];
	struct timespec written[OUTPUTS_MAX];
	size_t n;
};

static struct timespec written_at(const char *path)
{
	struct stat st;

	return stat(path, &st) == 0 && S_ISREG(st.st_mode) ? st.st_mtim : (struct timespec){0};
}

static void look_at_outputs(const struct recipe *r, struct outputs *ret)
{
	char *rest = memcpy(ret->list, r->rule.outputs, sizeof(ret->list));

	for (ret->n = 0; *rest && ret->n < OUTPUTS_MAX; ret->n++) {
		ret->path[ret->n] = strsep(&rest, "\n");
		ret->written[ret->n] = written_at(ret->path[ret->n]);
	}
}

/* make removes a target as soon as it is interrupted, and only once. The other node may have made it anew after that.
 */
static void outdate_outputs(const struct outputs *before)
{
	static const struct timespec long_ago[] = {{.tv_nsec = UTIME_OMIT}, {.tv_sec = 1}};

	for (size_t i = 0; i < before->n; i++) {
		struct timespec now = written_at(before->path[i]), then = before->written[i];

		if (now.tv_sec && (now.tv_sec != then.tv_sec || now.tv_nsec != then.tv_nsec))
			(void)utimensat(AT_FDCWD, before->path[i], long_ago, 0);
	}
}

/* The output of a command in a view is held back. Sets *ret_again if it has failed, and is to run here instead. */
static enum exec_result attempt_in_view(const struct recipe *r, struct exec_session *s, bool *ret_again, struct err *e)
{
	struct recipe_held held;
	enum exec_result result;
	int error;

	if (r->sync)
		fresh_command(r->argv);
	s->view = true;
	recipe_hold(&held);
	result = exec_attempt(s, e);
	*ret_again = !s->interrupted && (result != EXEC_DONE || failed_far(s->status));
	error = recipe_let_go(&held, !*ret_again);
	if (error && error != -EPIPE)
		exec_tell_unwritten(s, -error);
	s->tail->n = 0;
	return result;
}

static bool lacks_view(enum exec_result result, const struct err *e)
{
	return result == EXEC_NO_COMMAND || (result == EXEC_NOT_BEGUN && e->reason == REASON_DIRECTORY);
}

/* The exit code of the command, or -1: it is to be placed again, here if *here. */
static int run_there(struct recipe *r, bool *here)
{
	static struct exec_tail said;
	_cleanup_free_ char **env = without_jobserver();
	struct exec_session s = {.at = r->at,
				 .node = r->node,
				 .argv = r->argv,
				 .env = env ? env : environ,
				 .most = r->most,
				 .defers = *r->rule.outputs,
				 .ends_whole = true, /* ninja and timeout signal a group, which we cannot see */
				 .abrupt = true, /* After our SIGKILL, it must neither go on nor clean up. */
				 .tail = &said};
	struct make_note busy = {.kind = MAKE_BUSY};
	struct outputs outputs;
	enum exec_result result = EXEC_NOT_BEGUN;
	struct err e = {0};
	bool in_view = !r->rule.why, again = false;
	uint64_t ended;
	char why[400] = "";
	off_t ends[3];

	said.n = 0;
	said.text[0] = '\0';
	exec_look(&s, r->no_stdin, true);
	show_terminal(&s);
	note_output(ends);
	*here = ++r->failed >= ATTEMPTS;
	look_at_outputs(r, &outputs);
	if (in_view)
		result = attempt_in_view(r, &s, &again, &e);
	if (!in_view || (r->vouched && lacks_view(result, &e))) {
		e = (struct err){};
		s.view = false;
		s.sync = r->sync;
		if (r->sync)
			place_written(); /* by recipes that ran here */
		result = exec_attempt(&s, &e);
		again = result == EXEC_DONE && s.status && !s.interrupted &&
			recipe_failed_there(r, s.status, said.text, why, sizeof(why));
	}
	if (s.interrupted) { /* whatever came of it, it is not to run again */
		s.status = result == EXEC_DONE ? s.status : s.interrupted;
		if (s.status)
			outdate_outputs(&outputs);
		tell(r, MAKE_END, s.status, &s.usage, "");
		return cli_end_as(s.status);
	}
	switch (result) {
	case EXEC_DONE:
		if (again) {
			disown_output(r, why, said.n, ends);
			tell(r, MAKE_FAILED, s.status, &s.usage, why);
			*here = true;
			return -1;
		}
		tell(r, MAKE_END, s.status, &s.usage, "");
		return cli_end_as(s.status);
	case EXEC_LOST:
		disown_output(r, e.text, said.n, ends);
		tell(r, MAKE_FAILED, 0, nullptr, e.text);
		for (ended = clock_mono_ns() + LOST_NS; clock_ms_until(ended) > 0;)
			(void)poll(nullptr, 0, clock_ms_until(ended));
		return -1;
	case EXEC_NO_COMMAND:
		(void)snprintf(why, sizeof(why), "%.200s cannot be executed there: %s", r->argv[0], strerror(-e.code));
		tell(r, MAKE_FAILED, 0, nullptr, e.code == -E2BIG ? "" : why);
		*here = true;
		return -1;
	case EXEC_HERE:
		*here = true;
		return -1;
	case EXEC_BUSY:
		r->failed--;
		*here = false;
		busy.running = s.running;
		(void)!make_send(r->fd, &busy);
		return -1;
	case EXEC_NOT_BEGUN:
	case EXEC_RETRY:
		break;
	}
	tell(r, MAKE_FAILED, 0, nullptr, e.text);
	return -1;
}

/* The remote end looks the program up by argv[0]: is that the same as what make has found? */
static bool is_named_so(const struct recipe *r)
{
	const char *slash = strrchr(r->file, '/');

	return !strcmp(r->file, r->argv[0]) ||
	       (!strchr(r->argv[0], '/') && !strcmp(slash ? slash + 1 : r->file, r->argv[0]));
}

int verb_recipe(struct cli *cx)
{
	struct recipe r = {.fd = make_connect(cx->argv[0]),
			   .file = cx->argv[1],
			   .argv = cx->argv + 2,
			   .sync = make_is(cx->argv[0], MAKE_SYNCED)};
	bool here = input_is_shared() || !is_named_so(&r);
	off_t input = lseek(0, 0, SEEK_CUR);
	int code;

	if (r.fd == 0 || r.fd == 1 || r.fd == 2) /* make has closed one: nothing of ours is to be in its place */
		run_here(&r);
	make_rule(&r.rule, r.file, r.argv, environ);
	if (r.rule.why) /* what the rule lets go makes no names of its process id */
		r.stays = make_uses_pid(&r.rule, r.argv) ? MAKE_STAYS_ALWAYS : MAKE_STAYS;
	/* make's end is this command's, if it does not run here */
	(void)prctl(PR_SET_PDEATHSIG, SIGTERM);
	do {
		wait_for_place(&r, here);
		code = run_there(&r, &here);
		if (code < 0 && input >= 0) /* the next run is to read the same */
			(void)lseek(0, input, SEEK_SET);
	} while (code < 0);
	return code;
}

/* ---- godwit cc --------------------------------------------------------------------------------------------------- */

/* The node that has least to do, by the daemon; false: this one, or there is none to ask. */
static bool ask_place(struct recipe *r, const char *at)
{
	_cleanup_json_ json_t *reply = nullptr;
	struct err e = {0};

	if (client_path(at, r->at, sizeof(r->at), &e) < 0 ||
	    client_ask(at, "Place", json_object(), PLACE_SECONDS, &reply, &e) < 0 || out_bool(reply, "self"))
		return false;
	(void)snprintf(r->node, sizeof(r->node), "%s", out_str(reply, "node"));
	return *r->node != '\0';
}

int verb_cc(struct cli *cx)
{
	struct err e = {};
	const char *set = getenv("GODWIT_CC");
	_cleanup_free_ char *copy = strdup(set && *set ? set : "cc");
	_cleanup_free_ char **argv = copy ? calloc((size_t)cx->argc + strlen(copy) + 2, sizeof(*argv)) : nullptr;
	struct recipe r = {.fd = -1, .argv = argv};
	char *rest = copy, *w;
	bool here = true;
	int n = 0, code;

	if (!argv)
		return CLI_SELF;
	while ((w = strsep(&rest, " ")))
		if (*w)
			argv[n++] = w;
	if (!n) {
		(void)fprintf(stderr, "godwit cc: GODWIT_CC names no compiler\n");
		return CLI_SELF;
	}
	memcpy(argv + n, cx->argv, (size_t)cx->argc * sizeof(*argv));
	r.file = argv[0];
	r.no_stdin = recipe_cc_may_leave(argv, &r.rule);
	if (exec_may_here(cx->at, &e) < 0) { /* A gatekeeper serves no files, so no compiler could see its headers. */
		(void)fprintf(stderr,
			      "godwit cc: %s; `godwit exec %s` compiles on another node, with that node's headers\n",
			      e.text, argv[0]);
		return CLI_SELF;
	}
	code = r.no_stdin && ask_place(&r, cx->at) ? run_there(&r, &here) : -1;
	if (code >= 0)
		return code;
	if (*r.why)
		(void)fprintf(stderr, "godwit cc: %s: %s; it is compiled here\n", r.node, r.why);
	run_here(&r);
}
