/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Transparent huge pages for memory that has come by post-copy. */
#ifndef GODWIT_GUEST_HUGE_PAGES_H
#define GODWIT_GUEST_HUGE_PAGES_H

#include "guest/core/agent.h"

void huge_pages_begin(struct agent *a); /* all has come. The agent's loop does the rest; that of a child does not */

#endif
