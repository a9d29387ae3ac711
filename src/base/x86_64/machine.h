/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What Linux is like on x86-64. The include path leads to the file of this name for the architecture that is built. */
#ifndef GODWIT_BASE_MACHINE_H
#define GODWIT_BASE_MACHINE_H

#include <linux/audit.h>
#include <stdint.h>
#include <sys/mman.h>
#include <sys/syscall.h>

#include "../machine_kind.h"

#define MACHINE_KIND MACHINE_X86_64
#define MACHINE_TRIPLET "x86_64-linux-gnu"
#define MACHINE_AUDIT_ARCH AUDIT_ARCH_X86_64
#define MACHINE_TASK_END 0x7ffffffff000ULL /* of user addresses; what lies above is the kernel's, also [vsyscall] */
#define MACHINE_READABLE (PROT_READ | PROT_WRITE | PROT_EXEC) /* memory with any of these can be read */
#define LARGE_FILE 0100000 /* O_LARGEFILE, which the C library's header makes 0 */
#define CLONE_ARG_CHILD_TID 3 /* among those of clone(2) */
#define CLONE_ARG_TLS 4
#define SYS_WAIT_FOR_SIGNAL SYS_pause /* with the first four arguments 0 */

/* The counter by which time can be told without the kernel, if counter.h says so; not before what stands above has been
 * done. Not by x86intrin.h, which takes the compiler longer than all else that is included here. */
static inline uint64_t cpu_counter(void)
{
	__builtin_ia32_lfence();
	return __builtin_ia32_rdtsc();
}

#endif
