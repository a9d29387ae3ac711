/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Signals from the screens: godwit top and godwit web. */
#ifndef GODWIT_CLI_SIGNAL_PROCESS_H
#define GODWIT_CLI_SIGNAL_PROCESS_H

#include <jansson.h>
#include "base/err.h"

#define SIGNAL_NAMES 6
extern const char *const signal_names[SIGNAL_NAMES]; /* These signals are offered, TERM first and KILL last. */

/* Signals a process of this node, so `at` must be nullptr. The object's `pid` and `start` ensure that no later process
 * with that pid is hit. Returns 0, or -errno with a sentence. */
[[nodiscard]] int signal_process(const char *at, const json_t *process, const char *name, struct err *e);

#endif
