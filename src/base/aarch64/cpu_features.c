/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The features of an arm64 machine; see ../cpu_features.h. They are the kernel's hwcaps, and the sizes that libraries
 * note when they start: Documentation/arch/arm64/elf_hwcaps.rst and cpu-feature-registers.rst.
 * Promise: two machines on which every user program behaves alike give the same bytes. Must not: grow beyond
 * CPU_FEATURES_MAX bytes.
 */
#include "../cpu_features.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "../cleanup.h"
#include "../file.h"

#define AT_HWCAP3_ 29
#define CAP_WORDS 3
#define MODEL "/sys/devices/system/cpu/cpu0/regs/identification/midr_el1"
#define MODEL_BITS 0xff00fff0U /* maker and part */
#define CACHE_BITS 0x300f000fU /* of CTR_EL0: what it takes to make new code visible, and in lines of which size */
#define ZERO_BITS 0x1fU /* of DCZID_EL0 */
#define ISAR1_SIGNS 0xff000ff0U /* APA, API, GPA, GPI */
#define ISAR1_OWN_CIPHER 0xf0000f00U
#define ISAR2_SIGNS 0xff00U /* APA3, GPA3 */

/* These must be equal. */
enum size { VECTOR_LENGTH, ZERO_BLOCK, CACHE_LINES, SIGNS, SIGNS_3, SIGNER, SIZES };
static const char *const size_names[SIZES] = {"vector-length",      "zeroed-blocks",      "cache-lines",
					      "pointer-signatures", "pointer-signatures", "pointer-signatures"};

struct told {
	char mark[4];
	uint8_t page_bits, address_bits, unused[2];
	uint64_t caps[CAP_WORDS];
	uint32_t sizes[SIZES];
};
static_assert(sizeof(struct told) <= CPU_FEATURES_MAX, "the bytes fit");

/* By bit, as /proc/cpuinfo calls them. */
static const char *const names[CAP_WORDS][64] = {
    {"fp",    "asimd",    "evtstrm", "aes",   "pmull",  "sha1",  "sha2", "crc32", "atomics", "fphp",    "asimdhp",
     "cpuid", "asimdrdm", "jscvt",   "fcma",  "lrcpc",  "dcpop", "sha3", "sm3",   "sm4",     "asimddp", "sha512",
     "sve",   "asimdfhm", "dit",     "uscat", "ilrcpc", "flagm", "ssbs", "sb",    "paca",    "pacg",    "gcs"},
    {"dcpodp",     "sve2",      "sveaes",    "svepmull",  "svebitperm", "svesha3",   "svesm4",    "flagm2",
     "frint",      "svei8mm",   "svef32mm",  "svef64mm",  "svebf16",    "i8mm",      "bf16",      "dgh",
     "rng",        "bti",       "mte",       "ecv",       "afp",        "rpres",     "mte3",      "sme",
     "smei16i64",  "smef64f64", "smei8i32",  "smef16f32", "smeb16f32",  "smef32f32", "smefa64",   "wfxt",
     "ebf16",      "sveebf16",  "cssc",      "rprfm",     "sve2p1",     "sme2",      "sme2p1",    "smei16i32",
     "smebi32i32", "smeb16b16", "smef16f16", "mops",      "hbc",        "sveb16b16", "lrcpc3",    "lse128",
     "fpmr",       "lut",       "faminmax",  "f8cvt",     "f8fma",      "f8dp4",     "f8dp2",     "f8e4m3",
     "f8e5m2",     "smelutv2",  "smef8f16",  "smef8f32",  "smesf8fma",  "smesf8dp4", "smesf8dp2", "poe"},
};
/* No instruction of a process that may move depends on these. */
static const char *const harmless[] = {"evtstrm", "bti", "mte", "mte3", "gcs", "poe", "dgh"};
/* Each has registers or keys, so nobody may declare it unused. */
static const char *const with_state[] = {"sve", "paca", "pacg"};

#define READ_REGISTER(name)                                   \
	({                                                    \
		uint64_t v_;                                  \
		__asm__ volatile("mrs %0, " name : "=r"(v_)); \
		(uint32_t)v_;                                 \
	})

static struct told told_by(const struct cpu_features *f)
{
	struct told t;

	memcpy(&t, f->bytes, sizeof(t));
	return t;
}

static const char *name_of(unsigned cap)
{
	return names[cap / 64][cap % 64] ?: "newer-instructions";
}

static bool has(const struct told *t, unsigned cap)
{
	return t->caps[cap / 64] >> cap % 64 & 1;
}

static bool has_named(const struct told *t, const char *name)
{
	for (unsigned cap = 0; cap < CAP_WORDS * 64; cap++) {
		if (has(t, cap) && !strcmp(name_of(cap), name))
			return true;
	}
	return false;
}

static bool is_among(const char *name, const char *const *list, size_t n)
{
	while (n && strcmp(list[n - 1], name) != 0)
		n--;
	return n;
}

/* A maker may sign pointers by a cipher of its own, of which we only know the processor's model. */
static void ask_about_signing(struct told *t)
{
	char model[32];

	if (!has_named(t, "cpuid") || !(has_named(t, "paca") || has_named(t, "pacg")))
		return;
	t->sizes[SIGNS] = READ_REGISTER("id_aa64isar1_el1") & ISAR1_SIGNS;
	t->sizes[SIGNS_3] = READ_REGISTER("s3_0_c0_c6_2") & ISAR2_SIGNS;
	if ((t->sizes[SIGNS] & ISAR1_OWN_CIPHER) && file_read_small(MODEL, model, sizeof(model)) > 0)
		t->sizes[SIGNER] = (uint32_t)strtoull(model, nullptr, 16) & MODEL_BITS;
}

static void ask_machine(struct cpu_features *ret)
{
	struct told t = {.mark = CPU_MARK_ARM64,
			 .page_bits = (uint8_t)__builtin_ctzl((unsigned long)sysconf(_SC_PAGESIZE)),
			 .address_bits = (uint8_t)(64 - __builtin_clzl(getauxval(AT_EXECFN))), /* atop the stack */
			 .caps = {getauxval(AT_HWCAP), getauxval(AT_HWCAP2), getauxval(AT_HWCAP3_)}};
	int vector = has_named(&t, "sve") ? prctl(PR_SVE_GET_VL, 0, 0, 0, 0) : 0;

	t.sizes[VECTOR_LENGTH] = (uint32_t)vector & PR_SVE_VL_LEN_MASK;
	t.sizes[ZERO_BLOCK] = READ_REGISTER("dczid_el0") & ZERO_BITS;
	t.sizes[CACHE_LINES] = READ_REGISTER("ctr_el0") & CACHE_BITS;
	ask_about_signing(&t);
	cpu_features_take(ret, (const uint8_t *)&t, sizeof(t));
}

void cpu_features_here(struct cpu_features *ret)
{
	static struct cpu_features known;

	if (!known.n)
		ask_machine(&known);
	*ret = known;
}

/* A process needs no call to begin using the registers of SME or FP8, which do not travel. */
const struct cpu_lack *cpu_features_lack(const struct cpu_features *f)
{
	static const struct cpu_lack pages = {"is run with pages of more than 4 KiB",
					      "boot a kernel with pages of 4 KiB"},
				     addresses = {"is run with addresses of less than 48 bits",
						  "boot a kernel with 48 bits, such as Debian's"},
				     matrices = {"has SME, whose registers Godwit cannot move",
						 "boot with the kernel parameter arm64.nosme"},
				     fp8 = {"has FP8, whose register Godwit cannot move",
					    "use this node for godwit exec and /mfs only"};
	const struct told t = told_by(f);

	if (t.page_bits != 12)
		return &pages;
	if (t.address_bits != 48)
		return &addresses;
	return has_named(&t, "sme") ? &matrices : has_named(&t, "fpmr") ? &fp8 : nullptr;
}

void cpu_features_drop(struct cpu_features *f, const char *name)
{
	struct told t = told_by(f);

	for (unsigned cap = 0; cap < CAP_WORDS * 64; cap++) {
		if (!strcmp(name_of(cap), name))
			t.caps[cap / 64] &= ~(1ULL << cap % 64);
	}
	memcpy(f->bytes, &t, sizeof(t));
}

/* True: `with` has a feature that `without` has not, and that matters. */
static bool name_difference(const struct cpu_comparison *c, const struct told *with, const struct told *without,
			    char ret[static CPU_NAMES_MAX])
{
	for (unsigned cap = 0; cap < CAP_WORDS * 64; cap++) {
		const char *name = name_of(cap);

		if (!has(with, cap) || has(without, cap) || is_among(name, harmless, ARRAY_SIZE(harmless)))
			continue;
		if (is_among(name, with_state, ARRAY_SIZE(with_state)) || !c->is_unused || !c->is_unused(c->arg, name))
			cpu_names_add(ret, name);
	}
	return ret[0];
}

enum cpu_fit cpu_features_compare(const struct cpu_comparison *c, char ret_names[static CPU_NAMES_MAX])
{
	const struct told host = told_by(c->host), home = told_by(c->home);

	ret_names[0] = '\0';
	if (!c->home->n || cpu_features_kind(c->host) != cpu_features_kind(c->home))
		return CPU_FOREIGN;
	if (cpu_features_lack(c->host) || cpu_features_lack(c->home))
		return CPU_UNFIT;
	if (name_difference(c, &home, &host, ret_names))
		return CPU_LACKS;
	if (name_difference(c, &host, &home, ret_names))
		return CPU_HAS_MORE;
	for (enum size s = 0; s < SIZES; s++) {
		if (host.sizes[s] != home.sizes[s])
			cpu_names_add(ret_names, size_names[s]);
	}
	return ret_names[0] ? CPU_LACKS : CPU_FITS;
}

/* The kernel answers a process's questions about the processor by itself. */
bool cpu_features_can_hide(void)
{
	return false;
}
