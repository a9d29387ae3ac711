/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Text for people: tables, sizes, durations, colour.
 * Promise: strings that come from elsewhere cannot send control sequences to the terminal; colour only on a terminal
 * without NO_COLOR. Must not: be used for JSON.
 */
#ifndef GODWIT_CLI_OUT_H
#define GODWIT_CLI_OUT_H

#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <jansson.h>
#include "base/cleanup.h"

struct out_column {
	const char *name;
	bool right; /* The column is aligned to the right, as numbers are. */
};

/* A table has upper-case headings. Its columns must outlive it. */
struct out_table {
	const struct out_column *columns;
	size_t n; /* The table has so many columns. */
	char **cells; /* The table owns these rows * n strings. A cell is nullptr if memory was short. */
	size_t rows, cap;
};

/* Adds one row of t->n strings, which are copied and made safe. */
void out_row(struct out_table *t, const char *const *cells);
/* Prints the table. On a terminal, the last column is cut at the terminal's width. */
void out_table_print(const struct out_table *t, FILE *f);
void out_table_release(struct out_table *t);

/* Returns a new copy with '?' for control characters, or nullptr if memory is short. */
char *out_safe(const char *s);
/* These two write a short form such as "16.2 MB" or "3.1 ms" into buf, and return buf. */
const char *out_size(char *buf, size_t cap, double bytes);
const char *out_duration(char *buf, size_t cap, double us);

/* Returns how many programs have or want a processor on a node that the daemon describes, as uptime(1) counts them. The
 * node's "load" is that number for each standard processor. */
double out_wanting(const json_t *node);
bool out_is_foreign(const json_t *node); /* Returns true if the node is another kind of machine than this one. */

bool out_colour(FILE *f);
/* Returns the width of f's terminal, or else COLUMNS, which watch(1) sets, or else 0. */
unsigned out_width(FILE *f);
/* Returns a tick or "ok:", as the locale's character set allows. */
const char *out_tick(void);
const char *out_cross(void);

/* Prints the object indented, with a newline. */
void out_json(const json_t *j);
void out_json_line(const json_t *j); /* Prints the object on one line, as part of a stream. */

/* These functions read a field of a reply, and give a default if it is missing or of another type. */
const char *out_str(const json_t *j, const char *key);
double out_num(const json_t *j, const char *key);
const char *out_yes_no(const json_t *object, const char *key); /* Returns "-" if the field is missing. */
bool out_bool(const json_t *j, const char *key);

#endif
