/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Keeps code that has data for each CPU from hosts that number their CPUs otherwise. */
#ifndef GODWIT_HOME_PER_CPU_H
#define GODWIT_HOME_PER_CPU_H

#include "home/core/shepherd.h"

struct per_cpu *per_cpu_new(void);
void per_cpu_hello(struct shepherd *s, const struct wire_link_welcome *host);
/* Fails if the process's mapped code may not run on that host. A shepherd checks a harmless file only once. */
[[nodiscard]] int per_cpu_check(struct shepherd *s, struct err *e);
/* Returns true if the guest may not execute that file. */
bool per_cpu_forbid(const struct shepherd *s, const char *path);

#endif
