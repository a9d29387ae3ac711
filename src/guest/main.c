/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * godwit-agent: takes one order from godwitd, and looks after one guest until it leaves or ends.
 * Promise: ends, and the guest with it, when the link is lost or no process comes. Must not: be started by hand.
 */
#include "guest/cache/epoch.h"
#include "guest/signal/actions.h"
#include "guest/cache/cache.h"
#include "guest/loan/loans.h"
#include "guest/memory/exclusive_shm.h"
#include "guest/time/clock.h"
#include "guest/time/cputime.h"
#include "guest/task/family.h"
#include "guest/memory/file_pages.h"
#include "guest/time/futex_timeout.h"
#include "guest/core/heartbeat.h"
#include "guest/core/link.h"
#include "guest/move/look_ahead.h"
#include "guest/memory/mappings.h"
#include "guest/task/nice.h"
#include "orders.h"
#include "guest/move/postcopy.h"
#include "guest/move/spill.h"
#include "guest/memory/shared_objects.h"
#include "guest/core/stats.h"
#include "step.h"
#include "guest/task/stops.h"
#include "guest/memory/dedup.h"

#include <errno.h>
#include <getopt.h>
#include <setjmp.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/resource.h>

#include "base/clock.h"
#include "base/env.h"
#include "base/log.h"
#include "base/prompt.h"
#include "base/oom.h"
#include "base/zygote.h"
#include "privilege/own_filter.h"

static pid_t launcher;

/* The launcher ends only agents whose guest nobody wants. An administrator would rather not lose one. */
static void on_signal(void *arg, int signo)
{
	struct agent *a = arg;

	if (signo == SIGCHLD)
		agent_on_stop(a);
	else if ((a->state < AGENT_RUNNING && !a->family->born) ||
		 (signo == SIGTERM && loop_signal_sender(a->loop) == launcher))
		agent_end(a, 0, "told to end");
	else
		orders_signalled(a, signo);
}

static void on_order_deadline(void *arg)
{
	struct agent *a = arg;

	if (a->state < AGENT_RECEIVING)
		agent_end(a, 1, "the process did not come in %llu s", LINK_FIRST_NS / NSEC_PER_SEC);
}

int agent_begin(struct agent *a)
{
	sigset_t set;
	int r;

	(void)sigemptyset(&set);
	(void)sigaddset(&set, SIGCHLD);
	for (int sig = 1; sig < SIGRTMIN; sig++) {
		if ((uint64_t)ORDERS_SIGNALS >> (sig - 1) & 1)
			(void)sigaddset(&set, sig);
	}
	loop_after_each(a->loop, agent_step, a);
	r = loop_add_signals(a->loop, &set, on_signal, a);
	if (r == 0 && !loop_add_timer(a->loop, clock_mono_ns() + LINK_FIRST_NS, on_order_deadline, a))
		r = -ENOMEM;
	return r;
}

static bool make_parts(struct agent *a)
{
	a->postcopy = calloc(1, sizeof(*a->postcopy));
	if (!a->postcopy)
		return false;
	a->postcopy->uffd = -1;
	return (a->actions = actions_new(NULL)) && (a->alone = exclusive_shm_new()) &&
	       (a->clock = calloc(1, sizeof(*a->clock))) && (a->cpu_time = agent_cpu_new()) &&
	       (a->family = calloc(1, sizeof(*a->family))) && (a->file_pages = file_pages_new()) &&
	       (a->cache = cache_new()) && (a->epoch = calloc(1, sizeof(*a->epoch))) && (a->loans = loans_new()) &&
	       (a->heartbeat = heartbeat_new()) && (a->link_end = agent_link_new()) &&
	       (a->look_ahead = look_ahead_new()) && (a->mappings = mappings_new()) && (a->nice = nice_new()) &&
	       (a->orders = orders_new()) && (a->objects = shared_objects_new()) && (a->served = stats_new()) &&
	       (a->spill = spill_new()) && (a->twins = dedup_new()) && (a->waits = calloc(1, sizeof(*a->waits)));
}

static jmp_buf outermost;

void agent_unwind(void)
{
	longjmp(outermost, 1);
}

static int run_agent(struct agent *a)
{
	(void)setjmp(outermost);
	return loop_run(a->loop) < 0;
}

/* An agent holds a guest's memory, and the guest is its fork: neither is to have the launcher's protection. */
static int end_protection(void)
{
	const char *score = getenv(OOM_VARIABLE);

	return score ? oom_set(atoi(score)) : 0;
}

static void warm(void)
{
	link_warm();
	own_filter_warm(OWN_AGENT);
	own_filter_warm(OWN_INIT);
}

int main(int argc, char **argv)
{
	static const struct option options[] = {
	    {"run", required_argument, NULL, 'r'}, {"mig", required_argument, NULL, 'm'}, {0}};
	static struct agent a = {
	    .memfd = -1, .uffd = -1, .notify = -1, .pagemap = -1, .maps_fd = -1, .last_pid = -1, .run_dir = RUN_DIR};
	int opt;

	zygote_begin(&argc, &argv, warm);
	launcher = getppid();
	log_open("godwit-agent", LOG_INFO_);
	while ((opt = getopt_long(argc, argv, "", options, NULL)) != -1) {
		if (opt == 'r') {
			a.run_dir = optarg;
		} else if (opt == 'm') {
			a.mig = strtoull(optarg, NULL, 10);
		} else {
			(void)fprintf(stderr, "usage: godwit-agent --run DIR --mig N (started by godwit-launcher)\n");
			return 2;
		}
	}
	if (end_protection() < 0) {
		log_error("the agent cannot give up its protection from the OOM killer");
		return 1;
	}
	(void)prctl(PR_SET_DUMPABLE, 0);
	buf_init(&a.segments, 0);
	buf_init(&a.later, 0);
	(void)signal(SIGPIPE, SIG_IGN);
	/* A LimitFSIZE= of our own unit is not meant for the guest's memory. A hard one then gives an error. */
	(void)signal(SIGXFSZ, SIG_IGN);
	(void)setrlimit(RLIMIT_FSIZE, &(struct rlimit){RLIM_INFINITY, RLIM_INFINITY});
	if (!make_parts(&a) || loop_new(&a.loop) < 0 || agent_begin(&a) < 0) {
		log_error("the agent cannot start");
		return 1;
	}
	prompt_raise(0, NULL); /* whoever waits for an answer should not wait for the guests' time slices as well */
	orders_connect(&a);
	return run_agent(&a);
}
