/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What programs took the last times; see estimates.h. */
#include "estimates.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include "base/clock.h"
#include "base/file.h"

#define LINE_MAX_ 1024 /* bytes of a command line that are looked at */
#define WORDS 2
#define OUTLASTS_US 3000000 /* beyond twice as long as earlier runs, a run does something else */
#define PAUSE_FIRST_NS (8 * NSEC_PER_SEC) /* until another sibling is tried; it doubles */
#define PAUSE_MOST_NS (128 * NSEC_PER_SEC)
#define SHORT_START_US 250000 /* to leave before its end would cost more than it can save */

static uint64_t hash_bytes(uint64_t h, const char *p, size_t n)
{
	for (; n; n--, p++)
		h = (h ^ (uint8_t)*p) * 0x100000001b3ULL; /* FNV-1a */
	return h ? h : 1;
}

struct program program_of(uid_t uid, const char *line, size_t n)
{
	uint64_t user = hash_bytes(0xcbf29ce484222325ULL, (const char *)&uid, sizeof(uid));
	size_t begin = 0, second = strnlen(line, n) + 1;

	if (!n)
		return (struct program){.all = 0};
	for (unsigned i = 0; i < WORDS && begin < n; i++)
		begin += strnlen(line + begin, n - begin) + 1;
	begin = begin < n ? begin : n;
	/* a line of two words is not the same as all that begin so */
	return (struct program){.all = hash_bytes(user + 1, line, n),
				.begin = hash_bytes(user, line, begin),
				.script = second < n && line[second] != '-'};
}

bool program_read(pid_t pid, uid_t uid, struct program *ret)
{
	char path[40], line[LINE_MAX_];
	ssize_t n;

	(void)snprintf(path, sizeof(path), "/proc/%d/cmdline", pid);
	n = file_read_small(path, line, sizeof(line));
	*ret = program_of(uid, line, n > 0 ? (size_t)n : 0);
	return ret->all != 0;
}

static bool knows_trips(const struct habit *is)
{
	return is->trips_us && (!is->trips_until_ns || clock_mono_ns() < is->trips_until_ns);
}

/* A run that has failed at once says little beside one that has done its work. */
static void note_trips(struct habit *is, uint64_t cpu_us, uint64_t trips)
{
	double share;

	if (!knows_trips(is))
		is->trips_us = is->trips_until_ns = 0;
	share = (double)cpu_us / (double)(is->trips_us + cpu_us);
	is->trips = (uint64_t)((double)is->trips * (1 - share) + (double)trips * share + 0.5);
	is->trips_us = is->trips_us ? (is->trips_us + cpu_us) / 2 : cpu_us;
}

static void note_habit(struct habits *h, uint64_t of, uint64_t cpu_us, const uint64_t *trips)
{
	struct habit *is = &h->table[of % HABITS_MAX];

	if (is->of != of)
		*is = (struct habit){.of = of, .cpu_us = cpu_us};
	is->cpu_us = (is->cpu_us + cpu_us) / 2;
	if (trips)
		note_trips(is, cpu_us, *trips);
}

void estimates_note(struct habits *h, const struct program *p, uint64_t cpu_us, const uint64_t *trips)
{
	if (!p->all)
		return;
	note_habit(h, p->all, cpu_us ? cpu_us : 1, trips);
	note_habit(h, p->begin, cpu_us ? cpu_us : 1, NULL);
}

void estimates_limit_trips(struct habits *h, const struct program *p, uint64_t until_ns)
{
	struct habit *is = &h->table[p->all % HABITS_MAX];

	if (p->all && is->of == p->all)
		is->trips_until_ns = until_ns;
}

static const struct habit *find_habit(const struct habits *h, const struct program *p)
{
	const struct habit *all = &h->table[p->all % HABITS_MAX], *begin = &h->table[p->begin % HABITS_MAX];

	return !p->all ? NULL : all->of == p->all ? all : begin->of == p->begin ? begin : NULL;
}

uint64_t estimates_expect(const struct habits *h, const struct program *p)
{
	const struct habit *is = find_habit(h, p);

	return is ? is->cpu_us : 0;
}

bool estimates_trips(const struct habits *h, const struct program *p, uint64_t age_us, uint64_t *ret)
{
	const struct habit *is = &h->table[p->all % HABITS_MAX];

	if (!p->all || is->of != p->all || !knows_trips(is) || age_us > 2 * is->trips_us + OUTLASTS_US)
		return false;
	*ret = is->trips;
	return true;
}

static void note_start(struct habits *h, uint64_t of, uint64_t start_us)
{
	struct habit *is = &h->table[of % HABITS_MAX];

	if (!of || is->of != of)
		return;
	if (start_us)
		is->start_us = start_us;
	else if (is->start_us > SHORT_START_US)
		is->start_us = is->start_us * 7 / 8;
}

void estimates_note_start(struct habits *h, const struct program *p, uint64_t start_us)
{
	note_start(h, p->script ? p->begin : p->all, start_us);
}

uint64_t estimates_start(const struct habits *h, const struct program *p)
{
	uint64_t of = p->script ? p->begin : p->all;
	const struct habit *is = &h->table[of % HABITS_MAX];

	return of && is->of == of ? is->start_us : 0;
}

void estimates_note_loads(struct habits *h, const struct program *p)
{
	struct habit *all = &h->table[p->all % HABITS_MAX], *begin = &h->table[p->begin % HABITS_MAX];

	all->loads |= p->all && all->of == p->all;
	begin->loads |= p->all && begin->of == p->begin;
}

bool estimates_loads(const struct habits *h, const struct program *p)
{
	const struct habit *is = find_habit(h, p);

	return is && is->loads;
}

static uint64_t siblings_of(pid_t family, const char *comm)
{
	return hash_bytes(hash_bytes(0xcbf29ce484222325ULL, (const char *)&family, sizeof(family)), comm, strlen(comm));
}

static uint64_t like_of(pid_t family, const struct program *p)
{
	return hash_bytes(p->begin, (const char *)&family, sizeof(family));
}

/* Takes the place of others, if need be. */
static struct habit_siblings *make_group(struct habits *h, uint64_t of)
{
	struct habit_siblings *is = &h->siblings[of % ARRAY_SIZE(h->siblings)];

	if (is->of != of)
		*is = (struct habit_siblings){.of = of};
	return is;
}

static struct habit_siblings find_group(const struct habits *h, uint64_t of)
{
	const struct habit_siblings *is = &h->siblings[of % ARRAY_SIZE(h->siblings)];

	return is->of == of ? *is : (struct habit_siblings){0};
}

/* Those that left together count as one try. */
static void note_try(struct habits *h, uint64_t of, bool costly, uint64_t now_ns)
{
	struct habit_siblings *is = costly || find_group(h, of).of ? make_group(h, of) : NULL;

	if (is && !costly)
		is->until_ns = is->pause_ns = 0;
	if (!costly || now_ns < is->until_ns)
		return;
	is->pause_ns = is->pause_ns ? MIN(2 * is->pause_ns, PAUSE_MOST_NS) : PAUSE_FIRST_NS;
	is->until_ns = now_ns + is->pause_ns;
}

void estimates_note_sibling(struct habits *h, pid_t family, const char *comm, bool costly, uint64_t now_ns)
{
	note_try(h, siblings_of(family, comm), costly, now_ns);
}

bool estimates_siblings_lose(const struct habits *h, pid_t family, const char *comm, uint64_t now_ns)
{
	return now_ns < find_group(h, siblings_of(family, comm)).until_ns;
}

void estimates_note_sibling_end(struct habits *h, pid_t family, const char *comm, uint64_t cpu_us)
{
	struct habit_siblings *is = make_group(h, siblings_of(family, comm));

	is->cpu_us = is->cpu_us ? (3 * is->cpu_us + cpu_us) / 4 + 1 : cpu_us + 1;
}

uint64_t estimates_siblings_took(const struct habits *h, pid_t family, const char *comm)
{
	return find_group(h, siblings_of(family, comm)).cpu_us;
}

void estimates_note_like(struct habits *h, pid_t family, const struct program *p, bool costly, uint64_t now_ns)
{
	if (p->all)
		note_try(h, like_of(family, p), costly, now_ns);
}

/* Those that left together count as one try. */
void estimates_note_like_start(struct habits *h, pid_t family, const struct program *p, uint64_t start_us,
			       uint64_t now_ns)
{
	struct habit_siblings *is = p->all ? make_group(h, like_of(family, p)) : NULL;

	if (!is)
		return;
	if (is->start_us && start_us > is->start_us + SHORT_START_US)
		note_try(h, is->of, true, now_ns);
	is->start_us = MAX(is->start_us, start_us);
}

uint64_t estimates_like_start(const struct habits *h, pid_t family, const struct program *p)
{
	return p->all ? find_group(h, like_of(family, p)).start_us : 0;
}

bool estimates_like_loses(const struct habits *h, pid_t family, const struct program *p, uint64_t now_ns)
{
	return p->all && now_ns < find_group(h, like_of(family, p)).until_ns;
}
