/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See retry.h. */
#include "retry.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <sysexits.h>
#include "base/clock.h"
#include "base/file.h"
#include "base/readers.h"
#include "base/unfinished.h"
#include "exec/broker.h"
#include "attend.h"
#include "cli/core/cli.h"
#include "cli/core/client.h"
#include "cli/core/events.h"
#include "cut_output.h"
#include "inherited.h"
#include "cli/core/out.h"
#include "own_files.h"
#include "report.h"

#define WORD_NS (3 * NSEC_PER_SEC) /* from the end of the command until the daemon has said how it came */
#define END_NS (20 * NSEC_PER_SEC) /* for a process that is killed; one with a silent host may take twelve seconds */
#define END_LOOK_MS 10

constexpr int LAST_WORDS_LOOKS = 100; /* The reader of standard error gets a second for our message. */

/* A shepherd has killed a process of this try as lost. This needs no daemon, and also covers young children. A shepherd
 * that dies cannot tell it, so the history is asked as well. */
static volatile sig_atomic_t told_of_loss;

static void on_loss(int, siginfo_t *info, void *)
{
	if (info->si_code == SI_QUEUE)
		told_of_loss = true;
}

/* Looks through events: 1: one of the family was lost with its host, *ret; 0: the command itself has ended otherwise;
 * -1: that is not known yet. */
static int look(const json_t *events, pid_t pid, json_t **ret)
{
	const json_t *e;
	int known = -1;
	size_t i;

	json_array_foreach(events, i, e)
	{
		const char *what = out_str(e, "event");

		if (!strcmp(what, "lost") && (pid_t)out_num(e, "family") == pid) {
			*ret = json_incref((json_t *)e);
			return 1;
		}
		if (!strcmp(what, "ended") && (pid_t)out_num(e, "pid") == pid)
			known = 0;
	}
	return known;
}

/* The event of a loss in the command's family from since_us on, or nullptr. Waits, as the daemon hears of an end a
 * moment later than the parent does. Sets e if that cannot be found out. */
static json_t *lost_since(struct cli *cx, pid_t pid, uint64_t since_us, struct err *e)
{
	_cleanup_(client_close) struct client c = CLIENT_INIT;
	uint64_t deadline = clock_mono_ns() + WORD_NS;
	json_t *lost = nullptr;
	int known = -1;

	if (client_open(&c, cx->at, e) < 0 ||
	    client_send(&c, "History", json_pack("{s:I, s:b}", "since_us", (json_int_t)since_us, "ended", 1), true, e) <
		0)
		return nullptr;
	while (known < 0) {
		_cleanup_json_ json_t *reply = nullptr;

		if (client_receive(&c, deadline, &reply, nullptr, &(struct err){}) < 0) {
			(void)err_set(e, -ENODATA,
				      "the node's history does not say how it has ended; see [history] size");
			return nullptr;
		}
		known = look(json_object_get(reply, "events"), pid, &lost);
	}
	return lost;
}

/* Kills what is left of a try. We are the subreaper, so each orphan becomes our child. Returns one that stays, or 0. */
static pid_t end_rest(void)
{
	uint64_t deadline = clock_mono_ns() + END_NS;

	for (;;) {
		_cleanup_fclose_ FILE *children = proc_open_children(getpid(), getpid());
		pid_t pid, last = 0;

		while ((pid = proc_next_child(children))) {
			if (exec_is_broker(pid))
				continue;
			if (waitpid(pid, nullptr, WNOHANG | __WALL) == 0) {
				unfinished_note(getpid(), pid);
				(void)kill(pid, SIGKILL);
			}
			last = pid;
		}
		if (!last || clock_mono_ns() > deadline)
			return last;
		(void)poll(nullptr, 0, END_LOOK_MS);
	}
}

struct attempt {
	pid_t pid; /* as the daemon knows it */
	int status; /* of wait(2) */
	bool begun; /* the command was executed */
	pid_t before; /* the try that was lost; 0: this is the first */
	struct inherited *inherited; /* nullptr: `unnoted` says why not */
	struct err unnoted;
};

static void attempt_release(struct attempt *t)
{
	inherited_free(&t->inherited);
}

/* As fork(2), but with -errno, and the parent returns only when the child has ended. addressed: attend.h. */
static pid_t fork_attended(int *ret_status, bool addressed, struct inherited *inherited)
{
	sighandler_t callers = signal(SIGCHLD, SIG_DFL); /* if it is ignored, nobody learns how a child has ended */
	struct attend_watch watch = {inherited_events(inherited), inherited_look, inherited};
	sigset_t old;
	pid_t pid;
	int r;

	attend_begin(&old);
	(void)fflush(nullptr);
	pid = fork();
	if (pid == 0)
		(void)prctl(PR_SET_PDEATHSIG, SIGKILL); /* the one signal that cannot be passed on */
	r = pid < 0 ? -errno : pid > 0 ? attend(pid, addressed, watch, ret_status) : 0;
	(void)signal(SIGCHLD, callers);
	(void)sigprocmask(SIG_SETMASK, &old, nullptr);
	return r < 0 ? r : pid;
}

/* One try as a child, which sends its pid, and then a byte if it cannot execute the command. -errno with e. */
static int try_once(struct cli *cx, retry_begin_fn begin, struct attempt *ret, struct err *e)
{
	char byte = 0, said[sizeof(pid_t) + 1];
	int failure[2];
	ssize_t n;

	if (pipe2(failure, O_CLOEXEC | O_NONBLOCK) < 0)
		return err_set(e, -errno, "the command cannot be begun: %s", strerror(errno));
	ret->pid = fork_attended(&ret->status, true, ret->inherited);
	if (ret->pid == 0) {
		int code = begin(cx, ret->before, failure[1]);

		(void)!write(failure[1], &byte, 1);
		_exit(code);
	}
	n = read(failure[0], said, sizeof(said));
	ret->begun = n < 0 || n % sizeof(pid_t) == 0;
	if (n >= (ssize_t)sizeof(pid_t))
		memcpy(&ret->pid, said, sizeof(pid_t));
	(void)close(failure[0]);
	(void)close(failure[1]);
	return ret->pid < 0 ? err_set(e, ret->pid, "the command cannot be begun: %s", strerror(-ret->pid)) : 0;
}

static void tell_loss(const json_t *lost, const char *then)
{
	_cleanup_free_ char *host = out_safe(out_str(lost, "node")), *why = out_safe(out_str(lost, "why"));
	char program[64];

	if (!lost)
		(void)fprintf(stderr, "godwit: a process of the command was lost with its host; %s\n", then);
	else
		(void)fprintf(stderr, "godwit: %s was lost with %s: %s; %s\n",
			      event_program(program, sizeof(program), lost), host ? host : "its host", why ? why : "?",
			      then);
}

/* Makes all as it was before this try. -errno with e: why there can be no other. */
static int undo_try(struct attempt *t, struct err *e)
{
	pid_t stays = attend_was_told_to_end() ? 0 : end_rest();

	if (attend_was_told_to_end())
		return err_set(e, -EINTR, "a signal has told it to end");
	if (stays)
		return err_set(e, -EBUSY, "its process %d cannot be ended", stays);
	if (own_files_allow_retry(e) < 0)
		return e->code;
	if (t->inherited)
		return inherited_put_back(t->inherited, e);
	*e = t->unnoted;
	return e->code;
}

/* Try number n has ended by a loss. Says what follows, but only when the files are put back: one may be our stderr. */
static bool prepare_next(struct attempt *t, const json_t *lost, unsigned n, unsigned again)
{
	struct err e = {0};
	int r = n > again ? err_set(&e, -EAGAIN, "%s", again ? "that was the last try" : "it has no --retry")
			  : undo_try(t, &e);
	char then[ERR_TEXT_MAX + 40];

	if (r < 0)
		(void)snprintf(then, sizeof(then), "it does not begin again, as %s", e.text);
	else
		(void)snprintf(then, sizeof(then), "it begins again (%u of %u)", n, again);
	tell_loss(lost, then);
	if (r == 0 && *inherited_repeats(t->inherited))
		(void)fprintf(stderr, "godwit: what it has written to %s stays there, so that output repeats\n",
			      inherited_repeats(t->inherited));
	return r == 0;
}

/* The watcher kills only one process of a try that would repeat lines. Returns false if the try counts. */
static bool end_if_refused(void)
{
	_cleanup_free_ char *why = nullptr;
	const char *refusal = own_files_refusal();

	if (!refusal)
		return false;
	(void)end_rest();
	why = out_safe(refusal);
	(void)fprintf(stderr, "godwit: the new try fails, as %s\n", why ?: "lines would repeat");
	return true;
}

/* After Ctrl-C nobody is to wait for the daemon, unless the command has ended as a lost one does. */
static bool may_be_lost(const struct attempt *t)
{
	bool killed = WIFSIGNALED(t->status) ? WTERMSIG(t->status) == SIGKILL : WEXITSTATUS(t->status) == 128 + SIGKILL;

	return t->begun && (killed || !attend_was_told_to_end());
}

/* The shepherd has spared the readers of our own streams, for the sake of another try. There is none. */
static void fail_own_readers(void)
{
	int unread = 0;

	for (int i = 0; i < LAST_WORDS_LOOKS && proc_fd_type(getpid(), STDERR_FILENO) == S_IFIFO &&
			ioctl(STDERR_FILENO, FIONREAD, &unread) == 0 && unread;
	     i++)
		(void)poll(nullptr, 0, END_LOOK_MS);
	(void)readers_kill_with(&(pid_t){getpid()}, 1);
}

/* Returns the exit code, or ends by the last try's signal. A success counts only if nothing is missing. */
static int finish(const struct attempt *last, bool was_lost)
{
	bool is_complete = cut_output_has_come_again();

	if (last->status == 0 && !was_lost && !own_files_are_finished())
		is_complete = false;
	if (was_lost)
		fail_own_readers();
	if (last->status == 0 && (was_lost || !is_complete))
		return was_lost ? 128 + SIGKILL : EX_IOERR;
	return cli_end_as(last->status);
}

/* The earliest time that an event can bear which came after these two readings: the clock may have been set back. */
static uint64_t earliest_us(uint64_t real_ns, uint64_t mono_ns)
{
	uint64_t now = clock_real_ns(), passed = clock_mono_ns() - mono_ns;

	return MIN(real_ns, now - MIN(passed, now)) / NSEC_PER_USEC;
}

static int try_in_turn(struct cli *cx, unsigned again, retry_begin_fn begin)
{
	struct err e = {0};
	bool is_unwatched = again && !cli_given(cx, "repeat-output") && own_files_watch(&e) < 0;
	pid_t before = 0;

	(void)prctl(PR_SET_CHILD_SUBREAPER, again > 0);
	(void)sigaction(LOSS_SIGNAL, &(struct sigaction){.sa_sigaction = on_loss, .sa_flags = SA_SIGINFO | SA_RESTART},
			nullptr);
	for (unsigned n = 1;; n++) {
		uint64_t real_ns = clock_real_ns(), mono_ns = clock_mono_ns();
		_cleanup_json_ json_t *lost = nullptr;
		_cleanup_(attempt_release) struct attempt t = {.before = before};
		struct err unknown = {};
		bool was_lost;

		told_of_loss = false;
		if (n <= again)
			(void)!inherited_note(cli_given(cx, "repeat-output"), &t.inherited, &t.unnoted);
		if (n == 1 && again && (is_unwatched || inherited_foresee(t.inherited, &e) < 0))
			(void)fprintf(stderr, "godwit: the command will not begin again if it is lost, as %s\n",
				      e.text);
		cut_output_note_start();
		if (try_once(cx, begin, &t, &e) < 0) {
			(void)cli_fail(&e);
			return CLI_SELF;
		}
		if (may_be_lost(&t))
			lost = lost_since(cx, t.pid, earliest_us(real_ns, mono_ns), &unknown);
		was_lost = lost || told_of_loss;
		before = t.pid;
		if (was_lost && prepare_next(&t, lost, n, again))
			continue;
		if (!was_lost && n > 1)
			was_lost = end_if_refused();
		if (!was_lost && t.status && unknown.code)
			(void)fprintf(stderr, "godwit: the command does not begin again: %s\n", unknown.text);
		if (t.begun && cli_given(cx, "report"))
			report_await(cx->at, t.pid, earliest_us(real_ns, mono_ns));
		return finish(&t, was_lost);
	}
}

/* This process may have had children before it became godwit, as after `> >(tee log)`. Neither they nor their orphans
 * belong to a try, so then a child of ours makes the tries. */
int retry_until_done(struct cli *cx, unsigned again, retry_begin_fn begin)
{
	siginfo_t info;
	struct err e = {0};
	int status = 0;
	pid_t pid;

	if (waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT | __WALL) < 0)
		return try_in_turn(cx, again, begin);
	pid = fork_attended(&status, false, nullptr);
	if (pid == 0)
		_exit(try_in_turn(cx, again, begin));
	if (pid > 0)
		return cli_end_as(status);
	(void)err_set(&e, pid, "the command cannot be begun: %s", strerror(-pid));
	(void)cli_fail(&e);
	return CLI_SELF;
}
