/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What direct.c and direct_*.c share: the guest's direct files. */
#ifndef GODWIT_GUEST_DIRECT_TABLE_H
#define GODWIT_GUEST_DIRECT_TABLE_H

#include <sys/stat.h>

#include "wire/direct.h"
#include "direct.h"
#include "lent.h"

struct direct_file {
	struct loan loan;
	enum direct_kind kind;
	int own; /* our descriptor of the same open file */
	int flags; /* as F_GETFL gives them; F_SETFL takes the file home */
	bool writes;
	bool unsettled; /* a loose one that may change although its times do not */
	uint64_t seq, position; /* of the offer */
	struct stat home; /* as home saw it then; size and times of a temporary one are kept up to date */
	struct timespec seen; /* the mtime here that those stand for */
	uint64_t seen_ns; /* when that was last so */
};

struct direct {
	int opener; /* -1: not asked for yet */
	bool no_opener, told_no_temporary;
	bool barred; /* loans_bar_direct() */
	uint64_t pause_ns, again_ns; /* the last one was too slow: for so long, and until then, no other is asked for */
	int plug;
	bool stale[SYSC_DIRECT_FDS];
	size_t stale_n;
	bool came_open; /* the gate, when the call at hand came */
	bool closing; /* the threads are interrupted, for the files that are due */
	struct loop_watch *look;
};

static inline struct direct_file *direct_of(struct loan *l) /* or nullptr */
{
	return (struct direct_file *)l;
}

static inline struct direct_file *direct_next(const struct agent *a, size_t *cursor) /* loan_next() */
{
	return direct_of(loan_next(&a->loans->table, LOANS_DIRECT, cursor));
}

static inline size_t direct_count(const struct agent *a)
{
	return loan_count(&a->loans->table, LOANS_DIRECT);
}

/* direct.c. An `id` is that of a call in which a thread waits. */
struct direct_file *direct_by_number(const struct agent *a,
				     int fd); /* nullptr: none, or its content is still to come */
void direct_set_gate(struct agent *a);
bool direct_close_gate(struct agent *a, const struct guest_thread *caller);
[[nodiscard]] int direct_put_at(struct agent *a, uint64_t id, int fd, int number);
[[nodiscard]] int direct_plug_stale(struct agent *a, uint64_t id);
[[nodiscard]] int direct_attributes(const struct agent *a, struct direct_file *f, struct stat *ret);
bool direct_look_soon(struct agent *a); /* false: out of memory */
void direct_make_due(struct agent *a, struct direct_file *f);
[[nodiscard]] int direct_send_back(struct agent *a, struct direct_file *f, enum loan_how how, uint64_t id);
[[nodiscard]] int direct_send_back_due(struct agent *a, uint64_t id);
void direct_forget_cached(const struct direct_file *f);
void direct_remove(struct agent *a, struct direct_file *f); /* frees it */

/* direct_calls.c */
bool direct_needs_home(const struct agent *a, const struct direct_file *f, unsigned nr, const uint64_t args[6]);

#endif
