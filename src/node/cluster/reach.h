/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Can connections be opened to another node, and by it to this one? Programs move over new connections, so that one
 * which stands, and was opened by the other side, proves nothing.
 * Promise: both directions are known of every node that is connected, a few seconds after it is; a node that nobody
 * can reach still sends programs and gets them back. Must not: decide who gets a process.
 */
#ifndef GODWIT_NODE_REACH_H
#define GODWIT_NODE_REACH_H

#include <jansson.h>
#include <stdint.h>
#include <time.h>
#include "base/err.h"

struct conn;
struct node;
struct peer;
struct tracked;
struct wire_peer_reach;

struct reach {
	struct conn *probe; /* a connection that is only opened; nullptr: none */
	uint64_t looked_ns, told_ns; /* when this node has tried, and the other one has said; 0: never */
	uint64_t asked_ns; /* when the other one was asked */
	unsigned failed; /* attempts in a row */
	int error; /* of the last one; -EMSGSIZE: large packets are lost */
	int told_error; /* what the other one said: it cannot open connections to this node */
	char why[200], told_why[200];
};

void reach_probe(struct peer *p); /* tries now; also when PEER_REACH_ASK asks for it */
void reach_ask(struct peer *p); /* the same in both directions, when the other node knows the question */
void reach_found(struct peer *p, const struct err *e); /* e: nullptr when a connection was opened to it */
void reach_told(struct peer *p, const struct wire_peer_reach *m); /* PEER_REACH */
void reach_anew(struct peer *p); /* nothing is known any more */
void reach_second(struct node *n);

/* Is it connected, but cannot be sent to? */
bool reach_cut(const struct peer *p);
/* The same, or not connected either: two nodes behind firewalls know of each other by a third one only. */
bool reach_none(const struct peer *p);
/* Does its machine answer, although no connection comes about? Then waiting for the network would not help. */
bool reach_is_no_outage(const struct peer *p);
const char *reach_what_is_left(const struct peer *p); /* of one that is cut: the end of a sentence behind "it" */
/* Has this node asked, and got all answers that will come, since that time? */
bool reach_settled(const struct peer *p, uint64_t since_ns);
int reach_refuse(struct peer *p, struct err *e); /* says why nothing can be sent to it, and tries again */
/* Sentences. */
void reach_text(const struct peer *p, char *buf, size_t cap); /* "": connections can be opened to it */
void reach_own_text(const struct node *n, char *buf, size_t cap); /* "": some node reaches this one, or none has said */
enum reach_host { HOST_ANSWERS, HOST_NO_DAEMON, HOST_SILENT }; /* SILENT: what is there cannot be ordered home */
/* Of a process that is away; buf: for all but the first, the sentence by which ps, why and migrate say it. */
enum reach_host reach_host(const struct node *n, const struct tracked *t, char *buf, size_t cap);
time_t reach_kept_until(const struct node *n, const struct tracked *t); /* with HOST_SILENT: when it will be lost */
/* Adds "reachable", when it is known, and "why" to the description of a node that is up; p: nullptr for this one. */
void reach_json(const struct node *n, const struct peer *p, json_t *to);
/* Both of all nodes, for who joins. */
void reach_warn(const struct node *n, json_t *warnings);

#endif
