/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A process that only others want at home comes if there is room for it. */
#ifndef GODWIT_HOME_ROOM_H
#define GODWIT_HOME_ROOM_H

#include "home/core/shepherd.h"

/* Only room.c writes it. */
struct room {
	enum { ROOM_CALM, ROOM_MEASURES, ROOM_ASKED, ROOM_ELSEWHERE } state;
	bool judged; /* godwitd has sent HELPER_ROOM, and is still there */
	bool none; /* was its last word, which outlasts it */
	unsigned evicted; /* the reason of a host that holds the guest until it is frozen; 0: it does not */
	bool called; /* somebody here has sent SIGTERM */
	bool stays; /* the host is to let the guest go on */
	uint64_t ping_id, daemon_ping_id; /* whose answer has the guest's size, for us and for godwitd; 0: none */
	struct loop_watch *timer;
};

void room_evicted(struct shepherd *s,
		  unsigned reason); /* the host wants to be rid of the guest, or it wants to leave the disk */
void room_called(struct shepherd *s); /* SIGTERM, from somebody who does not need the process */
void room_measured(struct shepherd *s, uint64_t ping_id); /* LINK_PONG has come */
int room_told(struct shepherd *s, const uint8_t *body, size_t n) _must_check_; /* HELPER_ROOM */
int room_measure(struct shepherd *s, const uint8_t *body, size_t n) _must_check_; /* HELPER_MEASURE */
void room_daemon_gone(struct shepherd *s);
void room_guest_freezes(struct shepherd *s); /* the host forgets that it has asked */
void room_stay(struct shepherd *s); /* STEP_STAY */

#endif
