/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The host's kernel counts the windows (windows.c) as the guest's memory: 129 MiB of addresses, and each page that the
 * guest has touched. For a program that reads many files, that is far more than it has at home.
 * Promise: the guest's figures leave them out. Must not: change the length of a status.
 *
 * The kernel keeps only the peak of the sum. So windows.c has us look before the windows grow by a ring or shrink, and
 * of a new peak we take off the most that they have had since the last look.
 */
#include "footprint.h"
#include "guest/core/threads.h"
#include "windows.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/file.h"

/* In KiB. */
static struct footprint {
	uint64_t windows, kernels_peak; /* at the last look */
	uint64_t peak, size_peak; /* without the windows */
} had;

/* Where its number begins, with the spaces before it. nullptr: a process that has ended has no such line. */
static char *find_figure(char *status, const char *name)
{
	char line[16];
	int n = snprintf(line, sizeof(line), "\n%s:\t", name);
	char *at = strstr(status, line);

	return at ? at + n : nullptr;
}

static uint64_t read_figure(char *status, const char *name)
{
	const char *at = find_figure(status, name);

	return at ? strtoull(at, nullptr, 10) : 0;
}

static uint64_t read_without(char *status, const char *name, uint64_t part)
{
	uint64_t all = read_figure(status, name);

	return all - MIN(all, part);
}

static void lower_figure(char *status, const char *name, uint64_t kib)
{
	char *at = find_figure(status, name), *end, text[32];
	uint64_t was;

	if (!at)
		return;
	was = strtoull(at, &end, 10);
	if (kib < was && snprintf(text, sizeof(text), "%*" PRIu64, (int)(end - at), kib) == end - at)
		memcpy(at, text, (size_t)(end - at));
}

static void note_status(const struct agent *a, char *status)
{
	uint64_t windows = windows_resident(a) >> 10, kernels_peak = read_figure(status, "VmHWM");

	if (kernels_peak > had.kernels_peak)
		had.peak = MAX(had.peak, read_without(status, "VmHWM", MAX(windows, had.windows)));
	had.peak = MAX(had.peak, read_without(status, "VmRSS", windows));
	had.size_peak = MAX(had.size_peak, read_without(status, "VmPeak", windows_size(a) >> 10));
	had.kernels_peak = kernels_peak;
	had.windows = windows;
}

uint64_t footprint_look(struct agent *a)
{
	_cleanup_free_ char *status = nullptr;

	if (proc_read_status_text(main_tracee(a)->pid, &status) < 0)
		return had.peak << 10;
	note_status(a, status);
	return had.peak << 10;
}

uint64_t footprint_of_young(pid_t pid)
{
	_cleanup_free_ char *status = nullptr;

	return proc_read_status_text(pid, &status) < 0 ? 0 : read_figure(status, "VmHWM") << 10;
}

void footprint_mend(const struct agent *a, char *status)
{
	if (!windows_size(a))
		return;
	note_status(a, status);
	lower_figure(status, "VmRSS", read_without(status, "VmRSS", had.windows));
	lower_figure(status, "RssShmem", read_without(status, "RssShmem", had.windows));
	lower_figure(status, "VmHWM", had.peak);
	lower_figure(status, "VmPeak", had.size_peak);
}

void footprint_forget(void)
{
	had = (struct footprint){0};
}
