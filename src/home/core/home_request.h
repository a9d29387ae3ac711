/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The request to bring the process home, and what delays it: free memory, and the pause after a failed attempt. */
#ifndef GODWIT_HOME_HOME_REQUEST_H
#define GODWIT_HOME_HOME_REQUEST_H

#include "shepherd.h"

/* The negotiation with godwitd about free memory at home: host/room.c and move/admit.c. */
struct room {
	enum { ROOM_CALM, ROOM_MEASURES, ROOM_ASKED, ROOM_ELSEWHERE } state;
	enum { ROOM_UNANSWERED, ROOM_GRANTED, ROOM_REFUSED } answer; /* This answers the last HELPER_ROOM_ASK. */
	bool none; /* The process might not fit when godwitd last said so, asked or not. */
	bool may_thaw; /* godwitd has granted the memory for one attempt to come home from the disk. */
	bool needed; /* godwitd is being asked because of the pending request. */
	bool may_return; /* The pending request need not wait for free memory. */
	bool yields_to_writer; /* There is no grant, and another process waits to write a file that the guest maps. */
	uint64_t awaits_daemon_until_ns;
	unsigned evicted; /* The host holds the guest for this reason until it is frozen; 0 means that it does not. */
	bool called; /* A process at home has sent SIGTERM to the shepherd. */
	bool stays; /* The guest must not come home: it is frozen on disk, or the host lets it go on. */
	unsigned postponed; /* The guest could not be frozen yet this many times. */
	/* The answers to these pings have the guest's size, for the shepherd and for godwitd; 0 means none. */
	uint64_t ping_id, daemon_ping_id;
	struct loop_watch *timer, *shutdown_timer;
};

/* The request that the process come home. */
struct home_request {
	bool pending;
	/* SIGTERM has started a pre-copy. The request becomes pending if that ends with the process away. */
	bool follows;
	bool optional; /* The process can continue where it is, if only slowly. */
	unsigned reason, nr; /* `nr` is the call that needs home, or 0. */
	unsigned last_reason; /* godwitd shows this as the reason of the last return. */
	struct room room; /* Evictions and SIGTERM wait here before they become a request. */
};

struct retry {
	struct loop_watch *timer; /* This timer ends the pause between two attempts; nullptr means no pause. */
	unsigned failed; /* This many attempts have failed. */
	uint64_t since_ns; /* The first of them failed at this time. */
};

/* Requests that the process come home once the present handler has returned. */
void shepherd_want_home(struct shepherd *s, unsigned reason, unsigned nr);
/* Does the same, but keeps an earlier reason, and ends the pause after a failed attempt. */
void shepherd_want_home_now(struct shepherd *s, unsigned reason);
/* Requests a return because the process would run better at home. If that fails, the process stays away. */
void shepherd_prefer_home(struct shepherd *s, unsigned reason);
void shepherd_cancel_home(struct shepherd *s);
/* Returns true if a return is requested and possible, and no failed attempt delays it. */
bool shepherd_home_now(const struct shepherd *s);
void retry_forget(struct shepherd *s); /* Forgets the failed attempts, as the request is void or granted. */

#endif
