/* SPDX-License-Identifier: GPL-2.0-or-later */
/* godwit enrol: becomes enrol.sh, which is installed as godwit-enrol. */
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include "base/file.h"
#include "cli/core/cli.h"

int verb_enrol(struct cli *cx)
{
	_cleanup_free_ char **argv = calloc((size_t)cx->argc + 4, sizeof(*argv));
	_cleanup_free_ char *self = realpath("/proc/self/exe", nullptr);
	char script[PATH_MAX];
	struct err e = {0};

	if (cx->at)
		(void)err_set(&e, -EINVAL, "enrol: it enrols into this machine's cluster, so it takes no --at");
	else if (!argv || !self || file_find_program("godwit-enrol", script, sizeof(script)) < 0)
		(void)err_set(&e, -EIO, "godwit-enrol is not installed");
	if (e.code || !argv)
		return cli_fail(&e);
	argv[0] = script;
	argv[1] = self;
	argv[2] = (char *)(cli_given(cx, "package") ? cli_value(cx, "package") : "");
	memcpy(argv + 3, cx->argv, (size_t)cx->argc * sizeof(*argv));
	(void)cli_exec(argv);
	return CLI_FAILED;
}
