/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Starts to serve s->link, once the guest runs on a new host. */
#ifndef GODWIT_HOME_WATCH_H
#define GODWIT_HOME_WATCH_H

#include "home/core/shepherd.h"

[[nodiscard]] int shepherd_watch_link(struct shepherd *s);

#endif
