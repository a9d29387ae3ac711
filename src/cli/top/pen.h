/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * godwit top: writing on its screen, and what the files that draw share.
 * Promise: what does not fit is cut, and control characters never reach the terminal. Must not: know what is written.
 */
#ifndef GODWIT_CLI_TOP_PEN_H
#define GODWIT_CLI_TOP_PEN_H

#include "top.h"

#define WIDE 140 /* columns from which on there is room for whole sentences */
#define TALL 40 /* rows from which on the last hour is shown */

struct pen {
	struct top *t;
	struct top_screen *s;
	size_t domain; /* length of what all names of nodes end with, and which is left out */
	int node_w; /* of the longest name */
	struct pen_place {
		int y, x; /* y 0: nowhere */
	} left[TOP_TRACES], came[TOP_TRACES]; /* where the names of those that have just moved stand */
};

size_t pen_fits(const char *s, int w); /* bytes of the longest beginning that takes at most w columns */
size_t pen_fits_words(const char *text, int room); /* the same, up to the end of a word */
void pen_clear(struct pen *p, int y, int rows);
void pen_cell(struct top_screen *s, int y, int x, wchar_t c, enum top_look look);
/* Writes as much as fits before column `until`; returns the column behind it. */
int pen_put_until(struct pen *p, int y, int x, int until, enum top_look look, const char *text);
void pen_sign(struct pen *p, int y, int x, wchar_t c, enum top_look look); /* one of our own, one column wide */
int pen_put(struct pen *p, int y, int x, enum top_look look, const char *text);
void pen_put_right(struct pen *p, int y, int end, enum top_look look, const char *text); /* ends before that column */
void pen_line(struct pen *p, int y);
void pen_words(struct pen *p, int y, int x, enum top_look look, const char *text); /* cuts behind a word that fits */
/* On as many rows as it takes, `lines` at most; returns the next one. Dots stand for what is cut. */
int pen_paragraph(struct pen *p, int y, int x, int lines, enum top_look look, const char *text);
const char *pen_sign_of(const json_t *process); /* at home, away, or in trouble */
enum top_look pen_look_of(const json_t *process); /* the same */
void pen_learn_names(struct pen *p); /* of the nodes; before pen_node_name */
const char *pen_node_name(const struct pen *p, const char *name, char *buf, size_t cap);

/* ---- nodes.c ---- */

int top_draw_nodes(struct pen *p, int y, int most); /* on `most` rows and a heading; returns the next row */

/* ---- gauges.c ---- */

int top_draw_gauges(struct pen *p, int y, int rows); /* on so many at most; returns the row after an empty one */

/* ---- hour.c ---- */

#define HOUR_ROWS 9
void top_draw_hour(struct pen *p, int y); /* on so many rows */

/* ---- processes.c ---- */

void top_draw_list(struct pen *p, int y, int rows);
void top_draw_chosen(struct pen *p, int y);
void top_draw_details(struct pen *p, int y, int x); /* the same at length, on HOUR_ROWS rows */

#endif
