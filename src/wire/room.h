/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What godwitd and its shepherds agree on about HELPER_ROOM. */
#ifndef GODWIT_WIRE_ROOM_H
#define GODWIT_WIRE_ROOM_H

#include <stdint.h>

/* A smaller guest comes home without asking, unless the last HELPER_ROOM has said no. */
constexpr uint64_t HELPER_ROOM_SMALL_BYTES = 32 << 20;

#endif
