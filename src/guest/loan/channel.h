/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What the files about channels share. docs/channels.md has the theory.
 *
 *   channels.c        the loan, from its grant to its return
 *   channel_reads.c   reads, from bytes that have come ahead
 *   channel_writes.c  writes, as far as there is room
 *   short_cuts.c      the link to the agent of the other end
 *   held.c            calls that wait here
 *   waits.c           poll(), select() and epoll_wait()
 *   wait_lists.c      their arguments and results
 *   entries.c         channels in epoll sets
 *   watches.c         other descriptors, which home calls quiet
 */
#ifndef GODWIT_GUEST_CHANNEL_H
#define GODWIT_GUEST_CHANNEL_H

#include <fcntl.h>
#include <poll.h>

#include "lent.h"
#include "syscalls/exchange.h"
#include "wire/channel.h"

#define HOLD_NS (100 * NSEC_PER_MSEC) /* a longer wait goes on at home, which keeps its time across moves */
#define FOR_EVER UINT64_MAX

struct channel {
	struct loan loan;
	struct turn turn;
	enum channel_type type;
	int flags; /* as F_GETFL gives them */
	uint64_t seq; /* of the last CALL before the loan */
	uint64_t served; /* calls */
	struct channel_entry entries[CHANNEL_ENTRIES];
	uint32_t edges[CHANNEL_ENTRIES]; /* events that each has yet to report, if it is edge-triggered */
	size_t entries_n;
	struct {
		uint8_t *ring; /* RING_BYTES; the byte at `origin` comes first */
		bool shows; /* a window can show it */
		uint64_t origin, position, end;
		uint64_t told; /* the position, as home has it */
		uint64_t from_home; /* its kernel has the bytes up to here */
		enum channel_behind behind;
		uint64_t wants; /* as home has it */
		uint64_t peak; /* the most bytes that have been here at once */
		unsigned reads, untold; /* that we have answered; of those, since home was told */
		int window; /* the descriptor by which the guest may have read on; -1: none */
		uint64_t hungry_ns; /* since when the guest waits for an answer; 0: it does not */
		uint64_t spun_ns; /* spins.cpu_ns by then */
	} in;
	struct {
		uint64_t written, sent_home;
		struct buf kept; /* the last bytes, which have only taken the short cut */
		struct buf marks; /* struct mark of each write that is not safe yet */
		uint64_t taken, freed; /* room: by all writes, and by those that are safe */
		uint64_t room, most; /* as in CHANNEL_ROOM */
		enum { ROOM_TOLD, ROOM_ASKED, ROOM_ANSWERED } state; /* since the last write */
		uint64_t full_ns; /* when the answer was that there is none */
		bool joins, direct;
		uint64_t shift;
		bool follows; /* the next write goes by way of home, behind something else that the guest has done */
		uint64_t cut_bytes, twice; /* that have taken the short cut; of those, that have gone home as well */
	} out;
	struct short_cut *cut; /* nullptr: none was offered */
};

struct channels {
	struct loop_watch *tell; /* home hears then how far the guest has read */
	struct loop_watch *wake; /* a call that is held is due */
	uint64_t wake_ns;
	unsigned cuts; /* that exist */
	unsigned empty_waits; /* that home has answered */
	bool spoke; /* the guest has written since it last got bytes */
	size_t turn; /* of the channel whose events come first */
	uint64_t tick; /* counts what home has told of watches */
	struct watch *watches; /* by descriptor */
	size_t watches_n;
};

/* What is known of the descriptors of a wait. A greater value overrides a lesser one. */
enum verdict {
	VERDICT_KNOWN,
	VERDICT_ASKED, /* home's answer is on its way */
	VERDICT_HOME, /* only the deputy can make the call */
};

static inline struct channel *channel_next(const struct agent *a, size_t *cursor) /* loan_next() */
{
	return (struct channel *)loan_next(&a->loans->table, LOANS_OF(LOAN_CHANNEL), cursor);
}

static inline struct channel *channel_by_fd(const struct agent *a, int fd) /* nullptr: there is none */
{
	return (struct channel *)loan_by_fd(&a->loans->table, LOANS_OF(LOAN_CHANNEL), fd);
}

static inline struct channel *channel_by_id(const struct agent *a, uint32_t id)
{
	return (struct channel *)loan_by_id(&a->loans->table, LOANS_OF(LOAN_CHANNEL), id);
}

static inline bool channel_reads(const struct channel *c)
{
	return (c->flags & O_ACCMODE) != O_WRONLY;
}

static inline bool channel_writes(const struct channel *c)
{
	return (c->flags & O_ACCMODE) != O_RDONLY;
}

/* A read or a write, with its buffers. */
struct exchange {
	struct sysc_exchange is;
	bool blocks;
	struct places places;
};

/* Those that take a call return as in answer/answer.h. channels.c; the first four are what a kind supplies: loans.c. */
[[nodiscard]] int channel_take(struct agent *a, const struct loan_grant *m);
[[nodiscard]] int channel_serve(struct guest_thread *g, const struct seccomp_notif *req, struct loan *l);
[[nodiscard]] int channel_sync(struct agent *a, struct loan *l, const struct seccomp_notif *req, unsigned *events);
[[nodiscard]] int channel_give_back(struct agent *a, struct loan *l); /* frees it */
/* CHANNEL_TAKEN, which goes with what is sent next. */
[[nodiscard]] int channel_tell(struct agent *a, struct channel *c, uint64_t wants, uint64_t room);
void channels_forget(struct loans *of_maker); /* in the agent of a child */

/* channel_reads.c */
int channel_read(struct guest_thread *g, const struct seccomp_notif *req, struct channel *c, const struct exchange *x);
[[nodiscard]] int channel_refuse(struct agent *a, const struct seccomp_notif *req, struct channel *c, int error);
int channel_tell_unread(struct guest_thread *g, const struct seccomp_notif *req, struct channel *c); /* FIONREAD */
/* Whether a wait finds it readable. waits: that will go on if not. -errno or enum verdict. */
[[nodiscard]] int channel_judge_input(struct guest_thread *g, struct channel *c, bool waits, uint32_t *ret_events);
void channel_close_window(struct agent *a, struct channel *c);
/* Returns how many of them are dealt with; fewer if there is a gap before them, or no room. */
size_t channel_add(struct agent *a, struct channel *c, const struct wire_channel_bytes *m, uint64_t way_ns);
[[nodiscard]] int channel_bytes(struct agent *a, const uint8_t *body, size_t n); /* CHANNEL_BYTES from home */
[[nodiscard]] int channel_put_unread(struct agent *a, struct channel *c); /* what home's kernel may lack */

/* channel_writes.c */
int channel_write(struct guest_thread *g, const struct seccomp_notif *req, struct channel *c, const struct exchange *x);
[[nodiscard]] int channel_judge_output(struct agent *a, struct channel *c, uint32_t *ret_events); /* as above */
uint64_t channel_room_left(const struct channel *c);
bool channel_is_writable(const struct channel *c);
[[nodiscard]] int channel_put(struct agent *a, struct channel *c, struct wire_bytes content); /* it has been answered */
[[nodiscard]] int channel_send_kept(struct agent *a, struct channel *c); /* home, with what is sent next */
/* The guest does something that others may notice: by that channel, or nullptr. */
[[nodiscard]] int channels_before_effect(struct agent *a, const struct channel *by);
[[nodiscard]] int channel_room(struct agent *a, const uint8_t *body, size_t n); /* CHANNEL_ROOM */

/* short_cuts.c */
[[nodiscard]] int short_cut_offered(struct agent *a, const uint8_t *body, size_t n); /* CHANNEL_SHORT_CUT */
bool short_cut_is_open(const struct channel *c);
bool short_cut_send(struct channel *c, const struct wire_channel_bytes *m); /* false: it is not open */
void short_cut_go_on(struct channel *c); /* bytes that it has brought may have their place by now */
void short_cut_end(struct agent *a, struct channel *c);
void short_cut_forget(struct channel *c); /* in the agent of a child */

/* held.c */
bool held_begin(struct guest_thread *g, const struct seccomp_notif *req); /* false: it has begun already */
/* It is decided anew at any news, and by that time. code: what a signal makes of it; 0: it waits for room. */
int held_on(struct guest_thread *g, const struct seccomp_notif *req, int64_t code, uint64_t until_ns);
int held_for_answer(struct guest_thread *g, const struct seccomp_notif *req); /* of home, which costs the guest time */
int held_answer(struct guest_thread *g, const struct seccomp_notif *req, int64_t ret,
		bool polls); /* polls: it did not wait */
bool held_is_overdue(const struct guest_thread *g);

/* wait_lists.c */
struct wait_list {
	struct sysc_wait is;
	uint64_t timeout_ns; /* or FOR_EVER */
	size_t n; /* 0 for an epoll set */
	struct pollfd v[WATCHES_MOST];
	short found[WATCHES_MOST]; /* what revents is to be */
};

/* False: it is no wait, or home's to judge. */
bool wait_list_read(struct agent *a, unsigned nr, const uint64_t args[6], struct wait_list *ret);
bool wait_list_counts(const struct wait_list *l, size_t i); /* does what was found end the wait? */
int64_t wait_list_write(struct agent *a, const uint64_t args[6], const struct wait_list *l); /* its result; -EFAULT */
/* Leaves so much of its timeout in the guest's memory, or in args. */
void wait_list_shorten(struct agent *a, unsigned nr, uint64_t args[6], uint64_t left_ns);

/* waits.c */
[[nodiscard]] int waits_serve(struct guest_thread *g, const struct seccomp_notif *req);
void waits_note_reply(struct guest_thread *g, int64_t ret); /* to any call */
/* Could a call at home wait for the channel, or do anything else to a set that has it? */
bool waits_concern(struct agent *a, const struct channel *c, unsigned nr, const uint64_t args[6]);

/* entries.c */
[[nodiscard]] int entries_control(struct guest_thread *g, const struct seccomp_notif *req); /* epoll_ctl() */
bool entries_have_set(const struct channel *c, int set);
bool entries_any(const struct agent *a, int set);
void entries_note_edge(struct channel *c, uint32_t events);
/* Counts in *ret_ready the channels that have events for the set. -errno or enum verdict. */
[[nodiscard]] int entries_judge(struct guest_thread *g, int set, bool waits, size_t *ret_ready);
/* Writes up to `most` of those events there, of channels that were lent before that CALL. How many, or -errno. */
[[nodiscard]] int entries_report(struct guest_thread *g, int set, uint64_t to, size_t most, uint64_t before_seq);

/* watches.c */
enum verdict watch_judge(struct guest_thread *g, const struct pollfd *p, short *ret_found);
enum verdict watch_judge_set(struct guest_thread *g, int set, bool *ret_stirred);
bool watch_is_set(const struct agent *a, int fd); /* one whose entries we may keep */
[[nodiscard]] int watches_ask(struct agent *a); /* about all that the first two have not known */
[[nodiscard]] int watches_told(struct agent *a, const uint8_t *body, size_t n); /* WATCH_TOLD */
void watch_forget(struct agent *a, int fd);
void watches_forget(struct channels *all);

#endif
