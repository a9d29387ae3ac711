/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The mappings of an image, made in a task: what is there already is kept where it serves, the rest unmapped, the new
 * mapped; a host's task has memory ready before the process stands still. Part of builder (build.h), whose fields are
 * used. Promise: an error leaves the builder's target as it was. Must not: put pages, or touch registers.
 */
#ifndef GODWIT_IMAGE_LAYOUT_H
#define GODWIT_IMAGE_LAYOUT_H

#include "build.h"

/* Makes the target's mappings. On a fresh task they are there when it returns, and page faults in files' ranges are
 * ours. */
[[nodiscard]] int layout_make(struct builder *b, struct err *e);

/* Takes the body of IMAGE_AHEAD, which ends what comes before IMAGE_BEGIN: the mappings of a process that still runs,
 * and now where it has pages. */
[[nodiscard]] int layout_ahead(struct builder *b, const uint8_t *body, size_t n, struct err *e);

/* Fresh: undoes what layout_make() has done against huge pages. The call waits for builder_run(). */
[[nodiscard]] int layout_allow_huge_pages(struct builder *b, struct err *e);
/* Makes a part of t, which is of no file. The calls wait for builder_run(). */
[[nodiscard]] int layout_map_memory(struct builder *b, const struct image_vma *t, uint64_t start, uint64_t end,
				    struct err *e);
/* The next mappings from addr on that have memory, private and not of a file, with nothing between them. */
bool layout_next_memory(const struct builder *b, uint64_t addr, uint64_t *ret_start, uint64_t *ret_end);

#endif
