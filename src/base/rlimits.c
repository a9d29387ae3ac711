/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See rlimits.h. /proc/PID/limits has a heading, and then a line for each limit in the order of their numbers:
 * proc_pid_limits() in fs/proc/base.c. */
#include "rlimits.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "file.h"

#define NAME_COLUMNS 26

static rlim_t value_of(const char *word)
{
	return *word >= '0' && *word <= '9' ? strtoull(word, nullptr, 10) : RLIM_INFINITY;
}

int rlimits_read(pid_t pid, struct rlimit ret[static RLIM_NLIMITS])
{
	char text[4096], soft[24], hard[24];
	const char *line = text;
	ssize_t n;

	for (int i = 0; i < RLIM_NLIMITS; i++)
		ret[i] = (struct rlimit){RLIM_INFINITY, RLIM_INFINITY};
	n = file_read_small(proc_path(pid, "limits"), text, sizeof(text));
	if (n <= 0)
		return n < 0 ? (int)n : -ESRCH;
	for (int i = 0; i < RLIM_NLIMITS && (line = strchr(line, '\n')) && strlen(++line) > NAME_COLUMNS; i++) {
		if (sscanf(line + NAME_COLUMNS, "%23s %23s", soft, hard) == 2)
			ret[i] = (struct rlimit){value_of(soft), value_of(hard)};
	}
	return 0;
}

/* A program or a socket that collects cores gets them whatever the limit is: core(5), and fs/coredump.c. */
bool rlimits_allow_core(pid_t pid)
{
	struct rlimit limits[RLIM_NLIMITS];
	char pattern[2];

	return rlimits_read(pid, limits) < 0 || limits[RLIMIT_CORE].rlim_cur ||
	       file_read_small("/proc/sys/kernel/core_pattern", pattern, sizeof(pattern)) < 0 || pattern[0] == '|' ||
	       pattern[0] == '@';
}
