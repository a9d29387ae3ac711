/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The extended registers of arm64; for ../cpu.h. */
#ifndef GODWIT_IMAGE_XSTATE_H
#define GODWIT_IMAGE_XSTATE_H

#include <stdint.h>

#define XSTATE_MAX 16384
#define SVE_LENGTH_MOST 256 /* bytes of a vector, by the architecture */
#define SVE_BYTES(length) ((length) / 16 * 546U) /* of Z0 to Z31, P0 to P15 and FFR */

struct vectors {
	uint8_t v[32][16]; /* with the next two: struct user_fpsimd_state */
	uint32_t fpsr, fpcr;
	uint32_t length; /* of the thread's SVE vectors; 0: the machine has none */
	uint16_t inherits; /* SVE_PT_VL_INHERIT */
	uint16_t live; /* sve holds SVE_BYTES(length); otherwise all beyond v is zero, as after a call */
	uint8_t sve[SVE_BYTES(SVE_LENGTH_MOST)];
};

struct xstate { /* travels in IMAGE_THREAD, as far as it is used */
	uint64_t has_keys; /* 0: it comes from a signal's frame, and the thread keeps its own */
	uint64_t address_keys[8], generic_key[2], enabled_keys; /* of pointer authentication */
	uint64_t tagging; /* PR_GET_TAGGED_ADDR_CTRL */
	struct vectors vectors;
};

struct cpu_layout { /* travels in IMAGE_BEGIN as it is */
	uint32_t size; /* of struct xstate */
};

/* No frame is asked about an exception: an instruction that fails is made again at home. */
struct sigframe_trap {
	char nothing;
};
#define TRAP_FRAME_ROOM 0

#endif
