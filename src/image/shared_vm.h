/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Processes that have one address space without being threads of each other: CLONE_VM. A move would part them. */
#ifndef GODWIT_IMAGE_SHARED_VM_H
#define GODWIT_IMAGE_SHARED_VM_H

#include <sys/types.h>

bool shared_vm_with(pid_t pid, pid_t other);
/* A child that runs beside the process in its memory, or 0. That of vfork() does not count, as its maker cannot be
 * frozen until it has left. May take 30 ms. */
pid_t shared_vm_child(pid_t pid);

#endif
