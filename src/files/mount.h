/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A FUSE file system that is served by a loop.
 * Promise: what an earlier server has left at the place is replaced. Must not: know what the files are.
 */
#ifndef GODWIT_FILES_MOUNT_H
#define GODWIT_FILES_MOUNT_H

#define FUSE_USE_VERSION 31
#include <fuse3/fuse_lowlevel.h>
#include "../base/err.h"
#include "../base/loop.h"
#include "awake.h"

struct mount {
	struct fuse_session *session;
	struct loop_watch *watch;
	struct loop *loop;
	void *arg;
	char *dir;
	bool awake; /* it waits awake for requests that follow each other closely */
	struct fuse_buf request; /* its memory serves one after the other */
};

/* Makes the directory when it is missing. The type is fuse.godwit, or fuse.godwit-fs for a file system of that node.
 * arg: what fuse_req_userdata() gives. -errno with e. */
[[nodiscard]] int mount_open(struct mount *m, struct loop *loop, const char *dir, const char *node,
			     const struct fuse_lowlevel_ops *ops, void *arg, struct err *e);
const struct mount *mount_of_request(void); /* the one whose request is being handed to ops */
void mount_serve(struct mount *m, int most); /* so many of the requests that wait */
/* Lets the kernel read so many bytes ahead, if init() asks for as many. Before the loop runs. -errno. */
[[nodiscard]] int mount_allow_readahead(const char *dir, unsigned bytes);
void mount_close(struct mount *m);

/* Are there files in the directory, or in another file system that is mounted on it? */
bool mount_would_hide(const char *dir);

#endif
