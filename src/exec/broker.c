/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See broker.h. */
#include "broker.h"

#include <stdio.h>
#include <sys/stat.h>
#include "base/file.h"
#include "../base/file.h"

bool exec_is_broker(pid_t pid)
{
	char program[512];
	struct stat its, ours;

	return stat(proc_path(pid, "exe"), &its) == 0 &&
	       file_find_program("godwit-execd", program, sizeof(program)) == 0 && stat(program, &ours) == 0 &&
	       its.st_dev == ours.st_dev && its.st_ino == ours.st_ino;
}
