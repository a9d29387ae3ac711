/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Two questions about an ELF file of a user.
 * Promise: any bytes give an answer, after a bounded number of reads. Must not: know where the bytes are.
 */
#ifndef GODWIT_IMAGE_ELF_FILE_H
#define GODWIT_IMAGE_ELF_FILE_H

#include <stddef.h>
#include <stdint.h>

struct elf_file {
	bool (*read)(const struct elf_file *f, uint64_t offset, void *ret, size_t n); /* false: not all of them */
	void *arg;
	uint64_t base; /* for read() */
};

bool elf_has_section(const struct elf_file *f, const char *name);
bool elf_code_ends_before(const struct elf_file *f, uint64_t offset); /* false also if it is no such file */

#endif
