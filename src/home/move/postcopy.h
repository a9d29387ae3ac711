/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Memory that follows the guest to its host. */
#ifndef GODWIT_HOME_POSTCOPY_H
#define GODWIT_HOME_POSTCOPY_H

#include "home/core/shepherd.h"

#include "link/speed.h"

struct postcopy {
	bool wanted; /* in the move that has begun */
	bool kept; /* the deputy has memory that the guest does not have yet */
	bool drop; /* the deputy has memory that nobody needs any more */
	struct { /* how far that has gone, if it takes several turns */
		uint64_t at, ns;
		struct loop_watch *pause;
	} dropped;
	bool held; /* the process comes home, and needs only what it has written on its host */
	bool changed; /* that has failed once: it needs all */
	int pagemap; /* of the deputy, while `kept` */
	struct link *from; /* to an earlier host that has such memory; NULL: none */
	struct loop_watch *from_watch;
	struct { /* for another connection to it */
		uint64_t ns, looked_ns;
	} search;
	unsigned asked; /* requests to that host without an answer */
	unsigned strays; /* messages of that host that were no answers */
	struct speed speed; /* of what the deputy has kept */
};

/* An image for another host is taken home after all: notes what IMAGE_LATER says, and has all of it, when the deputy
 * has the image's mappings. */
int postcopy_note(struct buf *later, const uint8_t *body, size_t n) _must_check_;
int postcopy_fetch(struct shepherd *s, const struct buf *later, struct err *e) _must_check_;
int postcopy_give(struct shepherd *s, const uint8_t *body, size_t n) _must_check_; /* POSTCOPY_REQUEST */
void postcopy_done(struct shepherd *s); /* POSTCOPY_DONE */
/* The process goes on at home, with its memory, or needs it no more: whoever keeps it may end. */
void postcopy_forget(struct shepherd *s);
/* The host that the process has left has kept memory, too; its link is ours now. */
int postcopy_keep_host(struct shepherd *s, struct link *from) _must_check_;
int postcopy_watch(struct shepherd *s) _must_check_; /* that link has another connection; there may be none */
bool postcopy_look(struct shepherd *s); /* is one looked for? */
static inline bool postcopy_under_way(const struct shepherd *s)
{
	return s->postcopy->kept || s->postcopy->from;
}
/* The process is about to come home. True: most of its memory is there, in precopy.room. */
bool postcopy_hold(struct shepherd *s);
/* The node that it has left, which still had some of its memory. */
[[noreturn]] void postcopy_lost(struct shepherd *s, const char *why);
void postcopy_settle(struct shepherd *s); /* before a move: what was asked of that host is answered */
/* The deputy's memory goes as soon as one of its threads can be asked for it; a part at a time, with calls in between.
 */
int postcopy_drop(struct shepherd *s) _must_check_;

#endif
