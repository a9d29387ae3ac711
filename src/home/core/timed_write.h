/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Writes to an open file of the process, on which the shepherd must not set O_NONBLOCK. */
#ifndef GODWIT_HOME_TIMED_WRITE_H
#define GODWIT_HOME_TIMED_WRITE_H

#include <stdint.h>
#include <sys/types.h>

/* Works like write(2), but returns after `ns` at most. Returns the count or -errno, which is -EINTR if nothing was
 * written by then. */
ssize_t timed_write(int fd, const void *p, size_t n, uint64_t ns);

#endif
