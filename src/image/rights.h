/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The capabilities of a shepherd or an agent. A container may give fewer than they would like. */
#ifndef GODWIT_IMAGE_RIGHTS_H
#define GODWIT_IMAGE_RIGHTS_H

#include <linux/capability.h>
#include <stdbool.h>
#include <stdint.h>

#include "../base/cleanup.h"

#define RIGHT(capability) (1ULL << (capability))

bool rights_have(unsigned capability);
/* Of these the caller keeps those that it has, and it drops all others. 0 or -EPERM. */
int rights_keep(uint64_t rights) _must_check_;

#endif
