/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a command has used, and those of its descendants for which somebody has waited. */
#ifndef GODWIT_EXEC_USAGE_H
#define GODWIT_EXEC_USAGE_H

#include <stdint.h>
#include <sys/resource.h>

struct exec_usage {
	uint64_t user_us, system_us, max_rss_kb;
};

static inline struct exec_usage exec_usage_of(const struct rusage *u)
{
	return (struct exec_usage){.user_us = (uint64_t)u->ru_utime.tv_sec * 1000000 + (uint64_t)u->ru_utime.tv_usec,
				   .system_us = (uint64_t)u->ru_stime.tv_sec * 1000000 + (uint64_t)u->ru_stime.tv_usec,
				   .max_rss_kb = (uint64_t)u->ru_maxrss};
}

#endif
