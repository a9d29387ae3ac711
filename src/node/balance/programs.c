/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See programs.h. The file is {"version": 1, "programs": [...]}, with an object for each struct policy_program. It has
 * hashes of command lines, but no command line.
 * Promise: a missing or damaged file only makes the planner learn again. Must not: write while nothing is learnt.
 */
#include "programs.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "base/file.h"
#include "base/log.h"
#include "node/core/json.h"
#include "node/core/node.h"
#include "node/core/planner.h"

constexpr int VERSION = 1;
constexpr uint64_t SAVE_EVERY_NS = 30 * NSEC_PER_SEC;
constexpr size_t FILE_MAX = 16 << 20;

/* These describe the last time that the file was written. */
static uint64_t saved_changes, saved_ns;

static void make_path(const struct node *n, char *buf, size_t cap)
{
	(void)snprintf(buf, cap, "%s/programs.json", n->cfg.state_dir);
}

static void load_one(struct node *n, const json_t *v)
{
	struct policy_event ev = {.type = POLICY_EV_PROGRAM, .now_ns = clock_mono_ns()};
	char key[17] = "";

	json_get_text(v, "key", key, sizeof(key));
	ev.program = (struct policy_program){.key = strtoull(key, nullptr, 16),
					     .cpu_us = (uint64_t)json_get_int(v, "cpu_us", 0),
					     .hold_us = (uint64_t)json_get_int(v, "hold_us", 0),
					     .bytes = (uint64_t)json_get_int(v, "bytes", 0),
					     .grow_ns = (uint64_t)json_get_int(v, "grow_ns", 0),
					     .grow_us = (uint64_t)json_get_int(v, "grow_us", 0),
					     .confirmed = (uint32_t)json_get_int(v, "confirmed", 0),
					     .confined = json_is_true(json_object_get(v, "confined"))};
	(void)policy_event(n, &ev, nullptr);
}

void programs_load(struct node *n)
{
	_cleanup_free_ char *text = nullptr;
	char path[300];
	json_t *doc, *v;
	size_t i;

	make_path(n, path, sizeof(path));
	doc = file_read_all(path, FILE_MAX, &text, nullptr) == 0 ? json_loads(text, 0, nullptr) : nullptr;
	if (json_get_int(doc, "version", 0) == VERSION)
		json_array_foreach(json_object_get(doc, "programs"), i, v) load_one(n, v);
	json_decref(doc);
	saved_changes = policy_programs_changes(n->policy);
}

static json_t *program_json(const struct policy_program *p)
{
	char key[17];

	(void)snprintf(key, sizeof(key), "%016" PRIx64, p->key);
	return json_pack("{s:s, s:I, s:I, s:I, s:I, s:I, s:i, s:b}", "key", key, "cpu_us", (json_int_t)p->cpu_us,
			 "hold_us", (json_int_t)p->hold_us, "bytes", (json_int_t)p->bytes, "grow_ns",
			 (json_int_t)p->grow_ns, "grow_us", (json_int_t)p->grow_us, "confirmed", (int)p->confirmed,
			 "confined", p->confined);
}

void programs_save(struct node *n)
{
	_cleanup_free_ char *text = nullptr;
	const struct policy_program *p;
	json_t *list, *doc;
	char path[300];

	if (!n->policy || saved_changes == policy_programs_changes(n->policy))
		return;
	saved_changes = policy_programs_changes(n->policy);
	saved_ns = clock_mono_ns();
	list = json_array();
	for (unsigned cursor = 0; (p = policy_next_program(n->policy, &cursor));)
		(void)json_array_append_new(list, program_json(p));
	doc = json_pack("{s:i, s:o}", "version", VERSION, "programs", list);
	text = doc ? json_dumps(doc, JSON_COMPACT) : nullptr;
	json_decref(doc);
	make_path(n, path, sizeof(path));
	if (text && file_write_until_boot(path, text, strlen(text), 0600) < 0) /* A hint is not worth an fsync. */
		log_debug("%s could not be written", path);
}

/* A small table is saved soon, so that a crash of the daemon loses little. */
void programs_second(struct node *n)
{
	if (policy_programs_changes(n->policy) < 256 || clock_mono_ns() >= saved_ns + SAVE_EVERY_NS)
		programs_save(n);
}
