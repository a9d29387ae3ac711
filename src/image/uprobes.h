/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Breakpoints that the kernel has put into a process's code for bpftrace, bcc or perf: kernel/events/uprobes.c. */
#ifndef GODWIT_IMAGE_UPROBES_H
#define GODWIT_IMAGE_UPROBES_H

#include "image.h"

/* The first mapping that has one; nullptr: none. */
const struct image_vma *uprobes_find(pid_t pid, int pagemap_fd, const struct image_maps *m);

#endif
