/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The timer of LINK_PING, and the timeout for a silent host. */
#ifndef GODWIT_HOME_HEARTBEAT_H
#define GODWIT_HOME_HEARTBEAT_H

#include "home/core/shepherd.h"

#define BEAT_NS NSEC_PER_SEC
#define CALM_NS (4 * NSEC_PER_SEC)
#define CALM_AFTER 10 /* The guest counts as calm after this many pings that have changed nothing. */

struct heartbeat {
	void (*ping)(void *shepherd); /* The timer calls this to send LINK_PING. */
	struct loop_watch *timer, *clock;
	struct loop_watch *search; /* This timer runs while a link has no working connection; otherwise nullptr. */
	int clock_fd; /* This reports when the wall clock is set. It is open for as long as it is watched. */
	bool compresses; /* The log says that the link compresses. */
	bool told_change; /* godwitd was told of new figures after the last answer. */
	bool told_silence; /* godwitd was told that the link is silent. */
	bool told_owner; /* The process's owner was told of the silence. */
	uint64_t ping_id, sent_ns, calls; /* These are the id, the time and s->calls at the last ping. */
	unsigned calm; /* This many pings in a row have changed nothing for the guest. */
	bool guest_calm; /* The host says that the guest is calm. */
	uint64_t due_ns; /* The next LINK_PING is due at this time; 0 means that none is. */
	uint64_t slept_ns; /* This was clock_slept_ns() at the last LINK_PONG. */
	uint64_t stalled_ns; /* The shepherd has been stalled for this long since the last LINK_PONG. */
	long io_priority; /* ioprio_get(2) last returned this for the process. */
	uint32_t patience; /* godwitd has set this many seconds; 0 means that it has not. */
	uint8_t treat; /* This is an enum process_treat from godwitd, which LINK_PING passes on. */
};

struct heartbeat *heartbeat_new(void (*ping)(void *shepherd)); /* Returns nullptr if memory is short. */
void heartbeat_wait_for_thaws(struct shepherd *s); /* From now on, no wait for a frozen deputy times out. */
/* Prepares the heartbeat of a process's first link. The caller sends the first ping. */
void heartbeat_start(struct shepherd *s);
/* Makes the next LINK_PING due within a second, after activity of the guest. */
void heartbeat_soon(struct shepherd *s);
uint64_t heartbeat_at_once(struct shepherd *s); /* Makes the next LINK_PING due now, and returns its id. */
void heartbeat_end(struct shepherd *s); /* Stops the heartbeat of a process that no longer has a host. */
void heartbeat_forget(struct shepherd *s); /* Drops the parent's timers, in the shepherd of a child. */
[[nodiscard]] int heartbeat_configure(struct shepherd *s, const struct wire_helper_settings *m);
/* Queues LINK_PATIENCE, which goes with the next message. Returns 0 or -errno. */
int heartbeat_say_patience(struct shepherd *s, struct link *to);
/* Records that the shepherd waits for the host outside the loop, which does not count as a stall. */
void heartbeat_awaits_host(struct shepherd *s, uint64_t since_ns);
/* Reports a long silence during such a wait for a message. */
void heartbeat_heard_nothing(struct shepherd *s, uint64_t since_ns);
void heartbeat_heard(struct shepherd *s); /* Records that a message has arrived from the host. */
/* Is called when the link is lost. Fails with an explanation if home's own silence has caused that. */
[[nodiscard]] int heartbeat_blame_home(struct shepherd *s);
uint64_t heartbeat_patience_ns(const struct shepherd *s);
uint64_t heartbeat_wait_ns(const struct shepherd *s); /* Returns the patience, or less while a checkpoint holds. */
[[nodiscard]] int heartbeat_give_up(struct shepherd *s); /* Gives up a host that was silent for that long. */
void shepherd_clocks(uint64_t *mono, uint64_t *real, uint64_t *boot);
/* Discounts the time up to `until_ns` for which the shepherd was stalled from the host's silence. */
void heartbeat_note_stall(struct shepherd *s, uint64_t until_ns);
/* Reports a silent link, or the end of its silence, to godwitd. After a while, it also tells the process's owner. */
void heartbeat_report_silence(struct shepherd *s);
/* Schedules the next LINK_PING in `ns` nanoseconds, unless the process is on disk. Without memory for the timer, the
 * process is lost after the present event. */
void heartbeat_schedule(struct shepherd *s, uint64_t ns);

#endif
