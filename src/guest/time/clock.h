/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Home's clocks, as the guest reads them. Needs the memfd; without success the guest asks us for the time. */
#ifndef GODWIT_GUEST_CLOCK_H
#define GODWIT_GUEST_CLOCK_H

#include "guest/core/agent.h"

/* The same moment by the counter of this processor and by this host's monotonic clock. */
struct agent_moment {
	uint64_t tick;
	uint64_t ns, width; /* uncertain by width */
};

/* The home's clocks: home = at tick + (tick now - tick) * mult. Each sample is late by the way here, so the greatest is
 * the best and none is ahead of home: time never steps back when the process returns. */
struct agent_clock {
	bool known;
	bool counter; /* ticks are the counter's, which the guest reads by itself; else ns of our own monotonic clock */
	const char *why_not; /* the guest asks us: why; nullptr when it need not */
	struct agent_moment first, last; /* of this host */
	uint64_t tick, mult;
	int64_t real, mono, boot; /* home's clocks at tick */
	int64_t lead; /* then they were so far ahead of home's, and they crawl until that is made up */
	int64_t was_late; /* how late the last sample seemed, or a quicker message after it */
	uint64_t sampled_ns, sampled_bytes; /* at that sample: our clock, and what the link had brought */
	int64_t second; /* what time(2) has last given at home */
	int64_t coarse_least, coarse_lag; /* as COARSE_CLOCK has them; 0: it has not come */
	struct vdso_clock *page; /* shared with the guest; never read */
	uint64_t seq;
	bool unread; /* since the watch began */
	uint64_t watch_tick; /* when it begins; 0: at once */
};

void agent_clock_init(struct agent *a);
void agent_clock_sample(struct agent *a, uint64_t mono, uint64_t real, uint64_t boot);
/* What home has done at that time of its own takes effect here: a sleep has ended, a file has been written. */
void agent_clock_heard(struct agent *a, uint64_t mono);
/* The guest has to ask us for its next reading. */
void agent_clock_watch(struct agent *a);

/* Other threads may learn the time from waits that we do not hear of. So only one that is alone is watched. */
static inline void agent_clock_watch_alone(struct agent *a)
{
	if (a->guest.threads_n == 1)
		agent_clock_watch(a);
}

static inline bool agent_clock_is_unread(const struct agent *a)
{
	return a->guest.threads_n == 1 && a->clock->unread;
}

void agent_clock_watch_from(struct agent *a, uint64_t ns); /* only for one after that time of ours */
void agent_clock_note_read(struct agent *a); /* it has read one, which ends the watch */
[[nodiscard]] int agent_clock_coarse(struct agent *a, const uint8_t *body, size_t n); /* COARSE_CLOCK */
/* Answers clock_gettime or gettimeofday; -ENOSYS when the clock is not ours to answer. */
[[nodiscard]] int agent_clock_call(struct agent *a, unsigned nr, const uint64_t args[6], int64_t *ret);
/* Answers time(2) within the second that home has last given for it; else -ENOSYS. */
[[nodiscard]] int agent_clock_time(struct agent *a, uint64_t at, int64_t *ret);
void agent_clock_told_second(struct agent *a, int64_t second);

/* Home's clock of this kind as the guest can read it now; -1: not known, or not ours. */
int64_t agent_clock_now(const struct agent *a, clockid_t id);

#endif
