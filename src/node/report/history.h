/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What has happened to processes, in a file of bounded size and in memory.
 * Promise: an event is one line of JSON, appended by one write; whatever a crash, a full disk or another hand has done
 * to the file, each line that is whole is read, and nothing is added to a torn one. When the file is full, the oldest
 * events go first, of whoever has the most, so that nobody's work makes that of others be forgotten. Time comes in.
 * Must not: know what the events mean, but when, whose and of which process they are.
 */
#ifndef GODWIT_NODE_HISTORY_H
#define GODWIT_NODE_HISTORY_H

#include <jansson.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>
#include "base/cleanup.h"

#define HISTORY_VERSION 1 /* a higher one adds fields: what is there now keeps its meaning */
#define HISTORY_LINE_MAX 4096 /* a longer event is not kept */

/* One event. The text is a JSON object without a newline, and has at least "time_us" (since 1970), "uid", "pid" and
 * "start" (clock ticks after boot, which with the pid names a process). */
struct history_line {
	uint64_t time_us, start;
	pid_t pid;
	uid_t uid;
	uint32_t len;
	char *text;
};

struct history;

/* Reads what there is. max_bytes bounds the file, and what is kept of it in memory (0: nothing is kept); events older
 * than age_us are dropped (0: none). -ENOMEM; a file that cannot be read or written is no error: history_trouble() says
 * so. */
[[nodiscard]] int history_open(struct history **ret, const char *path, size_t max_bytes, uint64_t age_us,
			       uint64_t now_us);
void history_free(struct history *h); /* nullptr is legal */
void history_limit(struct history *h, size_t max_bytes, uint64_t age_us, uint64_t now_us);

/* Keeps file and memory within these bounds, and writes what could not be written. Others call it now and then, so that
 * old events leave the file within a day also when nothing happens. */
void history_settle(struct history *h, uint64_t now_us);

/* Keeps the event, which stays the caller's. -EINVAL: it lacks a field, or is too long; -ENOMEM. One that cannot be
 * written is kept in memory all the same. */
[[nodiscard]] int history_add(struct history *h, const json_t *event, uint64_t now_us);

/* The events, the oldest first. Pointers hold until the next call that is not const. */
size_t history_count(const struct history *h);
const struct history_line *history_at(const struct history *h, size_t i);

int history_trouble(const struct history *h); /* why the file lacks what memory has: 0 or -errno */

#endif
