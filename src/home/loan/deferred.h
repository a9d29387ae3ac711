/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Calls on descriptors that the host has answered. The deputy makes them, in their order, before any other call. */
#ifndef GODWIT_HOME_DEFERRED_H
#define GODWIT_HOME_DEFERRED_H

#include "home/core/shepherd.h"

/* Most are close(). */
struct owed_call {
	unsigned nr;
	int fd;
	uint32_t more[2]; /* its other arguments */
};

[[nodiscard]] int deferred_add(struct shepherd *s, struct owed_call call); /* -ENOMEM */
bool deferred_names(const struct shepherd *s, int fd); /* is one of them on that descriptor? */
[[nodiscard]] int deferred_make(struct deputy *d); /* the deputy stands, and makes them all */
[[nodiscard]] int deferred_make_soon(struct shepherd *s); /* the same, by any deputy that is not in a call */
/* For who has them made otherwise: which they are, and that the first n of them are made. */
size_t deferred_list(const struct shepherd *s, const struct owed_call **ret);
void deferred_paid(struct shepherd *s, size_t n);

#endif
