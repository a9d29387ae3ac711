/* SPDX-License-Identifier: GPL-2.0-or-later */
/* godwit metrics: the daemon's figures as Prometheus reads them. Must not: add any. */
#include "cli/core/cli.h"
#include "cli/core/client.h"
#include "cli/core/out.h"

int verb_metrics(struct cli *cx)
{
	_cleanup_json_ json_t *reply = nullptr;
	struct err e = {0};

	if (client_ask(cx->at, "Metrics", nullptr, 5, &reply, &e) < 0)
		return cli_fail(&e);
	(void)fputs(out_str(reply, "text"), stdout);
	return CLI_OK;
}
