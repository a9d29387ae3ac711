/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Fatal signals during a long wait for a host. */
#ifndef GODWIT_HOME_FATAL_SIGNAL_H
#define GODWIT_HOME_FATAL_SIGNAL_H

#include "home/core/shepherd.h"

/* Delivers a pending signal that ends the process, whatever happens on its host. This is for code that waits outside
 * the event loop. Returns false if there is none. After true, the process has ended or cannot continue. */
bool deputy_obeys_end(struct shepherd *s);

#endif
