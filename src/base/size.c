/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The one parser of sizes. It uses long double, which holds every 64-bit integer exactly. */
#include <ctype.h>
#include <errno.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include "size.h"

int size_parse(const char *text, long double *ret)
{
	static const char prefixes[] = "KMGT";
	char *unit;
	long double value = strtold(text, &unit);
	bool is_decimal = unit > text && (size_t)(unit - text) <= strspn(text, "0123456789.eE+-");
	const char *prefix;

	if (!is_decimal || *text == '-' || *text == '+')
		return -EINVAL;
	unit += strspn(unit, " \t");
	prefix = strchr(prefixes, toupper((unsigned char)*unit));
	if (*unit && prefix) {
		value *= (long double)(1ULL << 10 * (prefix - prefixes + 1));
		unit++;
		unit += toupper((unsigned char)*unit) == 'I';
	}
	if ((*unit && strcasecmp(unit, "B") != 0) || value > (long double)UINT64_MAX)
		return -EINVAL;
	*ret = value;
	return 0;
}
