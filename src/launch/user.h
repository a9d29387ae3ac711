/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A helper that the launcher has started as root becomes a user. */
#ifndef GODWIT_LAUNCH_USER_H
#define GODWIT_LAUNCH_USER_H

#include <sys/types.h>
#include "base/err.h"

/* For good, with the user's groups and a new environment. -ENOENT: no user has both that name and that id. */
[[nodiscard]] int user_become(const char *name, uid_t uid);

#endif
