/* SPDX-License-Identifier: GPL-2.0-or-later */
/* One call of a program is several requests, and to fall asleep and be woken for each costs more than to answer it. */
#ifndef GODWIT_FILES_AWAKE_H
#define GODWIT_FILES_AWAKE_H

#include "../base/clock.h"
#include "../base/loop.h"

#define AWAKE_NS (500 * NSEC_PER_USEC)

/* A request or an answer has come. If it followed another closely, the next is waited for awake. */
static inline void awake_stay(struct loop *loop)
{
	loop_arrived(loop, AWAKE_NS);
	loop_expect(loop, AWAKE_NS);
}

#endif
