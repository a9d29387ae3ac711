/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Patching a vdso image; see vdso.h. ELF: elf(5). */
#include "vdso.h"

#include <elf.h>
#include <errno.h>
#include <stdbool.h>
#include <string.h>
#include <sys/syscall.h>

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

/* Whoever was interrupted by a signal in the midst of the function at home returns there when its handler has ended
 * here, or by a saved context. What follows the entry reads home's vvar, which is not here: it is to fail at once, by
 * hlt, so that the thread goes on at home. */
static void close_rest(uint8_t *image, size_t from, size_t to)
{
	memset(image + from, 0xf4, to - from);
}

static bool inside(size_t off, size_t len, size_t n)
{
	return off <= n && len <= n - off;
}

struct tables {
	const Elf64_Sym *sym;
	const char *str;
	size_t sym_count, str_size;
};

/* The section headers of a vdso are part of its image. */
static int find_tables(const uint8_t *image, size_t n, struct tables *t)
{
	const Elf64_Ehdr *eh = (const void *)image;
	const Elf64_Shdr *sh;

	if (n < sizeof(*eh) || memcmp(eh->e_ident, ELFMAG, SELFMAG) != 0 || eh->e_ident[EI_CLASS] != ELFCLASS64 ||
	    eh->e_shentsize != sizeof(*sh) || eh->e_shoff % _Alignof(Elf64_Shdr) ||
	    !inside(eh->e_shoff, (size_t)eh->e_shnum * sizeof(*sh), n))
		return -EPROTO;
	sh = (const void *)(image + eh->e_shoff);
	for (unsigned i = 0; i < eh->e_shnum; i++) {
		const Elf64_Shdr *str;

		if (sh[i].sh_type != SHT_DYNSYM || sh[i].sh_link >= eh->e_shnum)
			continue;
		str = &sh[sh[i].sh_link];
		if (sh[i].sh_offset % _Alignof(Elf64_Sym) || !inside(sh[i].sh_offset, sh[i].sh_size, n) ||
		    !inside(str->sh_offset, str->sh_size, n) || !str->sh_size ||
		    image[str->sh_offset + str->sh_size - 1])
			return -EPROTO;
		*t = (struct tables){.sym = (const void *)(image + sh[i].sh_offset),
				     .sym_count = sh[i].sh_size / sizeof(Elf64_Sym),
				     .str = (const char *)image + str->sh_offset,
				     .str_size = str->sh_size};
		return 0;
	}
	return -EPROTO;
}

int vdso_patch(uint8_t *image, size_t n, struct vdso_copy *c, struct err *e)
{
	struct tables t;
	int count = 0;

	if (find_tables(image, n, &t) < 0)
		return err_set(e, -EPROTO, "the vdso of the home node is not understood");
	for (size_t i = 0; i < t.sym_count; i++) {
		const Elf64_Sym s = t.sym[i]; /* a copy, for what is patched may lie over the tables */
		size_t room = s.st_name < t.str_size ? t.str_size - s.st_name : 0;

		if (ELF64_ST_TYPE(s.st_info) != STT_FUNC || s.st_shndx == SHN_UNDEF)
			continue;
		for (size_t k = 0; k < sizeof(functions) / sizeof(functions[0]); k++) {
			const char *name = functions[k].name;

			if (strlen(name) >= room || strncmp(t.str + s.st_name, name, room) != 0)
				continue;
			if (s.st_size < VDSO_ENTRY_SIZE || !inside(s.st_value, s.st_size, n))
				return err_set(e, -EPROTO, "function %s of the vdso is not understood", name);
			close_rest(image, s.st_value + VDSO_ENTRY_SIZE, s.st_value + s.st_size);
			patch(image, s.st_value, k, c);
			count++;
		}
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

uint64_t vdso_stub_call(const struct vdso_copy *c)
{
	return c->stub ? c->stub + vdso_stub_functions[VDSO_GETTIME].call + 5U : 0; /* behind mov $nr,%eax */
}
