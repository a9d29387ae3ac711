/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A link is asked for (Patience and ExecOpen, as its user), and then dialled.
 * Promise: a node that cannot be reached is tried until it has been silent for this node's patience; a refusal counts
 * at once. Must not: send a question.
 */
#include "remote_open.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include "../base/clock.h"
#include "../base/log.h"
#include "../wire/reasons.h"

#define OPEN_SECONDS 5 /* for the daemon, and as long again to connect */

static void failed(struct remote *r, const char *why)
{
	bool is_awaited = r->n_calls || !r->used_ns; /* The first call comes after the first attempt. */
	uint64_t until_ns = r->needed ? MAX(r->until_ns, r->heard_ns + MAX(r->patience_ns, REMOTE_GRACE_NS))
				      : r->until_ns;

	if (!is_awaited || clock_mono_ns() >= until_ns) {
		remote_lost(r, EIO, why);
		return;
	}
	log_some(LOG_INFO_, "files of %s for user %u wait: %s", r->node, r->uid, why);
	r->state = REMOTE_WAITING;
}

static void dialled(void *arg, struct link *link, const struct err *e)
{
	struct remote *r = arg;

	r->dial = nullptr;
	if (link)
		remote_opened(r, link);
	else
		failed(r, e->text);
}

static size_t unhex(const char *s, uint8_t *to, size_t cap)
{
	size_t n = 0;

	while (n < cap && s && sscanf(s + 2 * n, "%2hhx", &to[n]) == 1)
		n++;
	return n;
}

static void refused(struct remote *r, const struct err *e)
{
	switch (e->reason) {
	case REASON_TIMEOUT:
	case REASON_NODE_UNREACHABLE:
	case REASON_NODE_DEAD:
	case REASON_NO_DAEMON:
	case REASON_INTERNAL: /* A daemon that has just started has no launcher yet. */
		failed(r, e->text);
		return;
	case REASON_USER:
	case REASON_NOT_PERMITTED:
		remote_lost(r, EACCES, e->text);
		return;
	default:
		remote_lost(r, EIO, e->code ? e->text : "the daemon has no address of it");
	}
}

static void told(void *arg, const json_t *reply, const struct err *e)
{
	struct remote *r = arg;
	const char *address = json_string_value(json_object_get(reply, "address"));
	const char *link = json_string_value(json_object_get(reply, "link"));
	uint16_t port = (uint16_t)json_integer_value(json_object_get(reply, "port"));
	uint8_t psk[LINK_PSK_MAX];
	struct err why = {0};

	r->ask = nullptr;
	if (!address || !link) {
		refused(r, e);
		return;
	}
	const struct dial_to to = {
	    .run_dir = r->all->run,
	    .node = r->node,
	    .address = address,
	    .port = port,
	    .link_id = strtoull(link, nullptr, 16),
	    .psk = {psk, unhex(json_string_value(json_object_get(reply, "key")), psk, sizeof(psk))},
	    .deadline_ns = clock_mono_ns() + OPEN_SECONDS * NSEC_PER_SEC};

	r->state = REMOTE_DIALING;
	r->dial = dial_new(r->all->loop, &to, dialled, r, &why);
	explicit_bzero(psk, sizeof(psk));
	if (!r->dial)
		failed(r, why.text);
}

static void ask(struct remote *r, const char *method, json_t *params, ask_fn fn)
{
	struct err e = {0};

	r->state = REMOTE_ASKING;
	r->ask = ask_daemon(r->all->loop, r->all->run, r->uid, method, params, OPEN_SECONDS, fn, r, &e);
	if (!r->ask)
		refused(r, &e);
}

static void told_patience(void *arg, const json_t *reply, const struct err *e)
{
	struct remote *r = arg;
	uint64_t now = clock_mono_ns(), left = (uint64_t)json_integer_value(json_object_get(reply, "left"));

	r->ask = nullptr;
	if (!reply) {
		refused(r, e);
		return;
	}
	r->patience_ns = (uint64_t)json_integer_value(json_object_get(reply, "seconds")) * NSEC_PER_SEC;
	r->until_ns = left ? MIN(now + left * NSEC_PER_SEC, r->heard_ns + r->patience_ns)
			   : MIN(r->until_ns, now + REMOTE_GRACE_NS);
	ask(r, "ExecOpen", json_pack("{s:s, s:b}", "node", r->node, "files", 1), told);
}

void remote_open(struct remote *r)
{
	ask(r, "Patience", json_pack("{s:s}", "node", r->node), told_patience);
}
