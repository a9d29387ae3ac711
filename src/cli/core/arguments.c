/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads the options and arguments of a parsed command line. Promise: any text gives a value or one sentence. */
#include "cli.h"

#include <ctype.h>
#include <errno.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include "base/size.h"

const char *cli_value(const struct cli *cx, const char *name)
{
	for (int i = 0; cx->verb->options && cx->verb->options[i].name; i++) {
		if (strcmp(cx->verb->options[i].name, name) == 0)
			return cx->values[i];
	}
	return nullptr;
}

bool cli_given(const struct cli *cx, const char *name)
{
	return cli_value(cx, name) != nullptr;
}

int cli_pid(const char *word, int64_t *ret, struct err *e)
{
	char *end;
	bool is_number;
	long v;

	errno = 0;
	v = strtol(word, &end, 10);
	is_number = isdigit((unsigned char)word[0]) && !*end && !errno;
	if (!is_number || v < 1 || v > (1 << 22))
		return err_set(e, -EINVAL, "\"%.60s\" is no process id", word);
	*ret = v;
	return 0;
}

int cli_number(const char *word, const char *what, double min, double max, double *ret, struct err *e)
{
	char *end;
	bool is_number;
	double v;

	errno = 0;
	v = strtod(word, &end);
	is_number = end != word && !*end && !errno && isfinite(v);
	if (!is_number || v < min || v > max)
		return err_set(e, -EINVAL, "\"%.60s\" is no %s; it must be a number from %g to %g", word, what, min,
			       max);
	*ret = v;
	return 0;
}

int cli_size(const char *word, uint64_t *ret, struct err *e)
{
	long double v;

	if (size_parse(word, &v) < 0 || v > 1e15L)
		return err_set(e, -EINVAL, "\"%.60s\" is no size; write for instance 512M or 2G", word);
	*ret = (uint64_t)v;
	return 0;
}

int cli_seconds(const char *word, uint64_t *ret, struct err *e)
{
	static const struct {
		char unit;
		unsigned seconds;
	} units[] = {{'s', 1}, {'m', 60}, {'h', 3600}, {'d', 86400}};
	char *end;
	unsigned long n = strtoul(word, &end, 10);
	size_t i;

	for (i = 0; i < ARRAY_SIZE(units); i++) {
		if (end == word || n == 0 || n > 1000000 || *end != units[i].unit || end[1])
			continue;
		*ret = (uint64_t)n * units[i].seconds;
		return 0;
	}
	return err_set(e, -EINVAL, "\"%.60s\" is no time; write for instance 90s, 15m, 12h or 30d", word);
}
