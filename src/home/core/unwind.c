/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The shepherd's one non-local exit. A lost host, the end of the process and a fork of the shepherd take it. */
#include "unwind.h"

#include <setjmp.h>

static jmp_buf outermost;

int shepherd_run(struct shepherd *s, int (*body)(struct shepherd *s))
{
	(void)setjmp(outermost);
	return body(s);
}

void shepherd_unwind(void)
{
	longjmp(outermost, 1);
}
