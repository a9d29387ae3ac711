/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See out.h. */
#include <assert.h>
#include <langinfo.h>
#include <locale.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <unistd.h>
#include "base/text.h"
#include "out.h"
#include "machine.h"

#define STANDARD_SPEED 10000

char *out_safe(const char *s)
{
	char *copy = strdup(s);

	if (copy)
		text_defuse(copy);
	return copy;
}

void out_row(struct out_table *t, const char *const *cells)
{
	assert(t->n && t->rows <= t->cap);
	if (t->rows == t->cap) {
		size_t cap = MAX(2 * t->cap, 16);
		char **bigger = reallocarray(t->cells, cap * t->n, sizeof(*bigger));

		if (!bigger)
			return;
		t->cells = bigger;
		t->cap = cap;
	}
	for (size_t i = 0; i < t->n; i++)
		t->cells[t->rows * t->n + i] = out_safe(cells[i] ? cells[i] : "-");
	t->rows++;
}

void out_table_release(struct out_table *t)
{
	for (size_t i = 0; i < t->rows * t->n; i++)
		free(t->cells[i]);
	free(t->cells);
	t->cells = nullptr;
	t->rows = t->cap = 0;
}

/* A cell is missing if memory has run out. */
static size_t width_of(const char *cell)
{
	return cell ? text_width(cell) : 0;
}

static void print_line(const struct out_table *t, FILE *f, const size_t *widths, size_t row, bool heading)
{
	size_t column = 0, limit = out_width(f);

	for (size_t i = 0; i < t->n; i++) {
		const char *cell = heading ? t->columns[i].name : t->cells[row * t->n + i];
		size_t w = width_of(cell), pad = widths[i] - w;

		assert(w <= widths[i]);
		cell = cell ? cell : "";
		if (i)
			column += (size_t)fprintf(f, "  ");
		if (t->columns[i].right)
			column += (size_t)fprintf(f, "%*s", (int)pad, "");
		if (i + 1 == t->n && limit && column + w > limit)
			(void)fprintf(f, "%.*s", (int)text_fitting(cell, limit - MIN(column, limit)), cell);
		else
			(void)fprintf(f, "%s", cell);
		column += w;
		if (!t->columns[i].right && i + 1 < t->n)
			column += (size_t)fprintf(f, "%*s", (int)pad, "");
	}
	(void)fprintf(f, "\n");
}

void out_table_print(const struct out_table *t, FILE *f)
{
	_cleanup_free_ size_t *widths = calloc(t->n, sizeof(*widths));
	bool colour = out_colour(f);

	if (!widths)
		return;
	for (size_t i = 0; i < t->n; i++) {
		widths[i] = width_of(t->columns[i].name);
		for (size_t r = 0; r < t->rows; r++) {
			size_t w = width_of(t->cells[r * t->n + i]);

			if (w > widths[i])
				widths[i] = w;
		}
	}
	if (colour)
		(void)fprintf(f, "\033[1m");
	print_line(t, f, widths, 0, true);
	if (colour)
		(void)fprintf(f, "\033[0m");
	for (size_t r = 0; r < t->rows; r++)
		print_line(t, f, widths, r, false);
}

const char *out_size(char *buf, size_t cap, double bytes)
{
	static const char *const units[] = {"B", "KB", "MB", "GB", "TB", "PB"};
	size_t u = 0;

	while (bytes >= 1024 && u + 1 < ARRAY_SIZE(units)) {
		bytes /= 1024;
		u++;
	}
	(void)snprintf(buf, cap, u && bytes < 99.95 ? "%.1f %s" : "%.0f %s", bytes, units[u]);
	return buf;
}

const char *out_duration(char *buf, size_t cap, double us)
{
	if (us < 1000)
		(void)snprintf(buf, cap, "%.0f us", us);
	else if (us < 1e6)
		(void)snprintf(buf, cap, us < 99950 ? "%.1f ms" : "%.0f ms", us / 1000);
	else if (us < 120e6)
		(void)snprintf(buf, cap, "%.1f s", us / 1e6);
	else
		(void)snprintf(buf, cap, "%.0f min", us / 60e6);
	return buf;
}

double out_wanting(const json_t *node)
{
	return out_num(node, "load") * out_num(node, "cpus") * out_num(node, "speed") / STANDARD_SPEED;
}

bool out_is_foreign(const json_t *node)
{
	const char *kind = json_string_value(json_object_get(node, "kind"));

	return kind && strcmp(kind, machine_kind_name(MACHINE_KIND)) != 0;
}

bool out_colour(FILE *f)
{
	const char *no = getenv("NO_COLOR"), *term = getenv("TERM");

	return !(no && *no) && term && strcmp(term, "dumb") != 0 && isatty(fileno(f));
}

unsigned out_width(FILE *f)
{
	const char *told = getenv("COLUMNS");
	unsigned long columns = told ? strtoul(told, nullptr, 10) : 0;
	struct winsize w = {0};

	if (ioctl(fileno(f), TIOCGWINSZ, &w) < 0)
		return columns <= UINT16_MAX ? (unsigned)columns : 0;
	return w.ws_col ? w.ws_col : 80;
}

static bool utf8(void)
{
	(void)setlocale(LC_CTYPE, "");
	return strcmp(nl_langinfo(CODESET), "UTF-8") == 0;
}

const char *out_tick(void)
{
	return utf8() ? "\xe2\x9c\x93" : "ok:";
}

const char *out_cross(void)
{
	return utf8() ? "\xe2\x9c\x97" : "failed:";
}

/* Jansson escapes only the controls of ASCII. */
static void dump(const json_t *j, size_t flags)
{
	_cleanup_free_ char *text = json_dumps(j, flags);

	for (const char *p = text; p && *p;) {
		if (text_control(p) > 1)
			(void)printf("\\u%04X", (unsigned)text_next(&p));
		else
			(void)putchar(*p++);
	}
	(void)putchar('\n');
}

void out_json(const json_t *j)
{
	dump(j, JSON_INDENT(2) | JSON_REAL_PRECISION(10));
}

void out_json_line(const json_t *j)
{
	dump(j, JSON_COMPACT);
}

const char *out_str(const json_t *j, const char *key)
{
	const char *s = json_string_value(json_object_get(j, key));

	return s ? s : "-";
}

double out_num(const json_t *j, const char *key)
{
	return json_number_value(json_object_get(j, key));
}

const char *out_yes_no(const json_t *object, const char *key)
{
	if (!json_object_get(object, key))
		return "-";
	return out_bool(object, key) ? "yes" : "no";
}

bool out_bool(const json_t *j, const char *key)
{
	return json_is_true(json_object_get(j, key));
}
