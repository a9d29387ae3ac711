/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Patching a vdso image; see ../vdso.h. */
#include "../vdso.h"
#include "../vdso_symbols.h"
#include "registers.h"

#include <errno.h>

#define BRANCH 0x14000000U
#define BRANCH_BITS 0x3ffffffU /* its distance, in instructions */
#define BRANCH_REACH (128LL << 20)

static const char *const names[VDSO_FUNCTIONS] = {"__kernel_clock_gettime", "__kernel_gettimeofday",
						  "__kernel_clock_getres", "__kernel_getrandom"};

/* Offsets in the stub: clock.S. */
extern const struct {
	uint16_t begin, done, end;
} vdso_stub_functions[VDSO_FUNCTIONS] __attribute__((visibility("hidden")));

/* Whoever was interrupted by a signal in the midst of a function at home returns there when its handler has ended
 * here. That code reads home's vvar, so all of it becomes udf, and the thread goes on at home. Only the way back from a
 * handler stays. */
static void close_code(uint8_t *image, struct vdso_range code)
{
	const size_t n = sizeof(RETURN_CODE) - 1;
	uint8_t *back = memmem(image + code.from, code.to - code.from, RETURN_CODE, n);

	memset(image + code.from, 0, code.to - code.from);
	if (back)
		memcpy(back, RETURN_CODE, n);
}

int vdso_patch(uint8_t *image, size_t n, struct vdso_copy *c, struct err *e)
{
	struct vdso_range code;
	int count = 0, r = vdso_find_code(image, n, &code, e);

	if (r > 0)
		close_code(image, code);
	for (size_t f = 0; r >= 0 && f < VDSO_FUNCTIONS; f++) {
		uint32_t branch;
		int64_t far;

		r = vdso_find_function(image, n, names[f], &code, e);
		if (r <= 0)
			continue;
		c->entry[f] = c->at + code.from;
		far = (int64_t)(c->stub + vdso_stub_functions[f].begin - c->entry[f]);
		if (!c->stub || code.to - code.from < sizeof(branch) || far >= BRANCH_REACH || far < -BRANCH_REACH)
			return err_set(e, -EPROTO, "the vdso of the home node leaves no place for %s", names[f]);
		branch = BRANCH | ((uint32_t)(far / 4) & BRANCH_BITS);
		memcpy(image + code.from, &branch, sizeof(branch));
		count++;
	}
	return r < 0 ? r : count;
}

int vdso_leave(const struct vdso_copy *c, uint64_t end, struct tracee *t, struct regs *regs)
{
	uint64_t at = regs->pc - c->stub;
	size_t f = VDSO_FUNCTIONS - 1;

	if (!c->stub || at >= vdso_stub_size)
		return 0;
	while (at < vdso_stub_functions[f].begin)
		f--;
	if (regs_restart(regs)) {
		regs_repeat_call(regs);
		regs->pc = c->entry[f];
	} else {
		regs->pc = at == vdso_stub_functions[f].done || at == vdso_stub_functions[f].end ? regs->x[30]
												 : c->entry[f];
	}
	regs->call = REG_NO_CALL;
	return 0;
}

/* A patch is one instruction, and all others fail: close_code(). */
bool vdso_can_resume(const struct vdso_copy *c, uint64_t end, struct tracee *t, uint64_t ip)
{
	return true;
}

uint64_t vdso_stub_call(const struct vdso_copy *c)
{
	return c->stub ? c->stub + vdso_stub_functions[0].end - SYSCALL_SIZE : 0;
}
