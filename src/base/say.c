/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Numbers as people say them; see say.h. */
#include "say.h"

#include <stdio.h>
#include <string.h>

struct said say_count(uint64_t n)
{
	struct said r;
	char digits[24];
	size_t len = (size_t)snprintf(digits, sizeof(digits), "%llu", (unsigned long long)n), at = 0;

	for (size_t i = 0; i < len; i++) {
		if (i && (len - i) % 3 == 0)
			r.s[at++] = ',';
		r.s[at++] = digits[i];
	}
	r.s[at] = '\0';
	return r;
}

struct said say_milli(uint64_t milli)
{
	uint64_t tenths = milli / 100 + (milli % 100 >= 50);
	struct said r = say_count(tenths / 10);
	size_t len = strlen(r.s);

	if (tenths % 10)
		(void)snprintf(r.s + len, sizeof(r.s) - len, ".%u", (unsigned)(tenths % 10));
	return r;
}

static const char units[] = {'K', 'M', 'G', 'T', 'P', 'E'};

/* One decimal below ten. `between` and `after` stand around the unit's letter. */
static struct said bytes(uint64_t n, const char *between, const char *after)
{
	uint64_t whole = n < 1ULL << 60 ? n : 1ULL << 60, tenths = 0;
	struct said r;
	int unit = -1;

	while (whole * 10 + tenths >= 10235) { /* 1023.5: shown as a round number it would be 1024 */
		uint64_t fine = (whole * 10 + tenths + 512) / 1024;

		whole = fine / 10;
		tenths = fine % 10;
		unit++;
	}
	if (unit < 0)
		(void)snprintf(r.s, sizeof(r.s), "%u%s%s", (unsigned)whole, between, after);
	else if (whole < 10 && tenths)
		(void)snprintf(r.s, sizeof(r.s), "%u.%u%s%c%s", (unsigned)whole, (unsigned)tenths, between, units[unit],
			       after);
	else
		(void)snprintf(r.s, sizeof(r.s), "%u%s%c%s", (unsigned)(whole + (tenths >= 5)), between, units[unit],
			       after);
	return r;
}

struct said say_bytes(uint64_t n)
{
	return bytes(n, " ", "B");
}

struct said say_bytes_short(uint64_t n)
{
	return bytes(n, "", "");
}

struct said say_seconds(uint64_t seconds)
{
	uint64_t minutes = seconds / 60, hours = minutes / 60;
	struct said r;

	if (seconds < 60)
		(void)snprintf(r.s, sizeof(r.s), "%u s", (unsigned)seconds);
	else if (hours < 1)
		(void)snprintf(r.s, sizeof(r.s), "%u min", (unsigned)minutes);
	else if (hours < 48 && minutes % 60)
		(void)snprintf(r.s, sizeof(r.s), "%u h %u min", (unsigned)hours, (unsigned)(minutes % 60));
	else if (hours < 48)
		(void)snprintf(r.s, sizeof(r.s), "%u h", (unsigned)hours);
	else
		(void)snprintf(r.s, sizeof(r.s), "%llu days", (unsigned long long)(hours / 24));
	return r;
}

struct said say_us(uint64_t us)
{
	struct said r;

	if (us < 999500) {
		(void)snprintf(r.s, sizeof(r.s), "%u ms", (unsigned)((us + 500) / 1000));
		return r;
	}
	if (us >= 60000000)
		return say_seconds(us / 1000000);
	(void)snprintf(r.s, sizeof(r.s), "%.29s s", say_milli(us / 1000).s);
	return r;
}

struct said say_percent(uint32_t milli)
{
	struct said r;

	(void)snprintf(r.s, sizeof(r.s), "%u%%", milli / 10 + (milli % 10 >= 5));
	return r;
}
