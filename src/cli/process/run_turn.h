/* SPDX-License-Identifier: GPL-2.0-or-later */
/* godwit run: registers this process, and waits until its program may begin. */
#ifndef GODWIT_CLI_RUN_TURN_H
#define GODWIT_CLI_RUN_TURN_H

#include <jansson.h>
#include "cli/core/cli.h"

/* Adds the parameters of Register that --memory, --queue, --cpus and --now stand for. -EINVAL with e. */
[[nodiscard]] int run_turn_params(const struct cli *cx, json_t *params, struct err *e);
/* *ret: the last reply. -ECANCELED: the program must not begin. After any other error there is no daemon to ask, or it
 * has refused. */
[[nodiscard]] int run_turn_await(const struct cli *cx, json_t *params, json_t **ret, struct err *e);

#endif
