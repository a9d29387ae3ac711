/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Without machine code a guest has no detours, and each of its calls comes to the agent. */
#include "guest/stub/detours.h"

bool detour_add(struct agent *a, uint64_t ip, uint32_t nr)
{
	return false;
}

bool detour_returns_to(const struct agent *a, uint64_t ip)
{
	return false;
}

uint64_t detours_direct_ip(const struct agent *a)
{
	return 0;
}

int detours_stopped(struct guest_thread *g, short_call_fn repeats)
{
	return 0;
}

void detours_hide(struct guest_process *proc, struct regs *regs, short_call_fn repeats)
{
}

int detours_remove(struct agent *a)
{
	return 0;
}
