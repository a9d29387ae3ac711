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

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/user.h>

#include "sigframe.h"

#define FILE_WINDOWS 32U /* for reading; a descriptor has the one of its lowest bits */
#define SIGNAL_WINDOW FILE_WINDOWS /* for rt_sigprocmask() and rt_sigaction() */
#define WRITE_WINDOW (FILE_WINDOWS + 1) /* one for all descriptors, which keeps the order of their writes */
#define WINDOWS (FILE_WINDOWS + 2)
#define WINDOW_TABLE 8192U /* bytes for all of them, and what their address is a multiple of */
#define WINDOW_CLOSED (INT64_MIN / 2) /* stays negative, whatever a call adds */
#define WINDOW_END_MOST (INT64_MAX / 4)
#define WINDOW_RING (2U << 20) /* bytes */
#define WINDOW_BYTES (512U << 10) /* of the one for writing */
#define WINDOW_RUNS 8192U
#define WINDOW_UNPLACED INT64_MIN /* the shift of write(); a position that is not known */
#define WINDOW_PLACE_END (1ULL << 40) /* the place of a pwrite() or an lseek() lies before that */
#define WINDOW_SIGNALS 32 /* the action of a signal below that may be set */
#define WINDOW_STUB_AT 0x800

/* Bytes that the guest may read, or room that it may write; in memory that guest and agent share. One for reading also
 * answers pread(), lseek() and the question whether the file is a terminal. The one for writing tells one position. */
struct window {
	int64_t at; /* the descriptor's position; negative: closed. In WRITE_WINDOW, bytes + (runs << 32) */
	int64_t begin,
	    end; /* the positions that it has. In WRITE_WINDOW, that of fd or WINDOW_UNPLACED, and its room */
	uint64_t base; /* of a ring, or of a struct window_room */
	uint64_t wrap; /* the ring's size, a power of two, less one: a byte lies at its position & wrap */
	int32_t nr; /* read, write, or pread64 for a window that knows no position */
	int32_t fd;
	uint16_t last; /* the file ends where the window does */
	uint16_t pipe; /* lseek() fails, and pread() and pwrite() are not answered */
	uint32_t busy; /* a lock: only who has it uses the bytes, or opens or moves the window */
	int64_t result; /* of the thread that has it */
	uint64_t saved[8]; /* its registers, and what else it has to remember */
};

/* Of SIGNAL_WINDOW. Bit n of its `at` says which half of of[n] counts; a change fills the other one. */
struct window_signals {
	uint64_t fixed; /* bits of the mask that may not change */
	uint64_t refused_flags;
	uint32_t settable; /* bit n: the action of signal n may change */
	uint32_t changes;
	_Alignas(64) struct sigframe_action of[WINDOW_SIGNALS][2]; /* the `mask` of the first is the thread's */
};

struct window_table {
	struct window v[WINDOWS];
	int32_t writable[256]; /* descriptors that WRITE_WINDOW takes, each at its lowest bits */
	uint8_t seekable[256 / 8]; /* a bit for each of those: it takes SEEK_SET, too */
	struct window_signals signals;
};

/* What the guest has written, in its order. A run is the bytes of calls that home can make as one.
 * A seek is a run without bytes, whose shift is WINDOW_PLACE_END plus the new position. */
struct window_room {
	uint8_t bytes[WINDOW_BYTES];
	struct window_run {
		uint32_t start; /* in `bytes`; it ends where the next one starts */
		int32_t fd;
		int64_t shift; /* of pwrite(): a byte's place in the file, less that in `bytes` */
	} runs[WINDOW_RUNS];
};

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
void detour_hide(const struct detour *d, struct user_regs_struct *regs); /* the same for all registers of a thread */
/* A thread that stands in the stub goes back to its trampoline, its call done or not begun. table: the windows as we
 * have them mapped, NULL if not. False: it is not in the stub. */
bool detour_leave_stub(struct user_regs_struct *regs, uint64_t stub, struct window *table);

#endif
