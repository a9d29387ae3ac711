/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * "Did it help?": the report in the last event of a command of `godwit run --report`.
 * Promise: what comes from users is made safe for a terminal. Must not: judge; the daemon's words are shown.
 */
#ifndef GODWIT_CLI_REPORT_H
#define GODWIT_CLI_REPORT_H

#include <jansson.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/types.h>

/* Indented lines; nothing for an event without a report. */
void report_print(FILE *f, const json_t *event);
/* Prints that of a command which has ended after since_us to standard error, or why there is none. */
void report_await(const char *at, pid_t pid, uint64_t since_us);

#endif
