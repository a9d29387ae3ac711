/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See run_turn.h.
 * Promise: a job that declares its needs or has been told to wait keeps its place through a restart of the daemon, and
 * never begins without one. Must not: catch a signal, so that Ctrl-C ends a wait.
 */
#include "run_turn.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "base/clock.h"
#include "base/text.h"
#include "cli/core/client.h"
#include "cli/core/out.h"
#include "cli/core/reason.h"

#define ANSWER_NS (5 * NSEC_PER_SEC) /* for a job that must not wait */
#define BURST_NS (30 * NSEC_PER_SEC) /* the same for one of perhaps thousands that would fill the machine */
#define NOTICE_NS (60 * NSEC_PER_SEC) /* three times what a daemon takes between two words to who waits */
#define TURN_NS (90 * NSEC_PER_SEC) /* longer than a daemon lets anybody wait but for room */
#define ABSENT_NS (300 * NSEC_PER_SEC) /* for which a job in the queue waits for the next daemon */
#define PAUSE_MS 500
#define CPUS_MAX 1000000

struct wait {
	const struct cli *cx;
	bool for_room; /* it has asked to */
	bool may_wait; /* for other jobs to leave, or for room */
	bool queued, told; /* it must not begin without a daemon's leave; its user knows that it waits */
	uint64_t heard_ns;
};

static const char *program_name(const char *path)
{
	return strrchr(path, '/') ? strrchr(path, '/') + 1 : path;
}

/* What has run in a shell says nothing of the next one, and nobody is to wait for a prompt. */
static bool is_interactive_shell(const struct cli *cx)
{
	bool found = false;

	for (int i = 1; i < cx->argc; i++)
		if (cx->argv[i][0] != '-')
			return false;
	for (const char *shell; isatty(STDIN_FILENO) && !found && (shell = getusershell());)
		found = !strcmp(program_name(shell), program_name(cx->argv[0]));
	endusershell();
	return found;
}

static bool has_place(const struct cli *cx)
{
	return cli_given(cx, "node") || cli_given(cx, "home") || cli_given(cx, "pin");
}

/* The daemon needs these to see that two jobs may be waiting for each other. */
static void add_pipe(json_t *params, const char *name, int fd)
{
	struct stat st;

	if (fstat(fd, &st) == 0 && S_ISFIFO(st.st_mode))
		(void)json_object_set_new(params, name, json_integer((json_int_t)(st.st_ino & INT64_MAX)));
}

int run_turn_params(const struct cli *cx, json_t *params, struct err *e)
{
	bool queues = cli_given(cx, "queue") || cli_given(cx, "cpus"), now = cli_given(cx, "now");
	_cleanup_free_ char *directory = getcwd(nullptr, 0);
	uint64_t memory = 0;
	double cpus = 1;

	if (queues && now)
		return err_set(e, -EINVAL, "run: --now never waits, so it takes neither --queue nor --cpus");
	if (cli_given(cx, "node") && (queues || (cli_given(cx, "memory") && !now)))
		return err_set(e, -EINVAL, "run: --memory, --queue and --cpus choose the node, so they exclude --node");
	if ((cli_given(cx, "memory") && cli_size(cli_value(cx, "memory"), &memory, e) < 0) ||
	    (cli_given(cx, "cpus") &&
	     cli_number(cli_value(cx, "cpus"), "number of processors", 1, CPUS_MAX, &cpus, e) < 0))
		return -EINVAL;
	if (cli_given(cx, "memory") && memory < 1 << 20)
		return err_set(e, -EINVAL, "run: --memory needs a unit, as in 500M or 2G");
	if (cpus != (double)(json_int_t)cpus)
		return err_set(e, -EINVAL, "run: --cpus is a whole number");
	add_pipe(params, "input_pipe", STDIN_FILENO);
	add_pipe(params, "output_pipe", STDOUT_FILENO);
	if (directory && strlen(directory) < PATH_MAX)
		(void)json_object_set_new(params, "directory", json_string(text_repair(directory)));
	if (memory)
		(void)json_object_set_new(params, "memory", json_integer((json_int_t)memory));
	if (queues)
		(void)json_object_set_new(params, "cpus", json_integer((json_int_t)cpus));
	if (now)
		(void)json_object_set_new(params, "now", json_true());
	else if (memory || queues || (!has_place(cx) && !is_interactive_shell(cx)))
		(void)json_object_set_new(params, "wait", json_true());
	return 0;
}

/* Of a burst only the first one says so, and only to somebody who waits for it at a terminal. */
static void note_queued(struct wait *w, const json_t *reply)
{
	_cleanup_free_ char *why = out_safe(out_str(reply, "waits"));

	if (!json_object_get(reply, "waits"))
		return;
	w->queued = true;
	w->heard_ns = clock_mono_ns();
	if (!w->told && why && !out_num(reply, "own_ahead") && tcgetpgrp(STDERR_FILENO) == getpgrp())
		(void)fprintf(stderr, "godwit: the program has not begun: %s (--now never waits)\n", why);
	w->told = true;
}

/* One connection, until its last reply. */
static int ask(struct wait *w, json_t *params, json_t **ret, struct err *e)
{
	_cleanup_(client_close) struct client c = CLIENT_INIT;
	bool continues = true;
	int r = client_open(&c, w->cx->at, e);

	if (r == 0)
		r = client_send(&c, "Register", json_incref(params), w->for_room, e);
	while (r == 0 && continues) {
		uint64_t ns = w->queued ? NOTICE_NS : w->may_wait ? BURST_NS : ANSWER_NS;

		json_decref(take_ptr(*ret));
		r = client_receive(&c, clock_mono_ns() + ns, ret, &continues, e);
		if (r == 0)
			note_queued(w, *ret);
	}
	w->queued |= w->for_room && c.fd >= 0 && (r == -EPIPE || r == -ECONNRESET); /* before its first word to us */
	return r;
}

int run_turn_await(const struct cli *cx, json_t *params, json_t **ret, struct err *e)
{
	uint64_t since = clock_mono_ns();
	struct wait w = {.cx = cx, .for_room = json_object_get(params, "wait"), .heard_ns = since};
	bool has_needs = json_object_get(params, "memory") || json_object_get(params, "cpus");
	int r;

	w.may_wait = !json_object_get(params, "now") && !is_interactive_shell(cx);
	w.queued = w.for_room && has_needs;
	while ((r = ask(&w, params, ret, e)) < 0 || out_bool(*ret, "again")) {
		if (r == -EREMOTEIO && e->reason == CLI_REASON_NODE_FULL)
			return -ECANCELED;
		if (r == -EREMOTEIO || (!w.queued && (r < 0 || clock_mono_ns() >= since + TURN_NS)))
			return r;
		if (r < 0 && clock_mono_ns() >= w.heard_ns + ABSENT_NS) {
			(void)err_prefix(e, "the program has not begun, and has waited five minutes for a daemon");
			return -ECANCELED;
		}
		if (r < 0 && !w.told && tcgetpgrp(STDERR_FILENO) == getpgrp())
			(void)fprintf(stderr, "godwit: %s; the job waits for it (--now never waits)\n", e->text);
		w.told |= r < 0;
		if (r < 0)
			(void)poll(nullptr, 0, PAUSE_MS + getpid() % PAUSE_MS);
		*e = (struct err){0};
		(void)json_object_set_new(params, "since_us", json_integer((json_int_t)(since / NSEC_PER_USEC)));
	}
	return 0;
}
