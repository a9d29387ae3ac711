/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Answers about a file that was just lent. */
#ifndef GODWIT_HOME_CACHE_ANSWERS_H
#define GODWIT_HOME_CACHE_ANSWERS_H

#include "home/core/deputy.h"

/* What the guest tends to ask besides fstat(2). Zero at first. */
struct answers {
	int last; /* the descriptor that was described last, plus 1 */
	uint32_t statx_mask; /* with which it last asked about such a one; 0: it does not */
	bool asks_paths; /* it has read the link of one in /proc, and got what we see */
};

/* One ANSWERS in the making. */
struct answers_look {
	struct wire_cached_answer v[3];
	uint32_t n;
	struct stat st;
	struct statx x;
	char path[1024];
};

void answers_note_call(struct answers *all, const struct deputy *d); /* it has succeeded */
void answers_look(struct answers *all, const struct shepherd *s, const struct described *file,
		  struct answers_look *ret);
/* Appends ANSWERS if the file is still as described. alone: nothing else was looked at since. */
[[nodiscard]] int answers_tell(struct deputy *d, const struct described *file, const struct answers_look *look,
			       bool alone);

#endif
