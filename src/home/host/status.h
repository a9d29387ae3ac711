/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reports to godwitd: HELPER_MOVED for the order under way, if there is one, and HELPER_STATUS. */
#ifndef GODWIT_HOME_STATUS_H
#define GODWIT_HOME_STATUS_H

#include "home/core/shepherd.h"

void shepherd_say_moved(struct shepherd *s, const struct err *e, uint64_t freeze_ns);
void shepherd_say_status(struct shepherd *s);

#endif
