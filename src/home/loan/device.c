/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Devices for which a host answers by itself (src/guest/loan/device.c). They go by their numbers, which are Linux's
 * own: devlist[] in drivers/char/mem.c. Promise: only what the descriptor's mode permits is offered. Must not: keep any
 * state, as such a loan has no id.
 */
#include "lent.h"
#include "home/core/deputy.h"

#include <fcntl.h>
#include <linux/major.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "base/file.h"

static const struct device {
	unsigned minor;
	enum device_gives gives;
	bool takes;
} devices[] = {
    {3, DEVICE_GIVES_END, true}, /* null */
    {5, DEVICE_GIVES_ZEROS, true},
    {8, DEVICE_GIVES_RANDOM, false}, /* what is written goes into home's pool */
    {9, DEVICE_GIVES_RANDOM, false},
};

static const struct device *device_at(const struct shepherd *s, int fd)
{
	struct stat st;

	if (stat(proc_path(s->pid, "fd/%d", fd), &st) < 0 || !S_ISCHR(st.st_mode) || major(st.st_rdev) != MEM_MAJOR)
		return nullptr;
	for (size_t i = 0; i < ARRAY_SIZE(devices); i++) {
		if (devices[i].minor == minor(st.st_rdev))
			return &devices[i];
	}
	return nullptr;
}

int devices_offer(struct deputy *d, int fd)
{
	struct shepherd *s = d->s;
	const struct device *device = device_at(s, fd);
	_cleanup_close_ int same = device ? proc_copy_fd(s->pid, fd) : -1;
	int mode = same < 0 ? O_ACCMODE : fcntl(same, F_GETFL) & O_ACCMODE, r;
	const struct loan l = loan_of(LOAN_DEVICE, 0, fd);
	struct loan_tags tags = {0};

	if (mode == O_ACCMODE)
		return 0;
	if (mode != O_RDONLY && device->takes)
		loan_set(&tags, LOAN_TAG_TAKES, 0);
	if (mode != O_WRONLY)
		loan_set(&tags, LOAN_TAG_GIVES, device->gives);
	lent_count_anew(s, fd); /* the host forgets it at each fork */
	r = loan_grant(d, &l, &tags);
	return r < 0 ? r : 1;
}
