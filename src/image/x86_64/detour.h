/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Detours: a `syscall` instruction of the program is replaced by a way to the stub of the windows (window.S).
 *
 *   site        jmp hop           two bytes, as the instruction that it replaces
 *   hop         jmp trampoline    hidden in the operand of a long nop nearby, which stays a nop; or in a gap
 *                                 between two functions
 *   trampoline  jmp stub          behind the end of the code, in its last page
 *               syscall           where the stub goes when it cannot answer
 *               jmp site + 2      and where it goes when it has; by rcx, in which `syscall` leaves that address
 *
 * Where neither is within reach, the site is the `mov $NUMBER, %eax` before the `syscall`. Its five bytes jump to the
 * trampoline at once, which begins with that instruction.
 *
 * Promise: every instruction of the program keeps its address and length, so a thread or a signal's frame may point
 * anywhere; and the flags are kept (flags.h). Must not: touch a task; this is about bytes and registers.
 */
#ifndef GODWIT_IMAGE_X86_64_DETOUR_H
#define GODWIT_IMAGE_X86_64_DETOUR_H

#include <stddef.h>
#include <stdint.h>

#include "../window.h"

#define WINDOW_STUB_AT 0x800

extern const uint8_t window_stub[] __attribute__((visibility("hidden")));
extern const struct window_marks {
	uint16_t tried, saved, added, done, undo, call, end;
} window_stub_marks __attribute__((visibility("hidden")));

#define DETOUR_HOPS 4
#define DETOUR_AROUND 512 /* bytes on each side of a site that hops can reach */
#define DETOUR_TRAMPOLINE 37
#define DETOUR_TRAP 0xcc /* the first byte of a site while the others change */

struct patch {
	uint64_t at;
	uint8_t n, now[DETOUR_TRAMPOLINE], was[DETOUR_TRAMPOLINE];
};

struct detour {
	uint64_t call; /* the program's `syscall` */
	struct patch site, hop[DETOUR_HOPS], trampoline; /* hops that are not needed have no bytes */
};

/* The program has these n bytes at `at`, and has just made call `nr`. The caller has set where call and trampoline are,
 * and what was in the place of the trampoline. False: no `syscall` is there, or no way from it. */
bool detour_plan(struct detour *d, const uint8_t *code, uint64_t at, size_t n, uint64_t stub, uint32_t nr);
bool detour_has(const struct detour *d, uint64_t ip); /* is that a place which the program itself never comes to? */
/* Such a place becomes the trampoline's `syscall`, or what is behind it; and that the program's. Before the number of
 * the call is set, both give the site. */
uint64_t detour_to_call(const struct detour *d, uint64_t ip);
uint64_t detour_to_site(const struct detour *d, uint64_t ip);
void detour_hide(const struct detour *d, struct regs *regs); /* the same for all registers of a thread */
/* A thread that stands in the stub goes back to its trampoline, its call done or not begun. table: the windows as we
 * have them mapped, nullptr if not. False: it is not in the stub. */
bool detour_leave_stub(struct regs *regs, uint64_t stub, struct window *table);

#endif
