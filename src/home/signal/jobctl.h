/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Job control. */
#ifndef GODWIT_HOME_JOBCTL_H
#define GODWIT_HOME_JOBCTL_H

#include "home/core/shepherd.h"

/* The host has the process by an image that says so: stopped, or running. */
void jobctl_begin(struct shepherd *s, bool stopped);
/* What the deputies' stops have said of job control is told to the host, if it is news. */
[[nodiscard]] int jobctl_tell(struct shepherd *s);
/* The host has the process by an image, which may be older than the last stop or SIGCONT. */
[[nodiscard]] int jobctl_tell_again(struct shepherd *s);
/* From any stop: the process may be stopped by job control. 1: it is, and the deputy waits for its continuation, with
 * its own mask; 0: it is not, and the deputy stands. */
[[nodiscard]] int jobctl_wait(struct deputy *d);
[[nodiscard]] int jobctl_ended(struct deputy *d); /* it has waited, and stands: SIGCONT has come */
void jobctl_wake(struct shepherd *s); /* before the loop sleeps: idle deputies that the guest waits for are stopped */

#endif
