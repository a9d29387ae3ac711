/* SPDX-License-Identifier: GPL-2.0-or-later */
/* godwit leave: out of the cluster, with everything brought to where it belongs; and godwit node forget, for who
 * cannot. */
#include <errno.h>
#include "cli/core/cli.h"
#include "cli/core/client.h"
#include "membership.h"
#include "cli/core/out.h"

/* Processes are brought home first, each within its own deadline. */
#define LEAVE_SECONDS 120

int verb_leave(struct cli *cx)
{
	_cleanup_json_ json_t *reply = nullptr;
	struct err e = {0};

	if (client_ask(cx->at, "Leave", nullptr, LEAVE_SECONDS, &reply, &e) < 0)
		return cli_fail(&e);
	(void)fprintf(stderr, "This node belongs to no cluster any more.\n");
	return CLI_OK;
}

int membership_forget(struct cli *cx)
{
	_cleanup_json_ json_t *reply = nullptr;
	struct err e = {0};
	const json_t *name;
	size_t i;

	if (cx->argc < 2) {
		(void)err_set(&e, -EINVAL, "node forget: which node?");
		return cli_fail(&e);
	}
	if (client_ask(cx->at, "Forget", json_pack("{s:s}", "node", cx->argv[1]), 10, &reply, &e) < 0)
		return cli_fail(&e);
	if (cli_given(cx, "json")) {
		out_json(reply);
		return CLI_OK;
	}
	(void)printf("%s belongs to the cluster no longer; members are:", out_str(reply, "node"));
	json_array_foreach(json_object_get(reply, "members"), i, name)(void) printf(" %s", json_string_value(name));
	(void)printf("\n");
	membership_warn(reply);
	return CLI_OK;
}
