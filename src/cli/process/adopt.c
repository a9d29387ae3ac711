/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * godwit adopt: makes a running process the root of a family.
 * Promise: every process of the list is tried; the exit code is that of the first failure. Must not: take a process out
 * of the family that it has.
 */
#include <errno.h>
#include "base/family_mark.h"
#include "base/file.h"
#include "base/threads.h"
#include "cli/core/cli.h"
#include "cli/core/client.h"
#include "cli/core/reason.h"

#define ASK_SECONDS 5
#define DEPTH_MOST 200 /* deeper descendants join by their parents */

/* Parents first, so that a child born meanwhile inherits it. What the caller may not mark, as a set-user-ID program,
 * joins by its parent. Returns how many there are. */
static unsigned mark_tree(pid_t pid, uint64_t mark, unsigned depth)
{
	_cleanup_thread_walk_ struct thread_walk threads = {.pid = pid};
	struct family_mark own;
	unsigned n = 1;

	if (pid == getpid() || depth > DEPTH_MOST || family_mark_read(pid, &own))
		return 0;
	(void)!family_mark_set(pid, mark);
	for (pid_t tid; (tid = thread_walk_next(&threads));) {
		_cleanup_fclose_ FILE *children = proc_open_children(pid, tid);

		for (pid_t child; (child = proc_next_child(children));)
			n += mark_tree(child, mark, depth + 1);
	}
	return n;
}

static int adopt(const struct cli *cx, pid_t pid, struct err *e)
{
	_cleanup_json_ json_t *reply = nullptr;
	struct family_mark has;
	json_int_t mark;
	unsigned n;
	int r;

	if (pid == 1)
		return err_reason(e, CLI_REASON_INIT, -EPERM, "init cannot be adopted; see godwit help auto");
	if (family_mark_read(pid, &has)) {
		(void)printf("process %d is in the family of %d already\n", pid, has.root);
		return 0;
	}
	r = client_ask(cx->at, "Register", json_pack("{s:i, s:b, s:b}", "pid", pid, "home", true, "now", true),
		       ASK_SECONDS, &reply, e);
	if (r < 0)
		return r;
	mark = json_integer_value(json_object_get(reply, "mark"));
	n = mark ? mark_tree(pid, (uint64_t)mark, 0) : 0;
	if (n > 1)
		(void)printf("process %d and its %u descendant%s may move\n", pid, n - 1, n > 2 ? "s" : "");
	else
		(void)printf("process %d may move\n", pid);
	return 0;
}

int verb_adopt(struct cli *cx)
{
	int code = CLI_OK;

	for (int i = 0; i < cx->argc; i++) {
		struct err e = {0};
		int64_t pid;

		if (cli_pid(cx->argv[i], &pid, &e) == 0 && adopt(cx, (pid_t)pid, &e) == 0)
			continue;
		(void)err_prefix(&e, "%.30s", cx->argv[i]);
		code = code ? (void)cli_fail(&e), code : cli_fail(&e);
	}
	return code;
}
