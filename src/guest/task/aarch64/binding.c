/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The registers that a loader saves are alike on all arm64 processors between which a process moves. */
#include "guest/task/binding.h"

int binding_stopped(struct guest_thread *g)
{
	return 0;
}

int binding_leaves(struct guest_thread *g)
{
	return 0;
}
