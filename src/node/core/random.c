/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Secrets and ids from the kernel's generator. */
#include "random.h"

#include <stdlib.h>
#include <sys/random.h>

void random_bytes(void *p, size_t n)
{
	/* getrandom(2): up to 256 bytes come whole and uninterrupted. */
	if (n > 256 || getrandom(p, n, 0) != (ssize_t)n)
		abort();
}

uint64_t random_id(void)
{
	uint64_t v = 0;

	while (!v)
		random_bytes(&v, sizeof(v));
	return v;
}
