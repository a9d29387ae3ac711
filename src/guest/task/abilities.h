/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Calls of the table that this host's kernel cannot make. The process makes those at home. */
#ifndef GODWIT_GUEST_ABILITIES_H
#define GODWIT_GUEST_ABILITIES_H

#include "guest/core/agent.h"

/* This kernel lacks the native calls from that number on; 0: it lacks none. */
unsigned abilities_first_lacking(void);
bool abilities_lack(unsigned nr); /* only home can make the call */

#endif
