/* SPDX-License-Identifier: GPL-2.0-or-later */
/* From one host to another. */
#ifndef GODWIT_HOME_RELAY_H
#define GODWIT_HOME_RELAY_H

#include "home/core/shepherd.h"

/* Opens the link to the host that the order names. Returns 1 if that host is not ready yet: see next_host_link(). */
[[nodiscard]] int relay_connect(struct shepherd *s, const struct wire_helper_move *order, struct link **ret,
				struct err *e);
/* Moves the guest to that host, and takes over its link `next` whatever the result. */
[[nodiscard]] int relay_move(struct shepherd *s, const struct wire_helper_move *order, struct link *next,
			     struct err *e);
bool shepherd_may_stop_guest(const struct shepherd *s); /* nothing else is under way */
/* For an image that is not to come home. After an error the guest goes on. */
[[nodiscard]] int shepherd_stop_guest(struct shepherd *s, enum freeze_kind how, struct err *e);
/* Receives the next part of that image, and handles any other message that comes first. */
[[nodiscard]] int shepherd_next_part(struct shepherd *s, struct wire_header *h, const uint8_t **body);
/* One that a deputy has met meanwhile would bring the process home. */
[[nodiscard]] int shepherd_put_signals_back(struct shepherd *s);
[[nodiscard]] int shepherd_resume_guest(struct shepherd *s); /* Continues the guest after the end of that image. */
/* The guest has asked for home in vain, and goes on where it is. It does so after an error, too. */
[[nodiscard]] int shepherd_let_stay(struct shepherd *s, struct err *e);

#endif
