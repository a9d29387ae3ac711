/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Unless TZ is set, glibc asks for the attributes of /etc/localtime at each localtime(), mktime() and tzset(): in
 * Perl and gawk, for each date that they print.
 * Promise: home's answer is repeated until either side says anything, and for a second at most. Must not: do so for any
 * other name; the guest may have read clocks and written files meanwhile.
 */
#include "zone.h"
#include "guest/core/memory.h"

#include <string.h>

#define HOLDS_NS NSEC_PER_SEC

bool zone_is_asked(const struct sysc_question *q, const char *path)
{
	return q->asks == SYSC_ASKS_STAT && !q->flags && strcmp(path, "/etc/localtime") == 0;
}

bool zone_serve(struct agent *a, const struct zone *z, const struct sysc_question *q)
{
	return epoch_is_last(a, &z->moment) && clock_mono_ns() - z->moment.ns < HOLDS_NS &&
	       agent_mem_write(a, q->out, &z->attributes, sizeof(z->attributes)) == 0;
}

void zone_note(const struct agent *a, struct zone *z, const struct buf *answer)
{
	size_t n = answer->len;
	const uint8_t *bytes = sysc_answer_bytes(buf_head(answer), &n);

	if (!bytes || n != sizeof(z->attributes))
		return;
	memcpy(&z->attributes, bytes, n);
	z->moment = (struct moment){.news = a->news, .seq = a->seq, .ns = clock_mono_ns()};
}
