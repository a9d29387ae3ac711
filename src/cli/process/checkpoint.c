/* SPDX-License-Identifier: GPL-2.0-or-later */
/* godwit checkpoint. Promise: it succeeds only if the process has a new checkpoint. */
#include "cli/core/cli.h"
#include "cli/core/client.h"
#include "cli/core/out.h"

#define MOST_SECONDS (24 * 3600) /* the daemon's own deadline grows with the process */

int verb_checkpoint(struct cli *cx)
{
	_cleanup_json_ json_t *reply = nullptr;
	_cleanup_free_ char *why = nullptr;
	struct err e = {0};
	char size[24];
	int64_t pid;

	if (cli_pid(cx->argv[0], &pid, &e) < 0 ||
	    client_ask(cx->at, "Checkpoint", json_pack("{s:I}", "pid", (json_int_t)pid), MOST_SECONDS, &reply, &e) < 0)
		return cli_fail(&e);
	why = out_safe(out_str(reply, "why"));
	if (cli_given(cx, "json"))
		out_json(reply);
	else if (json_object_get(reply, "why"))
		(void)fprintf(stderr, "godwit: process %lld %s: %s\n", (long long)pid,
			      out_bool(reply, "safe") ? "keeps its last checkpoint" : "is not safe", why ? why : "?");
	else if (out_num(reply, "bytes"))
		(void)printf("process %lld is safe: its checkpoint has %s\n", (long long)pid,
			     out_size(size, sizeof(size), out_num(reply, "bytes")));
	else
		(void)printf("process %lld is safe: it is frozen on disk\n", (long long)pid);
	return json_object_get(reply, "why") ? CLI_REFUSED : CLI_OK;
}
