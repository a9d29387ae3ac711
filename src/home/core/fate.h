/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The end of a guest. Code that detects it records a fate, and returns the -ECANCELED that it gets for that. Each
 * caller passes the error on, up to the handler of the event, after which events.c acts on the fate.
 *
 * The fate is pending meanwhile. The link refuses all exchanges, and a further loss does not replace the first
 * explanation. Code that recovers from errors must check fate_is_pending() first: a rollback and the end need the
 * deputies as they were when the fate was recorded.
 */
#ifndef GODWIT_HOME_FATE_H
#define GODWIT_HOME_FATE_H

#include "shepherd.h"

/* A shepherd's fate only advances in this order. */
enum fate {
	FATE_NONE,
	FATE_LOST, /* The guest is lost, but an execve() under way is waited for. */
	FATE_KILL,
	FATE_EXITED,
	FATE_EXECUTED,
};

struct ending {
	enum fate fate;
	unsigned reason; /* This says why the guest was lost. */
	char why[ERR_TEXT_MAX + 40];
	bool by_host; /* The guest was lost with its host, and no rollback has been tried yet. */
	bool pending; /* The functions that were in progress when a fate was recorded are still returning. */
};

struct ending *end_new(void); /* Returns nullptr if memory is short. */
void end_forget(struct shepherd *s); /* Resets the fate, after a rollback and in the shepherd of a child. */

static inline bool fate_is_pending(const struct shepherd *s)
{
	return s->ending->pending;
}

/* Enters SHEPHERD_ENDS and returns true if a fate is pending. All functions that have met it must have returned. */
bool fate_take(struct shepherd *s);

/* The guest is gone, so the process gets SIGKILL. */
[[nodiscard]] int deputy_lost(struct shepherd *s, const char *why);
/* The guest is gone for another reason than its link. */
[[nodiscard]] int deputy_lost_for(struct shepherd *s, unsigned reason, const char *why);
/* The host is lost, but the deputy is intact. The process goes back to its checkpoint, if that holds. */
[[nodiscard]] int host_lost(struct shepherd *s, unsigned reason, const char *why);
/* Returns the explanation once if host_lost() has set the fate, and otherwise nullptr. */
const char *end_take_lost_host(struct shepherd *s);
/* Works like deputy_lost_for(), but does not wait for an execve(2). */
[[nodiscard]] int deputy_kill(struct shepherd *s, unsigned reason, const char *why);
[[nodiscard]] int process_ended(struct shepherd *s);
[[nodiscard]] int process_executed(struct shepherd *s); /* Another program runs at home, untraced. */
bool deputy_ends(const struct shepherd *s); /* Returns true if the process is ending without the shepherd's doing. */
void end_lost_child(pid_t pid); /* Kills a child whose guest is gone, with its readers: base/readers.h. */
/* Kills lost processes by SIGKILL, together with the processes that read their output: base/readers.h. */
void end_kill_lost(const pid_t *pids, size_t n);

#endif
