/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * godwit nproc: one number, the processors that the caller's processes can get.
 * Promise: there is a number also without a daemon, as `make -j$(godwit nproc)` would otherwise have no limit.
 */
#include "nproc.h"

#include <errno.h>
#include <sched.h>
#include <unistd.h>
#include "cli/core/cli.h"
#include "cli/core/client.h"
#include "cli/core/out.h"

#define ASK_SECONDS 10

json_t *nproc_ask(const char *at)
{
	struct err e = {0};
	json_t *reply = nullptr;
	cpu_set_t set;
	int here;

	if (client_ask(at, "Processors", nullptr, ASK_SECONDS, &reply, &e) == 0)
		return reply;
	(void)fprintf(stderr, "godwit: %s; only this machine's processors count\n", e.text);
	here = sched_getaffinity(0, sizeof(set), &set) == 0 ? CPU_COUNT(&set) : (int)sysconf(_SC_NPROCESSORS_ONLN);
	return json_pack("{s:i, s:i, s:[]}", "processors", here, "home", here, "nodes");
}

int verb_nproc(struct cli *cx)
{
	_cleanup_json_ json_t *reply = nproc_ask(cx->at);
	struct err e = {0};

	if (!reply) {
		(void)err_set(&e, -ENOMEM, "out of memory");
		return cli_fail(&e);
	}
	if (cli_given(cx, "json"))
		out_json(reply);
	else
		(void)printf("%.0f\n", out_num(reply, "processors"));
	return CLI_OK;
}
