/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See broker.h. */
#include "broker.h"

#include <stdio.h>
#include <sys/stat.h>
#include "../base/file.h"

bool exec_is_broker(pid_t pid)
{
	char link[64], program[512];
	struct stat its, ours;

	(void)snprintf(link, sizeof(link), "/proc/%d/exe", pid);
	return stat(link, &its) == 0 && file_find_program("godwit-execd", program, sizeof(program)) == 0 &&
	       stat(program, &ours) == 0 && its.st_dev == ours.st_dev && its.st_ino == ours.st_ino;
}
