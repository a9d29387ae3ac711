/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * How many processors a user's processes can get, from this home: its own, and those of each node that would take them.
 * Promise: an answer within WAIT_NS. A node that is too slow to be asked counts if it takes anybody.
 * Must not: look at loads.
 */
#include "processors.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include "node/host/admission.h"
#include "node/core/config.h"
#include "node/core/json.h"
#include "methods.h"
#include "node/core/node.h"
#include "node/cluster/questions.h"
#include "node/core/users.h"
#include "node/report/rows.h"
#include "machine.h"

#define WAIT_NS NSEC_PER_SEC
#define ROUNDING 0.05 /* three nodes of 0.66 have two */

/* ---- what this node tells ---------------------------------------------------------------------------------------- */

json_t *processors_admits(struct node *n, const json_t *params, struct err *e)
{
	char home[NODE_NAME_MAX + 1] = "", user[USER_NAME_MAX + 1] = "";
	const json_t *bytes = json_object_get(params, "cpu");
	struct cpu_features cpu = {0};

	json_get_text(params, "home", home, sizeof(home));
	json_get_text(params, "user", user, sizeof(user));
	for (; cpu.n < json_array_size(bytes) && cpu.n < sizeof(cpu.bytes); cpu.n++)
		cpu.bytes[cpu.n] = (uint8_t)json_integer_value(json_array_get(bytes, cpu.n));
	return admission_check_cpu(n, home, &cpu, e) < 0 || admission_check(n, home, user, e) < 0 ? nullptr
												  : json_object();
}

/* ---- asking the others ------------------------------------------------------------------------------------------- */

struct asked {
	struct count *count;
	struct question *question; /* nullptr: it has answered, or was not asked */
	json_t *row;
};

struct count {
	struct request *req;
	json_t *rows;
	size_t open;
	struct asked asked[]; /* one for each row */
};

static bool is_true(const json_t *object, const char *key)
{
	return json_is_true(json_object_get(object, key));
}

static const char *text_of(const json_t *object, const char *key)
{
	const char *text = json_string_value(json_object_get(object, key));

	return text ? text : "";
}

static void leave_out(json_t *row, const char *why)
{
	(void)json_object_set_new(row, "why", json_text(why));
}

static json_int_t whole(double cpus)
{
	return cpus < 1 ? 1 : (json_int_t)(cpus + ROUNDING);
}

static void finish(struct count *c)
{
	double all = 0, home = 0;
	json_t *row;
	size_t i;

	json_array_foreach(c->rows, i, row)
	{
		double cpus = json_object_get(row, "why") ? 0 : json_number_value(json_object_get(row, "cpus"));

		question_forget(c->asked[i].question);
		all += cpus;
		home += is_true(row, "self") ? cpus : 0;
	}
	c->req->gone = nullptr;
	req_reply(c->req,
		  json_pack("{s:I, s:I, s:o}", "processors", whole(all), "home", whole(home), "nodes", c->rows));
	free(c);
}

static void client_gone(struct request *req, void *arg)
{
	finish(arg);
}

static void note_refusal(json_t *row, const struct err *e)
{
	if (e->reason != REASON_NODE_VERSION && e->reason != REASON_TIMEOUT && e->reason != REASON_BUSY)
		leave_out(row, e->text);
}

static void answered(struct node *n, void *arg, json_t *answer, const struct err *e)
{
	struct asked *a = arg;

	a->question = nullptr;
	if (!answer)
		note_refusal(a->row, e);
	if (!--a->count->open)
		finish(a->count);
}

/* By what this node knows of the other. nullptr: nothing is in the way. */
static const char *obstacle(const struct node *n, const json_t *node, struct err *e)
{
	const char *name = text_of(node, "name");

	if (n->kept)
		(void)err_set(e, -EBUSY, "%s keeps its processes", n->name);
	else if (strcmp(text_of(node, "state"), "up") != 0)
		(void)err_set(e, -EBUSY, "%s is not up (%s)", name, text_of(node, "state"));
	else if (json_is_false(json_object_get(node, "reachable")))
		(void)err_set(e, -EBUSY, "%s accepts no connections", name);
	else if (strcmp(text_of(node, "kind"), machine_kind_name(MACHINE_KIND)) != 0)
		(void)err_set(e, -EBUSY, "%s is an %s machine", name, text_of(node, "kind"));
	else if (is_true(node, "blocked"))
		(void)err_set(e, -EBUSY, "%s takes no guests", name);
	return e->code ? e->text : nullptr;
}

static void ask(struct node *n, struct asked *a, const json_t *node, const json_t *params)
{
	struct err e = {0};

	if (is_true(node, "self"))
		return;
	if (!obstacle(n, node, &e))
		a->question = question_ask(n, text_of(node, "name"), "admits", params, WAIT_NS, answered, a, &e);
	if (a->question)
		a->count->open++;
	else
		note_refusal(a->row, &e);
}

static json_t *introduce(const struct node *n, uid_t uid)
{
	json_t *bytes = json_array();
	struct cpu_features cpu;
	struct user user;

	if (user_by_uid(uid, &user, nullptr) < 0)
		user.name[0] = '\0';
	cpu_features_here(&cpu);
	for (size_t i = 0; i < cpu.n; i++)
		(void)json_array_append_new(bytes, json_integer(cpu.bytes[i]));
	return json_pack("{s:s, s:o, s:o}", "home", n->name, "user", json_text(user.name), "cpu", bytes);
}

void method_processors(struct request *req)
{
	struct node *n = req->data;
	json_auto_t *nodes = nullptr, *params = nullptr;
	struct count *c;
	json_t *node;
	size_t i;

	if (user_puts_off(req, method_processors))
		return;
	nodes = rows_of_nodes(n);
	params = introduce(n, req->uid);
	c = calloc(1, sizeof(*c) + json_array_size(nodes) * sizeof(*c->asked));
	if (!c) {
		req_refuse(req, REASON_INTERNAL, "out of memory");
		return;
	}
	*c = (struct count){.req = req, .rows = json_array()};
	json_array_foreach(nodes, i, node)
	{
		struct asked *a = &c->asked[json_array_size(c->rows)];

		a->count = c;
		a->row = json_pack("{s:s, s:b, s:f}", "name", text_of(node, "name"), "self", is_true(node, "self"),
				   "cpus", json_number_value(json_object_get(node, "cpus")));
		if (json_array_append_new(c->rows, a->row) == 0)
			ask(n, a, node, params);
	}
	req->gone = client_gone;
	req->gone_arg = c;
	if (!c->open)
		finish(c);
}
