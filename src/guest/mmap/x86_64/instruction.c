/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See ../instruction.h. */
#include "guest/mmap/instruction.h"
#include "guest/memory/access.h"

#include <errno.h>
#include <sys/ptrace.h>

#include "image/x86_64/access.h"

bool instruction_decode(struct guest_thread *g)
{
	uint8_t code[ACCESS_CODE_BYTES];
	struct user_fpregs_struct vectors;
	struct regs regs;

	if (tracee_get_regs(&g->t, &regs) < 0 || agent_mem_read(g->proc, REG_IP(&regs), code, sizeof(code)) < 0 ||
	    !access_decode(code, &regs, &g->access))
		return false;
	if (g->access.vector < 0 || g->access.op == ACCESS_LOAD)
		return true;
	if (ptrace(PTRACE_GETFPREGS, g->t.pid, nullptr, &vectors) < 0)
		return false;
	access_take_vector(&g->access, &vectors);
	return true;
}

static int load_vector(struct guest_thread *g, uint64_t old)
{
	struct user_fpregs_struct vectors;

	if (ptrace(PTRACE_GETFPREGS, g->t.pid, nullptr, &vectors) < 0)
		return -errno;
	access_load_vector(&g->access, old, &vectors);
	return ptrace(PTRACE_SETFPREGS, g->t.pid, nullptr, &vectors) < 0 ? -errno : 0;
}

int instruction_complete(struct guest_thread *g, uint64_t old)
{
	struct regs regs;
	int r = tracee_get_regs(&g->t, &regs);

	if (r == 0 && g->access.vector >= 0 && g->access.op == ACCESS_LOAD)
		r = load_vector(g, old);
	if (r == 0) {
		access_complete(&g->access, old, &regs);
		r = tracee_set_regs(&g->t, &regs);
	}
	return r == -ESRCH ? 0 : r; /* After -ESRCH, waitpid() reports the thread's end. */
}
