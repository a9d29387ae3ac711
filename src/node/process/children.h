/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Finding a family's new children sooner than a sample does. */
#ifndef GODWIT_NODE_CHILDREN_H
#define GODWIT_NODE_CHILDREN_H

#include <stdint.h>

struct loop_watch;
struct tracked;

/* Of a process that starts one program after the other. */
struct children_watch {
	struct loop_watch *timer; /* NULL: it is not watched */
	uint64_t until_ns;
	uint64_t found_ns; /* when it last had a new child, or the watch began */
};

bool children_exist(const struct tracked *t);
void children_place(struct tracked *t); /* those that are new join its family, and look for their place */
void children_expect_more(struct tracked *child); /* more like it may follow: its ancestors are watched for a while */
void children_expect_none(struct tracked *child); /* it was not worth its move: its family is watched no longer */
void children_forget(struct tracked *t);

#endif
