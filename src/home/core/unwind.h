/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The way out of all nested functions, back to the shepherd's main loop. */
#ifndef GODWIT_HOME_UNWIND_H
#define GODWIT_HOME_UNWIND_H

#include "shepherd.h"

/* Calls `body` and returns its result. After each shepherd_unwind(), `body` is called again from its start. */
int shepherd_run(struct shepherd *s, int (*body)(struct shepherd *s));
/* Abandons all functions that were entered since shepherd_run(). Their cleanup attributes do not run. */
[[noreturn]] void shepherd_unwind(void);

#endif
