/* SPDX-License-Identifier: GPL-2.0-or-later */
/* godwit node: what a node gives and takes. */
#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/param.h>
#include "base/clock.h"
#include "wire/hold.h"
#include "cli/core/cli.h"
#include "cli/core/client.h"
#include "membership.h"
#include "cli/core/out.h"
#include "cli/core/reason.h"

#define LOOK_MS 200
#define HOPE_NS (15 * NSEC_PER_SEC) /* for nodes that do not answer, when nothing else is waited for */
#define NO_PLACE_NS (8 * NSEC_PER_SEC) /* a host asks the homes of its guests again in that time */

static const struct action {
	const char *word;
	unsigned seconds; /* it may be waited for, so long by default */
	bool waits; /* it is, also without --wait */
} actions[] = {
    {"stay", 0, false},   {"nostay", 0, false}, {"block", 0, false},    {"unblock", 0, false},
    {"expel", 60, false}, {"drain", 60, false}, {"undrain", 0, false},  {"sleep", 20, true},
    {"wake", 0, false},   {"reload", 0, false}, {"evacuate", 60, true}, /* as drain --wait was called */
    {"hold", 0, false},
};

static int set(const struct cli *cx, const char *action, const char *node, json_t **reply, struct err *e)
{
	return client_ask(cx->at, "NodeSet", json_pack("{s:s, s:s*}", "action", action, "node", node), 10, reply, e);
}

/* The daemon may be starting anew. */
static int set_again(const struct cli *cx, const char *action, const char *node, uint64_t until_ns, json_t **reply,
		     struct err *e)
{
	uint64_t deadline = MIN(clock_mono_ns() + HOPE_NS, until_ns);
	int r;

	do {
		*e = (struct err){0};
		json_decref(take_ptr(*reply));
		(void)poll(nullptr, 0, LOOK_MS);
		r = set(cx, action, node, reply, e);
	} while (r < 0 && e->reason == CLI_REASON_NO_DAEMON && clock_mono_ns() < deadline);
	return r;
}

/* Until nothing is left on the node that a shutdown would end, or the time is over; tells how it goes. The order is
 * given again and again, so that a daemon that starts anew meanwhile goes on with it. */
static int wait_until_empty(const struct cli *cx, const char *action, const char *node, uint64_t seconds,
			    json_t **reply, struct err *e)
{
	uint64_t now = clock_mono_ns(), deadline = now + seconds * NSEC_PER_SEC, hopeless = now + HOPE_NS, full = 0;
	unsigned n = (unsigned)out_num(*reply, "expelling"), before = 0;

	while (n) {
		_cleanup_free_ char *left = out_safe(*out_str(*reply, "left") ? out_str(*reply, "left") : "guests");
		unsigned no_place = (unsigned)out_num(*reply, "no_place");
		bool lacks_memory = no_place && no_place + (unsigned)out_num(*reply, "unreachable") >= n;

		if (n != before)
			(void)fprintf(stderr, "%u left on %s: %s\n", n, node ? node : "this node", left);
		now = clock_mono_ns();
		if (n != before)
			full = 0;
		before = n;
		if (lacks_memory && !full)
			full = now + NO_PLACE_NS;
		if (lacks_memory && now > MIN(full, deadline))
			return err_reason(e, CLI_REASON_NODE_FULL, -EBUSY,
					  "%u left on %s: %.300s. Free memory or end what is left, and try again", n,
					  node ? node : "this node", left);
		if (n > (unsigned)out_num(*reply, "unreachable"))
			hopeless = now + HOPE_NS;
		if (now > deadline || now > hopeless)
			return err_set(e, -ETIMEDOUT, "the time is over, and %u left on %s: %.300s", n,
				       node ? node : "this node", left);
		if (set_again(cx, action, node, deadline, reply, e) < 0)
			return e->code;
		n = (unsigned)out_num(*reply, "expelling");
	}
	return 0;
}

int verb_node(struct cli *cx)
{
	_cleanup_json_ json_t *reply = nullptr;
	struct err e = {0};
	const char *node = cx->argc > 1 ? cx->argv[1] : nullptr;
	const struct action *a = actions, *end = actions + ARRAY_SIZE(actions);
	bool wait = cli_given(cx, "wait") || cli_given(cx, "timeout");
	bool expel = !strcmp(cx->argv[0], "expel");
	uint64_t seconds = 0;

	if (!strcmp(cx->argv[0], "address"))
		return membership_address(cx);
	if (!strcmp(cx->argv[0], "meet"))
		return membership_meet(cx);
	if (!strcmp(cx->argv[0], "forget"))
		return membership_forget(cx);
	if (!strcmp(cx->argv[0], "renew-key"))
		return membership_renew_key(cx);
	while (a < end && strcmp(a->word, cx->argv[0]) != 0)
		a++;
	if (a == end)
		(void)err_set(&e, -EINVAL,
			      "\"%.60s\" is none of stay, nostay, block, unblock, expel, drain, undrain, sleep, hold, "
			      "wake, reload",
			      cx->argv[0]);
	else if (wait && !a->seconds)
		(void)err_set(&e, -EINVAL, "--wait and --timeout belong to expel, drain and sleep");
	else if (cli_given(cx, "timeout"))
		(void)!cli_seconds(cli_value(cx, "timeout"), &seconds, &e);
	if (e.code || set(cx, a->word, node, &reply, &e) < 0)
		return cli_fail(&e);
	wait |= a->waits;
	if (wait && wait_until_empty(cx, a->word, node, seconds ? seconds : a->seconds, &reply, &e) < 0) {
		if (!node && !expel)
			cli_tell_left(cx->at, !strcmp(a->word, "sleep")
						  ? "this machine is about to sleep or to disconnect"
						  : "this machine is taken out of service");
		return cli_fail(&e);
	}
	if (!strcmp(a->word, "hold") && out_num(reply, "expelling") > 0) /* a held agent answers nobody */
		(void)poll(nullptr, 0, (int)(HOLD_LOOK_NS / NSEC_PER_MSEC));
	if (cli_given(cx, "json")) {
		out_json(reply);
		return CLI_OK;
	}
	if (!strcmp(a->word, "hold")) {
		(void)printf("guests on %s are told to stand still until it has slept\n", node ? node : "this node");
		return CLI_OK;
	}
	(void)printf("%s %s its own processes and %s guests\n", node ? node : "this node",
		     out_bool(reply, "stay") ? "keeps" : "gives away",
		     out_bool(reply, "blocked") ? "takes no" : "takes");
	if (wait)
		(void)puts(expel ? "no guest is left on it" : "nothing is left on it: it can be switched off");
	else if (a->seconds && !expel && out_num(reply, "expelling") > 0)
		(void)printf("%.0f have still to leave or to come home; --wait waits for that\n",
			     out_num(reply, "expelling"));
	else if (out_num(reply, "expelling") > 0)
		(void)printf("%.0f %s way home\n", out_num(reply, "expelling"),
			     out_num(reply, "expelling") == 1 ? "guest is on its" : "guests are on their");
	return CLI_OK;
}
