/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See trace_watch.h. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include "base/clock.h"
#include "base/say.h"
#include "out.h"
#include "reason.h"
#include "trace_watch.h"

#define POLL_MAX 5000 /* One poll takes so many replies, and leaves the rest for the next. */

char *watch_line(const json_t *reply)
{
	uint64_t ns = (uint64_t)json_integer_value(json_object_get(reply, "time_ns"));
	time_t s = (time_t)(ns / NSEC_PER_SEC);
	_cleanup_free_ char *call = out_safe(out_str(reply, "line"));
	const char *served = out_str(reply, "served");
	char us[24], took[40], *line = nullptr;
	struct tm tm = {0};

	(void)localtime_r(&s, &tm);
	if (!strcmp(served, "kept") || !strcmp(served, "direct"))
		(void)snprintf(took, sizeof(took), "%s", served);
	else
		(void)snprintf(took, sizeof(took), "<%s> home", out_duration(us, sizeof(us), out_num(reply, "us")));
	if (!call || asprintf(&line, "%02d:%02d:%02d.%06u  %s  %s", tm.tm_hour, tm.tm_min, tm.tm_sec,
			      (unsigned)(ns % NSEC_PER_SEC / NSEC_PER_USEC), call, took) < 0)
		return nullptr;
	return line;
}

int watch_start(struct watch *w, const char *at, const json_t *process, struct err *e)
{
	json_t *params = json_pack("{s:O, s:O}", "pid", json_object_get(process, "pid"), "start",
				   json_object_get(process, "start"));
	int r;

	*w = (struct watch){.c = CLIENT_INIT, .began_ns = clock_mono_ns()};
	r = client_open(&w->c, at, e);
	if (r < 0) {
		json_decref(params);
		return r;
	}
	return client_send(&w->c, "Trace", params, true, e);
}

void watch_end(struct watch *w)
{
	client_close(&w->c);
	for (size_t i = 0; i < WATCH_LINES; i++)
		free(w->lines[i]);
	*w = (struct watch){.c = CLIENT_INIT};
}

static void count(struct watch *w, const char *line, uint64_t us)
{
	size_t len = strcspn(line, "("), i;
	char name[sizeof(w->calls->name)];

	(void)snprintf(name, sizeof(name), "%.*s", (int)(len < sizeof(name) ? len : 0), line);
	for (i = 0; i < w->n_calls && strcmp(w->calls[i].name, name) != 0; i++)
		;
	if (i == WATCH_CALLS) {
		i--;
		(void)snprintf(w->calls[i].name, sizeof(w->calls[i].name), "other calls");
	} else if (i == w->n_calls) {
		memcpy(w->calls[w->n_calls++].name, name, sizeof(name));
	}
	w->calls[i].n++;
	w->calls[i].us += us;
}

static void take(struct watch *w, const json_t *reply)
{
	char **line = &w->lines[w->n_lines++ % WATCH_LINES];

	free(*line);
	*line = watch_line(reply);
	count(w, out_str(reply, "line"), (uint64_t)out_num(reply, "us"));
}

bool watch_poll(struct watch *w)
{
	bool changed = false;

	for (unsigned i = 0; i < POLL_MAX && w->c.fd >= 0; i++) {
		_cleanup_json_ json_t *reply = nullptr;
		struct err e = {0};

		if (client_receive(&w->c, clock_mono_ns(), &reply, nullptr, &e) == 0) {
			take(w, reply);
		} else if (e.reason == CLI_REASON_TIMEOUT) {
			break;
		} else {
			(void)snprintf(w->over, sizeof(w->over), "%s", e.text);
			client_close(&w->c);
		}
		changed = true;
	}
	return changed;
}

/* The calls that took longest come first. */
static int compare(const void *a, const void *b)
{
	const struct watch_call *x = a, *y = b;

	if (x->us == y->us)
		return strcmp(x->name, y->name);
	return x->us < y->us ? 1 : -1;
}

static size_t sorted(const struct watch *w, struct watch_call *ret)
{
	assert(w->n_calls <= WATCH_CALLS);
	memcpy(ret, w->calls, sizeof(w->calls));
	qsort(ret, w->n_calls, sizeof(*ret), compare);
	return w->n_calls;
}

static const char *newest(const struct watch *w, size_t i)
{
	return i < w->n_lines && i < WATCH_LINES ? w->lines[(w->n_lines - 1 - i) % WATCH_LINES] : nullptr;
}

json_t *watch_json(const struct watch *w)
{
	json_t *calls = json_array(), *lines = json_array();
	struct watch_call by[WATCH_CALLS];
	const char *line;

	for (size_t i = 0, n = sorted(w, by); i < n; i++)
		(void)json_array_append_new(calls, json_pack("{s:s, s:I, s:I}", "call", by[i].name, "count",
							     (json_int_t)by[i].n, "us", (json_int_t)by[i].us));
	for (size_t i = 0; (line = newest(w, i)); i++)
		(void)json_array_append_new(lines, json_string(line));
	return json_pack("{s:f, s:o, s:o, s:s}", "seconds", (double)(clock_mono_ns() - w->began_ns) / NSEC_PER_SEC,
			 "calls", calls, "lines", lines, "over", w->over);
}

char *watch_text(const struct watch *w)
{
	struct watch_call by[WATCH_CALLS];
	size_t n = sorted(w, by), size = 0;
	char *text = nullptr, each[24], all[24];
	FILE *f = open_memstream(&text, &size);
	const char *line;

	if (!f)
		return nullptr;
	if (*w->over)
		(void)fprintf(f, "%s\n", w->over);
	else
		(void)fprintf(f, "%s call%s made at home in %s. All others are made where it computes.\n",
			      say_count(w->n_lines).s, w->n_lines == 1 ? "" : "s",
			      say_seconds((clock_mono_ns() - w->began_ns) / NSEC_PER_SEC).s);
	if (n)
		(void)fprintf(f, "\n%-20s %9s %9s %9s\n", "CALL", "TIMES", "EACH", "TOGETHER");
	for (size_t i = 0; i < n && i < 8; i++)
		(void)fprintf(f, "%-20s %9s %9s %9s\n", by[i].name, say_count(by[i].n).s,
			      out_duration(each, sizeof(each), (double)by[i].us / (double)by[i].n),
			      out_duration(all, sizeof(all), (double)by[i].us));
	for (size_t i = 0; (line = newest(w, i)); i++)
		(void)fprintf(f, "%s%s\n", i ? "" : "\n", line);
	if (fclose(f) != 0) {
		free(text);
		return nullptr;
	}
	return text;
}
