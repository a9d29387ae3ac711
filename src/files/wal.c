/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See wal.h. */
#include "wal.h"

#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>
#include "../base/cleanup.h"

struct wal_claim {
	struct wal_claim *next;
	dev_t dev;
	ino_t ino;
	int fd; /* a description of its own, which has the lock */
	unsigned users;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct wal_claim *claims;

bool wal_is_index(const char *path)
{
	char log[PATH_MAX + 1];

	if (!wal_is_index_name(path))
		return false;
	(void)snprintf(log, sizeof(log), "%.*swal", (int)(strlen(path) - strlen("shm")), path);
	return access(log, F_OK) == 0;
}

static struct wal_claim *claim_new(struct wal_claim **list, int fd, const struct stat *st)
{
	struct flock all = {.l_type = F_WRLCK, .l_whence = SEEK_SET, .l_len = (off_t)WAL_SHIFT};
	_cleanup_close_ int own = -1;
	struct wal_claim *c;
	char path[40];

	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
	own = open(path, O_RDWR | O_NONBLOCK | O_CLOEXEC);
	c = own < 0 || fcntl(own, F_OFD_SETLK, &all) < 0 ? nullptr : malloc(sizeof(*c));
	if (!c)
		return nullptr;
	*c = (struct wal_claim){.next = *list, .dev = st->st_dev, .ino = st->st_ino, .fd = take_fd(&own), .users = 1};
	*list = c;
	return c;
}

struct wal_claim *wal_claim(int fd)
{
	struct wal_claim *c;
	struct stat st;

	if (fstat(fd, &st) < 0)
		return nullptr;
	(void)pthread_mutex_lock(&lock);
	for (c = claims; c && (c->dev != st.st_dev || c->ino != st.st_ino); c = c->next)
		;
	if (c)
		c->users++;
	else
		c = claim_new(&claims, fd, &st);
	(void)pthread_mutex_unlock(&lock);
	return c;
}

void wal_release(struct wal_claim *c)
{
	struct wal_claim **list = &claims;

	if (!c)
		return;
	(void)pthread_mutex_lock(&lock);
	if (!--c->users) {
		while (*list != c)
			list = &(*list)->next;
		*list = c->next;
		(void)close(c->fd);
		free(c);
	}
	(void)pthread_mutex_unlock(&lock);
}
