/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Promise: A thread keeps its NUMA policy, and masks of nodes have the size that it names.
 * Proves: get_mempolicy set_mempolicy
 */
#include <linux/mempolicy.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "promise.h"

static void ask(long nodes, long flags)
{
	unsigned long mask[20];
	int mode = -1;

	memset(mask, 0x55, sizeof(mask));
	say_result("get", syscall(SYS_get_mempolicy, &mode, mask, nodes, 0L, flags));
	say("mode %d, mask %lx %lx %lx %lx", mode, mask[0], mask[1], mask[15], mask[16]);
}

static void round_(void)
{
	static const long sizes[] = {1, 8, 64, 65, 1024, 1025};
	char *p = mmap(nullptr, 8192, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	unsigned long allowed[16] = {0};

	say_result("available", syscall(SYS_get_mempolicy, nullptr, nullptr, 0L, 0L, 0L));
	say_result("allowed", syscall(SYS_get_mempolicy, nullptr, allowed, 1025L, 0L, (long)MPOL_F_MEMS_ALLOWED));
	for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
		say_result("set", syscall(SYS_set_mempolicy, (long)MPOL_INTERLEAVE, allowed, sizes[i]));
		ask(sizes[i], 0);
		say_result("reset", syscall(SYS_set_mempolicy, (long)MPOL_DEFAULT, nullptr, 0L));
		ask(sizes[i], MPOL_F_MEMS_ALLOWED);
	}
	must(p != MAP_FAILED);
	p[0] = 7;
	say_result("near", syscall(SYS_mbind, p, 4096L, (long)MPOL_PREFERRED, nullptr, 0L, 0L));
	must(p[0] == 7 && munmap(p, 8192) == 0);
}

int main(void)
{
	return promise_run(round_);
}
