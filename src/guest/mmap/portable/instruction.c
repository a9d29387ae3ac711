/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Without machine code no instruction is known, and a guest that touches a shared object goes home. */
#include "guest/mmap/instruction.h"

#include <errno.h>

bool instruction_decode(struct guest_thread *g)
{
	return false;
}

int instruction_complete(struct guest_thread *g, uint64_t old)
{
	return -EPROTO;
}
