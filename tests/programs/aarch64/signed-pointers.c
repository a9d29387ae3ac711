/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Promise: Return addresses that were signed on one node are good on all others, and the generic key stays the same.
 * Proves: no-call
 */
#include <sys/auxv.h>

#include "../promise.h"

#define DEPTH 300

[[gnu::target("+pauth")]] static uint64_t signature_of(uint64_t value)
{
	uint64_t signature;

	__asm__ volatile("pacga %0, %1, %1" : "=r"(signature) : "r"(value));
	return signature;
}

/* Each frame has a signed address. */
[[gnu::noinline]] static uint64_t descend(unsigned depth)
{
	volatile uint64_t own = depth;

	if (!depth) {
		burn_ms(30);
		return 0;
	}
	return descend(depth - 1) * 31 + own;
}

static void round_(void)
{
	static uint64_t first;
	bool signs = getauxval(AT_HWCAP) & HWCAP_PACG;

	if (signs && !first)
		first = signature_of(DEPTH);
	say("%llx", (unsigned long long)descend(DEPTH));
	must(!signs || signature_of(DEPTH) == first);
	say(signs ? "signed alike" : "this processor signs nothing");
}

int main(void)
{
	return promise_run(round_);
}
