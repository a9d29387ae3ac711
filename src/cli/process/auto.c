/* SPDX-License-Identifier: GPL-2.0-or-later */
/* godwit auto: says or sets whether the caller's processes may move without godwit run. */
#include <errno.h>
#include <string.h>
#include "cli/core/cli.h"
#include "cli/core/client.h"
#include "cli/core/out.h"

#define ASK_SECONDS 10

int verb_auto(struct cli *cx)
{
	_cleanup_json_ json_t *reply = nullptr;
	const char *set = cx->argc ? cx->argv[0] : nullptr;
	_cleanup_free_ char *node = nullptr;
	struct err e = {0};

	if (set && strcmp(set, "on") != 0 && strcmp(set, "off") != 0 && strcmp(set, "default") != 0)
		(void)err_set(&e, -EINVAL, "auto: say on, off or default");
	if (e.code || client_ask(cx->at, "Auto", json_pack("{s:s*}", "set", set), ASK_SECONDS, &reply, &e) < 0)
		return cli_fail(&e);
	if (cli_given(cx, "json")) {
		out_json(reply);
		return CLI_OK;
	}
	node = out_safe(out_str(reply, "node"));
	(void)printf(out_bool(reply, "on")
			 ? "on, %s: your processes on %s may move once they have computed for five seconds\n"
			 : "off, %s: on %s only what godwit run starts may move\n",
		     out_bool(reply, "chosen") ? "by your choice" : "by this node's setting", node ? node : "?");
	return CLI_OK;
}
