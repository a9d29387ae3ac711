/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See fresh.h. */
#include "fresh.h"

#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>

static const char between[] = " \t\n;&|<>()`'\"=,";

const char *named_next(struct named *n)
{
	for (;;) {
		size_t len, skip;

		if (!n->rest || !*n->rest) {
			if (!*n->argv)
				return nullptr;
			n->rest = *n->argv++;
		}
		n->rest += strspn(n->rest, between);
		len = strcspn(n->rest, between);
		n->option = *n->rest == '-';
		skip = n->option ? 2 : 0;
		if (len > skip && len - skip < sizeof(n->path)) {
			memcpy(n->path, n->rest + skip, len - skip);
			n->path[len - skip] = '\0';
			n->rest += len;
			return n->path;
		}
		n->rest += len;
	}
}

static bool ask(const char *path)
{
	struct statx x;

	return statx(AT_FDCWD, path, AT_SYMLINK_NOFOLLOW | AT_STATX_FORCE_SYNC, STATX_BASIC_STATS, &x) == 0;
}

/* The first `done` bytes are known to be fresh. */
static void ask_from(const char *path, size_t done)
{
	char part[PATH_MAX];
	size_t len = strlen(path), i;

	if (len >= sizeof(part))
		return;
	memcpy(part, path, len + 1);
	for (i = done + 1; i < len; i++) {
		if (part[i] != '/')
			continue;
		part[i] = '\0';
		if (!ask(part))
			return;
		part[i] = '/';
	}
	(void)ask(path);
}

void fresh_path(const char *path)
{
	(void)ask(".");
	ask_from(path, 0);
}

void fresh_command(char *const *argv)
{
	struct named n = {.argv = argv};
	char last[PATH_MAX] = "";
	const char *path, *slash;

	(void)ask(".");
	while ((path = named_next(&n))) {
		size_t dir;

		slash = strrchr(path, '/');
		dir = slash ? (size_t)(slash - path) : 0;
		/* Most words of a long command lie in the directory of the one before. */
		ask_from(path, dir && !strncmp(path, last, dir + 1) ? dir : 0);
		memcpy(last, path, dir + (slash != nullptr));
		last[dir + (slash != nullptr)] = '\0';
	}
}
