/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See reserve.h. Files that are written one after the other share a reserve, so it outlives the last for a moment. */
#include "reserve.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <linux/fs.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>
#include "../base/cleanup.h"
#include "../base/quota.h"
#include "files.h"

constexpr uint64_t SIZE = 2 * FILES_AHEAD; /* Another writer may get some of what we free. */
constexpr uint64_t SLACK = 256 << 10; /* for metadata, and for the file system's own rounding */
constexpr uint64_t PLENTY = 32 * SIZE;
constexpr uint64_t LINGER_NS = 100 * NSEC_PER_MSEC;

/* Whom the blocks of a file are charged to. */
struct account {
	dev_t dev;
	uid_t uid;
	gid_t gid;
	uint32_t project;
};

struct reserve {
	struct reserve *next;
	struct account account;
	int fd;
	uint64_t size;
	unsigned shares;
	uint64_t left_ns; /* when a share last ended */
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t share_ended = PTHREAD_COND_INITIALIZER;
static struct reserve *reserves;

static struct account account_of(int fd, const struct stat *st)
{
	struct fsxattr x = {};

	(void)ioctl(fd, FS_IOC_FSGETXATTR, &x);
	return (struct account){st->st_dev, st->st_uid, st->st_gid, x.fsx_projid};
}

static bool is_same(struct account a, struct account b)
{
	return a.dev == b.dev && a.uid == b.uid && a.gid == b.gid && a.project == b.project;
}

/* Returns a descriptor, or -1. Some file systems accept fallocate() without keeping the space. */
static int allocate_in(const char *dir, struct account account)
{
	_cleanup_close_ int fd = -1;
	struct stat st;

	if (stat(dir, &st) < 0 || st.st_dev != account.dev)
		return -1;
	fd = open(dir, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
	if (fd < 0 || fstat(fd, &st) < 0 || (!is_same(account_of(fd, &st), account) && quota_applies(fd)))
		return -1;
	if (fallocate(fd, 0, 0, SIZE) < 0 || fstat(fd, &st) < 0 || (uint64_t)st.st_blocks * DEV_BSIZE < SIZE)
		return -1;
	return take_fd(&fd);
}

/* The file's own directory comes last, because whoever watches it would get events. */
static int allocate_near(int file, struct account account)
{
	char link[40], path[PATH_MAX] = "";
	int fd = allocate_in("/var/tmp", account);

	if (fd < 0)
		fd = allocate_in("/tmp", account);
	(void)snprintf(link, sizeof(link), "/proc/self/fd/%d", file);
	if (fd < 0 && readlink(link, path, sizeof(path) - 1) > 0)
		fd = allocate_in(dirname(path), account);
	return fd;
}

/* This has a thread of its own, because freeing blocks may wait for the disk. */
static void *free_when_unused(void *arg)
{
	struct reserve *r = arg, **p = &reserves;

	(void)pthread_mutex_lock(&lock);
	while (r->shares || clock_mono_ns() < r->left_ns + LINGER_NS) {
		uint64_t ns = r->left_ns + LINGER_NS;
		const struct timespec until = {(time_t)(ns / NSEC_PER_SEC), (long)(ns % NSEC_PER_SEC)};

		if (r->shares)
			(void)pthread_cond_wait(&share_ended, &lock);
		else
			(void)pthread_cond_clockwait(&share_ended, &lock, CLOCK_MONOTONIC, &until);
	}
	while (*p != r)
		p = &(*p)->next;
	*p = r->next;
	(void)pthread_mutex_unlock(&lock);
	(void)close(r->fd);
	free(r);
	return nullptr;
}

static struct reserve *create(int file, struct account account)
{
	_cleanup_close_ int fd = quota_left(file) >= PLENTY ? allocate_near(file, account) : -1;
	struct reserve *r = fd >= 0 ? malloc(sizeof(*r)) : nullptr;
	pthread_t thread;

	if (!r)
		return nullptr;
	*r = (struct reserve){.account = account, .fd = fd, .size = SIZE, .shares = 1};
	if (pthread_create(&thread, nullptr, free_when_unused, r) != 0) {
		free(r);
		return nullptr;
	}
	(void)pthread_detach(thread);
	(void)take_fd(&fd);
	(void)pthread_mutex_lock(&lock);
	r->next = reserves;
	reserves = r;
	(void)pthread_mutex_unlock(&lock);
	return r;
}

static struct reserve *share(int file, const struct stat *st, bool may_create)
{
	struct account account = account_of(file, st);
	struct reserve *r;

	(void)pthread_mutex_lock(&lock);
	for (r = reserves; r && !(r->size == SIZE && is_same(r->account, account)); r = r->next)
		;
	if (r)
		r->shares++;
	(void)pthread_mutex_unlock(&lock);
	return r || !may_create ? r : create(file, account);
}

/* lseek() refuses an offset beyond the file system's largest file. Nothing uses the position. */
static bool may_grow_to(int fd, uint64_t size)
{
	struct rlimit limit;

	return getrlimit(RLIMIT_FSIZE, &limit) == 0 && size <= limit.rlim_cur && lseek(fd, (off_t)size, SEEK_SET) >= 0;
}

bool reserve_covers(struct reserve **own, int fd, uint64_t end, bool may_create)
{
	struct statfs fs;
	struct stat st;
	bool whole;

	if (fstatfs(fd, &fs) < 0 || (uint64_t)fs.f_bavail * (uint64_t)fs.f_bsize < PLENTY)
		return false;
	if (fstat(fd, &st) < 0 || !may_grow_to(fd, MAX(end, (uint64_t)st.st_size) + FILES_AHEAD))
		return false;
	if (!*own)
		*own = share(fd, &st, may_create);
	(void)pthread_mutex_lock(&lock);
	whole = *own && (*own)->size == SIZE;
	(void)pthread_mutex_unlock(&lock);
	return whole;
}

bool reserve_spend(struct reserve *r, uint64_t bytes)
{
	uint64_t had, keeps;
	struct stat st;

	if (!r)
		return false;
	(void)pthread_mutex_lock(&lock);
	had = r->size;
	keeps = r->size = had - MIN(had, bytes + SLACK);
	(void)pthread_mutex_unlock(&lock);
	/* If another thread has cut it shorter meanwhile, this only adds a hole, which takes no space. */
	return had && fstat(r->fd, &st) == 0 && ftruncate(r->fd, MIN(st.st_size, (off_t)keeps)) == 0;
}

bool reserve_leave(struct reserve **own, bool at_once)
{
	struct reserve *r = take_ptr(*own);
	bool frees;

	if (!r)
		return false;
	(void)pthread_mutex_lock(&lock);
	frees = at_once && r->shares == 1;
	if (frees)
		r->size = 0;
	(void)pthread_mutex_unlock(&lock);
	if (frees)
		(void)!ftruncate(r->fd, 0);
	(void)pthread_mutex_lock(&lock);
	r->shares--;
	r->left_ns = clock_mono_ns();
	(void)pthread_cond_broadcast(&share_ended);
	(void)pthread_mutex_unlock(&lock);
	return frees;
}
