/* SPDX-License-Identifier: GPL-2.0-or-later */
/* An Ethernet switch with a speed and a delay, in place of the sandbox's bridge: see switch.c. */
#ifndef GODWIT_SANDBOX_SWITCH_H
#define GODWIT_SANDBOX_SWITCH_H

#include "sandbox.h"

/* Starts it as a process of the wire's network, which ends with the sandbox. The cables must be there. 0 or -errno. */
[[nodiscard]] int switch_start(const struct sandbox *s, struct err *e);

#endif
