/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Adds up what hosts say of the calls that they serve themselves, and passes it on to godwitd.
 * Promise: the figures are of all hosts since the process left. Must not: say them to a godwitd that has not asked, as
 * one of version 0.1.0 would end the connection.
 */
#include "stats.h"
#include "home/loan/loans.h"
#include "link.h"
#include "home/orders.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/resource.h>

#include "base/clock.h"

struct served {
	struct wire_served_count counts[SERVED_CALLS];
	uint64_t cost_us;
	uint64_t read_ns; /* in which we have read files for the guest, since the host's last report */
	long blocks; /* that we had read from disks by then */
	bool wanted, traced, channels_wanted;
};

struct served *stats_new(void)
{
	return calloc(1, sizeof(struct served));
}

void stats_forget(struct shepherd *s)
{
	memset(s->served, 0, sizeof(*s->served));
}

static void say_counts(struct shepherd *s)
{
	struct wire_served_count counts[SERVED_CALLS];
	struct wire_helper_served m = {.cost_us = s->served->cost_us, .counts = {.items = counts}};
	_cleanup_(buf_release) struct buf b = {0};

	for (size_t i = 0; i < SERVED_CALLS; i++) {
		const struct wire_served_count *c = &s->served->counts[i];

		if (c->kept || c->direct || c->bytes)
			counts[m.counts.count++] = *c;
	}
	if (wire_helper_served_encode(&m, &b) == 0)
		shepherd_say_if_room(s, &b);
}

void stats_note_read(struct shepherd *s, uint64_t since_ns)
{
	s->served->read_ns += clock_mono_ns() - since_ns;
}

/* The process would have waited for a disk at home, too. */
static uint64_t take_disk_us(struct served *v)
{
	struct rusage used = {0};
	uint64_t us;

	(void)getrusage(RUSAGE_SELF, &used);
	us = used.ru_inblock > v->blocks ? v->read_ns / NSEC_PER_USEC : 0;
	v->blocks = used.ru_inblock;
	v->read_ns = 0;
	return us;
}

int stats_told(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct wire_served_count c;
	struct wire_served m;
	uint64_t disk_us;

	if (wire_served_decode(&m, body, n) < 0)
		return -EPROTO;
	while (wire_served_count_next(&m.counts, &c)) {
		struct wire_served_count *all;

		if (c.nr >= SERVED_CALLS)
			return -EPROTO;
		all = &s->served->counts[c.nr];
		*all = (struct wire_served_count){.nr = c.nr,
						  .kept = all->kept + c.kept,
						  .direct = all->direct + c.direct,
						  .bytes = all->bytes + c.bytes};
	}
	disk_us = take_disk_us(s->served);
	s->served->cost_us += m.cost_us - MIN(m.cost_us, disk_us);
	s->status_due = true;
	if (s->served->wanted)
		say_counts(s);
	return 0;
}

int stats_call_told(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct wire_helper_served_call out = {.time_ns = clock_real_ns()};
	_cleanup_(buf_release) struct buf b = {0};
	struct wire_served_call m;

	if (wire_served_call_decode(&m, body, n) < 0 || (m.by != SERVED_KEPT && m.by != SERVED_DIRECT))
		return -EPROTO;
	out.by = m.by;
	out.line = m.line;
	if (s->served->traced && wire_helper_served_call_encode(&out, &b) == 0)
		shepherd_say_if_room(s, &b);
	return 0;
}

int stats_wanted(struct shepherd *s, const uint8_t *body, size_t n)
{
	s->served->wanted = true;
	say_counts(s);
	return 0;
}

void stats_say_line(struct shepherd *s, const char *line)
{
	const struct wire_helper_served_call m = {
	    .time_ns = clock_real_ns(), .by = SERVED_KEPT, .line = wire_str(line)};
	_cleanup_(buf_release) struct buf b = {0};

	if (s->served->traced && wire_helper_served_call_encode(&m, &b) == 0)
		shepherd_say_if_room(s, &b);
}

int stats_channels_wanted(struct shepherd *s, const uint8_t *body, size_t n)
{
	s->served->channels_wanted = true;
	loans_note_new_daemon(s);
	return 0;
}

bool stats_say_channels(struct shepherd *s, const struct wire_helper_channels *m)
{
	_cleanup_(buf_release) struct buf b = {0};

	return !s->served->channels_wanted || (wire_helper_channels_encode(m, &b) == 0 && shepherd_say_if_room(s, &b));
}

static int send_trace(struct shepherd *s)
{
	int r;

	if (!s->link || s->version < LINK_LASTING)
		return 0;
	r = wire_served_trace_encode(&(struct wire_served_trace){.on = s->served->traced}, link_out(s->link));
	return r < 0 ? r : shepherd_send(s);
}

int stats_trace(struct shepherd *s, bool on)
{
	if (s->served->traced == on)
		return 0;
	s->served->traced = on;
	return send_trace(s);
}

int stats_tell_host(struct shepherd *s)
{
	return s->served->traced ? send_trace(s) : 0;
}
