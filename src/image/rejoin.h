/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Mappings of the image that a deputy has in several parts. */
#ifndef GODWIT_IMAGE_REJOIN_H
#define GODWIT_IMAGE_REJOIN_H

#include "build.h"

/* When the deputy has the pages of the image, with b->pagemap open. After an error, b->ruined says whether pages are
 * gone. */
[[nodiscard]] int rejoin_all(struct builder *b, struct err *e);

#endif
