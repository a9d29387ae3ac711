/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Memory that comes home before the process. */
#ifndef GODWIT_HOME_PRECOPY_H
#define GODWIT_HOME_PRECOPY_H

#include "home/core/shepherd.h"

/* Starts a return that nothing in the process waits for. Returns 1 if the process runs until its memory has
 * arrived. */
[[nodiscard]] int precopy_start(struct shepherd *s);
/* Ends the pre-copy of a process that stays away. The deputy's memory is to be dropped. */
void precopy_forget(struct shepherd *s);
/* Records a file that a call of the guest has mapped. */
[[nodiscard]] int precopy_mapped(struct shepherd *s, const struct image_vma *v);
/* Maps memory for the pages, if that has waited for a free deputy. */
[[nodiscard]] int precopy_make_room(struct shepherd *s);
[[nodiscard]] int precopy_vmas(struct shepherd *s, const uint8_t *body, size_t n); /* Handles PRECOPY_VMAS. */
[[nodiscard]] int precopy_pages(struct shepherd *s, const uint8_t *body, size_t n); /* Handles PRECOPY_PAGES. */
[[nodiscard]] int precopy_part(struct shepherd *s, const uint8_t *body, size_t n); /* Handles PRECOPY_PART. */
bool precopy_is_possible(const struct shepherd *s);

#endif
