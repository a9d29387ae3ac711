/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the host may send, and who handles it. */
#ifndef GODWIT_HOME_MESSAGES_H
#define GODWIT_HOME_MESSAGES_H

#include "home/core/shepherd.h"

void shepherd_read(struct shepherd *s); /* takes the next message, if it is there */
/* 1: it was handled; 0: it may be a part of the image that is awaited. An error: shepherd_refuse(). */
int shepherd_frame(struct shepherd *s, const struct wire_header *h, const uint8_t *body) _must_check_;
[[noreturn]] void shepherd_refuse(struct shepherd *s, const struct wire_header *h, int error);

#endif
