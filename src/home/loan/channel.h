/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What the files about channels share. docs/channels.md has the theory.
 *
 *   channel_offers.c  which pipes and sockets are lent, and when
 *   channels.c        the loan, from its grant to its return
 *   channel_reads.c   what the host may read
 *   channel_writes.c  what it has written
 *   short_cuts.c      the ledger, which the shepherds of both ends share
 *   watches.c         descriptors that are quiet
 *   stirs.c           what the kernel tells of all these
 */
#ifndef GODWIT_HOME_CHANNEL_H
#define GODWIT_HOME_CHANNEL_H

#include <fcntl.h>

#include "descriptors.h"
#include "lent.h"
#include "stream.h"

/* One direction of a channel. With a short cut it lies in the ledger, and is used under its lock. */
struct flow {
	uint64_t head; /* the reader has read so far */
	uint64_t tail; /* the writer's bytes have reached the kernel so far, or were read without that */
	uint64_t paired; /* not 0: both count alike, so the kernel holds the bytes from head to tail */
};

struct channel {
	struct loan loan; /* LOAN_OFFERED until the host accepts it */
	struct stream stream;
	struct waiters waiters; /* that have it, too */
	struct channel_entry entries[CHANNEL_ENTRIES];
	size_t entries_n;
	bool accepted; /* it is watched, and its entries are out of their sets */
	unsigned messages; /* about its bytes, up to those that are worth a short cut */
	struct {
		struct flow *flow, own;
		uint64_t taken, sent;
		uint64_t debt; /* bytes that were read, and that the kernel has yet to give up */
		uint64_t wants; /* a call on the host waits for so many; 0: none */
		enum channel_behind told;
		bool stirred; /* the kernel may have more than was sent */
		bool may_look; /* into a pipe: the guest has just read it */
		bool hung_up;
		bool shared; /* another reader has turned up */
	} in;
	struct {
		struct flow *flow, own;
		uint64_t shift; /* from the host's positions to the flow's */
		uint64_t most, untold; /* room; of that, what writes have taken since the host was told */
		uint64_t wants; /* room for which a call on the host waits; 0: none */
		uint64_t pause_ns; /* until the next look for that */
		bool paired; /* by us */
		bool due; /* the host is to be told */
		bool drains; /* it gets no room until TCP has delivered all, so that the flow can be paired */
		bool broken; /* nobody reads it any more */
	} out;
	struct short_cut *cut; /* nullptr: none is sought */
};

struct channels {
	int stirs; /* an epoll set of ours; -1: not needed yet */
	struct loop_watch *timer;
	uint64_t timer_ns;
	struct offers *offers; /* nullptr: none are due yet */
	struct watches *watches; /* the same */
	bool news; /* something may be due for the host */
	bool changed; /* since godwitd was told which are lent */
};

static inline struct channel *channel_next(const struct shepherd *s, size_t *cursor) /* loan_next() */
{
	return (struct channel *)loan_next(&s->loans->table, LOANS_OF(LOAN_CHANNEL), cursor);
}

static inline struct channel *channel_by_id(const struct shepherd *s, uint32_t id)
{
	return (struct channel *)loan_by_id(&s->loans->table, LOANS_OF(LOAN_CHANNEL), id);
}

static inline bool channel_reads(const struct channel *c)
{
	return (c->stream.flags & O_ACCMODE) != O_WRONLY;
}

static inline bool channel_writes(const struct channel *c)
{
	return (c->stream.flags & O_ACCMODE) != O_RDONLY;
}

/* channel_offers.c */
void offers_note_call(struct deputy *d); /* it has just come */
[[nodiscard]] int offers_make(struct deputy *d, int64_t ret); /* the REPLY is next */
void offers_note_return(struct shepherd *s, const struct channel *c, enum loan_how how, uint64_t served);
enum sharers_answer offers_set_is_own(struct shepherd *s, int set); /* nobody else has it, by any descriptor */
bool call_spreads(const struct deputy *d); /* may it close or share descriptors that it does not name? */
void offers_forget(struct channels *all);

/* channels.c */
[[nodiscard]] int channel_lend(struct deputy *d, struct channel *like); /* 1: it is offered, and has like's stream */
[[nodiscard]] int channel_returned(struct shepherd *s, struct loan *l, enum loan_how how, const struct loan_tags *t);
void channel_recalled(struct shepherd *s, struct loan *l);
void channel_release(struct shepherd *s, struct loan *l);
[[nodiscard]] int channel_taken(struct shepherd *s, const uint8_t *body, size_t n); /* CHANNEL_TAKEN */
[[nodiscard]] int channels_recall_writing(struct shepherd *s);
[[nodiscard]] int channels_before_signal(struct shepherd *s);
bool channels_any_writing(const struct shepherd *s);
[[nodiscard]] int channels_go_on(struct shepherd *s); /* sends what is due */
void channels_come_back(struct shepherd *s, uint64_t ns); /* channels_go_on() is called again by then */
/* Waits a moment for something that only another process can bring about. False: ours has ended meanwhile. */
bool channels_stall(struct shepherd *s, int fd, short events, uint64_t since_ns);
void channel_trace(struct shepherd *s, const struct channel *c, const char *fmt, ...) _printf_(3, 4);
void channels_forget(struct shepherd *s);

/* channel_reads.c */
[[nodiscard]] int channel_take(struct shepherd *s, struct channel *c, uint64_t position);
void channel_pay_debt(struct shepherd *s, struct channel *c); /* all of it, before the deputy may read */
[[nodiscard]] int channel_send_bytes(struct shepherd *s, struct channel *c); /* if any are due */
[[nodiscard]] int channel_send_doubt(struct shepherd *s, struct channel *c); /* that the host has to ask for them */

/* channel_writes.c */
[[nodiscard]] int channel_written(struct shepherd *s, const uint8_t *body, size_t n); /* CHANNEL_BYTES */
[[nodiscard]] int channel_unread(struct shepherd *s, const uint8_t *body, size_t n); /* CHANNEL_UNREAD */
[[nodiscard]] int channel_send_room(struct shepherd *s, struct channel *c); /* if that is due */

/* short_cuts.c; all take a channel without one, too */
[[nodiscard]] int short_cut_seek(struct shepherd *s, struct channel *c); /* a message about its bytes has come */
[[nodiscard]] int short_cut_stirred(struct shepherd *s, struct channel *c); /* the other shepherd has a word */
void short_cut_note_link(struct shepherd *s, struct channel *c); /* the agent says that it is open */
void short_cut_lock(struct shepherd *s, struct channel *c);
void short_cut_unlock(struct channel *c);
void short_cut_wake(const struct channel *c);
bool short_cut_is_met(const struct channel *c); /* the other shepherd has the ledger, and its loan goes on */
[[nodiscard]] int short_cut_other_end(const struct channel *c); /* under the lock: a copy of it, or -errno */
void short_cut_await_end(struct shepherd *s, struct channel *c); /* of the other loan, which is asked to end */
const char *short_cut_node(const struct channel *c, pid_t *ret_pid); /* to which bytes go directly; "": none */
void short_cut_end(struct shepherd *s, struct channel *c);
void short_cut_forget(struct channel *c);

/* watches.c */
[[nodiscard]] int watches_asked(struct shepherd *s, const uint8_t *body, size_t n); /* WATCH_ASK */
[[nodiscard]] int watches_note_call(struct deputy *d); /* it has just come */
[[nodiscard]] int watches_after_call(struct deputy *d, int64_t ret); /* the REPLY is next */
[[nodiscard]] int watch_stirred(struct shepherd *s, int fd);
[[nodiscard]] int watches_end(struct shepherd *s, bool tell); /* all */
void watches_forget(struct channels *all);

/* stirs.c */
enum stir_of { STIR_CHANNEL, STIR_SHORT_CUT, STIR_WATCH };
/* Begins or renews the watch of a descriptor of ours. `which`: the id of a loan, or the guest's descriptor. */
[[nodiscard]] int stirs_watch(struct shepherd *s, int own, uint32_t events, enum stir_of of, uint32_t which);
void stirs_close(struct shepherd *s, int *own); /* ends its watch, too */
/* The host is told of all that has stirred by now. This goes before each message from which the guest may learn. */
[[nodiscard]] int stirs_tell(struct shepherd *s);
bool stirs_signal_is_due(struct shepherd *s); /* then the guest must not learn what may have followed it */

#endif
