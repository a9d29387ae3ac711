/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a daemon and a courier agree on about a connection of kind J. */
#ifndef GODWIT_LINK_JOINING_H
#define GODWIT_LINK_JOINING_H

#include <inttypes.h>
#include <stdio.h>

#include "base/clock.h"
#include "link.h"

/* For a join, once it has a courier. Both ends start a program and write to their disks, and a join that breaks off
 * may have used up the token. */
#define JOINING_NS (30 * NSEC_PER_SEC)

/* The link of the token with that id. secret nullptr: the one between daemon and courier, which guards nothing. */
static inline int link_new_joining(struct link **ret, int fd, bool member, uint64_t id, const uint8_t *secret,
				   struct err *e)
{
	static const uint8_t none[LINK_PSK_SIZE];
	char identity[17];
	int r;

	(void)snprintf(identity, sizeof(identity), "%016" PRIx64, id);
	r = link_new_psk(ret, fd, member, identity, secret ? secret : none, LINK_PSK_SIZE, e);
	if (r == 0)
		link_set_accept(*ret, member ? WIRE_FROM_JOINER : WIRE_FROM_MEMBER);
	return r;
}

#endif
