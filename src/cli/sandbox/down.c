/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * godwit sandbox down. Promise: works from the name alone, whatever state the sandbox is in, and ends with a look at
 * what is left. Must not: touch anything that is not named after the sandbox.
 */
#include <errno.h>
#include <ftw.h>
#include <string.h>
#include <unistd.h>
#include "base/clock.h"
#include "sandbox/cgroup.h"
#include "cli/core/cli.h"
#include "sandbox/sandbox.h"

int verb_sandbox_down(struct cli *cx)
{
	_cleanup_(sandbox_release) struct sandbox s = {.lock = -1};
	struct err e = {0};
	bool was_there;
	int r = sandbox_named(&s, cli_value(cx, "name"), &e);

	if (r == 0)
		r = sandbox_need_root(&e);
	if (r < 0)
		return cli_fail(&e);
	was_there = access(s.dir, F_OK) == 0;
	/* made if it is not there: somebody may have removed the directory, but not what it stands for */
	r = sandbox_lock(&s, true, &e);
	if (r == 0)
		r = sandbox_destroy(&s, &e);
	if (r < 0)
		return cli_fail(&e);
	(void)fprintf(stderr, was_there ? "nothing is left of the sandbox \"%s\"\n" : "there is no sandbox \"%s\"\n",
		      s.name);
	return CLI_OK;
}
