/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A process that has lost writes is followed at home to its end, so that it cannot report success: see follow.c. */
#ifndef GODWIT_HOME_FOLLOW_H
#define GODWIT_HOME_FOLLOW_H

#include "home/core/shepherd.h"

void follow_if_failed(struct shepherd *s); /* its threads are about to be let go at home */
/* Lets those threads go on that have stopped, but for the ones that move/linger.c looks after. False: the process is
 * not followed, or no longer. */
bool follow_step(struct shepherd *s);

#endif
