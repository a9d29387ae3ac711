/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * How much CPU time programs took the last times that they ran, and how many calls those forwarded that were away.
 * Promise: no memory but the table's own; who comes too often into one place of it takes that of others, and nothing
 * else happens. Must not: be asked for more than a guess.
 *
 * A program is known by its user and by the words of its command line: by all of them, and, for what was never begun
 * with just these, by the first two, which for an interpreter are itself and its script.
 *
 * Long runs count more in a program's average. A sibling loses if its calls take longer than its computing, for a
 * second or for its whole stay. A second in which one gains ends the others' pause.
 */
#ifndef GODWIT_NODE_ESTIMATES_H
#define GODWIT_NODE_ESTIMATES_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#define HABITS_MAX 2048 /* a power of 2 */

struct habit {
	uint64_t of; /* one of a program's two numbers; 0: free */
	uint64_t cpu_us;
	uint64_t trips; /* for a second of CPU time */
	uint64_t trips_us; /* CPU time of the runs that were away; 0: none was */
	uint64_t trips_until_ns; /* then they are forgotten; 0: never */
	uint64_t start_us; /* CPU time for which it makes many calls at its start; 0: not known */
	bool loads; /* a run has gone through many modules at first */
};

/* Tasks of one family that have the same name, or the same first two words. */
struct habit_siblings {
	uint64_t of; /* 0: free */
	uint64_t until_ns, pause_ns; /* so long they stay at home */
	uint64_t cpu_us; /* that they took; 0: none has ended */
	uint64_t start_us; /* CPU time that they spend at home first, as one has come back in its start; 0: none has */
};

struct habits {
	struct habit table[HABITS_MAX];
	struct habit_siblings siblings[HABITS_MAX / 8];
};

struct program {
	uint64_t all, begin; /* of its command line; all 0: not known */
	bool script; /* its second word is no option */
};

/* line: n bytes, the words with a NUL behind each, as /proc/PID/cmdline has them. */
struct program program_of(uid_t uid, const char *line, size_t n);
/* What the process executes now. False: it has ended, or has no command line. */
bool program_read(pid_t pid, uid_t uid, struct program *ret);

/* trips: for a second of CPU time, while it was away; NULL: it was not. */
void estimates_note(struct habits *h, const struct program *p, uint64_t cpu_us, const uint64_t *trips);
void estimates_limit_trips(struct habits *h, const struct program *p, uint64_t until_ns); /* after estimates_note() */
uint64_t estimates_expect(const struct habits *h, const struct program *p); /* CPU time, us; 0: not known */
/* Of just these words: all that is begun by `python3 -c` has little in common. False: not known of a run that has
 * used so much CPU time. */
bool estimates_trips(const struct habits *h, const struct program *p, uint64_t age_us, uint64_t *ret);
/* After estimates_note(). start_us 0: it was past its start when it left, so the next run may leave a little earlier.
 */
void estimates_note_start(struct habits *h, const struct program *p, uint64_t start_us);
/* Of a script whatever its arguments are, and else of just these words. */
uint64_t estimates_start(const struct habits *h, const struct program *p);
void estimates_note_loads(struct habits *h, const struct program *p); /* after estimates_note() */
bool estimates_loads(const struct habits *h, const struct program *p);

/* Tasks whose arguments differ have no earlier runs, but siblings. costly: of a second that one has spent on a host. */
void estimates_note_sibling(struct habits *h, pid_t family, const char *comm, bool costly, uint64_t now_ns);
bool estimates_siblings_lose(const struct habits *h, pid_t family, const char *comm, uint64_t now_ns);
void estimates_note_sibling_end(struct habits *h, pid_t family, const char *comm, uint64_t cpu_us);
uint64_t estimates_siblings_took(const struct habits *h, pid_t family,
				 const char *comm); /* CPU time, us; 0: not known */
/* The same for processes that are past their start. The parts of a job often have one name, but not the same words. */
void estimates_note_like(struct habits *h, pid_t family, const struct program *p, bool costly, uint64_t now_ns);
/* One has come home in its start, which lasts until start_us at least. If that happens again, they lose by leaving. */
void estimates_note_like_start(struct habits *h, pid_t family, const struct program *p, uint64_t start_us,
			       uint64_t now_ns);
uint64_t estimates_like_start(const struct habits *h, pid_t family, const struct program *p);
bool estimates_like_loses(const struct habits *h, pid_t family, const struct program *p, uint64_t now_ns);

#endif
