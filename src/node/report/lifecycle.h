/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What the daemon notes of its own node's processes: begun, moved, refused, home, paused, resumed, writes_lost, ended,
 * lost.
 * Promise: of each program that `godwit run` began, and of each process that has moved, the end is told, also when it
 * came while the daemon or the machine was down; each event goes to the history and to those who follow it. Must not:
 * hold up anything: a history that cannot be kept costs the history alone.
 */
#ifndef GODWIT_NODE_LIFECYCLE_H
#define GODWIT_NODE_LIFECYCLE_H

#include <jansson.h>
#include <stdint.h>
#include <sys/types.h>
#include "base/err.h"
#include "history.h"

struct helper;
struct lives;
struct node;
struct request;
struct tracked;

void lifecycle_open(struct node *n); /* after a restart it goes on where it was */
void lifecycle_close(struct node *n);
void lifecycle_second(struct node *n);

/* All of these do nothing when there is no history. */
/* command: "" asks the process. retry_of: the root of the family that was lost, and that this one makes good; 0: none
 */
void lifecycle_begun(struct tracked *t, const char *command, pid_t retry_of);
/* It is from before this daemon's start, and may have left the history: its end is to be told all the same. */
void lifecycle_known(struct tracked *t);
uint64_t lifecycle_away_us(const struct node *n, pid_t pid,
			   uint64_t start); /* CPU time on hosts, also before a restart */
/* It has come to where it is now. reason: number of reasons.def; why: nullptr for its sentence there; freeze_us: how
 * long it stood still, 0: not known */
void lifecycle_placed(struct tracked *t, unsigned reason, const char *why, uint64_t freeze_us);
void lifecycle_refused(struct tracked *t, const char *to, const struct err *why);
void lifecycle_paused(struct tracked *t); /* t->is_paused has changed. */
void lifecycle_lost(struct node *n, pid_t pid, unsigned reason, const char *why);
void lifecycle_exited(struct node *n, pid_t pid); /* its shepherd has seen its end */
/* Its connection has ended. Unless it has said what became of its process, the kernel may be killing that with it. */
void lifecycle_shepherd_gone(const struct helper *h);
/* The process may have ended, and need never have been known (pid 0: none); uid and command then say whose it is. */
void lifecycle_writes_lost(struct node *n, pid_t pid, uid_t uid, const char *command, const char *why);

bool lifecycle_was_retried(const struct node *n, const json_t *lost); /* has `godwit run --retry` begun it again? */
const struct history *lifecycle_history(const struct node *n); /* nullptr: there is none */
void lifecycle_add_short(json_t *event); /* the reason in a few words, and what else the history does not store */
/* Answers req with each event from now on that its caller may see; pid 0: of all processes. -ENOMEM */
[[nodiscard]] int lifecycle_follow(struct node *n, struct request *req, pid_t pid);

#endif
