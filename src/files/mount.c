/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See mount.h. */
#include "mount.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/fuse.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>
#include "../base/file.h"

#define IN_A_ROW 64 /* requests; then the links have their turn */

static const struct mount *serving;
static thread_local bool answers_init;

static ssize_t read_request(int fd, void *to, size_t size, void *arg)
{
	ssize_t n = read(fd, to, size);

	answers_init = n > 0 && ((const struct fuse_in_header *)to)->opcode == FUSE_INIT;
	return n;
}

/* libfuse 3.14 does not pass FUSE_CAP_PARALLEL_DIROPS on, so a lookup would wait for any other in its directory. */
static ssize_t write_answer(int fd, struct iovec *parts, int n, void *arg)
{
	if (answers_init && n == 2 && parts[1].iov_len == sizeof(struct fuse_init_out))
		((struct fuse_init_out *)parts[1].iov_base)->flags |= FUSE_PARALLEL_DIROPS;
	answers_init = false;
	return writev(fd, parts, n);
}

const struct mount *mount_of_request(void)
{
	return serving;
}

void mount_serve(struct mount *m, int most)
{
	serving = m;
	for (int i = 0; i < most && fuse_session_receive_buf(m->session, &m->request) > 0; i++)
		fuse_session_process_buf(m->session, &m->request);
}

static void event(void *arg, int fd, uint32_t events)
{
	struct mount *m = arg;

	mount_serve(m, IN_A_ROW);
	if (m->awake)
		awake_stay(m->loop);
	if (fuse_session_exited(m->session)) /* somebody has unmounted it */
		loop_stop(m->loop, 0);
}

/* A mount without its server cannot even be looked at. */
static void unmount_dead(const char *dir)
{
	struct stat st;

	while (stat(dir, &st) < 0 && errno == ENOTCONN && umount2(dir, MNT_DETACH) == 0)
		;
}

bool mount_would_hide(const char *dir)
{
	_cleanup_closedir_ DIR *d = nullptr;
	const struct dirent *entry;

	unmount_dead(dir);
	d = opendir(dir);
	while (d && (entry = readdir(d)))
		if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
			return true;
	return false;
}

int mount_open(struct mount *m, struct loop *loop, const char *dir, const char *node,
	       const struct fuse_lowlevel_ops *ops, void *arg, struct err *e)
{
	static const struct fuse_custom_io io = {.read = read_request, .writev = write_answer};
	char name[] = "godwit-files", option[] = "-o", options[128] = "allow_other,fsname=godwit,subtype=godwit";
	char *argv[] = {name, option, options, nullptr};
	struct fuse_args args = FUSE_ARGS_INIT(3, argv);
	int fd, r;

	*m = (struct mount){.loop = loop, .arg = arg};
	if (node) /* The colon tells df that it is remote. */
		(void)snprintf(options, sizeof(options), "allow_other,fsname=%s:,subtype=godwit-fs", node);
	if (access("/dev/fuse", F_OK) < 0)
		return err_set(e, -ENODEV, "this kernel or container has no /dev/fuse");
	unmount_dead(dir);
	r = file_mkdir_p(dir, 0755);
	if (r < 0)
		return err_set(e, r, "the directory %s cannot be made: %s", dir, strerror(-r));
	m->session = fuse_session_new(&args, ops, sizeof(*ops), arg);
	fuse_opt_free_args(&args);
	if (!m->session)
		return err_set(e, -ENOMEM, "libfuse does not begin");
	if (fuse_session_mount(m->session, dir) < 0) {
		fuse_session_destroy(take_ptr(m->session));
		return err_set(e, -EPERM, "%s cannot be mounted", dir);
	}
	fd = fuse_session_fd(m->session);
	(void)mount(nullptr, dir, nullptr, MS_SHARED,
		    nullptr); /* Mounts below it have to reach other mount namespaces. */
	m->dir = strdup(dir);
	if (m->dir && fuse_session_custom_io(m->session, &io, fd) == 0 &&
	    fcntl(fd, F_SETFL, fcntl(fd, F_GETFL) | O_NONBLOCK) == 0)
		m->watch = loop_add_fd(loop, fd, EPOLLIN, event, m);
	if (m->watch)
		return 0;
	mount_close(m);
	return err_set(e, -ENOMEM, "out of memory");
}

/* The kernel takes the smaller of this setting, 128 KiB at first, and what init() answers. */
int mount_allow_readahead(const char *dir, unsigned bytes)
{
	char path[64], kib[16];
	struct statx st;

	if (statx(AT_FDCWD, dir, AT_STATX_DONT_SYNC, 0, &st) < 0) /* stat() would wait for our own answer */
		return -errno;
	(void)snprintf(path, sizeof(path), "/sys/class/bdi/%u:%u/read_ahead_kb", st.stx_dev_major, st.stx_dev_minor);
	(void)snprintf(kib, sizeof(kib), "%u", bytes >> 10);
	return file_write(path, kib, strlen(kib));
}

void mount_close(struct mount *m)
{
	if (!m->session)
		return;
	loop_remove(take_ptr(m->watch));
	fuse_session_unmount(m->session);
	fuse_session_destroy(take_ptr(m->session));
	free(take_ptr(m->request.mem));
	free(take_ptr(m->dir));
}
