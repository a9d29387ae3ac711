/* SPDX-License-Identifier: GPL-2.0-or-later */
/* godwit token: one line on stdout that lets nodes join. Must not: print it anywhere else. */
#include <time.h>
#include "cli.h"
#include "client.h"
#include "out.h"

int verb_token(struct cli *cx)
{
	_cleanup_json_ json_t *reply = NULL;
	struct err e = {0};
	char text[64] = "";
	struct tm tm = {0};
	time_t expires;
	uint64_t seconds = 0;
	double uses = 1;
	json_t *params;

	if ((cli_given(cx, "uses") && cli_number(cli_value(cx, "uses"), "uses", 1, 1000, &uses, &e) < 0) ||
	    (cli_given(cx, "for") && cli_seconds(cli_value(cx, "for"), &seconds, &e) < 0))
		return cli_fail(&e);
	if ((uses > 1 || seconds) && client_needs_newer(cx->at, seconds ? "for" : "uses", &e) < 0)
		return cli_fail(&e);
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
	return CLI_OK;
}
