/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Which files are those of this node's own /mfs, by whatever path they are reached. They are not served: a path that
 * leads on to a third node, or back, would get there with rights that its caller need not have.
 */
#include "serving.h"

#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

static struct {
	pthread_mutex_t lock;
	char state[300]; /* the cluster's state is of the same type, and leads nowhere */
	FILE *mounts; /* tells when they change: proc_pid_mountinfo(5) */
	bool known;
	uint64_t *devices;
	size_t n;
} trees = {.lock = PTHREAD_MUTEX_INITIALIZER};

void serving_find_trees(const char *run)
{
	(void)snprintf(trees.state, sizeof(trees.state), "%s/cluster", run);
}

static bool add_device(uint64_t dev)
{
	uint64_t *more = reallocarray(trees.devices, trees.n + 1, sizeof(*more));

	if (!more)
		return false;
	trees.devices = more;
	more[trees.n++] = dev;
	return true;
}

static bool read_mounts(void)
{
	_cleanup_free_ char *line = nullptr;
	struct statx state = {0};
	unsigned major, minor;
	size_t cap = 0;

	(void)statx(AT_FDCWD, trees.state, AT_STATX_DONT_SYNC, 0, &state);
	trees.n = 0;
	rewind(trees.mounts);
	while (getline(&line, &cap, trees.mounts) > 0)
		if (strstr(line, " - fuse.godwit") && sscanf(line, "%*u %*u %u:%u", &major, &minor) == 2 &&
		    minor != state.stx_dev_minor && !add_device(makedev(major, minor)))
			return false;
	return feof(trees.mounts);
}

/* In doubt it is. */
bool serving_is_tree(uint64_t dev)
{
	bool is;

	if (major(dev)) /* a disk */
		return false;
	(void)pthread_mutex_lock(&trees.lock);
	if (!trees.mounts)
		trees.mounts = fopen("/proc/self/mountinfo", "re");
	if (trees.mounts &&
	    (poll(&(struct pollfd){.fd = fileno(trees.mounts), .events = POLLPRI}, 1, 0) != 0 || !trees.known))
		trees.known = read_mounts();
	is = !trees.known;
	for (size_t i = 0; i < trees.n; i++)
		is |= trees.devices[i] == dev;
	(void)pthread_mutex_unlock(&trees.lock);
	return is;
}
