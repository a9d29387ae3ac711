/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The code that answers rt_sigaction() in a guest, and the table that it uses; for ../action_table.c. */
#ifndef GODWIT_GUEST_ACTION_CODE_H
#define GODWIT_GUEST_ACTION_CODE_H

#include <sys/syscall.h>
#include "image/x86_64/regs.h"
#include "image/x86_64/sigframe.h"

#define ACTION_CODE_AT 0xf00 /* in the first page of the clocks' stub */
#define ACTION_TABLE_OPEN 0x6e6f697463616477ULL /* what no frame of a signal leaves in its place */

/* action_code.S knows where these are. */
struct action_entry {
	struct sigframe_action now;
	uint64_t flags, restorer, mask; /* ACTION_RESET: of the action whose handler is SIG_DFL */
	enum action_state {
		ACTION_UNKNOWN, /* the agent is asked */
		ACTION_KNOWN, /* a question is answered */
		ACTION_MAY_RESET, /* so is a call that sets SIG_DFL */
		ACTION_RESET, /* there has been one; the agent is asked */
	} state;
};

struct action_table {
	uint64_t open; /* ACTION_TABLE_OPEN, or nothing else counts */
	uint64_t refused_flags; /* the agent is asked about an action that has one of them */
	uint64_t unused[6];
	struct action_entry of[64]; /* by signal, less one */
};

extern const uint8_t action_code[] __attribute__((visibility("hidden")));
/* Offsets in it: between the first two the call is rt_sigaction(), whatever rax is; the end. */
extern const struct action_marks {
	uint16_t ours, other, end;
} action_code_marks __attribute__((visibility("hidden")));

/* A thread that stands in the code goes back to its trampoline, and makes the call there: what the code has done of it
 * may be done twice. False: it is not in the code. */
static inline bool action_leave_code(struct user_regs_struct *r, uint64_t code)
{
	uint64_t at = r->rip - code;

	if (at >= action_code_marks.end)
		return false;
	if (at >= action_code_marks.ours && at < action_code_marks.other)
		r->rax = SYS_rt_sigaction;
	r->rip = r->rcx;
	return true;
}

#endif
