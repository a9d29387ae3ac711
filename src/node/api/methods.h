/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The methods of org.godwit, as docs/control-interface.md describes them. Each answers its request, now or later.
 */
#ifndef GODWIT_NODE_METHODS_H
#define GODWIT_NODE_METHODS_H

#include "node/core/control.h"

struct node;
struct request;
struct tracked;

extern const struct control_method node_methods[];

/* methods_membership.c */
void method_init(struct request *req);
void method_renew_key(struct request *req);
void method_token(struct request *req);
void method_token_withdraw(struct request *req);
void method_join(struct request *req);
void method_address(struct request *req);
void method_forget(struct request *req);
void method_meet(struct request *req);
/* methods_cluster.c */
struct departure *departure_new(void); /* nullptr: out of memory */
void method_leave(struct request *req);
void leave_check(struct node *n); /* goes on with Leave when nothing is away or here any more */
void method_nodes(struct request *req);
void method_status(struct request *req);
/* methods_process.c */
void method_processes(struct request *req);
void method_where(struct request *req);
void method_register(struct request *req);
void method_auto(struct request *req);
void method_pin(struct request *req);
void method_treat(struct request *req);
/* The process, if the caller may move it; nullptr: req has been answered. */
struct tracked *method_target(struct request *req, int pid);
void method_reads(struct request *req);
/* processors.c */
void method_processors(struct request *req);
/* writes_lost.c */
void method_writes_lost(struct request *req);
/* methods_history.c */
void method_history(struct request *req);
/* methods_day.c */
void method_day(struct request *req);
/* methods_exec.c */
void method_place(struct request *req);
void method_exec_open(struct request *req);
void method_patience(struct request *req);
/* methods_move.c */
void method_why(struct request *req);
void method_migrate(struct request *req);
void method_checkpoint(struct request *req);
void method_trace(struct request *req);

#endif
