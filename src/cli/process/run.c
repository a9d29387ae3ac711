/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * godwit run: registers this process as the root of a family and becomes the command.
 * Promise: the command is this process, with its descriptors, signals and own variables untouched, or with --retry or
 * --report a child; no daemon is no obstacle. Must not: wait for anything but its turn: run_turn.c.
 */
#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "base/family_mark.h"
#include "base/text.h"
#include "cli/core/cli.h"
#include "cli/core/client.h"
#include "cli/core/out.h"
#include "cli/core/reason.h"
#include "retry.h"
#include "run_environment.h"
#include "run_turn.h"
#include "wire/wire.h"

#define RETRY_MAX 1000

/* As it was typed, for the history; bytes that are no UTF-8 become '?'. */
static json_t *command_line(char **argv)
{
	char text[256] = "";
	size_t n = 0;

	for (; *argv && n < sizeof(text); argv++)
		n += (size_t)snprintf(text + n, sizeof(text) - n, "%s%s", n ? " " : "", *argv);
	return json_string(text_repair(text));
}

static json_t *register_params(struct cli *cx, uint64_t patience, pid_t lost)
{
	const char *node = cli_value(cx, "node");
	json_t *params = json_object();

	/* no pid: the daemon takes it from the socket, where it is right also across pid namespaces */
	if (params && node)
		(void)json_object_set_new(params, "node", json_string(node));
	if (params && cli_given(cx, "home"))
		(void)json_object_set_new(params, "home", json_true());
	if (params && cli_given(cx, "pin"))
		(void)json_object_set_new(params, "pin", json_true());
	if (params && cli_given(cx, "treat"))
		(void)json_object_set_new(params, "treat", json_string(cli_value(cx, "treat")));
	if (params && patience)
		(void)json_object_set_new(params, "patience", json_integer((json_int_t)patience));
	if (params && cli_given(cx, "report"))
		(void)json_object_set_new(params, "report", json_true());
	if (params && lost)
		(void)json_object_set_new(params, "retry_of", json_integer(lost));
	if (params)
		(void)json_object_set_new(params, "command", command_line(cx->argv));
	return params;
}

static int protection_params(struct cli *cx, json_t *params, struct err *e)
{
	int percent = cli_given(cx, "checkpoints") ? checkpoint_share_parse(cli_value(cx, "checkpoints")) : 0;

	if (percent < 0)
		return err_set(e, -EINVAL, "run: --checkpoints is a whole percentage up to %d%%",
			       CHECKPOINT_PERCENT_MAX);
	if (cli_given(cx, "checkpoints"))
		(void)json_object_set_new(params, "checkpoints", json_integer(percent));
	if (cli_given(cx, "repeat-output")) {
		struct stat out = {0}, err = {0};

		(void)fstat(STDOUT_FILENO, &out);
		(void)fstat(STDERR_FILENO, &err);
		(void)json_object_set_new(params, "repeat_output", json_true());
		(void)json_object_set_new(params, "outputs",
					  json_pack("[I, I, I, I]", (json_int_t)out.st_dev, (json_int_t)out.st_ino,
						    (json_int_t)err.st_dev, (json_int_t)err.st_ino));
	}
	if (cli_given(cx, "spill"))
		(void)json_object_set_new(params, "spill", json_true());
	return 0;
}

static void warn(const json_t *reply)
{
	_cleanup_free_ char *node = out_safe(out_str(reply, "node")), *why = out_safe(out_str(reply, "warning"));

	(void)fprintf(stderr, "godwit: the program runs here, not on %s: %s\n", node ? node : "?", why ? why : "?");
}

static void take_mark(const json_t *reply)
{
	json_int_t mark = json_integer_value(json_object_get(reply, "mark"));

	if (mark && family_mark_set(0, (uint64_t)mark) < 0)
		(void)fputs("godwit: descendants that lose their parent may stay here, as file locks have a hard limit "
			    "(ulimit -Hx)\n",
			    stderr);
}

/* Becomes the command. Returns only when that fails, with the exit code. */
static int begin(struct cli *cx, pid_t lost, int pid_fd)
{
	_cleanup_json_ json_t *reply = nullptr, *params = nullptr;
	uint64_t patience = 0;
	struct err e = {0};
	int r;

	if (cli_given(cx, "node") && cli_given(cx, "home"))
		(void)err_set(&e, -EINVAL, "run: --node and --home exclude each other");
	else if (cli_given(cx, "patience") && cli_seconds(cli_value(cx, "patience"), &patience, &e) == 0 &&
		 (patience < PATIENCE_MIN || patience > PATIENCE_MAX))
		(void)err_set(&e, -EINVAL, "run: --patience is a time between 10s and 7d");
	params = register_params(cx, patience, lost);
	if (e.code || protection_params(cx, params, &e) < 0 || run_turn_params(cx, params, &e) < 0) {
		(void)cli_fail(&e);
		return CLI_SELF;
	}
	r = run_turn_await(cx, params, &reply, &e);
	/* who asked for a certain node wants to know that it cannot be had; everybody else wants the program to run */
	if (r == -ECANCELED || (r < 0 && cli_given(cx, "node") && e.reason != CLI_REASON_NO_DAEMON)) {
		(void)cli_fail(&e);
		return CLI_SELF;
	}
	if (r < 0)
		(void)fprintf(stderr, "godwit: %s; the program runs here and stays here\n", e.text);
	else if (json_object_get(reply, "warning"))
		warn(reply);
	if (r == 0 && pid_fd >= 0)
		(void)!write(pid_fd, &(pid_t){(pid_t)out_num(reply, "pid")}, sizeof(pid_t));
	take_mark(reply);
	return cli_exec(cx->argv);
}

int verb_run(struct cli *cx)
{
	struct err e = {0};
	double again = 0;

	if ((cli_given(cx, "retry") &&
	     cli_number(cli_value(cx, "retry"), "number of tries", 0, RETRY_MAX, &again, &e) < 0) ||
	    run_environment(cx, &e) < 0) {
		(void)cli_fail(&e);
		return CLI_SELF;
	}
	return again >= 1 || cli_given(cx, "report") ? retry_until_done(cx, (unsigned)again, begin) : begin(cx, 0, -1);
}
