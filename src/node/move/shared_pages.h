/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Memory that fork() has left shared, and of which a process that comes home brings a copy of its own. */
#ifndef GODWIT_NODE_SHARED_PAGES_H
#define GODWIT_NODE_SHARED_PAGES_H

#include <stdint.h>
#include "base/err.h"

struct tracked;

/* Returns at most how many bytes the process would share with its parent if both were at home. A few MiB count as 0. */
uint64_t shared_pages_with_parent(const struct tracked *t);
/* Returns 0 if the process may leave home unasked, or -EBUSY with e. `pressed` says that home is short of memory. */
[[nodiscard]] int shared_pages_allow(const struct tracked *t, bool pressed, struct err *e);

#endif
