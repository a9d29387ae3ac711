/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The file that holds an image of the process. */
#ifndef GODWIT_HOME_IMAGE_FILE_H
#define GODWIT_HOME_IMAGE_FILE_H

#include "home/core/shepherd.h"
#include "link/disk_file.h"

[[nodiscard]] int image_file_open(const char *directory, enum disk_share share, uint64_t bytes, struct link **ret,
				  struct err *e); /* as disk_file_create() */
/* The host gives its image, which is read to its end whatever becomes of the file. */
[[nodiscard]] int image_file_receive(struct shepherd *s, struct link *file, struct err *e);

#endif
