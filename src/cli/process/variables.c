/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See variables.h. */
#include "variables.h"

#include <errno.h>
#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>
#include "base/text.h"

#define FILE_MAX (1U << 20)
#define BLANKS " \t"
#define NAME_LETTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_"
#define CPUS "{cpus}"

static const char variables_built_in[] = {
#embed "../../../docs/variables.conf" suffix(, 0)
};

struct variables_row {
	enum variables_kind kind;
	char *name; /* or the pattern */
	const char *value; /* behind the name, in the same memory; nullptr for a pattern */
};

static const char *const kinds[] = {
    [VARIABLES_WIDE] = "wide",     [VARIABLES_MPI] = "mpi",     [VARIABLES_LAUNCHER] = "launcher",
    [VARIABLES_RANKS] = "ranks",   [VARIABLES_HOSTS] = "hosts", [VARIABLES_SOUND] = "sound",
    [VARIABLES_BROKEN] = "broken", [VARIABLES_VALUE] = "value", [VARIABLES_PAIR] = "pair",
};

/* These lines of earlier defaults break jobs. An administrator's file may be a copy of those, so they are ignored. */
static const char *const withdrawn[] = {"launcher mpirun*", "launcher mpiexec*"};

void variables_release(struct variables *v)
{
	for (size_t i = 0; i < v->n; i++)
		free(v->rows[i].name);
	free(v->rows);
	*v = (struct variables){0};
}

static int split_assignment(struct variables_row *row, struct err *e)
{
	char *end = row->name + strspn(row->name, NAME_LETTERS);

	if (end == row->name || *end != '=' || (end[1] && strchr(BLANKS "\"'", end[1])))
		return err_set(e, -EINVAL, "write NAME=VALUE, without quotes and without blanks around the =");
	*end = '\0';
	row->value = end + 1;
	return 0;
}

/* line: without blanks at its ends */
static int add_line(struct variables *v, const char *line, struct err *e)
{
	size_t n = strcspn(line, BLANKS), kind = 0;
	struct variables_row *rows;

	for (size_t i = 0; i < ARRAY_SIZE(withdrawn); i++)
		if (!strcmp(line, withdrawn[i]))
			return 0;
	while (kind < ARRAY_SIZE(kinds) && (strlen(kinds[kind]) != n || strncmp(kinds[kind], line, n) != 0))
		kind++;
	if (kind == ARRAY_SIZE(kinds) || !line[n])
		return err_set(
		    e, -EINVAL,
		    "a line is wide, mpi, launcher, ranks, hosts, value, pair, sound or broken, and then its text");
	rows = realloc(v->rows, (v->n + 1) * sizeof(*rows));
	if (!rows)
		return err_set(e, -ENOMEM, "out of memory");
	v->rows = rows;
	rows[v->n] = (struct variables_row){(enum variables_kind)kind, strdup(line + n + strspn(line + n, BLANKS)),
					    nullptr};
	if (!rows[v->n].name)
		return err_set(e, -ENOMEM, "out of memory");
	v->n++;
	return kind < VARIABLES_LAUNCHER ? split_assignment(&rows[v->n - 1], e) : 0;
}

static int add_text(struct variables *v, const char *path, char *text, struct err *e)
{
	unsigned number = 1;

	for (char *line; (line = strsep(&text, "\n")); number++) {
		line += strspn(line, BLANKS);
		line[text_without_comment(line, strlen(line))] = '\0';
		if (*line && add_line(v, line, e) < 0)
			return err_prefix(e, "%s:%u", path, number);
	}
	return 0;
}

int variables_load(struct variables *ret, struct err *e)
{
	const char *named = getenv("GODWIT_VARIABLES"), *path = named && *named ? named : VARIABLES_FILE;
	_cleanup_free_ char *own = strdup(variables_built_in);
	_cleanup_free_ char *added = nullptr;
	int r;

	*ret = (struct variables){0};
	r = own ? add_text(ret, "variables.conf", own, e) : err_set(e, -ENOMEM, "out of memory");
	if (r < 0)
		return r;
	r = text_read(path, FILE_MAX, &added, e);
	if (r == -ENOENT && path != named) {
		*e = (struct err){};
		return 0;
	}
	return r < 0 ? err_prefix(e, "%s", path) : add_text(ret, path, added, e);
}

bool variables_match(const struct variables *v, enum variables_kind kind, const char *text)
{
	for (size_t i = 0; i < v->n; i++)
		if (v->rows[i].kind == kind && fnmatch(v->rows[i].name, text, 0) == 0)
			return true;
	return false;
}

const char *variables_value(const struct variables *v, enum variables_kind kind, const char *name)
{
	for (size_t i = v->n; i--;)
		if (v->rows[i].kind == kind && !strcmp(v->rows[i].name, name))
			return v->rows[i].value;
	return nullptr;
}

void variables_change(struct variables *v, const char *pattern, const char *value)
{
	for (size_t i = 0; i < v->n; i++)
		if (v->rows[i].value && fnmatch(pattern, v->rows[i].name, FNM_EXTMATCH) == 0)
			v->rows[i].value = value;
}

char *variables_fill_in(const char *value, unsigned cpus)
{
	char *text = nullptr;
	size_t size;
	FILE *f = open_memstream(&text, &size);

	if (!f)
		return nullptr;
	for (const char *at; (at = strstr(value, CPUS)); value = at + strlen(CPUS))
		(void)fprintf(f, "%.*s%u", (int)(at - value), value, cpus);
	(void)fputs(value, f);
	if (fclose(f) != 0)
		free(take_ptr(text));
	return text;
}

static void write_for_shell(FILE *f, const char *name, const char *value)
{
	const char *quote = value[strspn(value, NAME_LETTERS "-+=:,./")] ? "'" : "";

	(void)fprintf(f, " %s=%s", name, quote);
	for (; *value; value++)
		(void)(*value == '\'' ? fputs("'\\''", f) : fputc(*value, f));
	(void)fputs(quote, f);
}

int variables_set(const struct variables *v, enum variables_kind kind, unsigned cpus, FILE *set, FILE *kept)
{
	for (size_t i = 0; i < v->n; i++) {
		const struct variables_row *row = &v->rows[i];
		_cleanup_free_ char *value = nullptr;

		if (row->kind != kind || !*row->value || variables_value(v, kind, row->name) != row->value)
			continue;
		if (getenv(row->name)) {
			(void)fprintf(kept, " %s", row->name);
			continue;
		}
		value = variables_fill_in(row->value, cpus);
		if (!value || setenv(row->name, value, 0) < 0)
			return -ENOMEM;
		write_for_shell(set, row->name, value);
	}
	return 0;
}
