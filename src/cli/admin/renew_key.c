/* SPDX-License-Identifier: GPL-2.0-or-later */
/* godwit node renew-key: a new key for this node. */
#include <errno.h>
#include "cli/core/cli.h"
#include "cli/core/client.h"
#include "cli/core/out.h"
#include "membership.h"

#define RENEW_SECONDS 45

int membership_renew_key(struct cli *cx)
{
	_cleanup_json_ json_t *reply = nullptr;
	struct err e = {0};

	if (cx->argc > 1)
		(void)err_set(&e, -EINVAL, "node renew-key takes no name: run it on the node whose key is meant");
	if (e.code || client_ask(cx->at, "RenewKey", nullptr, RENEW_SECONDS, &reply, &e) < 0)
		return cli_fail(&e);
	if (cli_given(cx, "json")) {
		out_json(reply);
		return CLI_OK;
	}
	(void)printf("%s has a new key, and the old one counts no more.\n", out_str(reply, "node"));
	membership_warn(reply);
	return CLI_OK;
}
