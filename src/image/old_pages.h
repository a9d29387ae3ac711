/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The pages that a deputy has in b->room before its image comes. */
#ifndef GODWIT_IMAGE_OLD_PAGES_H
#define GODWIT_IMAGE_OLD_PAGES_H

#include "build.h"

/* Once the mappings are laid out, and it is known what is held. Opens b->pagemap. 1: there may be more. */
[[nodiscard]] int old_pages_list_some(struct builder *b, struct err *e);
/* At the end of the image; lists the rest. -ENODATA: a page is not there that the host takes for kept. */
[[nodiscard]] int old_pages_drop(struct builder *b, struct err *e);

#endif
