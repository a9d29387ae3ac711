/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The registers that glibc's loader has saved; see binding.h. Its code: sysdeps/x86_64/dl-trampoline.h, from 2.26 on.
 */
#include "binding.h"

#include <string.h>

#include "../../base/x86_64/xsave_sets.h"
#include "../image.h"

#define AREA_AT 64 /* above the stack pointer, which is a multiple of that */
#define HEADER_AT (AREA_AT + 512)
#define SETS_AT (HEADER_AT + 64)
#define COMPACTED (1ULL << 63)
#define AVX_SET 2
#define AVX_BYTES 256
#define MPX_SET_BYTES 64
#define STACK_SEARCHED 16384 /* the loader needs 2 KiB; the rest is for the handler of a signal */
#define CODE_SEARCHED 40 /* from XSAVEC to the end of XRSTOR there are at most 32 bytes */

static const uint8_t restore[] = {0x0f, 0xae, 0x6c, 0x24, AREA_AT}; /* xrstor 64(%rsp) */

struct header {
	uint64_t used, present;
};

static uint64_t sets_of(const struct cpu_layout *l)
{
	uint64_t sets = 3; /* x87 and SSE */

	for (uint32_t i = 0; i < l->count && i < CPU_COMPONENTS; i++)
		sets |= l->components[i].id < 63 ? 1ULL << l->components[i].id : 0;
	return sets;
}

bool binding_may_differ(const struct cpu_layout *here, const struct cpu_layout *home)
{
	return sets_of(here) & ~sets_of(home);
}

static bool restores_soon(uint64_t ip, const struct sigframe_memory *mem)
{
	uint8_t code[CODE_SEARCHED];

	return mem->read(mem->ctx, ip, code, sizeof(code)) == 0 && memmem(code, sizeof(code), restore, sizeof(restore));
}

/* Either the thread is in the loader's code that saves and restores, or that code has made a call from there. */
static bool is_frame(uint64_t frame, const struct regs *regs, const struct sigframe_memory *mem)
{
	uint64_t ip = regs->rip;

	if (frame != regs->rsp && mem->read(mem->ctx, frame - sizeof(ip), &ip, sizeof(ip)) < 0)
		return false;
	return restores_soon(ip, mem);
}

/* The place of a set depends on those before it. The daemons allow no move for which a used one would shift. */
static bool narrow(struct header *h, uint64_t sets)
{
	uint64_t extra = h->present & ~COMPACTED & ~sets;

	if (h->present >> 32 != COMPACTED >> 32 || !extra || (h->used & ~h->present) ||
	    (h->used & sets) > (extra & -extra))
		return false;
	h->used &= ~extra;
	h->present &= ~extra;
	return true;
}

int binding_narrow(const struct regs *regs, const struct cpu_layout *home, const struct sigframe_memory *mem)
{
	uint64_t first = (regs->rsp + HEADER_AT + AREA_AT - 1) & -(uint64_t)AREA_AT, sets = sets_of(home);
	uint8_t page[IMAGE_PAGE];

	for (uint64_t at = first; at - first < STACK_SEARCHED; at += IMAGE_PAGE - at % IMAGE_PAGE) {
		size_t n = IMAGE_PAGE - at % IMAGE_PAGE;

		if (mem->read(mem->ctx, at, page, n) < 0)
			continue;
		for (size_t i = 0; i < n; i += AREA_AT) {
			struct header h;
			int r;

			memcpy(&h, page + i, sizeof(h));
			if (!narrow(&h, sets) || !is_frame(at + i - HEADER_AT, regs, mem))
				continue;
			r = mem->write(mem->ctx, at + i, &h, sizeof(h));
			if (r < 0)
				return r;
		}
	}
	return 0;
}

int binding_drop_mpx(const struct regs *regs, const struct cpu_layout *here, const struct sigframe_memory *mem)
{
	uint8_t code[sizeof(restore)], behind[XSTATE_MAX];
	uint64_t to = regs->rsp + SETS_AT, mpx;
	struct header h;
	size_t n = 0;
	int r;

	if (regs->rsp % AREA_AT || mem->read(mem->ctx, regs->rip, code, sizeof(code)) < 0 ||
	    memcmp(code, restore, sizeof(code)) != 0 || mem->read(mem->ctx, regs->rsp + HEADER_AT, &h, sizeof(h)) < 0)
		return 0;
	mpx = h.present & ~COMPACTED & ~sets_of(here);
	if (!(h.present & COMPACTED) || !mpx || (mpx & ~(uint64_t)MPX_SETS))
		return 0;
	to += h.present >> AVX_SET & 1 ? AVX_BYTES : 0;
	for (const struct cpu_component *c = here->components; c < here->components + here->count; c++)
		n += c->id > AVX_SET && (h.present >> c->id & 1) ? c->size : 0;
	if (n > sizeof(behind) ||
	    mem->read(mem->ctx, to + (uint64_t)__builtin_popcountll(mpx) * MPX_SET_BYTES, behind, n) < 0)
		return 0;
	h.used &= ~mpx;
	h.present &= ~mpx;
	r = mem->write(mem->ctx, to, behind, n);
	if (r == 0)
		r = mem->write(mem->ctx, regs->rsp + HEADER_AT, &h, sizeof(h));
	return r < 0 ? r : 1;
}
