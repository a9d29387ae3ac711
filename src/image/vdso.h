/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The copy of home's vdso that a guest sees.
 * Promise: each function that home's vdso exports is there at its address. It makes the system call of the same
 * meaning, which the agent answers; those that read a clock make it only when the stub cannot answer by itself. Must
 * not: read the host's own clock page.
 *
 * The stub (clock.S) is two pages where home has its vvar, so that nothing of the process can be in the way: the code,
 * and the numbers by which the code makes home's time of the processor's counter.
 */
#ifndef GODWIT_IMAGE_VDSO_H
#define GODWIT_IMAGE_VDSO_H

#include <stddef.h>
#include <stdint.h>
#include "tracee.h"

/* The numbers, which the agent keeps. They count when seq is even and did not change while they were read; else the
 * function makes its system call. Time of clock i: sec and nsec of at[i], and (counter - tick) * mult >> 32 ns.
 * The agent releases an even seq, and has a fence behind an odd one. The stub acquires seq, and has a fence before it
 * reads seq again. So the numbers themselves are relaxed. */
struct vdso_clock {
	_Atomic uint32_t seq;
	_Atomic uint32_t
	    direct; /* no clock's: the guest may use its direct files (direct.S). The clocks read it with seq */
	_Atomic uint64_t tick, mult;
	_Atomic uint64_t
	    windows; /* no clock's: where the process has the table of its windows (window.h); 0: it has none */
	struct {
		_Atomic uint64_t sec, nsec;
	} at[8]; /* by clockid_t: REALTIME, MONOTONIC, MONOTONIC_COARSE, BOOTTIME; REALTIME_COARSE has time()'s last at
		    home */
#define VDSO_COARSE_LEAST 3 /* no clock's: MONOTONIC_COARSE shows at least this; 0: only home knows that clock */
#define VDSO_UNTIL 2 /* no clock's: from at[VDSO_UNTIL].sec of the counter on, the numbers do not count; 0: never */
#define VDSO_POINTS 246 /* that the page has room for */
	/* For the kernel to read: points in time until which threads wait (src/guest/time/futex_realtime.c). */
	struct {
		int64_t sec, nsec;
	} point[VDSO_POINTS];
};

/* Of vdso_clock.direct */
enum direct_gate {
	DIRECT_GATE_CLOSED,
	DIRECT_GATE_OPEN,
	DIRECT_GATE_ARRIVING, /* open, but a buffer to read into may still be on its way from home */
};

#define VDSO_FUNCTIONS 4 /* that the stub stands for */

#define VDSO_STUB_SIZE 0x2000
extern const uint8_t vdso_stub[] __attribute__((visibility("hidden"))); /* what belongs into the first page */
extern const uint64_t vdso_stub_size __attribute__((visibility("hidden")));

struct vdso_copy {
	uint64_t at; /* where the image lies in the guest */
	uint64_t stub; /* and where the stub, in front of it or behind; 0: none */
	uint64_t
	    scratch; /* TRAP_FRAME_ROOM bytes behind the stub, for a frame that the host's kernel writes; 0: none */
	uint64_t entry[VDSO_FUNCTIONS]; /* found by vdso_patch(): home's functions that the stub stands for */
};

/* Overwrites in the image the entry of every exported function. Returns how many, or -EPROTO when the image is not
 * an ELF file that we understand (the process then cannot leave home). */
[[nodiscard]] int vdso_patch(uint8_t *image, size_t n, struct vdso_copy *c, struct err *e);

/* A guest may be stopped inside the stub or a patched entry, whose bytes mean something else at home. Its registers are
 * then put at the function's entry, or back at its caller. t reads its memory; end: of the image. */
[[nodiscard]] int vdso_leave(const struct vdso_copy *c, uint64_t end, struct tracee *t, struct regs *regs);

/* May a handler return to ip on a host? If not, its frame is one of home's, and points into a function that the copy
 * lacks. t and end as above. */
bool vdso_can_resume(const struct vdso_copy *c, uint64_t end, struct tracee *t, uint64_t ip);

/* Address of a `syscall` instruction in the stub, 0 without a stub. Only the stub's own code and the agent come there.
 */
uint64_t vdso_stub_call(const struct vdso_copy *c);

#endif
