/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What TCP knows of the way to the other end. Only for src/link. */
#ifndef GODWIT_LINK_PATH_H
#define GODWIT_LINK_PATH_H

#include <stdint.h>

struct path { /* 0: not known */
	uint64_t rate; /* bytes per second, at which the last ones that were sent arrived */
	uint64_t trip_ns; /* the shortest round trip of the last minutes */
	unsigned resent; /* how often the oldest packet that is on its way has been sent again */
	unsigned segment; /* bytes that one packet carries at most */
};

struct path path_of(int fd);

#endif
