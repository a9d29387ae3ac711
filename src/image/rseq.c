/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The restartable sequence of a stopped task; see cpu.h. */
#include "cpu.h"

#include <errno.h>
#include <sys/ptrace.h>

/* PTRACE_GET_RSEQ_CONFIGURATION, linux/ptrace.h since 5.13. */
#define GET_RSEQ_CONFIGURATION_ 0x420f
struct rseq_configuration_ {
	uint64_t ptr;
	uint32_t len, signature, flags, pad;
};

int cpu_get_rseq(struct tracee *t, struct cpu_rseq *ret)
{
	struct rseq_configuration_ c = {0};

	*ret = (struct cpu_rseq){0};
	if (ptrace(GET_RSEQ_CONFIGURATION_, t->pid, (void *)sizeof(c), &c) == -1)
		return errno == EIO ? 0 : -errno; /* a kernel without rseq */
	*ret = (struct cpu_rseq){.ptr = c.ptr, .len = c.len, .sig = c.signature};
	return 0;
}

int cpu_rseq_abort(struct tracee *t, const struct cpu_rseq *rseq, struct regs *regs)
{
	struct { /* struct rseq_cs, linux/rseq.h */
		uint32_t version, flags;
		uint64_t start_ip, post_commit_offset, abort_ip;
	} cs;
	uint64_t section = 0, zero = 0;
	int r;

	if (!rseq->ptr)
		return 0;
	r = tracee_read(t, rseq->ptr + 8, &section, sizeof(section));
	if (r < 0 || !section)
		return r;
	r = tracee_read(t, section, &cs, sizeof(cs));
	if (r < 0)
		return r;
	if (REG_IP(regs) - cs.start_ip >= cs.post_commit_offset)
		return 0;
	REG_IP(regs) = cs.abort_ip;
	/* The kernel would clear it as well when it aborts the section. */
	return tracee_write(t, rseq->ptr + 8, &zero, sizeof(zero));
}
