/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Receives and dispatches the host's messages. */
#ifndef GODWIT_HOME_MESSAGES_H
#define GODWIT_HOME_MESSAGES_H

#include "home/core/shepherd.h"

[[nodiscard]] int shepherd_read(struct shepherd *s); /* Handles the next message, if one has arrived. */
/* Returns 1 if the frame was handled, and 0 if it may be part of the awaited image. Pass an error to
 * shepherd_refuse(), which records that the process is lost, and always fails. */
[[nodiscard]] int shepherd_frame(struct shepherd *s, const struct wire_header *h, const uint8_t *body);
[[nodiscard]] int shepherd_refuse(struct shepherd *s, const struct wire_header *h, int error);

#endif
