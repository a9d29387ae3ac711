/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What godwit top asks the daemon while it runs.
 * Promise: no key waits for an answer. Must not: know the terminal.
 */
#include <errno.h>
#include <signal.h>
#include <time.h>
#include <unistd.h>
#include "cli/core/out.h"
#include "cli/core/reason.h"
#include "live.h"

#define SHARE 140 /* reading an answer takes so small a part of the time: with the drawing, less than 1 % */
#define SAID_MS 8000

void live_say(struct live *l, bool trouble, const char *text)
{
	(void)snprintf(l->t.said, sizeof(l->t.said), "%s", text);
	l->t.said_trouble = trouble;
	l->said_until_ms = now_ms() + SAID_MS;
	l->dirty = true;
}

void live_job_end(struct job *j)
{
	client_close(&j->c);
	*j = (struct job){.c = CLIENT_INIT};
}

bool live_job_begin(struct live *l, struct job *j, enum job_kind kind, const char *method, json_t *params, unsigned ms,
		    struct err *e)
{
	_cleanup_json_ json_t *owned = params;

	live_job_end(j);
	if (client_open(&j->c, l->cx->at, e) < 0 || client_send(&j->c, method, json_incref(owned), false, e) < 0) {
		live_job_end(j);
		return false;
	}
	j->kind = kind;
	j->until_ms = now_ms() + ms;
	return true;
}

int live_job_answer(struct job *j, json_t **ret, struct err *e)
{
	int r = client_receive(&j->c, clock_mono_ns(), ret, nullptr, e);

	if (r < 0 && e->reason == CLI_REASON_TIMEOUT && now_ms() < j->until_ms)
		return 0;
	live_job_end(j);
	return r < 0 ? r : 1;
}

static void no_news(struct live *l)
{
	char clock[TOP_CLOCK_MAX];

	(void)snprintf(l->t.lost, sizeof(l->t.lost), "No news since %s. Trying again.",
		       top_clock(out_num(l->t.view, "time"), clock));
	l->dirty = true;
}

void live_ask_view(struct live *l)
{
	struct err e = {0};

	l->next_ms = now_ms() + EVERY_MS;
	if (!live_job_begin(l, &l->view, JOB_VIEW, "Cluster", json_pack("{s:b}", "all", l->t.all), ANSWER_MS, &e) &&
	    !*l->t.lost)
		no_news(l);
}

void live_view_came(struct live *l)
{
	clock_t began = clock(); /* of the processor: a busy machine is no reason to look less often */
	uint64_t cost;
	json_t *view = nullptr;
	struct err e = {0};
	int r = live_job_answer(&l->view, &view, &e);

	if (r == 0)
		return;
	l->dirty = true;
	if (r < 0) {
		no_news(l);
		return;
	}
	if (l->t.frozen || l->t.mode == MODE_MOVE || l->t.mode == MODE_SIGNAL || l->t.mode == MODE_CONFIRM) {
		l->t.lost[0] = '\0';
		json_decref(view);
		return;
	}
	l->t.now_ms = now_ms();
	top_take(&l->t, view);
	cost = (uint64_t)(clock() - began) * 1000 / CLOCKS_PER_SEC;
	if (cost * SHARE > EVERY_MS)
		l->next_ms = now_ms() + cost * SHARE;
}

void live_events_came(struct live *l)
{
	_cleanup_json_ json_t *answer = nullptr;
	struct err e = {0};

	if (live_job_answer(&l->events, &answer, &e) <= 0)
		return;
	json_decref(l->t.events);
	l->t.events = json_incref(json_object_get(answer, "events"));
	l->dirty = true;
}
