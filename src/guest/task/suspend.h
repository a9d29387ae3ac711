/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The guest stands still while its host is put to sleep. */
#ifndef GODWIT_GUEST_SUSPEND_H
#define GODWIT_GUEST_SUSPEND_H

#include "guest/core/agent.h"

/* Obeys a new order, unless the guest has a young child. Returns when the machine has slept, the order is taken back,
 * or its time is over. */
void suspend_look(struct agent *a);

#endif
