/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See compress.h. */
#include "compress.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>
#include "base/log.h"
#include "link/link.h"
#include "node.h"

int compress_open(struct node *n, struct err *e)
{
	char path[300];

	(void)snprintf(path, sizeof(path), "%s/" LINK_COMPRESS_FILE, n->cfg.run_dir);
	n->compress_fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0644);
	if (n->compress_fd < 0)
		return err_set(e, -errno, "%s cannot be made: %s", path, strerror(errno));
	compress_tell(n);
	return 0;
}

void compress_tell(const struct node *n)
{
	if ((n->settings.node_compress ? pwrite(n->compress_fd, "yes\n", 4, 0) : ftruncate(n->compress_fd, 0)) < 0)
		log_warn("[node] compress cannot be passed on to new links: %s", strerror(errno));
}
