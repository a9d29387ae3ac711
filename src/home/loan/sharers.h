/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Other processes that have a file, a pipe or a socket of the guest. */
#ifndef GODWIT_HOME_SHARERS_H
#define GODWIT_HOME_SHARERS_H

#include <sys/stat.h>

#include "home/core/shepherd.h"
#include "descriptors.h"
#include "idle_ancestors.h"

struct sharers {
	enum { CROWD_SMALL, CROWD_LARGE, CROWD_TOO_LARGE } crowd; /* the descriptors of this node, as far as is known */
	uint64_t look_ns; /* by then the last search is paid for */
	pid_t last; /* whom that has found; 0: nobody */
	struct waiters waiters; /* that share positions of the checkpoint */
	bool passed; /* the guest has sent descriptors while it was away, which may not have been received yet */
};

/* Does any other descriptor stand for the open file at `fd`? Those of the shepherd do not count. */
struct sharers_question {
	int fd;
	bool duplicates; /* nor do the process's own */
	int *copy; /* nor does one of these, whose number it gets in place of -1; may be nullptr */
	struct waiters *but; /* nor those of these; may be nullptr */
	pid_t excused; /* nor those of this process; may be 0 */
	bool urgent; /* worth a whole search at once */
};

enum sharers_answer {
	SHARERS_NONE,
	SHARERS_SOME, /* or it cannot be found out */
	SHARERS_LATER, /* a search is too dear just now */
};

enum sharers_answer sharers_find(struct shepherd *s, struct sharers_question q);

/* A pipe's end, a socket or an epoll set of the guest. */
struct sharers_end {
	struct descriptor of;
	enum { END_OWN, END_OF_WAITERS, END_SHARED } is;
	bool seen; /* in the process at hand */
};

/* One search for all of them; whoever has opened a pipe anew counts, too. Each `is` holds with SHARERS_NONE. */
enum sharers_answer sharers_mark(struct shepherd *s, struct sharers_end *v, size_t n, struct waiters *but);
bool sharers_may_look(const struct shepherd *s); /* false: the answer would be SHARERS_LATER */
void sharers_note_trip(struct deputy *d); /* the deputy has made its call */

#endif
