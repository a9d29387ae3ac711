/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See traces.h. */
#include "traces.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include "node/core/json.h"
#include "node/core/node.h"
#include "node/process/helpers.h"

struct trace {
	struct trace *next;
	struct helper *helper;
	struct request *req;
	bool all;
};

static void trace_order(struct helper *h)
{
	struct wire_helper_trace_on m = {.on = h->traces != nullptr};

	for (const struct trace *t = h->traces; t; t = t->next)
		if (t->all)
			m.on = TRACE_SERVED;
	(void)!helper_send(h, NODE_FRAME(h->node, helper_trace_on, &m), -1);
}

/* Removes the trace from its helper, and returns the request, which is still to be answered. */
static struct request *trace_take(struct trace *t)
{
	struct request *req = t->req;
	struct trace **p;

	for (p = &t->helper->traces; *p != t; p = &(*p)->next)
		assert(*p);
	assert(req->gone_arg == t);
	*p = t->next;
	free(t);
	req->gone = nullptr;
	return req;
}

void traces_end(struct helper *h, unsigned reason, const char *sentence)
{
	while (h->traces)
		req_refuse(trace_take(h->traces), reason, "%s", sentence);
}

static void trace_gone(struct request *req, void *arg)
{
	struct trace *t = arg;
	struct helper *h = t->helper;

	req_reply(trace_take(t), nullptr);
	trace_order(h);
}

int helper_trace(struct helper *h, struct request *req, bool all, struct err *e)
{
	struct trace *t = calloc(1, sizeof(*t));

	if (!t)
		return err_set(e, -ENOMEM, "out of memory");
	*t = (struct trace){.next = h->traces, .helper = h, .req = req, .all = all};
	h->traces = t;
	trace_order(h);
	req->gone = trace_gone;
	req->gone_arg = t;
	return 0;
}

static const char *served_word(unsigned by)
{
	if (by == SERVED_HOME)
		return "home";
	return by == SERVED_DIRECT ? "direct" : "kept";
}

void traces_report(struct helper *h, const struct wire_helper_trace *m)
{
	struct trace *t;
	char line[1001];

	wire_str_copy(line, sizeof(line), m->line);
	for (t = h->traces; t; t = t->next) {
		if (m->by == SERVED_HOME || t->all)
			req_continue(t->req, json_pack("{s:I, s:I, s:o, s:s}", "time_ns", (json_int_t)m->time_ns, "us",
						       (json_int_t)m->us, "line", json_text(line), "served",
						       served_word(m->by)));
	}
}
