/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See events.h. */
#include "events.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include "base/cleanup.h"
#include "out.h"

const char *event_time(char *buf, size_t cap, double time_us)
{
	time_t s = (time_t)(time_us / 1e6);
	struct tm tm;

	if (!localtime_r(&s, &tm) || !strftime(buf, cap, "%b %e %H:%M:%S", &tm))
		(void)snprintf(buf, cap, "?");
	return buf;
}

const char *event_span(char *buf, size_t cap, double us)
{
	double s = us / 1e6;

	if (s < 1)
		(void)snprintf(buf, cap, "%.0f ms", us / 1000);
	else if (s < 10)
		(void)snprintf(buf, cap, "%.1f s", s);
	else if (s < 120)
		(void)snprintf(buf, cap, "%.0f s", s);
	else if (s < 7200)
		(void)snprintf(buf, cap, "%d min", (int)(s / 60));
	else if (s < 48 * 3600)
		(void)snprintf(buf, cap, "%d h %d min", (int)(s / 3600), (int)(s / 60) % 60);
	else
		(void)snprintf(buf, cap, "%.0f d %d h", s / 86400 - 0.5, (int)(s / 3600) % 24);
	return buf;
}

/* out_safe() gives nullptr if memory is short. */
static const char *or_unknown(const char *text)
{
	return text ? text : "?";
}

const char *event_program(char *buf, size_t cap, const json_t *event)
{
	_cleanup_free_ char *command = out_safe(out_str(event, "command"));
	const char *name = command, *slash = nullptr;

	if (command) {
		command[strcspn(command, " ")] = '\0';
		slash = strrchr(command, '/');
	}
	if (slash && slash[1])
		name = slash + 1;
	(void)snprintf(buf, cap, "%s", or_unknown(name));
	return buf;
}

const char *event_end(char *buf, size_t cap, const json_t *event)
{
	const json_t *code = json_object_get(event, "exit"), *signal = json_object_get(event, "signal");
	const char *name = json_is_integer(signal) ? sigabbrev_np((int)json_integer_value(signal)) : nullptr;

	if (!strcmp(out_str(event, "event"), "lost"))
		(void)snprintf(buf, cap, "lost");
	else if (json_is_integer(code))
		(void)snprintf(buf, cap, "exit %d", (int)json_integer_value(code));
	else if (name)
		(void)snprintf(buf, cap, "SIG%s", name);
	else if (json_is_integer(signal))
		(void)snprintf(buf, cap, "signal %d", (int)json_integer_value(signal));
	else
		(void)snprintf(buf, cap, "-");
	return buf;
}

/* Writes a text such as "; CPU time: 12 min on n1, 3 h 12 min on n3". */
static void put_used(FILE *f, const json_t *event)
{
	const char *node, *between = "; CPU time: ";
	const json_t *us;
	char span[40];

	json_object_foreach((json_t *)json_object_get(event, "used"), node, us)
	{
		_cleanup_free_ char *name = out_safe(node);

		(void)fprintf(f, "%s%s on %s", between, event_span(span, sizeof(span), json_number_value(us)),
			      or_unknown(name));
		between = ", ";
	}
}

static void put(FILE *f, const json_t *event)
{
	_cleanup_free_ char *node = out_safe(out_str(event, "node")), *why = out_safe(out_str(event, "why"));
	const char *what = out_str(event, "event"), *colon = why && *why ? ": " : "";
	char span[40];

	if (!node || !why)
		return;
	if (!strcmp(what, "begun")) {
		_cleanup_free_ char *command = out_safe(out_str(event, "command"));

		if (out_num(event, "retry_of") > 0)
			(void)fprintf(f, "begun again on %s, in the place of %.0f: ", node, out_num(event, "retry_of"));
		else
			(void)fprintf(f, "begun on %s: ", node);
		(void)fputs(or_unknown(command), f);
	} else if (json_object_get(event, "repeated_us")) {
		(void)fprintf(f, "went back to its checkpoint%s%s", colon, why);
	} else if (!strcmp(what, "moved") || !strcmp(what, "home")) {
		_cleanup_free_ char *from = out_safe(out_str(event, "from"));

		(void)fprintf(f, "%s %s -> %s%s%s", !strcmp(what, "home") ? "came home" : "moved", or_unknown(from),
			      node, colon, why);
		if (out_num(event, "freeze_us") > 0)
			(void)fprintf(f, "; it stood still for %s",
				      event_span(span, sizeof(span), out_num(event, "freeze_us")));
	} else if (!strcmp(what, "refused")) {
		_cleanup_free_ char *to = out_safe(out_str(event, "to"));

		(void)fprintf(f, "stays on %s instead of %s%s%s", node, or_unknown(to), colon, why);
	} else if (!strcmp(what, "paused") || !strcmp(what, "resumed")) {
		(void)fprintf(f, "%s on %s%s%s", what, node, colon, why);
	} else if (!strcmp(what, "lost")) {
		(void)fprintf(f, "lost with %s%s%s", node, colon, why);
		put_used(f, event);
	} else if (!strcmp(what, "writes_lost")) {
		(void)fprintf(f, "writes lost on %s%s%s", node, colon, why);
	} else if (!strcmp(what, "ended")) {
		(void)fprintf(f, "ended on %s", node);
		if (strcmp(event_end(span, sizeof(span), event), "-") != 0)
			(void)fprintf(f, ", %s", span);
		(void)fprintf(f, "%s%s", colon, why);
		put_used(f, event);
	} else { /* The event is from a later version. */
		_cleanup_free_ char *word = out_safe(what);

		(void)fprintf(f, "%s%s%s", or_unknown(word), colon, why);
	}
}

char *event_text(const json_t *event)
{
	char *text = nullptr;
	size_t n;
	FILE *f = open_memstream(&text, &n);

	if (!f)
		return nullptr;
	put(f, event);
	if (fclose(f) == 0)
		return text;
	free(text);
	return nullptr;
}
