/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The guest's accesses to shared objects that stay at home. */
#ifndef GODWIT_HOME_OBJECT_ACCESS_H
#define GODWIT_HOME_OBJECT_ACCESS_H

#include "home/core/shepherd.h"

/* Handles OBJECT_ACCESS, and sends OBJECT_ACCESSED. */
[[nodiscard]] int object_access(struct shepherd *s, const uint8_t *body, size_t n);

#endif
