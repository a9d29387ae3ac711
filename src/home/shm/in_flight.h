/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Descriptors that travel in messages. */
#ifndef GODWIT_HOME_IN_FLIGHT_H
#define GODWIT_HOME_IN_FLIGHT_H

#include "home/core/shepherd.h"

bool in_flight_call_sends(const struct deputy *d); /* Returns true if the deputy's call may send descriptors. */
/* Returns true if both of the following hold. */
bool in_flight_may_exist(const struct shepherd *s);
/* Returns true if data that the process has sent by an open Unix socket are still unread. */
bool in_flight_has_unread(const struct shepherd *s);
/* Returns true if descriptors wait in any socket of the node, or if that cannot be found out in time. */
bool in_flight_any_on_node(void);

#endif
