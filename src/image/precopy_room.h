/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Empty memory in a deputy, for the pages that a host sends ahead. */
#ifndef GODWIT_IMAGE_PRECOPY_ROOM_H
#define GODWIT_IMAGE_PRECOPY_ROOM_H

#include "build.h"

/* While the process is away: the deputy gets new, empty memory in this place. 1: it keeps what it has there. -EEXIST:
 * it has something else there. */
[[nodiscard]] int precopy_room_make(struct builder *b, const struct image_vma *v, struct err *e);

#endif
