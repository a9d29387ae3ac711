/* SPDX-License-Identifier: GPL-2.0-or-later */
/* godwit token: one line on stdout that lets nodes join. Must not: print it anywhere else. */
#include <errno.h>
#include <time.h>
#include <unistd.h>
#include "cli/core/cli.h"
#include "cli/core/client.h"
#include "membership.h"
#include "cli/core/out.h"

#define SECONDS_MAX (30 * 24 * 60 * 60) /* as the daemon has it */

static int withdraw(struct cli *cx)
{
	_cleanup_json_ json_t *reply = nullptr;
	char token[TOKEN_LINE_MAX];
	struct err e = {0};
	json_t *params;
	double n;

	if (cli_given(cx, "uses") || cli_given(cx, "for"))
		(void)err_set(&e, -EINVAL, "token: --withdraw makes no token, so it takes neither --uses nor --for");
	if (e.code || (cx->argc && membership_token(cx->argv[0], token, &e) < 0))
		return cli_fail(&e);
	params = cx->argc ? json_pack("{s:s}", "token", token) : json_object();
	if (!params)
		(void)err_set(&e, -EINVAL, "token: this is no token");
	if (!params || client_ask(cx->at, "TokenWithdraw", params, 5, &reply, &e) < 0)
		return cli_fail(&e);
	n = out_num(reply, "withdrawn");
	if (cli_given(cx, "json"))
		out_json(reply);
	else if (n)
		(void)printf("%.0f token%s withdrawn; nodes that have joined stay (see godwit nodes)\n", n,
			     n > 1 ? "s" : "");
	else
		(void)puts("no token of this node is valid; each node keeps only those that it made");
	return CLI_OK;
}

int verb_token(struct cli *cx)
{
	_cleanup_json_ json_t *reply = nullptr;
	struct err e = {0};
	char text[64] = "";
	struct tm tm = {0};
	time_t expires;
	uint64_t seconds = 0;
	double uses = 1;
	json_t *params;

	if (cli_given(cx, "withdraw"))
		return withdraw(cx);
	if (cx->argc) {
		(void)err_set(&e, -EINVAL, "token: only --withdraw takes an argument");
		return cli_fail(&e);
	}
	if ((cli_given(cx, "uses") && cli_number(cli_value(cx, "uses"), "uses", 1, 1000, &uses, &e) < 0) ||
	    (cli_given(cx, "for") && cli_seconds(cli_value(cx, "for"), &seconds, &e) < 0))
		return cli_fail(&e);
	if (seconds > SECONDS_MAX) {
		(void)err_set(&e, -EINVAL, "token: a token serves for 30d at most, not %s", cli_value(cx, "for"));
		return cli_fail(&e);
	}
	params = json_pack("{s:I}", "uses", (json_int_t)uses);
	if (seconds)
		(void)json_object_set_new(params, "seconds", json_integer((json_int_t)seconds));
	if (client_ask(cx->at, "Token", params, 5, &reply, &e) < 0)
		return cli_fail(&e);
	if (cli_given(cx, "json")) {
		out_json(reply);
		return CLI_OK;
	}
	(void)printf("%s\n", out_str(reply, "token"));
	expires = (time_t)out_num(reply, "expires");
	(void)localtime_r(&expires, &tm);
	if (!expires || !strftime(text, sizeof(text), "%Y-%m-%d %H:%M", &tm))
		return CLI_OK;
	if (uses > 1)
		(void)fprintf(stderr, "It serves %.0f nodes, until %s.\n", uses, text);
	else
		(void)fprintf(stderr, "It serves one node, once, until %s.\n", text);
	if (isatty(STDOUT_FILENO))
		(void)fputs(
		    "Run \"sudo godwit join -\" there, and paste it. \"godwit token --withdraw\" ends it early.\n",
		    stderr);
	return CLI_OK;
}
