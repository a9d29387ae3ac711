/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The kinds of machines. A process moves, and a command runs, only on nodes of its home's kind. */
#ifndef GODWIT_BASE_MACHINE_KIND_H
#define GODWIT_BASE_MACHINE_KIND_H

enum machine_kind { MACHINE_X86_64, MACHINE_ARM64, MACHINE_KINDS }; /* the numbers travel in node_entry */

static inline const char *machine_kind_name(unsigned kind)
{
	static const char *const names[MACHINE_KINDS] = {"x86-64", "arm64"};

	return kind < MACHINE_KINDS ? names[kind] : "unknown";
}

#endif
