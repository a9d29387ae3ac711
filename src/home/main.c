/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * godwit-shepherd: the launcher starts it for one process, and it exits when that process is home again or has ended.
 * Promise: it has the process's user, and the capabilities and the filter of src/privilege, before it reads the first
 * byte from a peer. Must not: be started by hand.
 */
#include "child_start.h"
#include "events.h"
#include "home/cache/cache.h"
#include "home/call/procfs.h"
#include "home/checkpoint/checkpoint.h"
#include "home/checkpoint/undo/undo.h"
#include "home/core/daemon.h"
#include "home/core/fate.h"
#include "home/core/home_request.h"
#include "home/core/idmap.h"
#include "home/core/mailbox.h"
#include "home/core/transfer.h"
#include "home/host/next_host.h"
#include "home/host/ping.h"
#include "home/loan/loans.h"
#include "home/memory/dedup.h"
#include "home/memory/leases.h"
#include "home/memory/mappings.h"
#include "home/memory/per_cpu.h"
#include "home/memory/shared_objects.h"
#include "home/memory/unmapped.h"
#include "home/move/exit.h"
#include "home/move/pause.h"
#include "home/shm/exclusive_shm.h"
#include "home/signal/ignored_signals.h"
#include "home/signal/lent_mask.h"
#include "home/signal/signals.h"
#include "home/spill/keeper.h"
#include "home/spill/spill.h"
#include "home/task/fork.h"
#include "home/task/maxrss.h"
#include "home/time/coarse_clock.h"
#include "home/transport/heartbeat.h"
#include "home/transport/stats.h"
#include "orders.h"

#include <errno.h>
#include <getopt.h>
#include <grp.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/env.h"
#include "base/file.h"
#include "base/leases.h"
#include "base/log.h"
#include "base/prompt.h"
#include "base/zygote.h"
#include "image/force.h"
#include "link/link.h"
#include "privilege/own_filter.h"
#include "privilege/rights.h"
#include "wire/direct.h"
#include "wire/reasons.h"

#define ORDER_NS (30 * NSEC_PER_SEC)

/* The groups let the shepherd lease files that only a group may read. This fails in a container that does not map them
 * all. */
static int join_groups_of(pid_t pid)
{
	_cleanup_free_ gid_t *groups = nullptr;
	ssize_t n = proc_read_groups(pid, &groups);
	int r = (int)n;

	if (n >= 0 && setgroups((size_t)n, groups) == 0)
		return 0;
	if (n >= 0)
		r = -errno;
	log_info("process %d: its shepherd cannot join its groups, so each question about a name is a trip: %s", pid,
		 strerror(-r));
	return setgroups(0, nullptr);
}

/* Takes the process's user, and keeps the right to trace it in any state (set-uid programs, dumpable off). */
static int become_user_of(pid_t pid)
{
	uid_t uids[4];
	gid_t gids[4];
	int r = proc_read_uids(pid, uids, gids);

	if (r < 0 || geteuid() != 0)
		return r;
	if (prctl(PR_SET_KEEPCAPS, 1) < 0 || join_groups_of(pid) < 0 || setresgid(gids[0], gids[0], gids[0]) < 0 ||
	    setresuid(uids[0], uids[0], uids[0]) < 0)
		return -errno;
	return rights_keep(OWN_SHEPHERD);
}

/* The shepherd has the process's user and its files open, so `fuser -k -HUP LOG` and `pkill -u` reach it, too. */
static void ignore_signals(void)
{
	static const int all[] = {SIGHUP, SIGINT, SIGQUIT, SIGUSR1, SIGUSR2, SIGPIPE, SIGXFSZ};

	for (size_t i = 0; i < ARRAY_SIZE(all); i++)
		(void)signal(all[i], SIG_IGN);
}

static void on_order_deadline(void *arg)
{
	struct shepherd *s = arg;

	if (!s->host[0] && !pause_keeps_shepherd(s))
		shepherd_end(s, HELPER_END_HOME, REASON_TIMEOUT, "no order came for process %d", s->pid);
}

/* Returns `part`, and records in *failed if its allocation has failed. */
static void *need(void *part, bool *failed)
{
	*failed |= !part;
	return part;
}

static bool make_parts(struct shepherd *s)
{
	bool failed = false;

	s->cache = need(cache_new(), &failed);
	s->coarse = need(coarse_clock_new(), &failed);
	s->dedup = need(dedup_new(s->run_dir), &failed);
	s->ending = need(end_new(), &failed);
	s->forked = need(calloc(1, sizeof(*s->forked)), &failed);
	s->heartbeat = need(heartbeat_new(ping_on_timer), &failed);
	s->idmap = need(idmap_new(), &failed);
	s->ignored = need(ignored_new(), &failed);
	s->leases = need(leases_new(), &failed);
	s->loans = need(loans_new(), &failed);
	s->mailbox = need(mailbox_new(), &failed);
	s->mappings = need(mappings_new(), &failed);
	s->maxrss = need(maxrss_new(), &failed);
	s->next_host = need(next_host_new(), &failed);
	s->objects = need(shared_objects_new(), &failed);
	s->orders = need(orders_new(), &failed);
	s->pause = need(pause_new(), &failed);
	s->per_cpu = need(per_cpu_new(), &failed);
	s->postcopy = need(calloc(1, sizeof(*s->postcopy)), &failed);
	s->precopy = need(calloc(1, sizeof(*s->precopy)), &failed);
	s->procfs = need(procfs_new(), &failed);
	s->request = need(calloc(1, sizeof(*s->request)), &failed);
	s->retry = need(calloc(1, sizeof(*s->retry)), &failed);
	s->served = need(stats_new(), &failed);
	s->shm = need(exclusive_shm_new(), &failed);
	s->signal_loan = need(signal_loan_new(), &failed);
	s->signals = need(signals_new(loans_before_event), &failed);
	s->spill = need(calloc(1, sizeof(*s->spill)), &failed);
	s->undo = need(undo_new(), &failed);
	s->unmapped = need(unmapped_new(), &failed);
	if (!failed)
		s->checkpoints = need(checkpoints_new(s->undo), &failed);
	return !failed;
}

static int run_shepherd(struct shepherd *s)
{
	if (setjmp(s->forked->entry))
		child_start_shepherd(s);
	return loop_run(s->loop) < 0;
}

static void warm(void)
{
	link_warm();
	own_filter_warm(OWN_SHEPHERD);
}

int main(int argc, char **argv)
{
	static const struct option options[] = {
	    {"run", required_argument, nullptr, 'r'}, {"pid", required_argument, nullptr, 'p'}, {0}};
	static struct shepherd s = {.run_dir = RUN_DIR, .directory = DIRECT_TEMPORARY_DIR};
	struct proc_stat st;
	struct err e = {0};
	int opt, r;

	if (argc == 2 && !strcmp(argv[1], KEEPER_ARGUMENT))
		keeper_main();
	zygote_begin(&argc, &argv, warm);
	log_open("godwit-shepherd", LOG_INFO_);
	while ((opt = getopt_long(argc, argv, "", options, nullptr)) != -1) {
		if (opt == 'r') {
			s.run_dir = optarg;
		} else if (opt == 'p') {
			s.pid = (pid_t)strtol(optarg, nullptr, 10);
		} else {
			(void)fprintf(stderr,
				      "usage: godwit-shepherd --run DIR --pid N (started by godwit-launcher)\n");
			return 2;
		}
	}
	r = s.pid > 1 ? proc_read_stat(s.pid, &st) : -ESRCH;
	if (r < 0) {
		log_error("process %d: %s", s.pid, strerror(-r));
		return 1;
	}
	s.start_time = st.start_time;
	maps_init(&s.maps);
	ignore_signals();
	/* The shepherd writes the process's files, so a LimitFSIZE= of its own unit must not apply. */
	(void)setrlimit(RLIMIT_FSIZE, &(struct rlimit){RLIM_INFINITY, RLIM_INFINITY});
	if (!make_parts(&s) || loop_new(&s.loop) < 0 || shepherd_watch_events(&s) < 0 ||
	    !loop_add_timer(s.loop, clock_mono_ns() + ORDER_NS, on_order_deadline, &s)) {
		log_error("the shepherd cannot start");
		return 1;
	}
	prompt_keep_session();
	prompt_raise(0, nullptr);
	/* helper.sock and gate.sock are closed to users, so the shepherd connects before it drops its privileges. */
	shepherd_connect_helper(&s);
	lease_gate_connect(s.run_dir);
	exclusive_shm_scan(&s);
	exclusive_shm_watch(&s);
	force_probe();
	r = become_user_of(s.pid);
	if (r < 0)
		shepherd_end(&s, HELPER_END_HOME, REASON_INTERNAL, "the shepherd cannot become the process's user: %s",
			     strerror(-r));
	(void)prctl(PR_SET_DUMPABLE, 0);
	if (own_filter_enter(OWN_SHEPHERD, &e) < 0)
		shepherd_end(&s, HELPER_END_HOME, REASON_INTERNAL, "%s", e.text);
	return run_shepherd(&s);
}
