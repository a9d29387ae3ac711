/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Promise: The vector and predicate registers of SVE keep all their bits, also while handlers change them.
 * Proves: no-call
 */
#include <signal.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/time.h>

#include "../promise.h"

#define SPINS 3000000
#define BYTES (32 * 256 + 16 * 32) /* with the longest vectors */
#define EACH(numbers, instruction) ".irp n, " numbers "\n" instruction "\n.endr\n"
#define LOW "0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15"
#define HIGH "16, 17, 18, 19, 20, 21, 22, 23, 24, 25, 26, 27, 28, 29, 30, 31"

/* Fills the registers from `in`, counts down, and stores them to `out`. Returns how many bytes they have. */
size_t hold(const uint8_t *in, uint8_t *out, uint64_t spins);
/* clang-format off */
__asm__(".pushsection .text\n.arch_extension sve\n.balign 4\nhold:\nhint 34\n"
	"stp d8, d9, [sp, -64]!\nstp d10, d11, [sp, 16]\nstp d12, d13, [sp, 32]\nstp d14, d15, [sp, 48]\n"
	"addvl x3, x0, 2\naddvl x4, x1, 2\n"
	EACH(LOW, "ldr p\\n, [x0, \\n, mul vl]")
	EACH(LOW ", " HIGH, "ldr z\\n, [x3, \\n, mul vl]")
	"1: subs x2, x2, 1\nb.ne 1b\n"
	EACH(LOW, "str p\\n, [x1, \\n, mul vl]")
	EACH(LOW ", " HIGH, "str z\\n, [x4, \\n, mul vl]")
	"ldp d10, d11, [sp, 16]\nldp d12, d13, [sp, 32]\nldp d14, d15, [sp, 48]\nldp d8, d9, [sp], 64\n"
	"rdvl x0, 17\nlsl x0, x0, 1\nret\n.popsection");
/* clang-format on */

static void spoil(int sig)
{
	static uint8_t zeros[BYTES];

	(void)hold(zeros, zeros, 1);
}

static void round_(void)
{
	static uint8_t in[BYTES], out[BYTES];
	static uint64_t state = 1;
	const struct itimerval often = {{0, 20000}, {0, 20000}}, never = {};

	if (!(getauxval(AT_HWCAP) & HWCAP_SVE)) {
		say("this processor has no SVE");
		return;
	}
	must(sigaction(SIGALRM, &(struct sigaction){.sa_handler = spoil, .sa_flags = SA_RESTART}, nullptr) == 0);
	must(setitimer(ITIMER_REAL, &often, nullptr) == 0);
	for (int i = 0; i < 8; i++) {
		for (size_t k = 0; k < BYTES; k++)
			in[k] = (uint8_t)xorshift(&state);
		must(memcmp(in, out, hold(in, out, SPINS)) == 0);
	}
	must(setitimer(ITIMER_REAL, &never, nullptr) == 0);
	say("kept");
}

int main(void)
{
	return promise_run(round_);
}
