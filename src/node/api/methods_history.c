/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The method History: what has happened to a user's own processes; root sees those of all.
 * Promise: the newest events, the oldest of them first; with "more" also those to come. Must not: show anybody the
 * events of another user.
 */
#include <stdio.h>
#include <string.h>
#include "node/core/json.h"
#include "node/report/lifecycle.h"
#include "methods.h"
#include "node/core/node.h"

#define EVENTS_DEFAULT 1000
#define EVENTS_MAX 5000
#define FIND_MAX 200
#define BYTES_MAX ((size_t)2 << 20) /* half of what a client may leave unread */

struct wanted {
	int64_t pid, since_us, last;
	bool ended;
	const char *find; /* nullptr: all */
};

/* Is it the last event of a process? */
static bool is_end(const json_t *event)
{
	const char *what = json_string_value(json_object_get(event, "event"));

	return what && (!strcmp(what, "ended") || !strcmp(what, "lost"));
}

/* Is the text in what people see of the event? In the line, too, if nothing in it is written otherwise there: so most
 * lines need not be read as JSON. */
static bool may_match(const struct history_line *line, const char *find)
{
	return strpbrk(find, "\"\\") || strcasestr(line->text, find);
}

static bool event_matches(const json_t *event, const char *find)
{
	static const char *const fields[] = {"event", "command", "user", "node", "from", "to", "reason", "why"};
	char pid[24];

	for (size_t i = 0; i < ARRAY_SIZE(fields); i++) {
		const char *s = json_string_value(json_object_get(event, fields[i]));

		if (s && strcasestr(s, find))
			return true;
	}
	(void)snprintf(pid, sizeof(pid), "%lld", (long long)json_get_int(event, "pid", 0));
	return strstr(pid, find);
}

static json_t *events_for(const struct request *req, const struct wanted *w)
{
	const struct history *h = lifecycle_history(req->data);
	json_t *list = json_array();
	size_t bytes = 0;

	for (size_t i = h ? history_count(h) : 0; i-- > 0 && json_array_size(list) < (size_t)w->last;) {
		const struct history_line *line = history_at(h, i);
		json_t *event;

		if ((req->uid != 0 && req->uid != line->uid) || (w->pid && w->pid != line->pid) ||
		    line->time_us < (uint64_t)w->since_us || (w->find && !may_match(line, w->find)))
			continue;
		event = json_loadb(line->text, line->len, 0, nullptr);
		if ((w->ended && !is_end(event)) || (w->find && !event_matches(event, w->find))) {
			json_decref(event);
			continue;
		}
		bytes += line->len;
		if (bytes > BYTES_MAX) {
			json_decref(event);
			break;
		}
		lifecycle_add_short(event);
		(void)json_array_append_new(list, event);
	}
	for (size_t i = 0, n = json_array_size(list); i < n / 2; i++) {
		json_t *first = json_incref(json_array_get(list, i));

		(void)json_array_set(list, i, json_array_get(list, n - 1 - i));
		(void)json_array_set_new(list, n - 1 - i, first);
	}
	return list;
}

void method_history(struct request *req)
{
	struct wanted w = {.last = EVENTS_DEFAULT};
	struct node *n = req->data;
	json_t *reply;

	if (req_int(req, "pid", false, 1, INT32_MAX, &w.pid) < 0 ||
	    req_int(req, "since_us", false, 0, INT64_MAX, &w.since_us) < 0 ||
	    req_int(req, "last", false, 0, EVENTS_MAX, &w.last) < 0 || req_bool(req, "ended", false, &w.ended) < 0 ||
	    req_string(req, "find", false, FIND_MAX, &w.find) < 0)
		return;
	reply = json_pack("{s:s, s:o}", "node", n->name, "events", events_for(req, &w));
	if (!req->more || !lifecycle_history(n) || lifecycle_follow(n, req, (pid_t)w.pid) < 0) {
		req_reply(req, reply);
		return;
	}
	req_continue(req, reply);
}
