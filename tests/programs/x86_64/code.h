/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Machine code for programs that write their own. */
#ifndef GODWIT_TESTS_CODE_H
#define GODWIT_TESTS_CODE_H

#include <string.h>

/* A function that returns the value. */
static inline void write_function(unsigned char *written, unsigned char value)
{
	const unsigned char code[] = {0xb8, value, 0, 0, 0, 0xc3}; /* mov $value, %eax; ret */

	memcpy(written, code, sizeof(code));
}

static inline void undefined_instruction(void)
{
	__asm__ volatile("ud2");
}

#endif
