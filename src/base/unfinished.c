/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See unfinished.h. A tracer may not read another user's fd directory, so each descriptor is copied to be examined. */
#include "unfinished.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "file.h"

#define LIST_NAME "godwit-unfinished"

static DIR *open_descriptors(pid_t pid)
{
	char path[40];

	(void)snprintf(path, sizeof(path), "/proc/%d/fdinfo", pid);
	return opendir(path);
}

/* Returns a copy of the process's next regular file, or -1 after the last. It skips the descriptor `except`. */
static int next_file(DIR *descriptors, pid_t pid, int except, struct stat *ret, char ret_path[static PATH_MAX])
{
	for (const struct dirent *e; descriptors && (e = readdir(descriptors));) {
		int number = (int)strtol(e->d_name, nullptr, 10);
		_cleanup_close_ int copy = e->d_name[0] == '.' || number == except ? -1 : proc_copy_fd(pid, number);
		char link[40];
		ssize_t n;

		if (copy < 0 || fstat(copy, ret) < 0 || !S_ISREG(ret->st_mode))
			continue;
		(void)snprintf(link, sizeof(link), "/proc/self/fd/%d", copy);
		n = readlink(link, ret_path, PATH_MAX - 1);
		ret_path[n > 0 ? n : 0] = '\0';
		return take_fd(&copy);
	}
	return -1;
}

/* Returns a copy of the owner's descriptor for that file, or for its list if `file` is nullptr; or -1.
 * The caller's own copy of the file does not count, as the caller may be the owner. */
static int find_held(pid_t owner, const struct stat *file, int own_copy)
{
	int except = owner == getpid() ? own_copy : -1;
	_cleanup_closedir_ DIR *descriptors = open_descriptors(owner);
	char path[PATH_MAX];
	struct stat st;

	for (int fd; (fd = next_file(descriptors, owner, except, &st, path)) >= 0; (void)close(fd))
		if (file ? st.st_dev == file->st_dev && st.st_ino == file->st_ino
			 : !strcmp(path, "/memfd:" LIST_NAME " (deleted)"))
			return fd;
	return -1;
}

int unfinished_list_new(void)
{
	_cleanup_close_ int fd = memfd_create(LIST_NAME, MFD_CLOEXEC);

	return fd < 0 || fcntl(fd, F_SETFL, O_APPEND) < 0 ? -errno : take_fd(&fd);
}

/* A file that is also open for reading, and not for appending, is a database or the like, whose program expects to be
 * killed. */
void unfinished_note(pid_t owner, pid_t pid)
{
	_cleanup_close_ int list = find_held(owner, nullptr, -1);
	_cleanup_closedir_ DIR *descriptors = list < 0 ? nullptr : open_descriptors(pid);
	struct unfinished_file file = {};
	struct stat st;

	for (int fd; (fd = next_file(descriptors, pid, -1, &st, file.path)) >= 0; (void)close(fd)) {
		int flags = fcntl(fd, F_GETFL);
		bool is_output = ((flags & O_ACCMODE) == O_WRONLY || (flags & O_RDWR && flags & O_APPEND)) &&
				 st.st_nlink;
		_cleanup_close_ int owners = is_output ? find_held(owner, &st, fd) : -1;

		file.is_appended = flags & O_APPEND;
		if (is_output && owners < 0)
			(void)!write(list, &file, sizeof(file));
	}
}
