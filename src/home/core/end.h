/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The guest is at its end. Whoever finds that notes it by one of the functions that do not return. */
#ifndef GODWIT_HOME_END_H
#define GODWIT_HOME_END_H

#include "shepherd.h"

struct ending *end_new(void); /* NULL: out of memory */
void end_forget(struct shepherd *s); /* in the shepherd of a child: it was its maker's */
bool deputy_ends(const struct shepherd *s); /* somebody else has ended the process */
void end_lost_child(pid_t pid); /* kills a child whose guest is gone, with its readers: base/readers.h */

[[noreturn]] void deputy_lost(struct shepherd *s, const char *why); /* the guest is gone: SIGKILL */
[[noreturn]] void deputy_lost_for(struct shepherd *s, unsigned reason, const char *why); /* not the link */
/* The same, but the process itself is intact: it goes back to its checkpoint, if that holds. */
[[noreturn]] void host_lost(struct shepherd *s, unsigned reason, const char *why);
const char *end_take_lost_host(struct shepherd *s); /* why, if that is its fate; only once */
/* The same as deputy_lost_for(), also in the midst of execve(2). */
[[noreturn]] void deputy_kill(struct shepherd *s, unsigned reason, const char *why);
[[noreturn]] void process_ended(struct shepherd *s);
[[noreturn]] void process_executed(struct shepherd *s); /* another program runs at home, untraced */

[[noreturn]] void end_run(struct shepherd *s); /* main() acts on it */

#endif
