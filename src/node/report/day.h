/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What programs wanted on each node since yesterday, and how much memory was in use, as this node has heard it.
 * Promise: a point for each quarter of an hour, also over a restart of the daemon. Must not: ask other nodes.
 */
#ifndef GODWIT_NODE_DAY_H
#define GODWIT_NODE_DAY_H

#include <jansson.h>
#include <stdint.h>

#define DAY_POINTS 96
#define DAY_POINT_S 900

struct day;

/* One that goes on where the text of day_json() ends, if it can be read; nullptr: none. nullptr: out of memory. */
struct day *day_new(const json_t *before, int64_t now_s);
void day_free(struct day *d); /* nullptr is legal */

/* True when a point has just been finished. To be called before day_add() at that time. */
bool day_at(struct day *d, int64_t now_s);
/* What a node wants and uses now: programs and processors in thousandths, memory as a share in thousandths. */
void day_add(struct day *d, const char *name, uint32_t cpus, uint64_t programs, uint32_t memory);
/* {time, nodes: [{name, cpus, programs, memory}]}: the oldest point first; null where nothing was heard. */
json_t *day_json(const struct day *d);

/* ---- api/methods_day.c: that of the daemon ---------------------------------------------------------------------- */

struct node;

void day_open(struct node *n);
void day_second(struct node *n);
void day_close(struct node *n);

#endif
