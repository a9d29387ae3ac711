/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The stub by which a guest reads and writes direct files (direct.S). Must not: touch a task. */
#ifndef GODWIT_IMAGE_X86_64_DIRECT_H
#define GODWIT_IMAGE_X86_64_DIRECT_H

#include <stdint.h>
#include "regs.h"

#define DIRECT_STUB_AT 0x600

/* The call as the program made it. It lies below the red zone, where no handler's frame is put meanwhile. */
struct direct_saved {
	uint64_t nr, back, args[2];
};
#define DIRECT_SAVED_BELOW (128 + sizeof(struct direct_saved)) /* the stack pointer */

extern const uint8_t direct_stub[] __attribute__((visibility("hidden")));
extern const struct direct_marks {
	uint16_t saved, made, done, failed, on, end; /* made: behind its `syscall` */
} direct_stub_marks __attribute__((visibility("hidden")));

bool direct_has_saved(uint64_t ip, uint64_t stub); /* does a thread that stands there need what it has saved? */
/* Has its call succeeded, with a result that the stub has not passed yet? With a negative one it counts as not begun.
 */
bool direct_has_result(const struct regs *regs, uint64_t stub);
/* A thread that stands in the stub goes back to its trampoline, its call done or not begun. False: it is not there. */
bool direct_leave_stub(struct regs *regs, uint64_t stub, const struct direct_saved *saved);

#endif
