/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Writing by an open file of the process, whose O_NONBLOCK is not ours to set. */
#ifndef GODWIT_HOME_TIMED_WRITE_H
#define GODWIT_HOME_TIMED_WRITE_H

#include <stdint.h>
#include <sys/types.h>

/* As write(2), but ends after so long: the count, or -errno; -EINTR if it has written nothing by then. */
ssize_t timed_write(int fd, const void *p, size_t n, uint64_t ns);

#endif
