/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * godwit-files answers writes ahead, too. The kernel closes the files of a process when its exit status is fixed, so
 * they are flushed before: by closing a copy, which takes no error away in /mfs.
 * Must not: do that to a file of another FUSE server (file_systems.c).
 */
#include "far_writes.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/settle.h"

#define TYPE "fuse.godwit"

static void flush_all(pid_t pid)
{
	_cleanup_closedir_ DIR *d = nullptr;
	const struct dirent *entry;
	char source[64];
	uint64_t mount = UINT64_MAX;
	bool ours = false;
	struct statx x;

	d = opendir(proc_path(pid, "fd"));
	while (d && (entry = readdir(d))) {
		_cleanup_close_ int copy = -1;

		if (statx(dirfd(d), entry->d_name, AT_STATX_DONT_SYNC, STATX_TYPE | STATX_MNT_ID, &x) < 0 ||
		    !S_ISREG(x.stx_mode))
			continue;
		if (x.stx_mnt_id != mount) {
			mount = x.stx_mnt_id;
			ours = proc_mount_source(pid, mount, source, sizeof(source)) == 0 &&
			       !strncmp(source, TYPE, strlen(TYPE));
		}
		if (ours)
			copy = proc_copy_fd(pid, (int)strtol(entry->d_name, nullptr, 10));
		(void)copy;
	}
}

bool far_writes_are_lost(const char *run, pid_t pid)
{
	uint64_t tick_ns = NSEC_PER_SEC / (uint64_t)sysconf(_SC_CLK_TCK);
	struct proc_stat st;
	struct err e = {0};

	if (settle_is_due(run))
		flush_all(pid);
	return proc_read_stat(pid, &st) == 0 && settle_find_loss(run, pid, SETTLE_OWN, st.start_time * tick_ns, &e) < 0;
}
