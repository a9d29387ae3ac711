/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What Linux is like on arm64; x86_64/machine.h explains the names. */
#ifndef GODWIT_BASE_MACHINE_H
#define GODWIT_BASE_MACHINE_H

#include <linux/audit.h>
#include <stdint.h>
#include <sys/mman.h>
#include <sys/syscall.h>

#include "../machine_kind.h"

#define MACHINE_KIND MACHINE_ARM64
#define MACHINE_TRIPLET "aarch64-linux-gnu"
#define MACHINE_AUDIT_ARCH AUDIT_ARCH_AARCH64
#define MACHINE_TASK_END (1ULL << 48) /* a kernel with 52 bits gives more only to those who ask for it */
#define MACHINE_READABLE (PROT_READ | PROT_WRITE) /* with EPAN, code may be executable only; home then decides */
#define LARGE_FILE 0400000
#define CLONE_ARG_TLS 3
#define CLONE_ARG_CHILD_TID 4
#define SYS_WAIT_FOR_SIGNAL SYS_ppoll

static inline uint64_t cpu_counter(void)
{
	uint64_t ticks;

	__asm__ volatile("isb; mrs %0, cntvct_el0; isb" : "=r"(ticks) : : "memory");
	return ticks;
}

#endif
