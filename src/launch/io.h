/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What a process has read and written, and whether on files only.
 * Promise: a look at a process costs a bounded number of calls, and none that a file system could hold up. Must not:
 * open anything of the process.
 */
#ifndef GODWIT_LAUNCH_IO_H
#define GODWIT_LAUNCH_IO_H

#include <stdint.h>
#include "wire/wire.h"

int io_read(int64_t pid, struct wire_process_io *ret); /* -ESRCH when gone, -EACCES */
/* Says whether a file like /proc/PID/maps lists large, writable shared memory. False if it cannot be read in time. */
bool io_maps_show_sharing(const char *path);

#endif
