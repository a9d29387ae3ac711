/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A file for memory of the process. It is the user's, and has no name, so it ends with the shepherd. */
#ifndef GODWIT_HOME_DISK_FILE_H
#define GODWIT_HOME_DISK_FILE_H

#include <stdint.h>

#include "base/cleanup.h"
#include "base/err.h"

/* In that directory, if its disk has room for so many bytes and more. Returns a descriptor, or -errno. */
int disk_file_create(const char *directory, uint64_t bytes, struct err *e) _must_check_;
bool disk_file_has_room(int fd, uint64_t bytes); /* and enough for others besides */

#endif
