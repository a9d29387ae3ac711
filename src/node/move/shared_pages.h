/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Memory that fork() has left shared, and of which a process that comes home brings a copy of its own. */
#ifndef GODWIT_NODE_SHARED_PAGES_H
#define GODWIT_NODE_SHARED_PAGES_H

#include <stdint.h>
#include "base/err.h"

struct tracked;

/* Bytes that it would share with its parent at most, if both were at home. 0 also for a few MiB. */
uint64_t shared_pages_with_parent(const struct tracked *t);
/* May the process leave home unasked? pressed: home is short of memory. 0, or -EBUSY with e. */
[[nodiscard]] int shared_pages_allow(const struct tracked *t, bool pressed, struct err *e);

#endif
