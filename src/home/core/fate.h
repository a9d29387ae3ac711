/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The end of a guest. Code that detects it calls one of the functions here that do not return. */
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
	bool children_asked, channels_asked; /* Each of these steps is tried only once. */
};

struct ending *end_new(void); /* Returns nullptr if memory is short. */
void end_forget(struct shepherd *s); /* Resets the fate, after a rollback and in the shepherd of a child. */
/* The guest is gone, so the process gets SIGKILL. */
[[noreturn]] void deputy_lost(struct shepherd *s, const char *why);
/* The guest is gone for another reason than its link. */
[[noreturn]] void deputy_lost_for(struct shepherd *s, unsigned reason, const char *why);
/* The host is lost, but the deputy is intact. The process goes back to its checkpoint, if that holds. */
[[noreturn]] void host_lost(struct shepherd *s, unsigned reason, const char *why);
/* Returns the explanation once if host_lost() has set the fate, and otherwise nullptr. */
const char *end_take_lost_host(struct shepherd *s);
/* Works like deputy_lost_for(), but does not wait for an execve(2). */
[[noreturn]] void deputy_kill(struct shepherd *s, unsigned reason, const char *why);
[[noreturn]] void process_ended(struct shepherd *s);
[[noreturn]] void process_executed(struct shepherd *s); /* Another program runs at home, untraced. */
bool deputy_ends(const struct shepherd *s); /* Returns true if the process is ending without the shepherd's doing. */
void end_lost_child(pid_t pid); /* Kills a child whose guest is gone, with its readers: base/readers.h. */
/* Kills lost processes by SIGKILL, together with the processes that read their output: base/readers.h. */
void end_kill_lost(const pid_t *pids, size_t n);

#endif
