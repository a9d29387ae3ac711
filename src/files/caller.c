/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See caller.h. A deadly signal makes SIGKILL pending for each thread; one that has taken it has it as its status. */
#include "caller.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include "base/file.h"
#include "../base/file.h"

#define PF_EXITING 4

enum { FIELD_FLAGS = 9, FIELD_PENDING = 31, FIELD_STATUS = 52 }; /* proc_pid_stat(5) */

/* text: from the end of the second field on. */
static unsigned long long field(const char *text, int number)
{
	for (int i = 2; text && i < number; i++)
		text = strchr(text + 1, ' ');
	return text ? strtoull(text, nullptr, 10) : 0;
}

bool caller_is_killed(pid_t thread)
{
	char text[1200];
	const char *rest;

	rest = file_read_small(proc_path(thread, "task/%d/stat", thread), text, sizeof(text)) > 0 ? strrchr(text, ')')
												  : nullptr;
	if (field(rest, FIELD_FLAGS) & PF_EXITING)
		return WIFSIGNALED((int)field(rest, FIELD_STATUS));
	return field(rest, FIELD_PENDING) & 1U << (SIGKILL - 1);
}
