/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See image_file.h. The file is the user's, and counts against the user's quota. Its frames are those of the link.
 * Promise: it leaves room on the disk for everybody else, and a signal that ends the process need not wait for it.
 */
#include "image_file.h"
#include "home/move/relay.h"
#include "home/core/fate.h"
#include "home/transport/fatal_signal.h"

#include <errno.h>
#include <string.h>

#include "base/clock.h"
#include "base/fault.h"
#include "wire/reasons.h"

#define LOOK_NS (100 * NSEC_PER_MSEC) /* between two looks for a signal */

int image_file_open(const char *directory, enum disk_share share, uint64_t bytes, struct link **ret, struct err *e)
{
	struct disk_file *file;
	int r = disk_file_create(&file, directory, share, bytes, e);

	if (r < 0 || link_new_file(ret, file) == 0)
		return r;
	disk_file_free(file);
	return err_set(e, -ENOMEM, "out of memory");
}

static int write_part(struct link *file, const struct wire_header *h, const uint8_t *body, struct err *e)
{
	int r = wire_pass_on(h, body, link_out(file));

	if (r < 0)
		return err_set(e, r, "out of memory");
	r = link_flush(file, e);
	if (r == 0 && fault_point(FAULT_SHEP_CHECKPOINT) < 0)
		r = -ENOSPC;
	return r < 0
		   ? err_reason(
			 e, REASON_NO_DISK, r, "its image cannot be written: %s%s", strerror(-r),
			 r == -ENOSPC
			     ? " within Godwit's share of the disk; free some, or change `[node] checkpoint-directory`"
			     : "")
		   : 0;
}

int image_file_receive(struct shepherd *s, struct link *file, struct err *e)
{
	uint64_t looked_ns = clock_mono_ns();
	struct wire_header h;
	const uint8_t *body;
	int r = 0;

	do {
		if (shepherd_next_part(s, &h, &body) < 0)
			return -ECANCELED;
		if (r == 0)
			r = write_part(file, &h, body, e);
		if (clock_mono_ns() < looked_ns + LOOK_NS)
			continue;
		if (deputy_ends(s) || deputy_obeys_end(s))
			return deputy_lost(s, "it was ended while its image was written");
		looked_ns = clock_mono_ns();
	} while (h.type != WIRE_IMAGE_END);
	return r;
}
