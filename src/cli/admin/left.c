/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tells those whose processes have not come home in time, on the terminals of these processes.
 * Promise: waits for nobody. Must not: write to anything but a terminal.
 */
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>
#include "base/file.h"
#include "cli/core/cli.h"
#include "cli/core/client.h"
#include "cli/core/out.h"

/* What a process has as its standard error is its user's to choose: looked at before anything is written. */
static void tell(long long pid, const char *text)
{
	_cleanup_close_ int fd = -1;

	fd = open(proc_path(pid, "fd/2"), O_WRONLY | O_NOCTTY | O_NONBLOCK | O_CLOEXEC);
	if (fd >= 0 && isatty(fd))
		(void)!write(fd, text, strlen(text));
}

void cli_tell_left(const char *at, const char *what)
{
	_cleanup_json_ json_t *reply = nullptr;
	struct err e = {0};
	const json_t *one;
	char text[400];
	size_t i;

	if (client_ask(at, "Processes", nullptr, 5, &reply, &e) < 0)
		return;
	json_array_foreach(json_object_get(reply, "processes"), i, one)
	{
		_cleanup_free_ char *comm = out_safe(out_str(one, "comm")), *node = out_safe(out_str(one, "node"));
		long long pid = (long long)out_num(one, "pid");

		if (!strcmp(out_str(one, "home"), out_str(one, "node")) ||
		    strcmp(out_str(one, "home"), out_str(reply, "node")) != 0)
			continue;
		(void)snprintf(text, sizeof(text),
			       "\r\ngodwit: %s, but %s (process %lld) has not come home from %s.\r\n", what, comm, pid,
			       node);
		tell(pid, text);
	}
}
