/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Counts the process's calls, including those that hosts serve themselves, and passes the figures to godwitd.
 * Promise: the figures cover all hosts since the process left home.
 */
#include "stats.h"
#include "heartbeat.h"
#include "home/core/daemon.h"
#include "link.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/resource.h>

#include "base/clock.h"

struct served {
	struct wire_served_count counts[SERVED_CALLS];
	uint64_t cost_us;
	uint64_t read_ns; /* The shepherd has read files for the guest for this long since the host's last report. */
	long blocks; /* The shepherd had read this many blocks from disks by then. */
	bool traced;
};

struct served *stats_new(void)
{
	return calloc(1, sizeof(struct served));
}

void stats_forget(struct shepherd *s)
{
	memset(s->served, 0, sizeof(*s->served));
}

void stats_fill_status(const struct shepherd *s, struct wire_helper_status *m,
		       struct wire_served_count items[static SERVED_CALLS])
{
	m->cost_us = s->served->cost_us;
	m->served = (struct wire_list){.items = items};
	for (size_t i = 0; i < SERVED_CALLS; i++) {
		const struct wire_served_count *c = &s->served->counts[i];

		if (c->kept || c->direct || c->bytes)
			items[m->served.count++] = *c;
	}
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
	return 0;
}

int stats_call_told(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct wire_helper_trace out = {.time_ns = clock_real_ns()};
	_cleanup_(buf_release) struct buf b = {0};
	struct wire_served_call m;

	if (wire_served_call_decode(&m, body, n) < 0 || (m.by != SERVED_KEPT && m.by != SERVED_DIRECT))
		return -EPROTO;
	out.by = m.by;
	out.line = m.line;
	if (s->served->traced && wire_helper_trace_encode(&out, &b) == 0)
		shepherd_try_say(s, &b);
	return 0;
}

void stats_say_line(struct shepherd *s, const char *line)
{
	const struct wire_helper_trace m = {.time_ns = clock_real_ns(), .by = SERVED_KEPT, .line = wire_str(line)};
	_cleanup_(buf_release) struct buf b = {0};

	if (s->served->traced && wire_helper_trace_encode(&m, &b) == 0)
		shepherd_try_say(s, &b);
}

bool stats_say_channels(struct shepherd *s, const struct wire_helper_channels *m)
{
	_cleanup_(buf_release) struct buf b = {0};

	return wire_helper_channels_encode(m, &b) == 0 && shepherd_try_say(s, &b);
}

static int send_trace(struct shepherd *s)
{
	int r;

	if (!s->link)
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

void call_count(struct shepherd *s, const struct wire_call *m)
{
	s->calls++;
	s->bytes_in += m->segments.len;
	if (m->nr < ARRAY_SIZE(s->counts))
		s->counts[m->nr].forwarded++;
	s->status_due = true;
	heartbeat_soon(s);
}
