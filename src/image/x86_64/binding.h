/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * While glibc binds a function at its first call, or allocates thread-local storage for a descriptor, it keeps the
 * extended registers on the stack. The header of that area names the sets of the CPU that wrote it, used or not, and
 * XRSTOR fails on a CPU that lacks one of them: Intel SDM volume 1, 13.8.2.
 * Promise: every register that the program uses is restored with its value.
 */
#ifndef GODWIT_IMAGE_X86_64_BINDING_H
#define GODWIT_IMAGE_X86_64_BINDING_H

#include "../cpu.h"
#include "../sigframe.h"

bool binding_may_differ(const struct cpu_layout *here, const struct cpu_layout *home); /* here has more sets */
/* For a thread that leaves: takes the sets that `home` lacks out of the areas near the top of its stack. Such an area
 * may be left over from a finished call, so only its header changes. Memory that cannot be read is passed over. */
[[nodiscard]] int binding_narrow(const struct regs *regs, const struct cpu_layout *home,
				 const struct sigframe_memory *mem);
/* For a thread whose instruction has failed. 1: it restores an area with sets of MPX, which `here` lacks; they are
 * gone now, and it may try again. 0: it has failed for another reason. */
[[nodiscard]] int binding_drop_mpx(const struct regs *regs, const struct cpu_layout *here,
				   const struct sigframe_memory *mem);

#endif
