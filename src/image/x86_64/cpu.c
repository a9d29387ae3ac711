/* SPDX-License-Identifier: GPL-2.0-or-later */
/* CPU features, XSAVE state; see ../cpu.h. Bit positions: Intel SDM volume 2, CPUID; AMD APM volume 3. */
#include "../cpu.h"

#include <cpuid.h>
#include <elf.h>
#include <errno.h>
#include <string.h>
#include <sys/ptrace.h>
#include <sys/uio.h>

#include "../../base/file.h"
#include "../../base/x86_64/xsave_sets.h"

#define XSAVE_LEGACY 576 /* FXSAVE area and header */
#define XSAVE_BV 512 /* offset of xstate_bv */
/* A process that comes from a CPU without these does not use them, but a host may mark them as in use all the same. */
#define SETS_TO_SPARE ((uint64_t)(MPX_SETS | PKRU_SET))

static uint64_t xcr0(void)
{
	uint32_t a, b, c, d;

	if (!__get_cpuid(1, &a, &b, &c, &d) || !(c & bit_OSXSAVE))
		return 0;
	__asm__ volatile("xgetbv" : "=a"(a), "=d"(d) : "c"(0));
	return ((uint64_t)d << 32) | a;
}

static void ask_processor(struct cpu_layout *ret)
{
	uint32_t a, b, c, d, sets = (uint32_t)xcr0();

	memset(ret, 0, sizeof(*ret));
	for (uint32_t id = 2; id < 32 && ret->count < CPU_COMPONENTS; id++) {
		if (!(sets >> id & 1) || !__get_cpuid_count(0xd, id, &a, &b, &c, &d) || !a)
			continue;
		ret->components[ret->count++] = (struct cpu_component){.id = id, .offset = b, .size = a};
	}
}

/* In a virtual machine each of these questions costs 30 us and more. */
void cpu_layout_here(struct cpu_layout *ret)
{
	static struct cpu_layout here;
	static bool known;

	if (!known)
		ask_processor(&here);
	known = true;
	*ret = here;
}

static const struct cpu_component *component(const struct cpu_layout *l, uint32_t id)
{
	for (uint32_t i = 0; i < l->count && i < CPU_COMPONENTS; i++) {
		if (l->components[i].id == id)
			return &l->components[i];
	}
	return nullptr;
}

ssize_t cpu_get_xstate(struct tracee *t, uint8_t *buf)
{
	struct iovec iov = {buf, XSTATE_MAX};

	if (ptrace(PTRACE_GETREGSET, t->pid, (void *)NT_X86_XSTATE, &iov) == -1)
		return -errno;
	return (ssize_t)iov.iov_len;
}

bool cpu_layout_valid(const struct cpu_layout *l)
{
	if (l->count > CPU_COMPONENTS)
		return false;
	for (uint32_t i = 0; i < l->count; i++) {
		const struct cpu_component *c = &l->components[i];

		if (c->offset < XSAVE_LEGACY || (uint64_t)c->offset + c->size > XSTATE_MAX - sizeof(uint32_t))
			return false;
	}
	return true;
}

size_t cpu_layout_size(const struct cpu_layout *l)
{
	size_t end = XSAVE_LEGACY;

	for (uint32_t i = 0; i < l->count && i < CPU_COMPONENTS; i++) {
		size_t e = (size_t)l->components[i].offset + l->components[i].size;

		end = e > end ? e : end;
	}
	return end < XSTATE_MAX ? end : XSTATE_MAX;
}

/* Marks those sets of registers as unused that `to` lacks, and that a process can do without. */
static void drop_spare_sets(uint8_t *state, const struct cpu_layout *to)
{
	uint64_t bv;

	memcpy(&bv, state + XSAVE_BV, sizeof(bv));
	for (uint32_t id = 0; SETS_TO_SPARE >> id; id++) {
		if ((SETS_TO_SPARE >> id & 1) && !component(to, id))
			bv &= ~(1ULL << id);
	}
	memcpy(state + XSAVE_BV, &bv, sizeof(bv));
}

int cpu_convert_xstate(uint8_t *ret, size_t size, const struct cpu_layout *to, const uint8_t *state, size_t n,
		       const struct cpu_layout *from)
{
	uint64_t bv;

	if (n < XSAVE_LEGACY || size < XSAVE_LEGACY)
		return -EPROTO;
	memcpy(ret, state, XSAVE_LEGACY);
	drop_spare_sets(ret, to);
	memcpy(&bv, ret + XSAVE_BV, sizeof(bv));
	memset(ret + XSAVE_LEGACY, 0, size - XSAVE_LEGACY);
	memset(ret + XSAVE_BV + 8, 0, XSAVE_LEGACY - XSAVE_BV - 8); /* standard format, nothing reserved */
	for (uint32_t i = 0; i < from->count && i < CPU_COMPONENTS; i++) {
		const struct cpu_component *c = &from->components[i], *t = component(to, c->id);

		if (c->id >= 64 || !(bv >> c->id & 1))
			continue;
		if (!t || t->size != c->size || (uint64_t)c->offset + c->size > n ||
		    (uint64_t)t->offset + t->size > size)
			return -ENOEXEC;
		memcpy(ret + t->offset, state + c->offset, c->size);
	}
	return 0;
}

int cpu_set_xstate(struct tracee *t, const uint8_t *state, size_t n, const struct cpu_layout *from)
{
	uint8_t buf[XSTATE_MAX];
	struct cpu_layout here;
	struct iovec iov;
	ssize_t size = cpu_get_xstate(t, buf); /* the kernel wants exactly its own size */
	int r;

	if (size < 0)
		return (int)size;
	cpu_layout_here(&here);
	r = cpu_convert_xstate(buf, (size_t)size, &here, state, n, from);
	if (r < 0)
		return r;
	iov = (struct iovec){buf, (size_t)size};
	return ptrace(PTRACE_SETREGSET, t->pid, (void *)NT_X86_XSTATE, &iov) == -1 ? -errno : 0;
}

const char *cpu_xstate_confines(const uint8_t *state, size_t n)
{
	return nullptr;
}
