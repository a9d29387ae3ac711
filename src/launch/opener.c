/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * godwit-opener: opens direct files on a host for one agent, which is at descriptor 0 (wire/direct.h).
 * Promise: it is the user, with the groups that the user has on this node, before it reads a request. It gives only the
 * regular file that home has open, or a new one without a name. Must not: create, truncate or wait for a named file;
 * be started by anybody but the launcher.
 *
 *   godwit-opener USER UID
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/magic.h>
#include <linux/openat2.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <unistd.h>
#include "base/account.h"
#include "base/cleanup.h"
#include "base/log.h"
#include "base/quota.h"
#include "base/sock.h"
#include "privilege/own_filter.h"
#include "wire/direct.h"
#include "wire/wire.h"
#include "user.h"

#define FLAGS (O_ACCMODE | O_APPEND | O_NOATIME | O_SYNC | O_DSYNC) /* all others mean nothing to reads and writes */

/* A client of SMB keeps a file open on the server for a second after close(), and home cannot remove it meanwhile. It
 * does not after any call about locks, unless it is mounted with nobrl: cifs_close() in fs/smb/client/file.c. */
static void forbid_late_close(int fd, uint32_t type)
{
	if (type == CIFS_SUPER_MAGIC || type == SMB2_SUPER_MAGIC)
		(void)fcntl(fd, F_OFD_SETLK, &(struct flock){.l_type = F_UNLCK});
}

/* It is looked at before it is opened, as opening a device or a leased file does something. */
static int open_same(const struct wire_direct_open *m)
{
	struct open_how how = {.flags = O_PATH | O_CLOEXEC, .resolve = RESOLVE_NO_SYMLINKS};
	_cleanup_close_ int place = -1, fd = -1;
	int flags = (int)(m->flags & FLAGS), r;
	struct direct_id want, here;
	char path[PATH_MAX];

	if (m->id.len != sizeof(want) || wire_str_copy(path, sizeof(path), m->path) < 0 || path[0] != '/')
		return -EPROTO;
	memcpy(&want, m->id.data, sizeof(want));
	place = (int)syscall(SYS_openat2, AT_FDCWD, path, &how, sizeof(how));
	r = place < 0 ? -errno : direct_id_read(&here, place, getpid());
	if (r < 0 || !direct_id_same(&want, &here))
		return r < 0 ? r : -EXDEV;
	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d", place);
	fd = open(path, flags | O_NONBLOCK | O_CLOEXEC);
	if (fd < 0 || fcntl(fd, F_SETFL, flags) < 0)
		return -errno;
	forbid_late_close(fd, here.type);
	return take_fd(&fd);
}

/* The content of a tmpfs would count as the guest's memory, unseen by those who send guests away. */
static int open_temporary(void)
{
	_cleanup_close_ int fd = open(DIRECT_TEMPORARY_DIR, O_TMPFILE | O_EXCL | O_RDWR | O_CLOEXEC, 0600);
	struct statfs fs;

	if (fd < 0 || fstatfs(fd, &fs) < 0)
		return -errno;
	if (fs.f_type == TMPFS_MAGIC || fs.f_type == RAMFS_MAGIC)
		return -EMEDIUMTYPE;
	if (quota_applies(fd))
		return -EDQUOT;
	return direct_has_room(fd, DIRECT_TEMPORARY_MOST) ? take_fd(&fd) : -ENOSPC;
}

/* The answer is an errno, or 0 and the file. False: the agent has gone. */
static bool serve_request(void)
{
	uint8_t bytes[2 * PATH_MAX];
	_cleanup_close_ int fd = -1;
	struct wire_direct_open m;
	ssize_t n = recv(STDIN_FILENO, bytes, sizeof(bytes), 0);
	int32_t error;

	if (n < WIRE_HEADER_SIZE ||
	    wire_direct_open_decode(&m, bytes + WIRE_HEADER_SIZE, (size_t)n - WIRE_HEADER_SIZE) < 0)
		return false;
	fd = m.path.len ? open_same(&m) : open_temporary();
	error = fd < 0 ? -fd : 0;
	return sock_send_fd(STDIN_FILENO, &error, sizeof(error), fd < 0 ? -1 : fd) > 0;
}

int main(int argc, char **argv)
{
	struct err e = {0};
	int r;

	log_open("godwit-opener", LOG_INFO_);
	if (argc != 3) {
		(void)fprintf(stderr, "usage: godwit-opener USER UID (started by godwit-launcher)\n");
		return 2;
	}
	if (geteuid() == 0 && account_check(argv[1], &e) < 0) {
		log_info("guests of %s get no direct files: %s", argv[1], e.text);
		return 1;
	}
	r = user_become(argv[1], (uid_t)strtoul(argv[2], nullptr, 10));
	if (r < 0) {
		log_info("guests of %s get no direct files: %s", argv[1],
			 r == -ENOENT ? "this node has no user of that name and id" : strerror(-r));
		return 1;
	}
	(void)prctl(PR_SET_DUMPABLE, 0);
	if (own_filter_drop_and_enter(OWN_OPENER, &e) < 0) {
		log_error("guests of %s get no direct files: %s", argv[1], e.text);
		return 1;
	}
	while (serve_request())
		;
	return 0;
}
