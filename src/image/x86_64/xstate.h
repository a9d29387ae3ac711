/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The extended registers of x86-64, as XSAVE keeps them, and what else a signal's frame has; for ../cpu.h. */
#ifndef GODWIT_IMAGE_XSTATE_H
#define GODWIT_IMAGE_XSTATE_H

#include <stdint.h>

#define CPU_COMPONENTS 20
#define XSTATE_MAX 16384

struct cpu_component {
	uint32_t id, offset, size; /* of the standard XSAVE format, CPUID leaf 0xD */
};
struct cpu_layout { /* travels in IMAGE_BEGIN as it is */
	uint32_t count;
	struct cpu_component components[CPU_COMPONENTS];
};

/* What a frame tells of the last exception of its thread, REG_ERR, REG_TRAPNO and REG_CR2. */
struct sigframe_trap {
	uint64_t err, trapno, cr2;
};

#define TRAP_FRAME_ROOM 0x2000 /* bytes for a frame that tells of it */

#endif
