/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Patching a vdso image; see ../vdso.h. */
#include "vdso_places.h"

#include <errno.h>
#include <string.h>
#include <sys/syscall.h>

#include "../image.h"
#include "../vdso_symbols.h"

/* An entry becomes: mov $nr,%eax; syscall; ret. A process is never left inside it: see vdso_place(). */
static const struct {
	const char *name;
	int nr;
	int stub; /* enum vdso_function; -1: none */
} functions[] = {
    {"__vdso_clock_gettime", SYS_clock_gettime, VDSO_GETTIME},
    {"__vdso_gettimeofday", SYS_gettimeofday, VDSO_GETTIMEOFDAY},
    {"__vdso_time", SYS_time, VDSO_TIME},
    {"__vdso_getcpu", SYS_getcpu, -1},
    {"__vdso_clock_getres", SYS_clock_getres, -1},
    /* glibc takes nothing but EAGAIN as a reason to make the system call instead. */
    {"__vdso_getrandom", SYS_getrandom, VDSO_GETRANDOM},
};

/* clock.S: offsets in the stub of each function and of its system call */
extern const struct {
	uint16_t begin, call;
} vdso_stub_functions[VDSO_FUNCTIONS] __attribute__((visibility("hidden")));

static void put_entry(uint8_t *p, int nr)
{
	uint8_t call[] = {0xb8, 0, 0, 0, 0, 0x0f, 0x05, 0xc3};

	memcpy(call + 1, &nr, 4);
	memcpy(p, call, sizeof(call));
}

/* jmp to the stub. False when it is too far away for that. */
static bool put_jump(uint8_t *p, uint64_t from, uint64_t to)
{
	int64_t far = (int64_t)(to - (from + 5));
	int32_t near = (int32_t)far;

	if (near != far)
		return false;
	*p = 0xe9;
	memcpy(p + 1, &near, sizeof(near));
	return true;
}

static void patch(uint8_t *image, uint64_t value, size_t k, struct vdso_copy *c)
{
	int f = functions[k].stub;

	if (f >= 0 && c->stub && put_jump(image + value, c->at + value, c->stub + vdso_stub_functions[f].begin)) {
		c->entry[f] = c->at + value;
		return;
	}
	put_entry(image + value, functions[k].nr);
}

/* Whoever was interrupted by a signal in the midst of the function at home may return there by a saved context. What
 * follows the entry reads home's vvar, which is not here: it is to fail at once, by hlt, so that the thread goes on at
 * home. */
static void close_rest(uint8_t *image, size_t from, size_t to)
{
	memset(image + from, 0xf4, to - from);
}

int vdso_patch(uint8_t *image, size_t n, struct vdso_copy *c, struct err *e)
{
	int count = 0;

	for (size_t k = 0; k < ARRAY_SIZE(functions); k++) {
		struct vdso_range f;
		int r = vdso_find_function(image, n, functions[k].name, &f, e);

		if (r < 0)
			return r;
		if (r == 0)
			continue;
		if (f.to - f.from < VDSO_ENTRY_SIZE)
			return err_set(e, -EPROTO, "function %s of the vdso is not understood", functions[k].name);
		close_rest(image, f.from + VDSO_ENTRY_SIZE, f.to);
		patch(image, f.from, k, c);
		count++;
	}
	return count;
}

enum vdso_place vdso_place(const uint8_t around[2 * VDSO_ENTRY_SIZE - 1], uint64_t rip, uint64_t *ret_entry)
{
	static const uint8_t starts[] = {0, 5, 7}; /* of the three instructions */

	for (size_t i = 0; i < sizeof(starts); i++) {
		const uint8_t *e = around + 7 - starts[i];

		if (e[0] != 0xb8 || e[5] != 0x0f || e[6] != 0x05 || e[7] != 0xc3)
			continue;
		*ret_entry = rip - starts[i];
		return starts[i] == 7 ? VDSO_RETURN : VDSO_RESTART;
	}
	return VDSO_OUTSIDE;
}

enum vdso_place vdso_stub_place(const struct vdso_copy *c, uint64_t rip, uint64_t *ret_entry)
{
	uint64_t at = rip - c->stub;

	if (!c->stub || at >= vdso_stub_size)
		return VDSO_OUTSIDE;
	for (size_t f = VDSO_FUNCTIONS; f--;) {
		if (at < vdso_stub_functions[f].begin)
			continue;
		*ret_entry = c->entry[f];
		/* Before the call nothing is lost by beginning anew; behind it stands its return. */
		return at < vdso_stub_functions[f].call + 7U ? VDSO_RESTART : VDSO_RETURN;
	}
	return VDSO_OUTSIDE;
}

int vdso_leave(const struct vdso_copy *c, uint64_t end, struct tracee *t, struct regs *regs)
{
	uint8_t around[2 * VDSO_ENTRY_SIZE - 1];
	uint64_t entry;
	enum vdso_place place = vdso_stub_place(c, regs->rip, &entry);
	int r;

	if (place == VDSO_OUTSIDE && regs->rip >= c->at && regs->rip < end) {
		r = tracee_read(t, regs->rip - 7, around, sizeof(around));
		if (r < 0)
			return r;
		place = vdso_place(around, regs->rip, &entry); /* outside: the ELF header is read as data, never run */
	}
	if (place == VDSO_OUTSIDE)
		return 0;
	if (place == VDSO_RETURN && ((int64_t)regs->orig_rax < 0 || !image_is_restart((int64_t)regs->rax))) {
		r = tracee_read(t, regs->rsp, &regs->rip, sizeof(regs->rip));
		regs->rsp += sizeof(regs->rip);
		return r;
	}
	regs->orig_rax = REG_NO_CALL;
	regs->rip = entry;
	return 0;
}

/* Only at an entry. Behind it, home's instructions begin in the midst of the patch's; and the functions that it calls
 * have no symbols, so they are not closed. */
bool vdso_can_resume(const struct vdso_copy *c, uint64_t end, struct tracee *t, uint64_t ip)
{
	uint8_t around[2 * VDSO_ENTRY_SIZE - 1];
	uint64_t entry;

	if (ip < c->at || ip >= end)
		return true;
	for (size_t f = 0; f < VDSO_FUNCTIONS; f++) {
		if (ip == c->entry[f])
			return true;
	}
	return tracee_read(t, ip - 7, around, sizeof(around)) == 0 && vdso_place(around, ip, &entry) == VDSO_RESTART &&
	       entry == ip;
}

uint64_t vdso_stub_call(const struct vdso_copy *c)
{
	return c->stub ? c->stub + vdso_stub_functions[VDSO_GETTIME].call + 5U : 0; /* behind mov $nr,%eax */
}
