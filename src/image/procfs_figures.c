/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The text of stat, statm and status for a process that is away; see procfs.h. The formats are those of proc(5) and
 * fs/proc/array.c.
 */
#include "procfs.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "../base/clock.h"

/* The number behind "Name:" of a status. */
static uint64_t kib(const char *status, const char *name)
{
	size_t n = strlen(name);

	for (const char *p = status; p; p = strchr(p, '\n')) {
		p += *p == '\n';
		if (strncmp(p, name, n) == 0 && p[n] == ':')
			return strtoull(p + n + 1, nullptr, 10);
	}
	return 0;
}

static uint64_t pages(const char *status, const char *name)
{
	return kib(status, name) * 1024 / IMAGE_PAGE;
}

static uint64_t larger(uint64_t a, uint64_t b)
{
	return a > b ? a : b;
}

/* Fields of stat by their number in proc(5). A deputy is stopped by its shepherd when it is looked at. */
static int stat_field(unsigned field, const char *word, size_t len, const struct view_host *host,
		      const struct view_sizes *sizes, struct buf *out)
{
	uint64_t home = strtoull(word, nullptr, 10);

	switch (field) {
	case 3:
		return buf_printf(out, " %c", host->running ? 'R' : 'S');
	case 14:
		return buf_printf(out, " %" PRIu64, home + clock_ticks(host->used.user));
	case 15:
		return buf_printf(out, " %" PRIu64, home + clock_ticks(host->used.sys));
	case 23:
		return buf_printf(out, " %" PRIu64, sizes->all * (uint64_t)IMAGE_PAGE);
	case 24:
		return buf_printf(out, " %" PRIu64, pages(host->status, "VmRSS"));
	case 35: /* wchan */
	case 52: /* exit_code: which stop it is */
		return buf_printf(out, " 0");
	default:
		return buf_printf(out, " %.*s", (int)len, word);
	}
}

static int put_stat(const char *deputy, const struct view_host *host, const struct view_sizes *sizes, struct buf *out)
{
	const char *p = strrchr(deputy, ')');
	int r;

	if (!p)
		return -EPROTO;
	p++;
	r = buf_append(out, deputy, (size_t)(p - deputy));
	for (unsigned field = 3; r == 0 && *p == ' '; field++) {
		size_t len = strcspn(p + 1, " \n");

		r = stat_field(field, p + 1, len, host, sizes, out);
		p += 1 + len;
	}
	return r < 0 ? r : buf_append(out, "\n", 1);
}

static int put_statm(const char *deputy, const struct view_host *host, const struct view_sizes *sizes, struct buf *out)
{
	uint64_t shared = pages(host->status, "RssFile") + pages(host->status, "RssShmem"), text;

	if (sscanf(deputy, "%*u %*u %*u %" SCNu64, &text) != 1)
		return -EPROTO;
	return buf_printf(out, "%" PRIu64 " %" PRIu64 " %" PRIu64 " %" PRIu64 " 0 %" PRIu64 " 0\n", sizes->all,
			  pages(host->status, "VmRSS"), shared, text, sizes->data + sizes->stack);
}

static int put_state(char state, struct buf *out)
{
	static const char *const states[] = {"R (running)", "S (sleeping)", "D (disk sleep)", "T (stopped)"};

	for (size_t i = 0; i < ARRAY_SIZE(states); i++) {
		if (states[i][0] == state)
			return buf_printf(out, "State:\t%s\n", states[i]);
	}
	return -EPROTO;
}

/* 1: the line is as home has it. */
static int status_line(const char *line, size_t len, const char *deputy, const struct view_host *host,
		       const struct view_sizes *sizes, struct buf *out)
{
	static const char *const theirs[] = {"VmRSS", "RssAnon", "RssFile", "RssShmem", "VmPTE", "VmSwap"};
	const uint64_t page = IMAGE_PAGE / 1024, code = sizes->code * page, exe = kib(deputy, "VmExe");
	const struct {
		const char *name;
		uint64_t kib;
	} ours[] = {
	    {"VmPeak", larger(kib(deputy, "VmPeak"), larger(kib(host->status, "VmPeak"), sizes->all * page))},
	    {"VmSize", sizes->all * page},
	    {"VmHWM", larger(kib(deputy, "VmHWM"), kib(host->status, "VmHWM"))},
	    {"VmData", sizes->data * page},
	    {"VmStk", sizes->stack * page},
	    {"VmLib", code > exe ? code - exe : 0},
	};

	if (strncmp(line, "State:", 6) == 0)
		return put_state(host->running ? 'R' : 'S', out);
	if (strncmp(line, "TracerPid:", 10) == 0 && !host->traced)
		return buf_printf(out, "TracerPid:\t0\n");
	for (size_t i = 0; i < ARRAY_SIZE(theirs); i++) {
		size_t n = strlen(theirs[i]);

		if (n < len && strncmp(line, theirs[i], n) == 0 && line[n] == ':')
			return buf_printf(out, "%s:\t%8" PRIu64 " kB\n", theirs[i], kib(host->status, theirs[i]));
	}
	for (size_t i = 0; i < ARRAY_SIZE(ours); i++) {
		size_t n = strlen(ours[i].name);

		if (n < len && strncmp(line, ours[i].name, n) == 0 && line[n] == ':')
			return buf_printf(out, "%s:\t%8" PRIu64 " kB\n", ours[i].name, ours[i].kib);
	}
	return 1;
}

static int put_status(const char *deputy, const struct view_host *host, const struct view_sizes *sizes, struct buf *out)
{
	int r = 0;

	for (const char *line = deputy; r == 0 && *line;) {
		size_t len = strcspn(line, "\n");

		len += line[len] == '\n';
		r = status_line(line, len, deputy, host, sizes, out);
		if (r > 0)
			r = buf_append(out, line, len);
		line += len;
	}
	return r;
}

int view_figures(enum view_kind kind, const char *deputy, const struct view_host *host, const struct view_sizes *sizes,
		 struct buf *out)
{
	switch (kind) {
	case VIEW_STAT:
		return put_stat(deputy, host, sizes, out);
	case VIEW_STATM:
		return put_statm(deputy, host, sizes, out);
	case VIEW_STATUS:
		return put_status(deputy, host, sizes, out);
	default:
		return -EPROTO;
	}
}

int view_running(enum view_kind kind, const char *stopped, const char *status, bool traced, struct buf *out)
{
	const uint64_t page = IMAGE_PAGE / 1024;
	const struct view_host itself = {.status = status, .running = true, .traced = traced};
	const struct view_sizes sizes = {.all = kib(status, "VmSize") / page,
					 .code = (kib(status, "VmExe") + kib(status, "VmLib")) / page,
					 .stack = kib(status, "VmStk") / page,
					 .data = kib(status, "VmData") / page};

	return view_figures(kind, stopped, &itself, &sizes, out);
}

static int stat_with_state(const char *deputy, char state, struct buf *out)
{
	const char *p = strrchr(deputy, ')');
	int r;

	if (!p || p[1] != ' ' || !p[2])
		return -EPROTO;
	r = buf_append(out, deputy, (size_t)(p + 2 - deputy));
	if (r == 0)
		r = buf_append(out, &state, 1);
	return r < 0 ? r : buf_append(out, p + 3, strlen(p + 3));
}

int view_with_state(enum view_kind kind, const char *deputy, char state, struct buf *out)
{
	int r = 0;

	if (kind == VIEW_THEIR_STAT)
		return stat_with_state(deputy, state, out);
	for (const char *line = deputy; r == 0 && *line;) {
		size_t len = strcspn(line, "\n");

		len += line[len] == '\n';
		if (strncmp(line, "State:", 6) == 0)
			r = put_state(state, out);
		else if (strncmp(line, "TracerPid:", 10) == 0)
			r = buf_printf(out, "TracerPid:\t0\n");
		else
			r = buf_append(out, line, len);
		line += len;
	}
	return r;
}
