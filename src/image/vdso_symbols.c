/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See vdso_symbols.h, and elf(5). */
#include "vdso_symbols.h"

#include <elf.h>
#include <errno.h>
#include <string.h>
#include <sys/param.h>

static bool inside(size_t off, size_t len, size_t n)
{
	return off <= n && len <= n - off;
}

struct tables {
	const Elf64_Sym *sym;
	const char *str;
	const Elf64_Shdr *sections;
	size_t sym_count, str_size, section_count;
};

/* The section headers of a vdso are part of its image. */
static int find_tables(const uint8_t *image, size_t n, struct tables *t)
{
	const Elf64_Ehdr *eh = (const void *)image;
	const Elf64_Shdr *sh;

	if (n < sizeof(*eh) || memcmp(eh->e_ident, ELFMAG, SELFMAG) != 0 || eh->e_ident[EI_CLASS] != ELFCLASS64 ||
	    eh->e_shentsize != sizeof(*sh) || eh->e_shoff % alignof(Elf64_Shdr) ||
	    !inside(eh->e_shoff, (size_t)eh->e_shnum * sizeof(*sh), n))
		return -EPROTO;
	sh = (const void *)(image + eh->e_shoff);
	for (unsigned i = 0; i < eh->e_shnum; i++) {
		const Elf64_Shdr *str;

		if (sh[i].sh_type != SHT_DYNSYM || sh[i].sh_link >= eh->e_shnum)
			continue;
		str = &sh[sh[i].sh_link];
		if (sh[i].sh_offset % alignof(Elf64_Sym) || !inside(sh[i].sh_offset, sh[i].sh_size, n) ||
		    !inside(str->sh_offset, str->sh_size, n) || !str->sh_size ||
		    image[str->sh_offset + str->sh_size - 1])
			return -EPROTO;
		*t = (struct tables){.sym = (const void *)(image + sh[i].sh_offset),
				     .sym_count = sh[i].sh_size / sizeof(Elf64_Sym),
				     .str = (const char *)image + str->sh_offset,
				     .str_size = str->sh_size,
				     .sections = sh,
				     .section_count = eh->e_shnum};
		return 0;
	}
	return -EPROTO;
}

static int not_understood(struct err *e)
{
	return err_set(e, -EPROTO, "the vdso of the home node is not understood");
}

int vdso_find_function(const uint8_t *image, size_t n, const char *name, struct vdso_range *ret, struct err *e)
{
	struct tables t;

	if (find_tables(image, n, &t) < 0)
		return not_understood(e);
	for (const Elf64_Sym *s = t.sym; s < t.sym + t.sym_count; s++) {
		if (ELF64_ST_TYPE(s->st_info) != STT_FUNC || s->st_shndx == SHN_UNDEF || s->st_name >= t.str_size ||
		    strcmp(t.str + s->st_name, name) != 0)
			continue;
		*ret = (struct vdso_range){s->st_value, s->st_value + s->st_size};
		return inside(s->st_value, s->st_size, n) ? 1 : not_understood(e);
	}
	return 0;
}

/* Other sections may be marked as code, too, and the loader's tables lie between them. */
int vdso_find_code(const uint8_t *image, size_t n, struct vdso_range *ret, struct err *e)
{
	struct tables t;

	if (find_tables(image, n, &t) < 0)
		return not_understood(e);
	for (const Elf64_Shdr *s = t.sections; s < t.sections + t.section_count; s++) {
		if (!(s->sh_flags & SHF_EXECINSTR))
			continue;
		*ret = (struct vdso_range){s->sh_offset, s->sh_offset + s->sh_size};
		return inside(s->sh_offset, s->sh_size, n) ? 1 : not_understood(e);
	}
	return 0;
}
