/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The last day of the cluster, as gossip tells it to this node, and the method Day, which shows it to everybody.
 * Promise: a restart of the daemon loses a quarter of an hour at most. Must not: ask other nodes.
 */
#include <stdio.h>
#include <string.h>
#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "node/report/day.h"
#include "methods.h"
#include "node/core/node.h"

#define FILE_MAX (8U << 20)
#define OLD_US (10ULL * 1000 * 1000) /* what was heard longer ago says nothing about now */

static int64_t now_s(void)
{
	return (int64_t)(clock_real_ns() / NSEC_PER_SEC);
}

static void path_of(const struct node *n, char *buf, size_t cap)
{
	(void)snprintf(buf, cap, "%s/day.json", n->cfg.state_dir);
}

void day_open(struct node *n)
{
	_cleanup_free_ char *text = nullptr;
	json_t *before = nullptr;
	char path[300];

	path_of(n, path, sizeof(path));
	if (file_read_all(path, FILE_MAX, &text, nullptr) == 0)
		before = json_loads(text, 0, nullptr);
	n->day = day_new(before, now_s());
	json_decref(before);
}

static void save_day(const struct node *n)
{
	json_t *told = day_json(n->day);
	_cleanup_free_ char *text = told ? json_dumps(told, JSON_COMPACT | JSON_REAL_PRECISION(4)) : nullptr;
	char path[300];

	path_of(n, path, sizeof(path));
	if (!text || file_write_until_boot(path, text, strlen(text), 0600) < 0)
		log_some(LOG_WARN_, "%s cannot be written: a restarted daemon will not know the last day", path);
	json_decref(told);
}

void day_second(struct node *n)
{
	struct policy_node_view v;
	unsigned cursor = 0;

	if (!n->day)
		return;
	if (day_at(n->day, now_s()))
		save_day(n);
	while (policy_node_next(n->policy, &cursor, &v)) {
		const struct policy_node *e = v.node;

		if (v.left || !e->cpus_milli || !e->mem_total || (v.health != POLICY_SELF && v.age_us > OLD_US))
			continue;
		day_add(n->day, e->name, policy_logical_milli(e),
			policy_programs(e->load_milli, e->cpus_milli, e->speed),
			e->mem_free < e->mem_total ? (uint32_t)(1000 - e->mem_free * 1000 / e->mem_total) : 0);
	}
}

void day_close(struct node *n)
{
	if (n->day)
		save_day(n);
	day_free(take_ptr(n->day));
}

void method_day(struct request *req)
{
	const struct node *n = req->data;

	if (n->day)
		req_reply(req, day_json(n->day));
	else
		req_refuse(req, REASON_INTERNAL, "there was not enough memory to keep the last day");
}
