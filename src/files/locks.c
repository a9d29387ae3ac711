/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See locks.h. */
#include "locks.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "../base/cleanup.h"
#include "../base/file.h"

#define FDINFO_MAX (16U << 20)

struct locker {
	struct locker *next;
	uint64_t owner;
	dev_t dev;
	ino_t ino;
	int fd;
	int through; /* the open file that fd was made from */
	bool borrowed; /* fd is a duplicate of that */
	bool writes;
};

static void drop(struct locker **p)
{
	struct locker *k = *p;

	*p = k->next;
	if (k->borrowed)
		(void)fcntl(k->fd, F_OFD_SETLK, &(struct flock){.l_type = F_UNLCK});
	(void)close(k->fd);
	free(k);
}

static struct locker **find(struct locker **p, uint64_t owner, const struct stat *st)
{
	while (*p && ((*p)->owner != owner || (*p)->dev != st->st_dev || (*p)->ino != st->st_ino))
		p = &(*p)->next;
	return p;
}

/* A description for k. The file's mode may forbid by now what it was opened for: then one owner can borrow its own. */
static int open_own(struct locker *k, const struct locker *others)
{
	char path[40];

	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d", k->through);
	k->fd = open(path, (k->writes ? O_RDWR : O_RDONLY) | O_NONBLOCK | O_CLOEXEC);
	if (k->fd < 0 && k->writes) /* it was opened for writing alone */
		k->fd = open(path, O_WRONLY | O_NONBLOCK | O_CLOEXEC);
	if (k->fd >= 0 || errno != EACCES)
		return k->fd < 0 ? -errno : 0;
	for (; others; others = others->next)
		if (others->borrowed && others->through == k->through)
			return -ENOLCK;
	k->borrowed = true;
	k->fd = fcntl(k->through, F_DUPFD_CLOEXEC, 0);
	return k->fd < 0 ? -errno : 0;
}

/* The kernel lists them in fdinfo: "lock: 1: OFDLCK ADVISORY READ -1 DEVICE:INODE FIRST LAST", where LAST may be EOF.
 */
static int list_locks(int fd, char **ret)
{
	char path[40];
	size_t len;

	(void)snprintf(path, sizeof(path), "/proc/self/fdinfo/%d", fd);
	return file_read_all(path, FDINFO_MAX, ret, &len);
}

bool locks_remain(int fd)
{
	_cleanup_free_ char *text = nullptr;

	return list_locks(fd, &text) < 0 || strstr(text, "OFDLCK");
}

static int copy_read_locks(int from, int to)
{
	_cleanup_free_ char *text = nullptr;
	long long first, last;
	int r = list_locks(from, &text);

	for (const char *p = text; r == 0 && (p = strstr(p, "OFDLCK")); p++) {
		int n = sscanf(p, "OFDLCK ADVISORY READ %*s %*s %lld %lld", &first, &last);
		struct flock l = {
		    .l_type = F_RDLCK, .l_start = n > 0 ? first : 0, .l_len = n > 1 ? last - first + 1 : 0};

		r = n < 1 ? -ENOLCK : fcntl(to, F_OFD_SETLK, &l) < 0 ? -errno : 0;
	}
	return r;
}

int locks_of(struct locker **list, uint64_t owner, int fd)
{
	bool writes = (fcntl(fd, F_GETFL) & O_ACCMODE) != O_RDONLY;
	struct locker **p, *k;
	struct stat st;
	int r;

	if (fstat(fd, &st) < 0)
		return -errno;
	p = find(list, owner, &st);
	if (*p && ((*p)->writes || !writes))
		return (*p)->fd;
	k = malloc(sizeof(*k));
	if (!k)
		return -ENOMEM;
	*k = (struct locker){.owner = owner, .dev = st.st_dev, .ino = st.st_ino, .through = fd, .writes = writes};
	r = open_own(k, *list);
	if (r < 0) {
		free(k);
		return r;
	}
	r = *p ? copy_read_locks((*p)->fd, k->fd) : 0; /* so far he could only lock for reading */
	if (r < 0) {
		drop(&k);
		return r;
	}
	if (*p)
		drop(p);
	k->next = *list;
	*list = k;
	return k->fd;
}

void locks_end_owner(struct locker **list, uint64_t owner, int fd)
{
	struct stat st;
	struct locker **p = *list && fstat(fd, &st) == 0 ? find(list, owner, &st) : nullptr;

	if (p && *p)
		drop(p);
}

void locks_end_file(struct locker **list, int fd)
{
	while (*list) {
		if ((*list)->through == fd)
			drop(list);
		else
			list = &(*list)->next;
	}
}
