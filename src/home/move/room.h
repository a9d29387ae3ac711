/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A process comes home if there is room for it. */
#ifndef GODWIT_HOME_ROOM_H
#define GODWIT_HOME_ROOM_H

#include "home/core/shepherd.h"

/* Only room.c writes it. */
struct room {
	enum { ROOM_CALM, ROOM_MEASURES, ROOM_ASKED, ROOM_ELSEWHERE } state;
	enum { ROOM_UNANSWERED, ROOM_GRANTED, ROOM_REFUSED } answer; /* to the last HELPER_ROOM_ASK */
	bool none; /* The process might not fit when godwitd last said so, asked or not. */
	bool may_thaw; /* godwitd has granted the memory for one attempt to come home from the disk. */
	bool needed; /* godwitd is being asked because of the wish that stands. */
	bool may_return; /* The wish that stands need not wait for room. */
	bool yields_to_writer; /* There is no grant, and somebody waits to write a file that the guest maps. */
	uint64_t awaits_daemon_until_ns;
	unsigned evicted; /* the reason of a host that holds the guest until it is frozen; 0: it does not */
	bool called; /* somebody here has sent SIGTERM */
	bool stays; /* The guest must not come home: it is frozen on disk, or the host lets it go on. */
	unsigned postponed; /* how often it could not be frozen yet */
	uint64_t ping_id, daemon_ping_id; /* whose answer has the guest's size, for us and for godwitd; 0: none */
	struct loop_watch *timer, *shutdown_timer;
};

void room_evicted(struct shepherd *s,
		  unsigned reason); /* the host wants to be rid of the guest, or it wants to leave the disk */
void room_called(struct shepherd *s); /* SIGTERM, from somebody who does not need the process */
void room_measured(struct shepherd *s, uint64_t ping_id); /* LINK_PONG has come */
int room_told(struct shepherd *s, const uint8_t *body, size_t n) _must_check_; /* HELPER_ROOM */
int room_measure(struct shepherd *s, const uint8_t *body, size_t n) _must_check_; /* HELPER_MEASURE */
void room_daemon_gone(struct shepherd *s);
void room_daemon_came(struct shepherd *s);
/* Every wish to come home passes here. For a process on disk without a grant, this drops the wish, asks godwitd and
 * returns false. It postpones the wish of a guest that may not fit in the same way. */
bool room_admits_wish(struct shepherd *s);
bool room_yields_to_writer(const struct shepherd *s); /* STEP_HOME: the guest is to wait on disk instead. */
void room_guest_freezes(struct shepherd *s); /* the host forgets that it has asked */
bool room_wants_disk(const struct shepherd *s); /* STEP_STAY: godwitd has not answered for an evicted guest. */
void room_stay(struct shepherd *s); /* STEP_STAY */

#endif
