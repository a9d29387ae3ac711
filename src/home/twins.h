/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which file the deputy has mapped, for a host that may have the same. */
#ifndef GODWIT_HOME_TWINS_H
#define GODWIT_HOME_TWINS_H

#include "shepherd.h"

struct twins *twins_new(const char *run_dir); /* as root. NULL: out of memory */
int twin_asked(struct shepherd *s, const uint8_t *body, size_t n) _must_check_; /* TWIN_ASK */

#endif
