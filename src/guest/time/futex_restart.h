/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Timed futex waits of the host's kernel that a stop has interrupted. */
#ifndef GODWIT_GUEST_FUTEX_RESTART_H
#define GODWIT_GUEST_FUTEX_RESTART_H

#include "guest/core/threads.h"

[[nodiscard]] int futex_restart_stopped(struct guest_thread *g); /* before anybody looks at its registers */
[[nodiscard]] int futex_restart_resumes(struct guest_thread *g); /* just before it goes on from them, on this host */
bool futex_restart_is_ours(const struct guest_thread *g, const struct seccomp_notif *req); /* then the host makes it */

#endif
