/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the parts of godwit top share while it runs on a terminal. */
#ifndef GODWIT_CLI_TOP_LIVE_H
#define GODWIT_CLI_TOP_LIVE_H

#include "base/clock.h"
#include "cli/core/cli.h"
#include "cli/core/client.h"
#include "top.h"
#include "cli/core/trace_watch.h"

#define EVERY_MS 1000
#define ANSWER_MS 5000 /* without an answer for so long there is no news */

enum job_kind { JOB_NONE, JOB_VIEW, JOB_EVENTS, JOB_MOVE, JOB_PIN, JOB_LOOK };

struct job { /* a request under way */
	enum job_kind kind;
	struct client c;
	uint64_t until_ms;
	int line; /* JOB_LOOK: of the menu */
};

struct live {
	struct top t;
	const struct cli *cx;
	struct job view, events, act;
	uint64_t next_ms, events_ms, said_until_ms, back_until_ms;
	struct top_id moved; /* the process that `b` brings back */
	pid_t child; /* that prints a text; 0: none */
	int child_fd;
	struct watch watch; /* of MODE_TRACE */
	uint64_t trace_ms; /* when it is shown anew */
	bool quit, dirty;
};

static inline uint64_t now_ms(void)
{
	return clock_mono_ns() / NSEC_PER_MSEC;
}

/* requests.c */
void live_say(struct live *l, bool trouble, const char *text);
void live_job_end(struct job *j);
bool live_job_begin(struct live *l, struct job *j, enum job_kind kind, const char *method, json_t *params, unsigned ms,
		    struct err *e);
int live_job_answer(struct job *j, json_t **ret, struct err *e); /* 1; 0: not yet; -errno: never */
void live_ask_view(struct live *l);
void live_view_came(struct live *l);
void live_events_came(struct live *l);

/* orders.c */
const json_t *live_target_or_lost(struct live *l);
const json_t *live_target(struct live *l);
const json_t *live_target_to_move(struct live *l);
void live_order_move(struct live *l, const json_t *p, const char *to);
void live_order_pin(struct live *l, const json_t *p);
void live_open_menu(struct live *l);
void live_act_came(struct live *l);
void live_move_back(struct live *l);
void live_send_signal(struct live *l);
void live_choose_signal(struct live *l, int at);

/* texts.c */
void live_text_close(struct live *l);
void live_why_open(struct live *l);
void live_trace_show(struct live *l);
void live_trace_open(struct live *l);
void live_text_came(struct live *l);

/* keys.c */
void live_on_key(struct live *l, int key);
void live_on_mouse(struct live *l, const struct top_screen *s);

#endif
