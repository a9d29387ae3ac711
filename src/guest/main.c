/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * godwit-agent takes one order from godwitd, and serves one guest until that leaves or ends.
 * Promise: the agent ends, and the guest with it, when the link is lost or no process arrives.
 * Must not: be started by hand.
 */
#include "child.h"
#include "dispatch.h"
#include "heartbeat.h"
#include "messages.h"
#include "orders.h"
#include "step.h"
#include "guest/cache/cache.h"
#include "guest/core/cpu_share.h"
#include "guest/core/daemon.h"
#include "guest/core/epoch.h"
#include "guest/core/family.h"
#include "guest/core/link.h"
#include "guest/core/sigactions.h"
#include "guest/core/stats.h"
#include "guest/loan/loans.h"
#include "guest/memory/dedup.h"
#include "guest/memory/exclusive_shm.h"
#include "guest/memory/file_pages.h"
#include "guest/memory/mappings.h"
#include "guest/memory/paging.h"
#include "guest/memory/postcopy.h"
#include "guest/mmap/shared_objects.h"
#include "guest/move/look_ahead.h"
#include "guest/spill/spill.h"
#include "guest/task/cputime.h"
#include "guest/task/fork.h"
#include "guest/task/nice.h"
#include "guest/task/stops.h"
#include "guest/time/clock.h"
#include "guest/time/futex_timeout.h"

#include <errno.h>
#include <getopt.h>
#include <setjmp.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>

#include "base/clock.h"
#include "base/env.h"
#include "base/fault.h"
#include "base/log.h"
#include "base/prompt.h"
#include "base/oom.h"
#include "base/zygote.h"
#include "privilege/own_filter.h"

static pid_t launcher;

/* The launcher only terminates an agent whose guest is no longer wanted. Any other sender, such as an administrator,
 * would rather not lose the guest, so a guest that has run is sent home. */
static void on_signal(void *arg, int signo)
{
	struct agent *a = arg;
	bool has_run = a->state >= AGENT_RUNNING || a->family->born;

	if (signo == SIGCHLD)
		agent_on_stop(a);
	else if (!has_run || (signo == SIGTERM && loop_signal_sender(a->loop) == launcher))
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

/* Adds the steps, the signals and the deadline for the order to a new event loop. */
static int set_up_loop(struct agent *a)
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

static int flush_lent_writes(struct agent *a)
{
	return loans_event(a, LOANS_SPEAK);
}

static const struct paging_listener loans_on_paging = {.before_request = flush_lent_writes,
						       .all_arrived = loans_memory_arrived};

static bool make_core(struct agent *a)
{
	a->guest.actions = actions_new(nullptr);
	a->cpu_share = calloc(1, sizeof(*a->cpu_share));
	a->daemon = daemon_new();
	a->epoch = calloc(1, sizeof(*a->epoch));
	a->family = calloc(1, sizeof(*a->family));
	a->link_end = agent_link_new(&messages_reader);
	a->served = stats_new();
	return a->guest.actions && a->cpu_share && a->daemon && a->epoch && a->family && a->link_end && a->served;
}

static bool make_memory(struct agent *a)
{
	a->paging_listener = &loans_on_paging;
	a->alone = exclusive_shm_new();
	a->file_pages = file_pages_new();
	a->mappings = mappings_new();
	a->postcopy = postcopy_new();
	a->twins = dedup_new();
	return a->alone && a->file_pages && a->mappings && a->postcopy && a->twins;
}

static bool make_call_parts(struct agent *a)
{
	a->clock = calloc(1, sizeof(*a->clock));
	a->waits = calloc(1, sizeof(*a->waits));
	a->cache = cache_new();
	a->loans = loans_new();
	a->objects = shared_objects_new();
	return a->clock && a->waits && a->cache && a->loans && a->objects;
}

static bool make_process_parts(struct agent *a)
{
	a->spill = spill_new();
	a->cpu_time = agent_cpu_new();
	a->handover = calloc(1, sizeof(*a->handover));
	a->nice = nice_new();
	a->look_ahead = look_ahead_new();
	a->heartbeat = heartbeat_new();
	a->orders = orders_new();
	return a->spill && a->cpu_time && a->handover && a->nice && a->look_ahead && a->heartbeat && a->orders;
}

static bool make_parts(struct agent *a)
{
	return make_core(a) && make_memory(a) && make_call_parts(a) && make_process_parts(a);
}

/* This process has just been forked from an agent, to serve a child of that agent's guest. */
static void start_for_child(struct agent *a)
{
	int r = child_adopt(a);

	if (r == 0)
		r = set_up_loop(a);
	if (r == 0)
		r = dispatch_listen_to_family(a);
	if (r == 0)
		r = dispatch_listen(a);
	if (r == 0)
		r = fault_point(FAULT_GUEST_GREET);
	if (r == 0)
		r = orders_greet(a, a->handover->daemon);
	if (r < 0)
		agent_end(a, 1, "process %d has no agent: %s", a->guest.home_pid, strerror(-r));
}

static int run_agent(struct agent *a)
{
	if (setjmp(a->handover->start))
		start_for_child(a);
	return loop_run(a->loop) < 0;
}

/* An agent holds a guest's memory, and the guest is its fork. So neither may inherit the launcher's OOM protection. */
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
	    {"run", required_argument, nullptr, 'r'}, {"mig", required_argument, nullptr, 'm'}, {0}};
	static struct agent a = {.guest = {.a = &a, .maps = &a.b.target, .uffd = -1, .pagemap = -1, .maps_fd = -1},
				 .memfd = -1,
				 .notify = -1,
				 .last_pid = -1,
				 .run_dir = RUN_DIR};
	int opt;

	zygote_begin(&argc, &argv, warm);
	launcher = getppid();
	log_open("godwit-agent", LOG_INFO_);
	while ((opt = getopt_long(argc, argv, "", options, nullptr)) != -1) {
		if (opt == 'r') {
			a.run_dir = optarg;
		} else if (opt == 'm') {
			a.mig = strtoull(optarg, nullptr, 10);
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
	buf_init(&a.guest.segments, 0);
	buf_init(&a.later, 0);
	(void)signal(SIGPIPE, SIG_IGN);
	/* The unit's LimitFSIZE= is not meant for the guest's memory. A hard limit gives an error, not a signal. */
	(void)signal(SIGXFSZ, SIG_IGN);
	(void)setrlimit(RLIMIT_FSIZE, &(struct rlimit){RLIM_INFINITY, RLIM_INFINITY});
	if (!make_parts(&a) || loop_new(&a.loop) < 0 || set_up_loop(&a) < 0) {
		log_error("the agent cannot start");
		return 1;
	}
	/* A thread that waits for an answer should not have to wait for the time slices of other guests as well. */
	prompt_raise(0, nullptr);
	orders_connect(&a);
	return run_agent(&a);
}
