/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See disk_file.h. */
#include "disk_file.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>

#include "base/file.h"
#include "base/quota.h"
#include "wire/direct.h"
#include "wire/reasons.h"

bool disk_file_has_room(int fd, uint64_t bytes)
{
	return direct_has_room(fd, bytes) && quota_left(fd) >= bytes + DIRECT_ROOM;
}

int disk_file_create(const char *directory, uint64_t bytes, struct err *e)
{
	_cleanup_close_ int fd = open(directory, O_TMPFILE | O_EXCL | O_RDWR | O_CLOEXEC, 0600);

	if (fd < 0)
		return err_reason(e, REASON_NO_DISK, -errno, "no file can be made in %s: %s", directory,
				  strerror(errno));
	if (file_is_in_memory(fd))
		return err_reason(e, REASON_NO_DISK, -ENOSPC, "%s is in memory, not on a disk", directory);
	if (!disk_file_has_room(fd, bytes))
		return err_reason(e, REASON_NO_DISK, -ENOSPC,
				  "%s, or the user's quota there, has less than %llu MiB free", directory,
				  (unsigned long long)(bytes + DIRECT_ROOM) >> 20);
	return take_fd(&fd);
}
