/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Whether a quota may keep a file from growing. */
#ifndef GODWIT_HOME_ROOM_H
#define GODWIT_HOME_ROOM_H

#include <stdbool.h>

bool room_has_quota(int fd); /* its file system enforces one for anybody; true also if that cannot be known */

#endif
