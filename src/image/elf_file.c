/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See elf_file.h, and elf(5). */
#include "elf_file.h"

#include <elf.h>
#include <stdlib.h>
#include <string.h>

#include "../base/cleanup.h"

#define NAMES_MAX (64 * 1024) /* bytes of the names of a file's sections; linked files have less than one KiB */
#define SEGMENTS_MOST 64 /* linkers make about 15 */

static bool read_head(const struct elf_file *f, Elf64_Ehdr *ret)
{
	return f->read(f, 0, ret, sizeof(*ret)) && !memcmp(ret->e_ident, ELFMAG, SELFMAG) &&
	       ret->e_ident[EI_CLASS] == ELFCLASS64;
}

bool elf_has_section(const struct elf_file *f, const char *name)
{
	_cleanup_free_ char *names = nullptr;
	Elf64_Ehdr head;
	Elf64_Shdr table;

	if (!read_head(f, &head) || head.e_shstrndx >= head.e_shnum ||
	    !f->read(f, head.e_shoff + head.e_shstrndx * sizeof(table), &table, sizeof(table)) ||
	    table.sh_size > NAMES_MAX)
		return false;
	names = malloc(table.sh_size + 1);
	return names && f->read(f, table.sh_offset, names, table.sh_size) &&
	       memmem(names, table.sh_size, name, strlen(name) + 1);
}

bool elf_code_ends_before(const struct elf_file *f, uint64_t offset)
{
	Elf64_Phdr parts[SEGMENTS_MOST];
	Elf64_Ehdr head;

	if (!read_head(f, &head) || head.e_phentsize != sizeof(*parts) || head.e_phnum > SEGMENTS_MOST ||
	    !f->read(f, head.e_phoff, parts, head.e_phnum * sizeof(*parts)))
		return false;
	for (const Elf64_Phdr *p = parts; p < parts + head.e_phnum; p++) {
		if (p->p_type == PT_LOAD && (p->p_flags & PF_X) && p->p_offset + p->p_memsz > offset)
			return false;
	}
	return true;
}
