/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Memory through which the guest reads and writes files without a system call. */
#ifndef GODWIT_GUEST_WINDOWS_H
#define GODWIT_GUEST_WINDOWS_H

#include "guest/core/threads.h"

#include "image/window.h"

#define RING_BYTES WINDOW_RING
#define RINGS 64U
#define RING_MOST ((uint64_t)RINGS / 2 * RING_BYTES) /* that ring_take() gives at once */

/* What a window for reading shows. */
struct window_view {
	const uint8_t *ring;
	uint64_t begin, end; /* in the file */
	bool last; /* the file ends there */
	bool whole; /* the ring has room for all of the file */
	bool pipe; /* the guest sees no positions */
};

struct window_member {
	int fd;
	bool seeks; /* SEEK_SET is taken, too */
};

/* What the window for writing takes. */
struct window_offer {
	size_t room;
	int64_t position; /* of the call's descriptor, or WINDOW_UNPLACED */
	bool pipe; /* one of its descriptors is of a pipe */
	const struct window_member *members; /* of two with the same lowest bits one is left out, never the caller's */
	size_t members_n;
};

/* What the window for signals shows, and what the guest has made of it. */
struct signals_view {
	uint64_t mask;
	uint64_t lent; /* so much of the mask may change */
	uint64_t refused_flags; /* the agent is asked about an action that has one of them */
	uint32_t settable; /* bit n: the action of signal n may change */
	uint32_t changes;
	struct sigframe_action actions[WINDOW_SIGNALS]; /* by signal; only those count that are settable */
};

/* What it has taken; valid until the next offer. */
struct window_writes {
	const struct window_room *room;
	uint32_t bytes, runs;
	uint32_t done_bytes, done_runs;
};

struct window_write {
	int fd; /* as the guest says: it may not have been offered */
	bool placed;
	bool seeks; /* to `at`, and writes nothing */
	uint64_t at;
	struct wire_bytes content;
};

static inline uint64_t ring_wrap(bool whole)
{
	return (whole ? RING_MOST : RING_BYTES) - 1;
}

/* Memory that windows can show, of whole rings side by side. nullptr: there is none. */
uint8_t *ring_take(struct agent *a, uint64_t bytes);
void ring_release(struct agent *a, const uint8_t *ring, uint64_t bytes);
void rings_trim(struct agent *a); /* the kernel gets the pages of those that nobody has */

/* The guest makes this call often. 1: it has got the memory, or could not, and makes the call again; 0: nothing was to
 * be done. */
[[nodiscard]] int windows_prepare(struct guest_thread *g, const struct seccomp_notif *req);
/* Each opens the window for calls like this one. False: not now. */
bool window_show(struct agent *a, const struct seccomp_notif *req, const struct window_view *v, uint64_t position);
bool window_show_placed(struct agent *a, const struct seccomp_notif *req, const struct window_view *v); /* pread() */
bool window_offer(struct agent *a, const struct seccomp_notif *req, const struct window_offer *o);
bool window_show_signals(struct agent *a, const struct seccomp_notif *req, const struct signals_view *v);
/* A hold keeps the guest out of an open window until the function below it is called. False: it is in there. */
bool window_hold(struct agent *a, int fd, uint64_t *ret_position);
void window_show_next(struct agent *a, int fd, const struct window_view *v); /* nullptr: the same */
bool window_hold_writes(struct agent *a, struct window_writes *ret);
void window_offer_next(struct agent *a, size_t room, int64_t position);
/* Each closes it. */
uint64_t window_position(struct agent *a, int fd); /* where the guest has come to */
struct window_writes window_written(struct agent *a);
bool window_close_signals(struct agent *a, struct signals_view *ret); /* ret may be nullptr. False: it was not open */

bool window_next_write(struct window_writes *w, struct window_write *ret); /* false: that was all */

struct window *windows_table(const struct agent *a); /* nullptr: there is none */
/* In bytes: of the guest's addresses, and of the pages that its kernel counts for it. */
uint64_t windows_size(const struct agent *a);
uint64_t windows_resident(const struct agent *a);
void windows_forget(struct agent *a); /* in the agent of a child, which has its own page of the clocks by now */
size_t windows_hide_text(char *text, size_t n); /* from /proc/PID/maps and smaps; returns what is left */

#endif
