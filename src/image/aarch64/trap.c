/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Exceptions on arm64; see ../trap.h. Each leaves the thread at its instruction, which is made again at home. */
#include "../trap.h"

bool trap_is_portable(const siginfo_t *info, const struct sigframe_trap *t, const struct trap_code *instruction)
{
	return false;
}

uint32_t trap_page_access(const struct sigframe_trap *t)
{
	return 0;
}

unsigned trap_size_behind(const siginfo_t *info, uint64_t flags, const struct trap_code *code)
{
	return 0;
}

bool trap_is_in_kernels_page(uint64_t addr)
{
	return false;
}
