/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See rseq.h. */
#include "rseq.h"
#include "access.h"

static constexpr uint64_t SECTION_AT = 8; /* struct rseq has its field rseq_cs at this offset. */

static void fetch_section(struct guest_process *proc, const struct cpu_rseq *rseq)
{
	uint64_t section;

	if (rseq->ptr && agent_mem_read(proc, rseq->ptr + SECTION_AT, &section, sizeof(section)) == 0 && section)
		agent_mem_fetch(proc, section, CPU_RSEQ_SECTION);
}

void rseq_fetch_section(struct guest_thread *g)
{
	struct cpu_rseq rseq;

	if (cpu_get_rseq(&g->t, &rseq) == 0)
		fetch_section(g->proc, &rseq);
}

int rseq_abort_section(struct guest_thread *g, struct regs *regs)
{
	struct cpu_rseq rseq;
	int r = cpu_get_rseq(&g->t, &rseq);

	if (r < 0)
		return r;
	fetch_section(g->proc, &rseq);
	return cpu_rseq_abort(&g->t, &rseq, regs);
}

/* If the word cannot be written, the kernel fails to write it too, and sends SIGSEGV as at home: kernel/rseq.c. */
void rseq_forget_section(struct guest_thread *g)
{
	struct cpu_rseq rseq;
	uint64_t section;

	if (cpu_get_rseq(&g->t, &rseq) != 0 || !rseq.ptr)
		return;
	if (tracee_read_present(&g->t, rseq.ptr + SECTION_AT, &section, sizeof(section)) == 0 && section)
		(void)!tracee_write(&g->t, rseq.ptr + SECTION_AT, (const uint64_t[]){0}, sizeof(section));
}
