/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See day.h. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "day.h"
#include "node/core/config.h"
#include "node/core/json.h"
#include "node/core/node.h"

#define NODES_MAX 1024

struct point {
	uint64_t programs, memory; /* sums */
	uint32_t n; /* of what; 0: nothing was heard */
};

struct day_node {
	struct day_node *next;
	char name[NODE_NAME_MAX + 1];
	uint32_t cpus;
	struct point points[DAY_POINTS]; /* that of the time t is at t / DAY_POINT_S % DAY_POINTS */
};

struct day {
	int64_t last; /* t / DAY_POINT_S of the present point */
	struct day_node *nodes;
	unsigned n;
};

static struct point *point_of(struct day_node *node, int64_t at)
{
	return &node->points[(at % DAY_POINTS + DAY_POINTS) % DAY_POINTS]; /* a clock may begin in 1970 */
}

static struct day_node *node_get(struct day *d, const char *name)
{
	struct day_node *node;

	for (node = d->nodes; node && strcmp(node->name, name) != 0; node = node->next)
		;
	if (node || d->n == NODES_MAX)
		return node;
	node = calloc(1, sizeof(*node));
	if (!node)
		return nullptr;
	(void)snprintf(node->name, sizeof(node->name), "%s", name);
	node->next = d->nodes;
	d->nodes = node;
	d->n++;
	return node;
}

static bool is_empty(const struct day_node *node)
{
	for (size_t i = 0; i < DAY_POINTS; i++)
		if (node->points[i].n)
			return false;
	return true;
}

static void forget_empty(struct day *d)
{
	struct day_node **p = &d->nodes, *node;

	while ((node = *p)) {
		if (!is_empty(node)) {
			p = &node->next;
			continue;
		}
		*p = node->next;
		free(node);
		d->n--;
	}
}

bool day_at(struct day *d, int64_t now_s)
{
	int64_t now = now_s / DAY_POINT_S, from = d->last + 1;

	if (now == d->last)
		return false;
	/* Of a clock that was set back nobody knows what the points of that time are worth. */
	if (now < d->last || now - d->last > DAY_POINTS)
		from = now - DAY_POINTS + 1;
	for (; from <= now; from++)
		for (struct day_node *node = d->nodes; node; node = node->next)
			*point_of(node, from) = (struct point){0};
	d->last = now;
	forget_empty(d);
	return true;
}

void day_add(struct day *d, const char *name, uint32_t cpus, uint64_t programs, uint32_t memory)
{
	struct day_node *node = node_get(d, name);
	struct point *p = node ? point_of(node, d->last) : nullptr;

	if (!p)
		return;
	node->cpus = cpus;
	p->programs += programs;
	p->memory += memory;
	p->n++;
}

static json_t *mean_or_null(uint64_t sum, uint32_t n)
{
	uint64_t milli = n ? (sum + n / 2) / n : 0;

	return n ? json_real((double)milli / 1000) : json_null();
}

json_t *day_json(const struct day *d)
{
	json_t *nodes = json_array();

	for (struct day_node *node = d->nodes; node; node = node->next) {
		json_t *programs = json_array(), *memory = json_array();

		for (int64_t at = d->last - DAY_POINTS + 1; at <= d->last; at++) {
			const struct point *p = point_of(node, at);

			(void)json_array_append_new(programs, mean_or_null(p->programs, p->n));
			(void)json_array_append_new(memory, mean_or_null(p->memory, p->n));
		}
		(void)json_array_append_new(nodes,
					    json_pack("{s:s, s:f, s:o, s:o}", "name", node->name, "cpus",
						      node->cpus / 1000.0, "programs", programs, "memory", memory));
	}
	return json_pack("{s:I, s:o}", "time", (json_int_t)d->last * DAY_POINT_S, "nodes", nodes);
}

static void take_up(struct day *d, const json_t *told)
{
	const json_t *programs = json_object_get(told, "programs"), *memory = json_object_get(told, "memory");
	double cpus = json_number_value(json_object_get(told, "cpus"));
	char name[NODE_NAME_MAX + 1] = "";
	struct day_node *node;

	json_get_text(told, "name", name, sizeof(name));
	node = *name && cpus > 0 && cpus < 1e6 ? node_get(d, name) : nullptr;
	if (!node || json_array_size(programs) != DAY_POINTS || json_array_size(memory) != DAY_POINTS)
		return;
	node->cpus = (uint32_t)(cpus * 1000);
	for (size_t i = 0; i < DAY_POINTS; i++) {
		double wanted = json_number_value(json_array_get(programs, i)),
		       used = json_number_value(json_array_get(memory, i));

		if (json_is_number(json_array_get(programs, i)) && wanted >= 0 && wanted < 1e6 && used >= 0 &&
		    used <= 1)
			*point_of(node, d->last - DAY_POINTS + 1 + (int64_t)i) = (struct point){
			    (uint64_t)(wanted * 1000), (uint64_t)(used * 1000), 1};
	}
}

/* The present point goes on. Its mean is of one sample a second so far, and must not weigh as one. */
static void weigh_present(struct day *d, uint32_t seconds)
{
	for (struct day_node *node = d->nodes; node && seconds; node = node->next) {
		struct point *p = point_of(node, d->last);

		*p = (struct point){p->programs * seconds, p->memory * seconds, p->n * seconds};
	}
}

struct day *day_new(const json_t *before, int64_t now_s)
{
	int64_t time = json_get_int(before, "time", 0);
	struct day *d = calloc(1, sizeof(*d));
	const json_t *node;
	size_t i;

	if (!d)
		return nullptr;
	d->last = time > DAY_POINTS * DAY_POINT_S ? time / DAY_POINT_S : now_s / DAY_POINT_S;
	json_array_foreach(json_object_get(before, "nodes"), i, node) take_up(d, node);
	(void)day_at(d, now_s);
	weigh_present(d, now_s > 0 ? (uint32_t)(now_s % DAY_POINT_S) : 0);
	return d;
}

void day_free(struct day *d)
{
	while (d && d->nodes) {
		struct day_node *node = d->nodes;

		d->nodes = node->next;
		free(node);
	}
	free(d);
}
