/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Machine code for programs that write their own. */
#ifndef GODWIT_TESTS_CODE_H
#define GODWIT_TESTS_CODE_H

#include <string.h>

/* A function that returns the value. */
static inline void write_function(unsigned char *written, unsigned char value)
{
	const unsigned code[] = {0x52800000U | (unsigned)value << 5, 0xd65f03c0U}; /* mov w0, value; ret */

	memcpy(written, code, sizeof(code));
	__builtin___clear_cache((char *)written, (char *)written + sizeof(code));
}

static inline void undefined_instruction(void)
{
	__asm__ volatile("udf 0");
}

#endif
