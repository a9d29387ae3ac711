/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Keeps a loop from sleeping for a moment. One call of a program is several requests, and to fall asleep and be woken
 * for each costs more than to answer it.
 * Promise: only a processor that nobody else wants is used for that. Must not: cost anything while no requests come.
 */
#ifndef GODWIT_FILES_AWAKE_H
#define GODWIT_FILES_AWAKE_H

#include "../base/loop.h"

struct awake {
	struct loop *loop;
	struct loop_watch *turn; /* NULL: the loop may sleep */
	uint64_t until_ns;
	uint64_t owed_ns; /* until then it should sleep, as others have wanted the processor */
};

/* A request or an answer has come. If it followed another closely, the next is waited for awake. */
void awake_stay(struct awake *a);

#endif
