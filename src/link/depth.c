/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See depth.h. It grows with each stretch until the network, or either end, is no faster. */
#include "depth.h"

#include <sys/param.h>

#include "../base/clock.h"
#include "link.h"

#define TRIPS 3 /* two would not let it grow where another host answers, behind a second link as long */
#define STRETCH_NS (2 * NSEC_PER_MSEC) /* at least: answers come in bursts */
#define MOST (16U << 20)

void depth_note(struct depth *d, const struct link *l, uint64_t came, uint64_t now_ns)
{
	uint64_t passed = now_ns - d->since_ns;

	d->came += came;
	if (passed < MAX(STRETCH_NS, TRIPS * d->trip_ns))
		return;
	d->bytes = MIN(d->came * TRIPS * d->trip_ns / passed, MOST);
	d->trip_ns = link_trip_ns(l);
	d->since_ns = now_ns;
	d->came = 0;
}
