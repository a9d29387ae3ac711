/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What programs may use of this machine's processors, and whether a process of another machine may run on them. */
#ifndef GODWIT_BASE_CPU_FEATURES_H
#define GODWIT_BASE_CPU_FEATURES_H

#include <stddef.h>
#include <stdint.h>

#include "machine_kind.h"

#define CPU_MARK_X86_64 "x86" /* the first four bytes */
#define CPU_MARK_ARM64 "a64"
#define CPU_FEATURES_MAX 64
#define CPU_NAMES_MAX 120

struct cpu_features { /* the bytes travel in PEER_OFFER */
	uint8_t bytes[CPU_FEATURES_MAX];
	size_t n; /* 0: not known */
};

void cpu_features_here(struct cpu_features *ret);
void cpu_features_take(struct cpu_features *ret, const uint8_t *bytes, size_t n); /* of another node; cut to fit */
enum machine_kind cpu_features_kind(const struct cpu_features *f); /* MACHINE_KINDS: none that we know */
void cpu_features_drop(struct cpu_features *f, const char *name); /* as if the processor lacked it */

struct cpu_lack {
	const char *what; /* "the CPU ..." */
	const char *advice;
};
/* Why no process can move from or to a machine of our kind with these features; nullptr: they suffice. */
const struct cpu_lack *cpu_features_lack(const struct cpu_features *f);

enum cpu_fit {
	CPU_FITS,
	CPU_HAS_MORE, /* code that the guest chose there would fail at home, so the host has to hide those features */
	CPU_LACKS, /* what the process may be using */
	CPU_SAVES_MORE, /* registers than the process has room for when its loader binds a function */
	CPU_UNFIT, /* one of them does not suffice */
	CPU_FOREIGN, /* they are of different kinds */
};

struct cpu_comparison {
	const struct cpu_features *host, *home;
	/* Features that no program is said to use. It is not asked about sets of registers. May be nullptr. */
	bool (*is_unused)(const void *arg, const char *name);
	const void *arg;
};

/* ret_names has the features that the answer is about, as /proc/cpuinfo calls them. */
enum cpu_fit cpu_features_compare(const struct cpu_comparison *c, char ret_names[static CPU_NAMES_MAX]);
void cpu_names_add(char names[static CPU_NAMES_MAX], const char *name); /* once; too many end with dots */

/* Can the kernel have a process's cpuid instructions fail, so that its tracer answers them? */
bool cpu_features_can_hide(void);
/* What that instruction gives here, in eax to edx, without the features that `home` lacks. */
void cpu_features_answer(const struct cpu_features *home, uint32_t leaf, uint32_t subleaf, uint32_t ret[static 4]);

#endif
