/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What programs may use of this machine's processors, and whether a process of another machine may run on them. */
#ifndef GODWIT_BASE_CPU_FEATURES_H
#define GODWIT_BASE_CPU_FEATURES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define CPU_FEATURES_MAX 64
#define CPU_NAMES_MAX 120

struct cpu_features { /* the bytes travel in PEER_OFFER */
	uint8_t bytes[CPU_FEATURES_MAX];
	size_t n; /* 0: not known */
};

void cpu_features_here(struct cpu_features *ret);
void cpu_features_take(struct cpu_features *ret, const uint8_t *bytes, size_t n); /* of another node; cut to fit */
bool cpu_features_suffice(const struct cpu_features *f); /* for Godwit to take the registers of a process */
void cpu_features_drop(struct cpu_features *f, const char *name); /* as if the processor lacked it */

enum cpu_fit {
	CPU_FITS,
	CPU_HAS_MORE, /* code that the guest chose there would fail at home, so the host has to hide those features */
	CPU_LACKS, /* what the process may be using */
	CPU_SAVES_MORE, /* registers than the process has room for when its loader binds a function */
	CPU_UNFIT, /* one of them does not suffice, or they are of different architectures */
};

struct cpu_comparison {
	const struct cpu_features *host, *home;
	/* Features that no program is said to use. It is not asked about sets of registers. May be NULL. */
	bool (*is_unused)(const void *arg, const char *name);
	const void *arg;
};

/* ret_names has the features that the answer is about, as /proc/cpuinfo calls them. */
enum cpu_fit cpu_features_compare(const struct cpu_comparison *c, char ret_names[static CPU_NAMES_MAX]);

/* Can the kernel have a process's cpuid instructions fail, so that its tracer answers them? */
bool cpu_features_can_hide(void);
/* What that instruction gives here, in eax to edx, without the features that `home` lacks. */
void cpu_features_answer(const struct cpu_features *home, uint32_t leaf, uint32_t subleaf, uint32_t ret[static 4]);

#endif
