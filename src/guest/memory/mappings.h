/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The guest's mappings as an image has them: with files' ranges as such, and without the windows. */
#ifndef GODWIT_GUEST_MAPPINGS_H
#define GODWIT_GUEST_MAPPINGS_H

#include "guest/core/agent.h"

struct mappings *mappings_new(void); /* nullptr: out of memory */
[[nodiscard]] int mappings_read(struct guest_process *proc, struct image_maps *m); /* without their flags */
/* With their flags, while the guest still runs. -EAGAIN: the time is up, and the next call reads on. Else *ret is valid
 * until the next of these calls; it is empty after -EIO. */
[[nodiscard]] int mappings_look_ahead(struct agent *a, uint64_t until_ns, const struct image_maps **ret);
void mappings_note_file(struct agent *a); /* the guest maps one */
void mappings_forget(struct agent *a); /* what was read ahead */
[[nodiscard]] int mappings_read_frozen(struct agent *a, struct image_maps *m, struct err *e); /* with their flags */
/* The guest may have guarded pages, or said what fork() and core dumps do with a mapping. */
void mappings_note_advice(struct agent *a);
bool mappings_may_be_guarded(const struct agent *a);
/* From now on, the mappings of this file within the range are left out. stub/windows.c hides its memory so. */
void mappings_hide(struct agent *a, struct sysc_range range, uint64_t ino);
/* Returns true if the address lies in a shared object that stays at home: see mmap/shared_objects.c. */
bool mappings_is_shared_object(const struct guest_process *proc, uint64_t addr);
/* These functions return true if a file is about to be mapped there. Its pages must not be requested yet. */
bool mappings_pending_in(const struct guest_process *proc, uint64_t start, uint64_t end);
bool mappings_pending_at(const struct guest_process *proc, uint64_t addr);

#endif
