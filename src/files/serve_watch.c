/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The system files about which the other node keeps answers (recall.h). Each check looks at all of them again. That
 * takes no privilege and none of the user's inotify instances, and it also finds new mounts.
 * Promise: the generation changes at the first check after a watched path has changed. Must not: watch what the user
 * can change, as a command has to see its own changes at once.
 */
#include "serving.h"

#include <errno.h>
#include <fcntl.h>
#include <search.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>
#include "../base/file.h"

constexpr size_t WATCHED_MAX = 32768;
constexpr uint64_t ABSENT = 2; /* These are states of a path. That of a file is odd. */
constexpr uint64_t UNSTEADY = 0;

struct watched {
	const char *path;
	uint64_t state;
};

static struct {
	pthread_mutex_t lock;
	void *paths; /* tsearch(3) */
	size_t n;
	bool changed;
	uint64_t generation;
} all = {.lock = PTHREAD_MUTEX_INITIALIZER};

static int compare_paths(const void *a, const void *b)
{
	return strcmp(((const struct watched *)a)->path, ((const struct watched *)b)->path);
}

/* Any change of content, owner, mode or ACL gives a file another ctime, unless the last one was in the same tick. */
static uint64_t state_of(const char *path)
{
	struct stat st;
	uint64_t ctime_ns;

	if (lstat(path, &st) < 0)
		return errno == ENOENT ? ABSENT : UNSTEADY;
	ctime_ns = (uint64_t)files_ns(st.st_ctim.tv_sec, st.st_ctim.tv_nsec);
	if (clock_real_ns() <= ctime_ns + SETTLED_NS)
		return UNSTEADY;
	return files_identity(files_identity(st.st_dev, st.st_ino), ctime_ns);
}

/* A file server that does not answer would hold up each check, and so each command. */
static bool is_local(const char *path)
{
	struct statfs fs, root;

	return statfs(path, &fs) == 0 && (file_system_type_is_plain((uint32_t)fs.f_type) ||
					  (statfs("/", &root) == 0 && fs.f_type == root.f_type));
}

/* Returns true if the user can change neither the file nor any directory above it. */
static bool is_protected(const char *path)
{
	char part[PATH_MAX + 1] = "/";
	size_t n = 1;

	for (dev_t dev = 0;;) {
		struct stat st;

		if (lstat(part, &st) < 0)
			return errno == ENOENT;
		if (S_ISLNK(st.st_mode))
			return !path[n];
		if (st.st_uid == geteuid() || access(part, W_OK) == 0 || (st.st_dev != dev && !is_local(part)))
			return false;
		if (!path[n])
			return true;
		dev = st.st_dev;
		n += 1 + strcspn(path + n + 1, "/");
		*(char *)mempcpy(part, path, n) = '\0';
	}
}

static bool add(const char *path, uint64_t state)
{
	struct watched *const *known = tfind(&(struct watched){.path = path}, &all.paths, compare_paths);
	struct watched *w;

	if (known) {
		all.changed |= (*known)->state != state;
		return true;
	}
	all.changed |= all.n == WATCHED_MAX; /* The next check makes room. */
	w = all.n < WATCHED_MAX ? malloc(sizeof(*w) + strlen(path) + 1) : nullptr;
	if (!w)
		return false;
	*w = (struct watched){.path = strcpy((char *)(w + 1), path), .state = state};
	if (!tsearch(w, &all.paths, compare_paths)) {
		free(w);
		return false;
	}
	all.n++;
	return true;
}

uint64_t serving_watch(const char *path)
{
	uint64_t state = files_is_system_path(path) && is_protected(path) ? state_of(path) : UNSTEADY;

	if (state == UNSTEADY)
		return 0;
	(void)pthread_mutex_lock(&all.lock);
	if (!add(path, state))
		state = 0;
	(void)pthread_mutex_unlock(&all.lock);
	return state;
}

bool serving_is_unchanged(const char *path, uint64_t state)
{
	return state_of(path) == state;
}

static void check_one(const void *node, VISIT visit, int depth)
{
	const struct watched *w = *(struct watched *const *)node;

	if (!all.changed && (visit == postorder || visit == leaf))
		all.changed = state_of(w->path) != w->state;
}

int serve_check(struct scratch *s, struct asked *q)
{
	(void)pthread_mutex_lock(&all.lock);
	twalk(all.paths, check_one);
	if (all.changed) {
		tdestroy(take_ptr(all.paths), free);
		all.n = 0;
		all.changed = false;
		all.generation++;
	}
	q->a->value = all.generation;
	(void)pthread_mutex_unlock(&all.lock);
	return 0;
}
