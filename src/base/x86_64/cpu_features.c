/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The features of an x86-64 processor; see cpu_features.h and cpu_features.def.
 * Promise: two machines on which every user program finds the same instructions give the same bytes: four that name the
 * architecture, and then the words. Must not: grow beyond CPU_FEATURES_MAX bytes.
 */
#include "../cpu_features.h"

#include <asm/prctl.h>
#include <assert.h>
#include <cpuid.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "../cleanup.h"
#include "xsave_sets.h"

#define ARCHITECTURE CPU_MARK_X86_64
#define XSAVE_LEAF 0xd
#define BOUND_SAVES 0x800eeU /* the sets of registers that glibc saves to bind a function: STATE_SAVE_MASK */

enum word {
	ECX_1,
	EDX_1,
	EBX_7,
	ECX_7,
	EDX_7,
	EAX_7_1,
	EAX_D_1,
	ECX_EXTENDED,
	EDX_EXTENDED,
	REGISTERS, /* XCR0: the sets that the kernel has enabled */
	MORE_REGISTERS,
	EDX_7_1,
	WORDS
};
enum { EAX, EBX, ECX, EDX };
#define ANY_SUBLEAF UINT32_MAX

static const struct source {
	uint32_t leaf, subleaf; /* leaf 0: it is no word of cpuid */
	int reg;
} sources[WORDS] = {
    [ECX_1] = {1, ANY_SUBLEAF, ECX},
    [EDX_1] = {1, ANY_SUBLEAF, EDX},
    [EBX_7] = {7, 0, EBX},
    [ECX_7] = {7, 0, ECX},
    [EDX_7] = {7, 0, EDX},
    [EAX_7_1] = {7, 1, EAX},
    [EAX_D_1] = {XSAVE_LEAF, 1, EAX},
    [ECX_EXTENDED] = {0x80000001, ANY_SUBLEAF, ECX},
    [EDX_EXTENDED] = {0x80000001, ANY_SUBLEAF, EDX},
    [EDX_7_1] = {7, 1, EDX},
};

static const struct feature {
	enum word word;
	unsigned bit;
	const char *name;
	enum use { USED, KEYS, UNUSED } kind;
} features[] = {
#define FEATURE(word, bit, name, kind) {word, bit, name, kind},
#include "cpu_features.def"
#undef FEATURE
};

static size_t place_of(enum word w)
{
	return sizeof(ARCHITECTURE) + w * sizeof(uint32_t);
}

/* A word that the bytes lack counts as zero. */
static uint32_t word_of(const struct cpu_features *f, enum word w)
{
	uint32_t v = 0;

	if (place_of(w + 1) <= f->n)
		memcpy(&v, f->bytes + place_of(w), sizeof(v));
	return v;
}

static void set_word(struct cpu_features *f, enum word w, uint32_t v)
{
	memcpy(f->bytes + place_of(w), &v, sizeof(v));
}

static bool has(const struct cpu_features *f, const struct feature *x)
{
	return word_of(f, x->word) >> x->bit & 1;
}

static void ask_processor(struct cpu_features *ret)
{
	uint32_t words[WORDS] = {0}, low = 0, high = 0;

	static_assert(sizeof(ARCHITECTURE) + sizeof(words) <= CPU_FEATURES_MAX, "the bytes fit");
	*ret = (struct cpu_features){.bytes = ARCHITECTURE, .n = place_of(WORDS)};
	for (enum word w = 0; w < WORDS; w++) {
		const struct source *s = &sources[w];
		uint32_t r[4];

		if (s->leaf && __get_cpuid_count(s->leaf, s->subleaf == ANY_SUBLEAF ? 0 : s->subleaf, &r[EAX], &r[EBX],
						 &r[ECX], &r[EDX]))
			words[w] = r[s->reg];
	}
	for (const struct feature *x = features; x < features + ARRAY_SIZE(features); x++)
		set_word(ret, x->word, word_of(ret, x->word) | (words[x->word] & 1U << x->bit));
	if (words[ECX_1] & bit_OSXSAVE)
		__asm__ volatile("xgetbv" : "=a"(low), "=d"(high) : "c"(0));
	set_word(ret, REGISTERS, low);
	set_word(ret, MORE_REGISTERS, high);
}

/* Asked once: in a virtual machine each question goes to the hypervisor. */
void cpu_features_here(struct cpu_features *ret)
{
	static struct cpu_features known;

	if (!known.n)
		ask_processor(&known);
	*ret = known;
}

const struct cpu_lack *cpu_features_lack(const struct cpu_features *f)
{
	static const struct cpu_lack xsave = {"has no XSAVE",
					      "give a virtual machine the CPU type host, or Haswell or newer"};

	return word_of(f, ECX_1) & bit_OSXSAVE ? nullptr : &xsave;
}

void cpu_features_drop(struct cpu_features *f, const char *name)
{
	for (const struct feature *x = features; x < features + ARRAY_SIZE(features); x++) {
		if (!strcmp(x->name, name))
			set_word(f, x->word, word_of(f, x->word) & ~(1U << x->bit));
	}
}

/* ---- comparing -------------------------------------------------------------------------------------------------- */

/* True: `with` has a feature that `without` has not, and that matters. */
static bool name_difference(const struct cpu_comparison *c, const struct cpu_features *with,
			    const struct cpu_features *without, char names[static CPU_NAMES_MAX])
{
	for (const struct feature *x = features; x < features + ARRAY_SIZE(features); x++) {
		bool matters = x->kind == USED || (x->kind == KEYS && with == c->home);

		if (!matters || !has(with, x) || has(without, x))
			continue;
		if (x->word == REGISTERS || !c->is_unused || !c->is_unused(c->arg, x->name))
			cpu_names_add(names, x->name);
	}
	return names[0];
}

/* A later kernel may know sets of registers that have no row. */
static bool lacks_registers(const struct cpu_features *host, const struct cpu_features *home)
{
	return (word_of(home, REGISTERS) & ~word_of(host, REGISTERS) & ~MPX_SETS) ||
	       (word_of(home, MORE_REGISTERS) & ~word_of(host, MORE_REGISTERS));
}

/* The loader has sized its buffer at home, and the instruction saves what the host has. XSAVE writes all sets. XSAVEC
 * passes over those that were never used, but keeps their room, and so moves the sets behind them. */
static uint32_t sets_that_overflow(const struct cpu_features *host, const struct cpu_features *home)
{
	uint32_t used = word_of(home, REGISTERS) & BOUND_SAVES & ~MPX_SETS;
	uint32_t more = word_of(host, REGISTERS) & ~word_of(home, REGISTERS) & BOUND_SAVES;

	if (!(word_of(home, EAX_D_1) & bit_XSAVEC))
		return more;
	return (more & -more) < used ? more : 0;
}

enum cpu_fit cpu_features_compare(const struct cpu_comparison *c, char ret_names[static CPU_NAMES_MAX])
{
	uint32_t overflow = sets_that_overflow(c->host, c->home);

	ret_names[0] = '\0';
	if (!c->home->n)
		return CPU_FITS;
	if (cpu_features_kind(c->host) != cpu_features_kind(c->home))
		return CPU_FOREIGN;
	if (cpu_features_lack(c->host) || cpu_features_lack(c->home))
		return CPU_UNFIT;
	if (name_difference(c, c->home, c->host, ret_names))
		return CPU_LACKS;
	if (lacks_registers(c->host, c->home)) {
		cpu_names_add(ret_names, "registers");
		return CPU_LACKS;
	}
	for (const struct feature *x = features; x < features + ARRAY_SIZE(features); x++) {
		if (x->word == REGISTERS && (overflow >> x->bit & 1))
			cpu_names_add(ret_names, x->name);
	}
	if (overflow)
		return CPU_SAVES_MORE;
	return name_difference(c, c->host, c->home, ret_names) ? CPU_HAS_MORE : CPU_FITS;
}

/* ---- hiding ----------------------------------------------------------------------------------------------------- */

/* It asks for what it has: arch_prctl(2) says ENODEV where the processor or the kernel cannot do otherwise. */
bool cpu_features_can_hide(void)
{
	return syscall(SYS_arch_prctl, ARCH_SET_CPUID, 1) == 0;
}

/* The sizes of XSAVE's area stay the host's, as xgetbv tells its sets whatever we do. */
void cpu_features_answer(const struct cpu_features *home, uint32_t leaf, uint32_t subleaf, uint32_t ret[static 4])
{
	__cpuid_count(leaf, subleaf, ret[EAX], ret[EBX], ret[ECX], ret[EDX]);
	for (const struct feature *x = features; x < features + ARRAY_SIZE(features); x++) {
		const struct source *s = &sources[x->word];

		if (s->leaf && s->leaf == leaf && (s->subleaf == ANY_SUBLEAF || s->subleaf == subleaf) && !has(home, x))
			ret[s->reg] &= ~(1U << x->bit);
	}
}
