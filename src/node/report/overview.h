/* SPDX-License-Identifier: GPL-2.0-or-later */
/* One view of the processes of all nodes. */
#ifndef GODWIT_NODE_OVERVIEW_H
#define GODWIT_NODE_OVERVIEW_H

#include <jansson.h>
#include <sys/types.h>
#include "base/err.h"

struct node;
struct request;

struct seer { /* who looks */
	uid_t uid;
	char user[65];
	bool all; /* also at what belongs to others */
};

json_t *overview_told(struct node *n, const json_t *params, struct err *e); /* answers the question "processes" */
void overview_second(struct node *n);
void overview_free(struct node *n);
void method_cluster(struct request *req);

#endif
