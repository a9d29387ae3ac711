/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What init, join and node have in common. */
#ifndef GODWIT_CLI_MEMBERSHIP_H
#define GODWIT_CLI_MEMBERSHIP_H

#include <jansson.h>
#include "cli/core/cli.h"

/* The parameters of --name, --address and --port as far as they were given; owned by the caller. nullptr: -EINVAL in e.
 */
json_t *membership_params(struct cli *cx, struct err *e);
void membership_warn(const json_t *reply); /* its warnings, to stderr */
#define TOKEN_LINE_MAX 4096
/* Takes a token from an argument, which is wiped; for nullptr or "-", from standard input. -EINVAL with e. */
[[nodiscard]] int membership_token(char *argument, char buf[static TOKEN_LINE_MAX], struct err *e);
/* godwit node address, meet, forget and renew-key; exit codes */
int membership_address(struct cli *cx);
int membership_meet(struct cli *cx);
int membership_forget(struct cli *cx);
int membership_renew_key(struct cli *cx);

#endif
