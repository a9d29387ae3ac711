/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Only by force can a tracer read pages that a process has made inaccessible. proc_mem.force_override=never forbids it.
 * Promise: that is found out while the process can still stay where it is. Must not: cost a move anything for each
 * mapping on a kernel that always allows it.
 */
#ifndef GODWIT_IMAGE_FORCE_H
#define GODWIT_IMAGE_FORCE_H

#include "../base/err.h"
#include "image.h"
#include "tracee.h"

#define FORCE_REMEDY "boot it with proc_mem.force_override=ptrace"

void force_probe(void); /* for force_check(); while this process may still open its own memory */
bool force_is_denied(struct tracee *t, uint64_t protected_page);
/* Of a frozen process at home, after sparse_mark(): 0, or -EPERM with e if it has a page that cannot be read. */
[[nodiscard]] int force_check(struct tracee *t, const struct image_maps *m, int pagemap_fd, struct err *e);

#endif
