/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See image_file.h. The file is the user's, and counts against the user's quota. Its frames are those of the link.
 * Promise: it leaves room on the disk for everybody else, and a signal that ends the process need not wait for it.
 */
#include "image_file.h"
#include "home/core/deputy.h"
#include "home/core/disk_file.h"
#include "home/move/relay.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/fault.h"
#include "base/file.h"
#include "wire/reasons.h"

#define LOOK_BYTES (8U << 20) /* between two looks at the room */
#define LOOK_NS (100 * NSEC_PER_MSEC) /* between two looks for a signal */

int image_file_open(const char *directory, uint64_t bytes, struct link **ret, struct err *e)
{
	_cleanup_close_ int fd = disk_file_create(directory, bytes, e);

	if (fd < 0)
		return fd;
	if (link_new_file(ret, fd) < 0)
		return err_set(e, -ENOMEM, "out of memory");
	(void)take_fd(&fd);
	return 0;
}

/* Dirty pages cannot be reclaimed, and home may be short of memory. So the disk begins at once. */
static int write_part(struct link *file, const struct wire_header *h, const uint8_t *body, struct err *e)
{
	uint64_t before = link_bytes_sent(file) / LOOK_BYTES;
	int r = wire_pass_on(h, body, link_out(file));

	if (r < 0)
		return err_set(e, r, "out of memory");
	r = link_flush(file, e);
	if (r == 0 && link_bytes_sent(file) / LOOK_BYTES > before) {
		(void)sync_file_range(link_fd(file), (off_t)(before * LOOK_BYTES), LOOK_BYTES, SYNC_FILE_RANGE_WRITE);
		r = disk_file_has_room(link_fd(file), LOOK_BYTES) ? 0 : -ENOSPC;
	}
	if (r == 0 && fault_point(FAULT_SHEP_CHECKPOINT) < 0)
		r = -ENOSPC;
	return r < 0 ? err_reason(e, REASON_NO_DISK, r, "its image cannot be written: %s", strerror(-r)) : 0;
}

int image_file_receive(struct shepherd *s, struct link *file, struct err *e)
{
	uint64_t looked_ns = clock_mono_ns();
	struct wire_header h;
	const uint8_t *body;
	int r = 0;

	do {
		shepherd_next_part(s, &h, &body);
		if (r == 0)
			r = write_part(file, &h, body, e);
		if (clock_mono_ns() < looked_ns + LOOK_NS)
			continue;
		if (deputy_ends(s) || deputy_obeys_end(s))
			deputy_lost(s, "it was ended while its image was written");
		looked_ns = clock_mono_ns();
	} while (h.type != WIRE_IMAGE_END);
	return r;
}
