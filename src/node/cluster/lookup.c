/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See lookup.h. The C library resolves names in a thread of its own: getaddrinfo_a(3). */
#include "lookup.h"

#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "base/sock.h"
#include "node/core/node.h"

#define POLL_NS (20 * NSEC_PER_MSEC)
#define ASK_SECONDS 10ULL /* A client waits for longer. */

struct lookup {
	struct gaicb ask;
	struct addrinfo hints;
	char name[ADDRESS_MAX], service[8];
	struct node *node;
	struct lookup *next; /* This links the list given_up. */
	/* The remaining fields serve a lookup that a caller waits for. */
	void (*ended)(struct lookup *l, const struct err *e); /* e is nullptr if the name was found. */
	struct loop_watch *timer;
	uint64_t until_ns;
	void *arg;
	void (*again)(struct request *req);
	void (*done)(void *arg, int fd, const struct err *e);
	uint16_t port;
};

/* A query under way cannot be cancelled, and still writes to its record. Such records wait here for the query's end. */
static struct lookup *given_up;

static void sweep_lookups(void)
{
	struct lookup **p = &given_up, *l;

	while ((l = *p)) {
		if (gai_cancel(&l->ask) == EAI_NOTCANCELED) {
			p = &l->next;
			continue;
		}
		*p = l->next;
		if (l->ask.ar_result)
			freeaddrinfo(l->ask.ar_result);
		free(l);
	}
}

void lookup_cancel(struct lookup *l)
{
	if (!l)
		return;
	loop_remove(take_ptr(l->timer));
	l->next = given_up;
	given_up = l;
	sweep_lookups();
}

static struct lookup *lookup_new(struct node *n, const char *name, uint16_t port)
{
	struct sigevent none = {.sigev_notify = SIGEV_NONE};
	struct lookup *l = calloc(1, sizeof(*l));
	struct gaicb *list[1];

	if (!l)
		return nullptr;
	l->node = n;
	l->port = port;
	(void)snprintf(l->name, sizeof(l->name), "%s", name);
	(void)snprintf(l->service, sizeof(l->service), "%u", port);
	l->hints = (struct addrinfo){.ai_socktype = SOCK_STREAM};
	l->ask = (struct gaicb){.ar_name = l->name, .ar_service = l->service, .ar_request = &l->hints};
	list[0] = &l->ask;
	if (getaddrinfo_a(GAI_NOWAIT, list, 1, &none) == 0)
		return l;
	free(l);
	return nullptr;
}

static void check_lookups(void *arg)
{
	struct lookup *l = arg;
	int r = gai_error(&l->ask);
	struct err e = {0};

	l->timer = nullptr;
	if (r == EAI_INPROGRESS && clock_mono_ns() < l->until_ns) {
		l->timer = loop_add_timer(l->node->loop, clock_mono_ns() + POLL_NS, check_lookups, l);
		if (l->timer)
			return;
	}
	if (r == EAI_INPROGRESS)
		(void)err_set(&e, -EHOSTUNREACH, "no name server has said within %llu seconds where %s leads",
			      ASK_SECONDS, l->name);
	else if (r)
		(void)err_set(&e, -EHOSTUNREACH, "the name %s leads to no address: %s", l->name, gai_strerror(r));
	l->ended(l, r ? &e : nullptr);
}

static struct lookup *lookup_wait(struct node *n, const char *name, uint16_t port,
				  void (*ended)(struct lookup *l, const struct err *e), void *arg)
{
	struct lookup *l = lookup_new(n, name, port);

	if (l)
		l->timer = loop_add_timer(n->loop, clock_mono_ns(), check_lookups, l);
	if (!l || !l->timer) {
		lookup_cancel(l);
		return nullptr;
	}
	l->ended = ended;
	l->arg = arg;
	l->until_ns = clock_mono_ns() + ASK_SECONDS * NSEC_PER_SEC;
	return l;
}

/* ---- for a connection ------------------------------------------------------------------------------------------ */

static void connect_there(struct lookup *l, const struct err *e)
{
	struct err why = {0};
	int fd = e ? e->code : sock_start_found(l->ask.ar_result, l->name, l->port, &why);

	l->done(l->arg, fd, e ? e : &why);
	lookup_cancel(l);
}

struct lookup *lookup_connect(struct node *n, const char *name, uint16_t port,
			      void (*done)(void *arg, int fd, const struct err *e), void *arg)
{
	struct lookup *l = lookup_wait(n, name, port, connect_there, arg);

	if (l)
		l->done = done;
	return l;
}

/* ---- for a request --------------------------------------------------------------------------------------------- */

static void answer_lookup(struct lookup *l, const struct err *e)
{
	struct request *req = l->arg;

	req->gone = nullptr;
	if (e) {
		lookup_cancel(l);
		req_refuse(req, REASON_ADDRESS, "%s", e->text);
		return;
	}
	req->found = l;
	l->again(req);
}

static void client_gone(struct request *req, void *arg)
{
	lookup_cancel(arg);
	req_reply(req, nullptr);
}

void lookup_for(struct request *req, const char *name, void (*again)(struct request *req))
{
	struct lookup *l = lookup_wait(req->data, name, 0, answer_lookup, req);

	if (!l) {
		req_refuse(req, REASON_INTERNAL, "out of memory");
		return;
	}
	l->again = again;
	req->gone = client_gone;
	req->gone_arg = l;
}

const struct addrinfo *lookup_found(const struct request *req)
{
	return req->found ? req->found->ask.ar_result : nullptr;
}

void lookup_done(struct request *req)
{
	lookup_cancel(take_ptr(req->found));
}

/* ---- where a node is -------------------------------------------------------------------------------------------- */

bool lookup_start(struct node *n, const char *name)
{
	if (n->lookup)
		return false;
	n->lookup = lookup_new(n, name, 0);
	return n->lookup;
}

bool lookup_ended(struct node *n, char name[ADDRESS_MAX], char address[ADDRESS_MAX])
{
	struct lookup *l = n->lookup;
	struct sockaddr_storage sa = {0};
	const struct addrinfo *first;

	if (!l || gai_error(&l->ask) == EAI_INPROGRESS)
		return false;
	memcpy(name, l->name, sizeof(l->name));
	address[0] = '\0';
	first = l->ask.ar_result;
	if (first && first->ai_addrlen <= sizeof(sa)) {
		memcpy(&sa, first->ai_addr, first->ai_addrlen);
		if (address_text(&sa, address) < 0)
			address[0] = '\0';
	}
	lookup_free(n);
	return true;
}

void lookup_free(struct node *n)
{
	lookup_cancel(take_ptr(n->lookup));
}
