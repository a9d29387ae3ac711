/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See descriptors.h. A signalfd is ready only for the process that polls it, and a set forgets the event of one that
 * was not. A poll of /proc/PID/mounts takes its event. inotify would tell of writes that are still on the link.
 * Promise: nothing here asks a file server. Must not: keep anything open.
 */
#include "descriptors.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/kcmp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/file.h"

static const struct {
	const char *begins;
	enum descriptor_kind kind;
} links[] = {
    {"pipe:[", DESCRIPTOR_PIPE},
    {"socket:[", DESCRIPTOR_SOCKET},
    {"anon_inode:[eventpoll]", DESCRIPTOR_SET},
    {"anon_inode:[eventfd]", DESCRIPTOR_PLAIN},
    {"anon_inode:[timerfd]", DESCRIPTOR_PLAIN},
    {"anon_inode:[pidfd]", DESCRIPTOR_PLAIN},
    {"/dev/pts/", DESCRIPTOR_PLAIN},
};

/* The mode of a link tells how its descriptor is open: proc_pid_fd(5). */
int descriptor_at(int dir, const char *name, struct descriptor *ret)
{
	char link[40] = "";
	struct stat st;

	*ret = (struct descriptor){.fd = (int)strtol(name, nullptr, 10), .access = S_IRUSR | S_IWUSR};
	if (readlinkat(dir, name, link, sizeof(link) - 1) < 0)
		return -errno;
	for (size_t i = 0; !ret->kind && i < ARRAY_SIZE(links); i++)
		ret->kind = strncmp(link, links[i].begins, strlen(links[i].begins)) ? DESCRIPTOR_OTHER : links[i].kind;
	if (ret->kind == DESCRIPTOR_PIPE || ret->kind == DESCRIPTOR_SOCKET)
		ret->ino = strtoull(strchr(link, '[') + 1, nullptr, 10);
	if (ret->kind == DESCRIPTOR_PIPE && fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) == 0)
		ret->access &= st.st_mode;
	return 0;
}

struct descriptor descriptor_of(pid_t pid, int fd)
{
	struct descriptor x;

	if (descriptor_at(AT_FDCWD, proc_path(pid, "fd/%d", fd), &x) == 0 && !x.kind &&
	    proc_fd_type(pid, fd) == S_IFIFO)
		x.kind = DESCRIPTOR_PLAIN;
	x.fd = fd;
	return x;
}

/* Returns the array with room for one more than n; nullptr: out of memory. */
static void *grown(void *v, size_t n, size_t size)
{
	return n & (n - 1) ? v : reallocarray(v, n ? 2 * n : 1, size);
}

static int read_set(pid_t pid, int set, struct descriptors *to)
{
	_cleanup_fclose_ FILE *info = fopen(proc_path(pid, "fdinfo/%d", set), "re");
	char line[200];

	while (info && fgets(line, sizeof(line), info)) {
		struct set_entry x = {.entry.set = set}, *v;
		uint64_t ino;

		if (sscanf(line, "tfd: %" SCNd32 " events: %" SCNx32 " data: %" SCNx64 " pos:%*d ino:%" SCNx64,
			   &x.entry.fd, &x.entry.events, &x.entry.data, &ino) != 4)
			continue;
		v = grown(to->entries, to->entries_n, sizeof(x));
		if (!v)
			return -ENOMEM;
		x.ino = ino;
		to->entries = v;
		v[to->entries_n++] = x;
	}
	return !info || ferror(info) ? -EIO : 0;
}

/* An entry outlives its descriptor for as long as another one has the file. */
static bool is_of_descriptor(pid_t pid, const struct channel_entry *x)
{
	struct kcmp_epoll_slot slot = {.efd = (uint32_t)x->set, .tfd = (uint32_t)x->fd};

	if (syscall(SYS_kcmp, pid, pid, KCMP_EPOLL_TFD, (unsigned long)x->fd, &slot) != 0)
		return false;
	slot.toff = 1;
	return syscall(SYS_kcmp, pid, pid, KCMP_EPOLL_TFD, (unsigned long)x->fd, &slot) < 0;
}

bool descriptor_set_is_plain(pid_t pid, int set)
{
	_cleanup_(descriptors_release) struct descriptors all = {0};
	bool plain = read_set(pid, set, &all) == 0;

	for (size_t i = 0; plain && i < all.entries_n; i++) {
		const struct set_entry *x = &all.entries[i];
		struct descriptor of = descriptor_of(pid, x->entry.fd);

		plain = of.ino ? of.ino == x->ino : of.kind == DESCRIPTOR_PLAIN && is_of_descriptor(pid, &x->entry);
	}
	return plain;
}

int descriptors_read(pid_t pid, struct descriptors *ret)
{
	_cleanup_closedir_ DIR *dir = nullptr;
	const struct dirent *e;
	int r = 0;

	dir = opendir(proc_path(pid, "fd"));
	if (!dir)
		return -errno;
	while (r == 0 && (e = readdir(dir))) {
		struct descriptor x, *v;

		if (e->d_name[0] == '.' || descriptor_at(dirfd(dir), e->d_name, &x) < 0 || x.kind < DESCRIPTOR_PIPE)
			continue;
		v = grown(ret->v, ret->n, sizeof(x));
		if (!v)
			return -ENOMEM;
		ret->v = v;
		v[ret->n++] = x;
		r = x.kind == DESCRIPTOR_SET ? read_set(pid, x.fd, ret) : 0;
	}
	return r;
}

void descriptors_release(struct descriptors *all)
{
	free(all->v);
	free(all->entries);
	*all = (struct descriptors){0};
}
