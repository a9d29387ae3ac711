/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Files that the process maps, and does not write by that mapping. */
#ifndef GODWIT_HOME_LEASES_H
#define GODWIT_HOME_LEASES_H

#include "home/core/shepherd.h"

#define LEASE_NONE SIZE_MAX
#define LEASE_NSCD (SIZE_MAX - 1) /* it needs none: nscd.h */

struct leases *leases_new(void); /* nullptr: out of memory */
/* On the file of the process's descriptor. -EAGAIN, -EBUSY: somebody may write it. *ret is for leases_note_file(), once
 * the file has its number in s->maps. */
[[nodiscard]] int leases_take(struct shepherd *s, int fd, bool shared, size_t *ret);
[[nodiscard]] int leases_note_file(struct shepherd *s, size_t lease, uint32_t file);
/* Makes the page of v at addr, as it was read from the deputy, what a guest is to see. */
void leases_fit_page(const struct shepherd *s, const struct image_vma *v, uint64_t addr, uint8_t *page);
[[nodiscard]] int leases_take_all(struct shepherd *s, struct err *e); /* that s->maps has */
bool leases_has(const struct shepherd *s, const struct stat *st);
void leases_drop(struct shepherd *s); /* the process is home */
void leases_drop_unmapped(struct shepherd *s); /* those of files that s->maps no longer has */
[[nodiscard]] int leases_inherit(struct shepherd *s); /* we are the shepherd of a child now */
bool leases_any_broken(const struct shepherd *s); /* somebody has tried to open one for writing */
void leases_broken(struct shepherd *s); /* If one is, a guest comes home, and a process on disk gives it up. */
/* Takes those that were given up on disk, before the process goes to a host. -EBUSY: somebody may write the file. */
[[nodiscard]] int leases_take_again(struct shepherd *s, struct err *e);

#endif
