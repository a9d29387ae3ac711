/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The last thing that a shepherd does for a process that does not come home with its image. */
#ifndef GODWIT_HOME_END_H
#define GODWIT_HOME_END_H

#include "home/core/shepherd.h"

[[noreturn]] void end_run(struct shepherd *s); /* Acts on the recorded fate, and exits. Only events.c calls this. */

#endif
