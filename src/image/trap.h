/* SPDX-License-Identifier: GPL-2.0-or-later */
/* An instruction has failed: what the processor's exception means. */
#ifndef GODWIT_IMAGE_TRAP_H
#define GODWIT_IMAGE_TRAP_H

#include <signal.h>
#include "sigframe.h"

/* The instruction, byte by byte. read() is false where it cannot be had. */
struct trap_code {
	bool (*read)(void *arg, uint64_t addr, uint8_t *ret);
	void *arg;
	uint64_t ip;
};

/* Would every kernel give the same signal with the same values, to a process with the same memory? */
bool trap_is_portable(const siginfo_t *info, const struct sigframe_trap *t, const struct trap_code *instruction);
uint32_t trap_page_access(const struct sigframe_trap *t); /* the PROT_ bit that a page fault needed; 0: it is none */
/* The size of the instruction that ends at code->ip, if it has raised this signal. 0: the one at code->ip has failed.
 */
unsigned trap_size_behind(const siginfo_t *info, uint64_t flags, const struct trap_code *code);
bool trap_is_in_kernels_page(uint64_t addr); /* each kernel decides by itself what is there: [vsyscall] */

#endif
