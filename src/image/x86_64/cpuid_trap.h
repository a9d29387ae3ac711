/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The instruction cpuid can be made to fault, so that a tracer answers it. */
#ifndef GODWIT_IMAGE_X86_64_CPUID_TRAP_H
#define GODWIT_IMAGE_X86_64_CPUID_TRAP_H

#include "../../base/cpu_features.h"
#include "../trap.h"

#define TRAP_SET_CPUID 0x1012 /* ARCH_SET_CPUID of arch_prctl(2) */

/* True: a cpuid that was made to fault has raised this signal. regs are then as if it had shown only those features. */
bool trap_answer_cpuid(const siginfo_t *info, const struct trap_code *code, const struct cpu_features *shown,
		       struct regs *regs);

#endif
