/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See settle.h. A note is a file of one line, which only its process's user may read: time, errno and sentence. */
#include "settle.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>
#include "file.h"
#include "sock.h"

#define NOTES "writes-lost"

bool settle_is_due(const char *run)
{
	char path[PATH_MAX];

	(void)snprintf(path, sizeof(path), "%s/" SETTLE_SOCKET, run);
	return access(path, F_OK) == 0;
}

int settle_begin(const char *run)
{
	char path[PATH_MAX];

	if (!settle_is_due(run))
		return -ENOENT;
	(void)snprintf(path, sizeof(path), "%s/" SETTLE_SOCKET, run);
	return sock_connect_unix(path, SOCK_SEQPACKET | SOCK_NONBLOCK, nullptr);
}

void settle_closes(const char *run)
{
	_cleanup_close_ int fd = settle_begin(run);

	if (fd >= 0)
		(void)!sock_wait(fd, POLLIN, clock_mono_ns() + SETTLE_NS);
}

uint64_t settle_now_ns(void)
{
	struct timespec t;

	(void)clock_gettime(CLOCK_BOOTTIME, &t);
	return (uint64_t)t.tv_sec * NSEC_PER_SEC + (uint64_t)t.tv_nsec;
}

static void note_path(const char *run, pid_t pid, enum settle_whose whose, char ret[static PATH_MAX])
{
	(void)snprintf(ret, PATH_MAX, "%s/" NOTES "/%d.%s", run, pid, whose == SETTLE_OWN ? "own" : "below");
}

int settle_note_loss(const char *run, pid_t pid, enum settle_whose whose, uid_t uid, const struct err *loss)
{
	char path[PATH_MAX], draft[PATH_MAX];
	_cleanup_close_ int fd = -1;

	(void)snprintf(path, sizeof(path), "%s/" NOTES, run);
	if ((mkdir(path, 0700) < 0 && errno != EEXIST) || chmod(path, 0711) < 0)
		return -errno;
	(void)snprintf(draft, sizeof(draft), "%s/" NOTES "/new", run);
	(void)unlink(draft);
	fd = open(draft, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0400);
	note_path(run, pid, whose, path);
	if (fd < 0 || dprintf(fd, "%" PRIu64 " %d %s", settle_now_ns(), -loss->code, loss->text) < 0 ||
	    fchown(fd, uid, (gid_t)-1) < 0 || rename(draft, path) < 0)
		return -errno;
	return 0;
}

void settle_forget_ended(const char *run)
{
	_cleanup_closedir_ DIR *d = nullptr;
	const struct dirent *entry;
	char path[PATH_MAX];

	(void)snprintf(path, sizeof(path), "%s/" NOTES, run);
	d = opendir(path);
	while (d && (entry = readdir(d))) {
		pid_t pid = (pid_t)strtol(entry->d_name, nullptr, 10);

		if (pid > 0 && kill(pid, 0) < 0 && errno == ESRCH)
			(void)unlinkat(dirfd(d), entry->d_name, 0);
	}
}

int settle_find_loss(const char *run, pid_t pid, enum settle_whose whose, uint64_t since_ns, struct err *e)
{
	char path[PATH_MAX], text[ERR_TEXT_MAX + 64], *rest;
	long error;

	note_path(run, pid, whose, path);
	if (file_read_small(path, text, sizeof(text)) <= 0 || strtoull(text, &rest, 10) < since_ns)
		return 0;
	error = strtol(rest, &rest, 10);
	return err_set(e, error > 0 && error < 4096 ? (int)-error : -EIO, "%s", rest + (*rest == ' '));
}
