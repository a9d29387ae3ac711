/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See leader.h. One follower watches the leader's calls; the others wait for its place. No thread ever ends, as
 * /proc/self/fd is empty without the first one. */
#include "leader.h"

#include <pthread.h>
#include <sched.h>
#include <stdint.h>
#include <time.h>

#define STACK_BYTES (1U << 20)

enum watcher { WATCHER_NONE, WATCHER_LOOKS, WATCHER_SLEEPS };

static struct {
	pthread_mutex_t lock;
	pthread_cond_t called, vacant;
	void (*round)(void *arg);
	void *arg;
	enum watcher watcher;
	unsigned threads, followers;
	uint64_t calls; /* that have begun */
	uint64_t due_ns; /* the lead passes on then; 0: the leader is in no call */
	uint64_t term; /* counts how often it has passed on */
} all = {.lock = PTHREAD_MUTEX_INITIALIZER, .called = PTHREAD_COND_INITIALIZER, .vacant = PTHREAD_COND_INITIALIZER};

static thread_local bool leads;

static void wait_until(uint64_t ns)
{
	const struct timespec t = {(time_t)(ns / NSEC_PER_SEC), (long)(ns % NSEC_PER_SEC)};

	(void)pthread_cond_clockwait(&all.called, &all.lock, CLOCK_MONOTONIC, &t);
}

/* Until a call has lasted too long. While calls follow each other it looks by the clock, so that none has to wake it.
 */
static void watch(void)
{
	uint64_t seen = all.calls, now;

	for (now = clock_mono_ns(); !all.due_ns || now < all.due_ns; now = clock_mono_ns()) {
		all.watcher = all.due_ns || seen != all.calls ? WATCHER_LOOKS : WATCHER_SLEEPS;
		seen = all.calls;
		if (all.watcher == WATCHER_SLEEPS)
			(void)pthread_cond_wait(&all.called, &all.lock);
		else
			wait_until(all.due_ns ? all.due_ns : now + LEADER_HELD_NS);
	}
}

static void follow(void)
{
	(void)pthread_mutex_lock(&all.lock);
	while (all.watcher != WATCHER_NONE)
		(void)pthread_cond_wait(&all.vacant, &all.lock);
	watch();
	all.watcher = WATCHER_NONE;
	all.due_ns = 0;
	all.term++;
	all.followers--;
	leads = true;
	(void)pthread_cond_signal(&all.vacant);
	(void)pthread_mutex_unlock(&all.lock);
}

[[noreturn]] static void take_turns(void)
{
	for (;;) {
		if (!leads)
			follow();
		all.round(all.arg);
	}
}

static void *thread(void *arg)
{
	if (unshare(CLONE_FS) == 0)
		take_turns();
	(void)pthread_mutex_lock(&all.lock);
	all.followers--;
	all.threads = LEADER_THREADS_MAX; /* no other one would get a umask of its own either */
	(void)pthread_mutex_unlock(&all.lock);
	return nullptr;
}

void leader_run(void (*round)(void *arg), void *arg)
{
	all.round = round;
	all.arg = arg;
	all.threads = 1;
	leads = true;
	take_turns();
}

bool leader_has_follower(void)
{
	pthread_attr_t attr;
	pthread_t id;
	bool has;

	(void)pthread_mutex_lock(&all.lock);
	if (!all.followers && all.threads < LEADER_THREADS_MAX && pthread_attr_init(&attr) == 0) {
		(void)pthread_attr_setstacksize(&attr, STACK_BYTES);
		all.followers = pthread_create(&id, &attr, thread, nullptr) == 0;
		all.threads += all.followers;
		(void)pthread_attr_destroy(&attr);
	}
	has = all.followers;
	(void)pthread_mutex_unlock(&all.lock);
	return has;
}

bool leader_call(void (*fn)(void *arg), void *arg, bool slow)
{
	uint64_t term;

	(void)pthread_mutex_lock(&all.lock);
	term = all.term;
	all.calls++;
	all.due_ns = clock_mono_ns() + (slow ? 0 : LEADER_HELD_NS);
	if (slow || all.watcher == WATCHER_SLEEPS)
		(void)pthread_cond_signal(&all.called);
	(void)pthread_mutex_unlock(&all.lock);
	fn(arg);
	(void)pthread_mutex_lock(&all.lock);
	leads = term == all.term;
	if (leads)
		all.due_ns = 0;
	else
		all.followers++;
	(void)pthread_mutex_unlock(&all.lock);
	return leads;
}
