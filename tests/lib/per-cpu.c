/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A library that counts for each CPU by a restartable sequence, as tcmalloc keeps its caches: for per-cpu.sh.
 * Promise: per_cpu_count() returns the sum of all its calls; a CPU that the machine cannot have aborts the process.
 */
#include <stdint.h>
#include <stdlib.h>
#include <sys/rseq.h>
#include <unistd.h>

long per_cpu_count(long times);

/* 0: the thread was interrupted, or has changed its CPU. */
static int add_one(struct rseq *area, uint32_t cpu, long *counter)
{
	__asm__ goto(".pushsection __rseq_cs, \"aw\"\n"
		     ".balign 32\n"
		     "3: .long 0, 0\n"
		     ".quad 1f, 2f - 1f, 4f\n"
		     ".popsection\n"
		     "leaq 3b(%%rip), %%rax\n"
		     "movq %%rax, 8(%0)\n"
		     "1: cmpl %1, 4(%0)\n"
		     "jne 4f\n"
		     "incq (%2)\n"
		     "2: jmp 5f\n"
		     ".long %c3\n"
		     "4: jmp %l[again]\n"
		     "5:"
		     :
		     : "r"(area), "r"(cpu), "r"(counter), "i"(RSEQ_SIG)
		     : "rax", "memory", "cc"
		     : again);
	return 1;
again:
	return 0;
}

long per_cpu_count(long times)
{
	static long *counters, cpus;
	struct rseq *area = (void *)((char *)__builtin_thread_pointer() + __rseq_offset);
	long sum = 0;

	if (!counters) {
		cpus = sysconf(_SC_NPROCESSORS_CONF);
		counters = calloc((size_t)cpus, sizeof(*counters));
	}
	while (times > 0) {
		uint32_t cpu = __atomic_load_n(&area->cpu_id, __ATOMIC_RELAXED);

		if (!counters || cpu >= cpus)
			abort();
		times -= add_one(area, cpu, &counters[cpu]);
	}
	for (long i = 0; i < cpus; i++)
		sum += counters[i];
	return sum;
}
