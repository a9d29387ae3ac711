/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Log lines of the daemons and helpers, on standard error: "<ISO time> <program>[<pid>] <level>: <text>"; where that is
 * systemd's journal, with the priority as sd-daemon(3) says, and without what the journal knows itself.
 * Promise: one write(2) per line. Must not: be called by libraries (src/wire, src/policy, src/syscalls,
 * src/image, src/link): they return struct err.
 */
#ifndef GODWIT_BASE_LOG_H
#define GODWIT_BASE_LOG_H

#include <stdint.h>
#include "cleanup.h"

enum log_level { LOG_ERROR_, LOG_WARN_, LOG_INFO_, LOG_DEBUG_ };

/* name is kept, not copied. Lines below the level are dropped; GODWIT_LOG=error|warn|info|debug overrides. */
void log_open(const char *name, enum log_level level);
void log_line(enum log_level level, const char *fmt, ...) _printf_(2, 3);

/* Where others than the administrator can cause a line at will: each such place writes at most LOG_SOME_LINES in
 * LOG_SOME_NS, and then says how many it has left out. */
#define LOG_SOME_LINES 20
#define LOG_SOME_NS (10ULL * 1000000000ULL)
struct log_place {
	uint64_t until_ns;
	unsigned lines, left_out;
};
bool log_place_may(struct log_place *p);
#define log_some(level, ...)                          \
	do {                                          \
		static struct log_place log_place_;   \
		if (log_place_may(&log_place_))       \
			log_line(level, __VA_ARGS__); \
	} while (0)

#define log_error(...) log_line(LOG_ERROR_, __VA_ARGS__)
#define log_warn(...) log_line(LOG_WARN_, __VA_ARGS__)
#define log_info(...) log_line(LOG_INFO_, __VA_ARGS__)
#define log_debug(...) log_line(LOG_DEBUG_, __VA_ARGS__)

#endif
