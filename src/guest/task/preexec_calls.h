/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The calls that a young process makes without an agent of its own. */
#ifndef GODWIT_GUEST_PREEXEC_CALLS_H
#define GODWIT_GUEST_PREEXEC_CALLS_H

#include "preexec.h"

/* 1: the call is answered, or on its way home; 0: it needs an agent; -errno. */
[[nodiscard]] int preexec_serve(struct guest_young *y, const struct seccomp_notif *req);

#endif
