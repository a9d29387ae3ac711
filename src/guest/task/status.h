/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The guest's figures for the host's godwitd. */
#ifndef GODWIT_GUEST_STATUS_H
#define GODWIT_GUEST_STATUS_H

#include "guest/core/agent.h"

/* Tells godwitd that the guest runs here, and what it uses. Does nothing before GO, or while godwitd is away. */
void status_report(struct agent *a);
/* While post-copy lasts, also reports at once whenever the guest has grown. */
void status_watch_growth(struct agent *a);

#endif
