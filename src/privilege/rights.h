/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The capabilities of Godwit's own programs. A container may give fewer than they would like. */
#ifndef GODWIT_PRIVILEGE_RIGHTS_H
#define GODWIT_PRIVILEGE_RIGHTS_H

#include <linux/capability.h>

#include "base/cleanup.h"
#include "programs.h"

bool rights_have(unsigned capability);
/* Of that program's capabilities the calling thread keeps those that it has, and it drops all others. 0 or -EPERM. */
[[nodiscard]] int rights_keep(enum own_program program);

#endif
