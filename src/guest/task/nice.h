/* SPDX-License-Identifier: GPL-2.0-or-later */
/* How the guest shares the processors. */
#ifndef GODWIT_GUEST_NICE_H
#define GODWIT_GUEST_NICE_H

#include "guest/core/agent.h"

struct nice *nice_new(void); /* nullptr: out of memory */
int nice_here(const struct guest_thread *g); /* what a thread has on this host, setpriority(2) */
[[nodiscard]] int nice_told(struct agent *a, const uint8_t *body, size_t n); /* NICE */
void nice_look(struct agent *a); /* at each LINK_PING and when godwitd says so: are guests to yield? */

#endif
