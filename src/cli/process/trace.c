/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * godwit trace: the system calls of one process that is away as they are made, and where each is served.
 * Promise: each line is written at once; an interrupt ends it. Must not: slow the process down when stdout is slow
 * (the daemon then disconnects this client).
 */
#include "cli/core/cli.h"
#include "cli/core/client.h"
#include "cli/core/reason.h"
#include "cli/core/out.h"
#include "cli/core/trace_watch.h"

int verb_trace(struct cli *cx)
{
	_cleanup_(client_close) struct client c = CLIENT_INIT;
	struct err e = {0};
	int all = cli_given(cx, "all") || !cli_given(cx, "json"); /* scripts take each line for a trip */
	bool more = true, any = false;
	int64_t pid;

	if (cli_pid(cx->argv[0], &pid, &e) < 0 || client_open(&c, cx->at, &e) < 0 ||
	    client_send(&c, "Trace", json_pack("{s:I, s:b}", "pid", (json_int_t)pid, "all", all), true, &e) < 0)
		return cli_fail(&e);
	while (more) {
		_cleanup_json_ json_t *reply = nullptr;

		/* a process may make no call for days; the daemon tells when it ends, and an interrupt ends the wait */
		if (client_receive(&c, UINT64_MAX, &reply, &more, &e) < 0) {
			if (any && e.reason == CLI_REASON_NO_SUCH_PROCESS)
				return CLI_OK;
			return cli_fail(&e);
		}
		any = true;
		if (cli_given(cx, "json")) {
			out_json_line(reply);
		} else {
			_cleanup_free_ char *line = watch_line(reply);

			(void)printf("%s\n", line ? line : "?");
		}
		if (fflush(stdout) != 0)
			return CLI_FAILED;
	}
	return CLI_OK;
}
