/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Vector registers and the keys of pointer authentication; see ../cpu.h, and Documentation/arch/arm64/sve.rst. */
#include "../cpu.h"
#include "registers.h"

#include <elf.h>
#include <errno.h>
#include <stddef.h>
#include <sys/auxv.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <asm/ptrace.h>

#define FIXED offsetof(struct xstate, vectors.sve) /* bytes that each state has */

static_assert(sizeof(struct xstate) <= XSTATE_MAX, "it fits");

union sve_set {
	struct user_sve_header head;
	uint8_t bytes[SVE_PT_SVE_SIZE(SVE_LENGTH_MOST / 16, SVE_PT_REGS_SVE) + SVE_PT_REGS_OFFSET];
};

/* Those that this machine has. */
static const struct key_set {
	unsigned long cap;
	unsigned set;
	size_t at, size;
} key_sets[] = {
    {HWCAP_PACA, NT_ARM_PACA_KEYS, offsetof(struct xstate, address_keys), sizeof(struct user_pac_address_keys)},
    {HWCAP_PACA, NT_ARM_PAC_ENABLED_KEYS, offsetof(struct xstate, enabled_keys), sizeof(uint64_t)},
    {HWCAP_PACG, NT_ARM_PACG_KEYS, offsetof(struct xstate, generic_key), sizeof(struct user_pac_generic_keys)},
};

static bool has(unsigned long cap)
{
	return getauxval(AT_HWCAP) & cap;
}

int vectors_get(pid_t pid, struct vectors *ret)
{
	struct user_fpsimd_state f;
	union sve_set sve = {0};
	ssize_t n = regset_get(pid, NT_PRFPREG, &f, sizeof(f));

	if (n >= 0 && has(HWCAP_SVE))
		n = regset_get(pid, NT_ARM_SVE, &sve, sizeof(sve));
	if (n < 0)
		return (int)n;
	if (sve.head.vl > SVE_LENGTH_MOST)
		return -ENOEXEC;
	memcpy(ret->v, f.vregs, sizeof(ret->v));
	ret->fpsr = f.fpsr;
	ret->fpcr = f.fpcr;
	ret->length = sve.head.vl;
	ret->inherits = sve.head.flags & SVE_PT_VL_INHERIT;
	ret->live = (sve.head.flags & SVE_PT_REGS_MASK) == SVE_PT_REGS_SVE;
	if (ret->live)
		memcpy(ret->sve, sve.bytes + SVE_PT_REGS_OFFSET, SVE_BYTES(ret->length));
	return 0;
}

int vectors_put(pid_t pid, const struct vectors *v)
{
	struct user_fpsimd_state f = {.fpsr = v->fpsr, .fpcr = v->fpcr};
	unsigned quads = v->length / 16, form = v->live ? SVE_PT_REGS_SVE : SVE_PT_REGS_FPSIMD;
	union sve_set sve = {0};
	int r;

	memcpy(f.vregs, v->v, sizeof(f.vregs));
	if (!v->length)
		return regset_put(pid, NT_PRFPREG, &f, sizeof(f));
	if (!has(HWCAP_SVE) || v->length > SVE_LENGTH_MOST || v->length % 16)
		return -ENOEXEC;
	sve.head.vl = (uint16_t)v->length;
	sve.head.flags = (uint16_t)(form | (v->inherits & SVE_PT_VL_INHERIT));
	sve.head.size = SVE_PT_SIZE(quads, form);
	if (v->live) {
		memcpy(sve.bytes + SVE_PT_REGS_OFFSET, v->sve, SVE_BYTES(v->length));
		memcpy(sve.bytes + SVE_PT_SVE_FPSR_OFFSET(quads), &v->fpsr, sizeof(v->fpsr));
		memcpy(sve.bytes + SVE_PT_SVE_FPCR_OFFSET(quads), &v->fpcr, sizeof(v->fpcr));
	} else {
		memcpy(sve.bytes + SVE_PT_REGS_OFFSET, &f, sizeof(f));
	}
	r = regset_put(pid, NT_ARM_SVE, &sve, sve.head.size);
	if (r == 0) /* the kernel takes the nearest length that it has */
		r = (int)MIN(regset_get(pid, NT_ARM_SVE, &sve.head, sizeof(sve.head)), 0);
	return r == 0 && sve.head.vl != v->length ? -ENOEXEC : r;
}

void cpu_layout_here(struct cpu_layout *ret)
{
	ret->size = sizeof(struct xstate);
}

bool cpu_layout_valid(const struct cpu_layout *l)
{
	return l->size == sizeof(struct xstate);
}

size_t cpu_layout_size(const struct cpu_layout *l)
{
	return sizeof(struct xstate);
}

int cpu_convert_xstate(uint8_t *ret, size_t size, const struct cpu_layout *to, const uint8_t *state, size_t n,
		       const struct cpu_layout *from)
{
	if (n < FIXED || n > size)
		return -EPROTO;
	memcpy(ret, state, n);
	memset(ret + n, 0, size - n);
	return 0;
}

ssize_t cpu_get_xstate(struct tracee *t, uint8_t *buf)
{
	struct xstate x = {.has_keys = true};
	ssize_t n = 0;

	if (t->memory.keeps_vectors)
		x.vectors = t->memory.vectors;
	else
		n = vectors_get(t->pid, &x.vectors);
	for (const struct key_set *k = key_sets; n >= 0 && k < key_sets + ARRAY_SIZE(key_sets); k++)
		n = has(k->cap) ? regset_get(t->pid, k->set, (uint8_t *)&x + k->at, k->size) : 0;
	if (n < 0)
		return n;
	(void)!regset_get(t->pid, NT_ARM_TAGGED_ADDR_CTRL, &x.tagging, sizeof(x.tagging)); /* a kernel may lack it */
	n = (ssize_t)(FIXED + (x.vectors.live ? SVE_BYTES(x.vectors.length) : 0));
	memcpy(buf, &x, (size_t)n);
	return n;
}

int cpu_set_xstate(struct tracee *t, const uint8_t *state, size_t n, const struct cpu_layout *from)
{
	struct xstate x;
	int r = cpu_convert_xstate((uint8_t *)&x, sizeof(x), from, state, n, from);

	if (r == 0)
		r = vectors_put(t->pid, &x.vectors);
	for (const struct key_set *k = key_sets; r == 0 && x.has_keys && k < key_sets + ARRAY_SIZE(key_sets); k++)
		r = has(k->cap) ? regset_put(t->pid, k->set, (uint8_t *)&x + k->at, k->size) : 0;
	if (r < 0)
		return r;
	t->memory.keeps_vectors = t->memory.known.lent && x.vectors.live; /* from our further calls */
	t->memory.vectors = x.vectors;
	return 0;
}

const char *cpu_xstate_confines(const uint8_t *state, size_t n)
{
	uint64_t tagging;

	memcpy(&tagging, state + offsetof(struct xstate, tagging), sizeof(tagging));
	if (tagging & PR_MTE_TCF_MASK)
		return "memory tagging (MTE)";
	return tagging & PR_TAGGED_ADDR_ENABLE ? "tagged addresses (PR_SET_TAGGED_ADDR_CTRL)" : nullptr;
}
