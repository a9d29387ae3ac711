/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The administrator of a host sends one guest home.
 * Promise: the guest's home does it, as when the host itself wants that, and what became of it is told; the home's
 * policy does not bring it back for an hour. Must not: refuse it when a person sends it here again.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "base/log.h"
#include "node/core/config.h"
#include "evict.h"
#include "node/process/helpers.h"
#include "node/core/json.h"
#include "move_requests.h"
#include "node/core/node.h"
#include "node/process/processes.h"
#include "node/process/sample.h"

#define EVICT_NS (60 * NSEC_PER_SEC)
#define UNWANTED_NS (3600 * NSEC_PER_SEC)

struct eviction {
	struct node *node;
	struct request *req; /* nullptr: its client has gone */
	struct loop_watch *deadline;
	struct helper *agent; /* nullptr: it does not wait for it any more */
	int64_t pid;
	char comm[16], home[NODE_NAME_MAX + 1];
	uint64_t since_ns;
};

struct unwanted { /* a guest that an administrator has sent home */
	char home[NODE_NAME_MAX + 1];
	int64_t pid;
	uint64_t until_ns;
};

struct evictions {
	struct unwanted unwanted[32];
	unsigned next; /* is overwritten next */
};

struct evictions *evictions_new(void)
{
	return calloc(1, sizeof(struct evictions));
}

static void on_client_gone(struct request *req, void *arg)
{
	struct eviction *v = arg;

	v->req = nullptr;
	req_reply(req, nullptr);
}

/* Once: the guest has gone (e->code 0), or why it has not. */
static void finish_eviction(struct eviction *v, const struct err *e)
{
	struct request *req = v->req;

	loop_remove(v->deadline);
	if (v->agent)
		v->agent->eviction = nullptr;
	if (req) {
		req->gone = nullptr;
		if (e->code)
			req_refuse_err(req, e);
		else
			req_reply(req, json_pack("{s:I, s:o, s:s, s:s, s:b, s:I, s:I, s:I, s:[]}", "pid",
						 (json_int_t)v->pid, "comm", json_text(v->comm), "from", v->node->name,
						 "where", v->home, "possible", 1, "freeze_us", (json_int_t)0,
						 "total_us", (json_int_t)((clock_mono_ns() - v->since_ns) / 1000),
						 "bytes", (json_int_t)0, "refusals"));
	}
	free(v);
}

static void on_timeout(void *arg)
{
	struct eviction *v = arg;
	struct err e = {0};

	v->deadline = nullptr;
	(void)err_reason(&e, REASON_TIMEOUT, -ETIMEDOUT,
			 "%s was asked to take process %lld away and has not done so yet", v->home, (long long)v->pid);
	finish_eviction(v, &e);
}

void evict_note_unwanted(struct node *n, const struct helper *h)
{
	struct unwanted *u = &n->evictions->unwanted[n->evictions->next++ % ARRAY_SIZE(n->evictions->unwanted)];

	*u = (struct unwanted){.pid = h->pid, .until_ns = clock_mono_ns() + UNWANTED_NS};
	(void)snprintf(u->home, sizeof(u->home), "%s", h->home);
}

bool evicted_lately(const struct node *n, const char *home, int64_t pid)
{
	const struct unwanted *u;

	for (u = n->evictions->unwanted; u < n->evictions->unwanted + ARRAY_SIZE(n->evictions->unwanted); u++)
		if (u->pid == pid && !strcmp(u->home, home) && clock_mono_ns() < u->until_ns)
			return true;
	return false;
}

void evict_answered(struct helper *h, bool ok, unsigned reason)
{
	struct err e = {0};

	if (!h->eviction)
		return;
	if (!ok)
		(void)err_reason(&e, reason, -EBUSY, "%s does not take process %lld away: %s", h->home,
				 (long long)h->pid, h->no_place[0] ? h->no_place : reason_sentence(reason));
	finish_eviction(h->eviction, &e);
}

/* The one guest of that number. nullptr: there is none, or (with e) there are several. */
static struct helper *find_guest(const struct node *n, int64_t pid, struct err *e)
{
	struct helper *h, *found = nullptr;

	for (h = n->helpers; h; h = h->next) {
		if (!h->greeted || h->kind != HELPER_AGENT || !h->arrived_ns || h->pid != pid)
			continue;
		if (found) {
			(void)err_reason(
			    e, REASON_GUEST, -EBUSY,
			    "%s and %s have a guest of the number %lld here: order it on one of these nodes",
			    found->home, h->home, (long long)pid);
			return nullptr;
		}
		found = h;
	}
	return found ? found : helper_find_guest_here(n, (pid_t)pid);
}

bool evict(struct request *req, int64_t pid, const char *to)
{
	struct node *n = req->data;
	const struct tracked *t = tracked_find(n, (pid_t)pid);
	struct err e = {0};
	struct eviction *v;
	struct helper *h;

	/* A process of this node with the same number: who may not send guests away means that, and so does everybody
	 * when it is away. */
	if (strcmp(to, "home") != 0 || (t && t->host[0]) ||
	    (req->uid != 0 && sampler_find(n->sampler, (pid_t)pid) && !helper_find_guest_here(n, (pid_t)pid)))
		return false;
	h = find_guest(n, pid, &e);
	if (!h && !e.code)
		return false;
	if (h && req->uid != 0)
		(void)err_reason(&e, REASON_NOT_PERMITTED, -EPERM,
				 "process %lld is a guest of %s: only root sends it away from here", (long long)pid,
				 h->home);
	else if (h && h->eviction)
		(void)err_reason(&e, REASON_BUSY, -EBUSY, "process %lld is being sent away", (long long)pid);
	v = e.code ? nullptr : calloc(1, sizeof(*v));
	if (!v && !e.code)
		(void)err_set(&e, -ENOMEM, "out of memory");
	if (!v) {
		req_refuse_err(req, &e);
		return true;
	}
	*v = (struct eviction){.node = n, .req = req, .agent = h, .pid = h->pid, .since_ns = clock_mono_ns()};
	(void)snprintf(v->comm, sizeof(v->comm), "%s", h->comm);
	(void)snprintf(v->home, sizeof(v->home), "%s", h->home);
	v->deadline = loop_add_timer(n->loop, v->since_ns + EVICT_NS, on_timeout, v);
	req->gone = on_client_gone;
	req->gone_arg = v;
	h->eviction = v;
	evict_note_unwanted(n, h);
	log_info("guest %lld (%s) of %s is sent home: root has ordered that", (long long)h->pid, h->comm, h->home);
	if (!h->evicting) /* else the policy has asked already */
		move_request_home(n, h, "home", REASON_EVICTED);
	return true;
}
