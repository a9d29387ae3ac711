/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See removed.h. */
#include "removed.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "../base/cleanup.h"

#define PATH_SIZE 300

static const char *path_of(char buf[static PATH_SIZE], const char *run_dir)
{
	(void)snprintf(buf, PATH_SIZE, "%s/" REMOVED_FILE, run_dir);
	return buf;
}

uint64_t removed_mark(const char *run_dir)
{
	char path[PATH_SIZE];
	struct stat st;

	return stat(path_of(path, run_dir), &st) == 0 ? (uint64_t)st.st_size : 0;
}

bool removed_since(const char *run_dir, const char *node, uint64_t mark)
{
	char path[PATH_SIZE], line[100];
	_cleanup_fclose_ FILE *f = removed_mark(run_dir) > mark ? fopen(path_of(path, run_dir), "re") : nullptr;

	if (!f || fseeko(f, (off_t)mark, SEEK_SET) < 0)
		return false;
	while (fgets(line, sizeof(line), f)) {
		line[strcspn(line, "\n")] = '\0';
		if (!strcmp(line, node))
			return true;
	}
	return false;
}
