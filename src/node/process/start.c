/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Whether a program is still in a start that would be costly on a host.
 * Promise: no start lasts for ever, and one that is remembered shrinks. Must not: move anything, or ask anybody.
 *
 * Many programs look up thousands of files while they start, as Python does to import a large package, and then only
 * compute. Runtimes set themselves up by calls that a host cannot make. Home learns of that in two ways:
 *
 * - At home the kernel counts reads, but no names. Many reads mean many files, if it has no input open, or a
 *   pipe while it grows by what it reads.
 * - On a host every trip is counted. What a young program costs until its first cheap second says nothing of the rest
 *   of it. The next run stays at home for that long instead.
 *
 * A start needs more than 1,250 calls per second of CPU time, where eight that the host answers count as one, and less
 * than a quarter of them may be polls. A process that comes home in its start need not wait for residence_ms. Imports
 * are not recognised if the standard input is a file, or after the program has slept through a sample.
 */
#include <sys/param.h>
#include "base/clock.h"
#include "estimates.h"
#include "node/core/node.h"
#include "processes.h"
#include "start.h"

#define START_MOST_US 3000000 /* of CPU time; what a program does later is its work */
#define LOADING_READ_NS NSEC_PER_MSEC /* of CPU time for a read; Python's imports make three, and seven trips */
#define LOADING_LULL_NS (10 * NSEC_PER_MSEC) /* the same once it has begun: large libraries take their time */
#define KEEPS_PART 2 /* of what it reads, it grows by at least this part */
#define LOADING_LONG_US 100000 /* of CPU time; hardly any program reads its own files for so long */
#define SETTING_UP_US 300000 /* of CPU time; a later call that brings one home is part of its work */
#define SETTING_UP_MORE_US 30000 /* more such calls tend to follow */
#define RETRY_LEAST_US 400000 /* of CPU time at home after a costly try, which takes about as long */
#define COSTLY_SECONDS 2 /* on a host, for a start to be remembered */

static bool is_young(const struct tracked *t)
{
	return tracked_age_us(t) < START_MOST_US;
}

bool start_is_loading(const struct tracked *t)
{
	return t->start.loads && is_young(t);
}

/* One that has come home in the midst of it needs a while more. */
static uint64_t retry_us(const struct start *s)
{
	return s->end_us + MAX(s->end_us / 2, s->away.seconds ? RETRY_LEAST_US : 0);
}

bool start_is_remembered(const struct tracked *t)
{
	const struct habits *h = t->node->habits;
	uint64_t others_us = MAX(estimates_start(h, &t->program), estimates_like_start(h, t->family, &t->program));

	return tracked_age_us(t) < MAX(others_us, retry_us(&t->start));
}

bool start_goes_on(const struct tracked *t)
{
	return start_is_loading(t) || start_is_remembered(t);
}

bool start_is_setting_up(const struct tracked *t)
{
	return tracked_age_us(t) <= SETTING_UP_US;
}

bool start_was_long(const struct tracked *t)
{
	return t->start.loaded_long && is_young(t);
}

bool start_was_cut(const struct tracked *t)
{
	return t->start.came_home && t->start.away.seconds && is_young(t);
}

bool start_was_interrupted(const struct tracked *t)
{
	return t->start.came_home && !t->start.away.seconds && start_is_setting_up(t);
}

static bool has_input(const struct policy_io *io)
{
	return io->reads_files || io->reads_others;
}

/* One count may catch a module open, but hardly two in a row. A worker has a pipe open from its birth; but a filter
 * passes on what it reads, while modules stay in memory. */
void start_note_reads(struct tracked *t, const struct policy_io *before, const struct policy_io *now, uint64_t ns,
		      uint64_t rss)
{
	struct start *s = &t->start;
	uint64_t least = MAX(ns / (s->loads ? LOADING_LULL_NS : LOADING_READ_NS), 1);
	bool keeps = now->reads_others && rss > s->rss &&
		     (rss - s->rss) * KEEPS_PART >= now->read_bytes - before->read_bytes;

	s->rss = rss;
	s->loads = now->reads >= before->reads + least && (keeps || !has_input(now) || !has_input(before));
	s->loaded_long |= s->loads && tracked_age_us(t) > LOADING_LONG_US;
}

void start_uncounted(struct tracked *t)
{
	t->start.loads = false;
}

static bool had_no_cheap_second(const struct tracked *t)
{
	return t->start.away.seconds == t->stays.seconds;
}

/* Of a process that its user has sent away, the user wants to know what it costs. */
bool start_note_costly(struct tracked *t, const struct away_sums *second)
{
	if (!t->balanced || !had_no_cheap_second(t) || !is_young(t))
		return false;
	away_sums_add(&t->start.away, second);
	t->start.end_us = tracked_age_us(t);
	return true;
}

void start_note_cheap(struct tracked *t, const struct away_sums *second)
{
	if (had_no_cheap_second(t))
		t->start.over_us = tracked_age_us(t) - MIN(second->cpu_us, tracked_age_us(t));
}

void start_note_home(struct tracked *t)
{
	struct start *s = &t->start;

	if (!s->away.seconds || !had_no_cheap_second(t) || s->told_us == s->end_us)
		return;
	s->came_home = true;
	s->told_us = s->end_us;
	estimates_note_like_start(t->node->habits, t->family, &t->program, retry_us(s), clock_mono_ns());
}

bool start_note_call(struct tracked *t)
{
	if (!start_is_setting_up(t))
		return false;
	t->start.end_us = tracked_age_us(t) + SETTING_UP_MORE_US;
	t->start.came_home = true;
	return true;
}

/* One costly second is no reason to keep the next run at home, unless that was the rest of a known start. What is
 * costly beyond a known start, near the middle of a run, and never cheap, is the program's work. */
static bool is_outlived(const struct tracked *t)
{
	const struct start *s = &t->start;
	bool known = estimates_start(t->node->habits, &t->program);

	if (known && s->away.seconds && had_no_cheap_second(t))
		return tracked_age_us(t) > 3 * s->end_us;
	return (known || s->away.seconds >= COSTLY_SECONDS || s->came_home) && tracked_age_us(t) > 2 * s->end_us;
}

struct away_sums start_apart(const struct tracked *t)
{
	return is_outlived(t) ? t->start.away : (struct away_sums){0};
}

/* How long later runs stay at home; 0: this one gives no reason to. If it was sent home for its calls, nobody has seen
 * where those end. The next run then tries where this one was cheap, or in its middle, which settles whether they are a
 * start at all. */
static uint64_t length_us(const struct tracked *t)
{
	const struct start *s = &t->start;
	uint64_t most = MIN(tracked_age_us(t), START_MOST_US);

	if (!is_outlived(t))
		return s->away.seconds && had_no_cheap_second(t) ? most : 0;
	if (!s->away.seconds || !s->came_home)
		return s->end_us;
	return MAX(s->end_us, s->over_us ? MIN(s->over_us, most / 2) : most / 2);
}

void start_remember(const struct tracked *t)
{
	struct habits *h = t->node->habits;
	uint64_t us = length_us(t);

	if (t->start.loaded_long)
		estimates_note_loads(h, &t->program);
	if (us || (t->stays.seconds && !t->start.away.seconds))
		estimates_note_start(h, &t->program, us);
}
