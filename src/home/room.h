/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Whether a file can grow without fail. */
#ifndef GODWIT_HOME_ROOM_H
#define GODWIT_HOME_ROOM_H

#include <stdbool.h>

bool room_is_ample(int fd); /* its file system has far more free than can be on its way from a host */
bool room_has_quota(int fd); /* its file system enforces one for anybody; true also if that cannot be known */

#endif
