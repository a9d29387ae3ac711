/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which processors may stand in for which: what programs use decides, not what is about speed or for kernels. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <cmocka.h>

#include "../../../src/base/cleanup.h"
#include "../../../src/base/cpu_features.h"

/* Words of src/base/x86_64/cpu_features.c: four bytes each, behind four that name the architecture. */
enum { ECX_1, EBX_7 = 2, ECX_7, EDX_7, EAX_D_1 = 6, ECX_EXTENDED, REGISTERS = 9, WORDS = 11 };
enum { OSXSAVE = 1 << 27, AVX2 = 1 << 5, RTM = 1 << 11, AVX512F = 1 << 16, AVX512DQ = 1 << 17, XSAVEC = 2, PKU = 0x18 };
enum { AVX_SETS = 7, MPX_SETS = 0x18, AVX512_SETS = 0xe0, PKRU_SET = 0x200 };

/* These differ as their namesakes do, in what the rules are about. */
typedef uint32_t model[WORDS];
static const model qemu64 = {1};
static const model haswell = {OSXSAVE, [EBX_7] = AVX2, [REGISTERS] = AVX_SETS};
static const model skylake = {OSXSAVE, [EBX_7] = AVX2 | RTM, [EAX_D_1] = XSAVEC, [REGISTERS] = AVX_SETS | MPX_SETS};
static const model comet_lake = {OSXSAVE, [EBX_7] = AVX2, [EAX_D_1] = XSAVEC, [REGISTERS] = AVX_SETS | MPX_SETS};
static const model alder_lake = {OSXSAVE, [EBX_7] = AVX2, [ECX_7] = PKU, [EAX_D_1] = XSAVEC,
				 [REGISTERS] = AVX_SETS | PKRU_SET};
static const model ice_lake = {OSXSAVE, [EBX_7] = AVX2 | AVX512F, [ECX_7] = PKU, [EAX_D_1] = XSAVEC,
			       [REGISTERS] = AVX_SETS | AVX512_SETS | PKRU_SET};
static const model rocket_lake = {OSXSAVE, [EBX_7] = AVX2 | AVX512F, [ECX_7] = PKU, [EAX_D_1] = XSAVEC,
				  [REGISTERS] = AVX_SETS | MPX_SETS | AVX512_SETS | PKRU_SET};
/* Bits that have no row do not count: HLE, ERMS, INVPCID; TME, LA57; FSRM; MISALIGNSSE has one. */
static const model talkative = {OSXSAVE,        [EBX_7] = AVX2 | 0x610, [ECX_7] = 0x12000,
				[EDX_7] = 0x10, [ECX_EXTENDED] = 0x80,  [REGISTERS] = AVX_SETS};
static const model future = {OSXSAVE, [EBX_7] = AVX2, [REGISTERS] = AVX_SETS | 1U << 25};

static struct cpu_features features_of(const model words)
{
	struct cpu_features f = {.bytes = "x86", .n = 4 + sizeof(model)};

	memcpy(f.bytes + 4, words, sizeof(model));
	return f;
}

static bool is_named(const void *unused, const char *name)
{
	return unused && !strcmp(unused, name);
}

static void test_compare(void **state)
{
	static const struct {
		const uint32_t *home, *host;
		const char *unused;
		enum cpu_fit fit;
		const char *names;
	} cases[] = {
	    {haswell, haswell, nullptr, CPU_FITS, ""},
	    {talkative, haswell, nullptr, CPU_FITS, ""},
	    {haswell, talkative, nullptr, CPU_FITS, ""},
	    {comet_lake, alder_lake, nullptr, CPU_FITS, ""},
	    {alder_lake, comet_lake, nullptr, CPU_LACKS, "pku ospke"},
	    {alder_lake, comet_lake, "pku", CPU_LACKS, "ospke pku"},
	    {skylake, alder_lake, nullptr, CPU_LACKS, "rtm"},
	    {skylake, alder_lake, "rtm", CPU_FITS, ""},
	    {comet_lake, skylake, nullptr, CPU_HAS_MORE, "rtm"},
	    {comet_lake, skylake, "rtm", CPU_FITS, ""},
	    {alder_lake, ice_lake, nullptr, CPU_HAS_MORE, "avx512f"},
	    {alder_lake, ice_lake, "avx512f", CPU_HAS_MORE, "avx512f"},
	    {alder_lake, rocket_lake, nullptr, CPU_HAS_MORE, "avx512f"},
	    {ice_lake, alder_lake, "avx512f", CPU_LACKS, "avx512f"},
	    {haswell, alder_lake, nullptr, CPU_HAS_MORE, "xsavec"},
	    {haswell, comet_lake, nullptr, CPU_SAVES_MORE, "mpx"},
	    {haswell, ice_lake, nullptr, CPU_SAVES_MORE, "avx512f"},
	    {ice_lake, rocket_lake, nullptr, CPU_SAVES_MORE, "mpx"},
	    {rocket_lake, ice_lake, nullptr, CPU_FITS, ""},
	    {future, haswell, nullptr, CPU_LACKS, "registers"},
	    {qemu64, haswell, nullptr, CPU_UNFIT, ""},
	    {qemu64, qemu64, nullptr, CPU_UNFIT, ""},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const struct cpu_features host = features_of(cases[i].host), home = features_of(cases[i].home);
		char names[CPU_NAMES_MAX];
		enum cpu_fit fit = cpu_features_compare(
		    &(struct cpu_comparison){&host, &home, is_named, cases[i].unused}, names);

		if (fit != cases[i].fit || strcmp(names, cases[i].names) != 0)
			fail_msg("case %zu: %d, \"%s\"", i, fit, names);
	}
}

static void test_many_names(void **state)
{
	const struct cpu_features host = features_of(haswell);
	struct cpu_features home = host;
	char names[CPU_NAMES_MAX];

	(void)state;
	memset(home.bytes + 4, 0xff, sizeof(model));
	assert_int_equal(cpu_features_compare(&(struct cpu_comparison){&host, &home}, names), CPU_LACKS);
	assert_string_equal(names + strlen(names) - 4, " ...");
}

static void test_answer(void **state)
{
	const struct cpu_features lesser = features_of(haswell);
	struct cpu_features here;
	uint32_t all[4], some[4];

	(void)state;
	cpu_features_here(&here);
	cpu_features_answer(&here, 7, 0, all);
	cpu_features_answer(&lesser, 7, 0, some);
	assert_int_equal(!(all[1] & AVX512F), !__builtin_cpu_supports("avx512f"));
	assert_int_equal(!(all[1] & AVX512DQ), !__builtin_cpu_supports("avx512dq"));
	assert_int_equal(some[1] & (AVX2 | RTM | AVX512F | AVX512DQ), all[1] & AVX2);
	cpu_features_answer(&lesser, 1, 12345, some); /* this leaf has no others below it */
	assert_int_equal(some[2] & 1, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_compare), cmocka_unit_test(test_many_names),
					   cmocka_unit_test(test_answer)};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
