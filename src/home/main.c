/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * godwit-shepherd: started by the launcher for one process; ends when the process is home again or has ended.
 * Promise: it has the process's user, and the capabilities and the filter of src/privilege, before it reads the
 * first byte of a peer. Must not: be started by hand.
 */
#include "home/memory/exclusive_shm.h"
#include "home/cache/cache.h"
#include "home/checkpoint/checkpoint.h"
#include "home/checkpoint/rollback.h"
#include "home/core/undo.h"
#include "home/move/spill.h"
#include "home/spill/keeper.h"
#include "wire/direct.h"
#include "home/loan/loans.h"
#include "home/time/coarse_clock.h"
#include "home/memory/leases.h"
#include "home/core/mailbox.h"
#include "home/memory/mappings.h"
#include "orders.h"
#include "home/task/remote_memory.h"
#include "home/task/procfs.h"
#include "step.h"
#include "home/core/end.h"
#include "home/task/fork.h"
#include "home/core/heartbeat.h"
#include "home/signal/ignored_signals.h"
#include "home/move/pause.h"
#include "home/move/postcopy.h"
#include "home/move/precopy.h"
#include "home/move/retry.h"
#include "home/memory/shared_objects.h"
#include "home/core/stats.h"
#include "home/loan/signals.h"
#include "home/signal/signals.h"
#include "home/memory/dedup.h"
#include "home/task/maxrss.h"
#include "home/move/next_host.h"
#include "home/core/idmap.h"
#include "home/move/per_cpu.h"
#include "home/memory/unmapped.h"

#include <errno.h>
#include <getopt.h>
#include <grp.h>
#include <setjmp.h>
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
#include "wire/reasons.h"

#define ORDER_NS (30 * NSEC_PER_SEC)

/* So that we can lease files that only a group may read. Fails in a container that maps not all of them. */
static int join_groups_of(pid_t pid)
{
	_cleanup_free_ gid_t *groups = NULL;
	ssize_t n = proc_read_groups(pid, &groups);
	int r = n < 0 ? (int)n : setgroups((size_t)n, groups) < 0 ? -errno : 0;

	if (r == 0)
		return 0;
	log_info("process %d: its shepherd cannot join its groups, so each question about a name is a trip: %s", pid,
		 strerror(-r));
	return setgroups(0, NULL);
}

/* The process's own user, and the right to trace it whatever its state (set-uid programs, dumpable off). */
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

/* Only a process that waits for this one needs it at home whatever that takes. */
static void call_home(struct shepherd *s)
{
	if (remote_memory_is_waiting(loop_signal_sender(s->loop)))
		shepherd_want_home_now(s, REASON_LEAVING);
	else
		room_called(s);
}

static void on_signal(void *arg, int signo)
{
	struct shepherd *s = arg;

	if (signo == SIGCHLD)
		s->news = true;
	else if (signo == MAILBOX_SIGNAL)
		s->mail = true;
	else if (signo == SIGIO) {
		unmapped_ask_for_lease(s);
		loans_broken(s);
	} else if (s->host[0])
		call_home(s);
	else if (pause_keeps_shepherd(s))
		shepherd_end(s, HELPER_END_HOME, REASON_LEAVING, "the pause of process %d is ended by SIGTERM", s->pid);
	else
		_exit(0);
}

/* We have the process's user and its files open, so `fuser -k -HUP LOG` and `pkill -u` reach us as well as it. */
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

static void after_event(void *arg)
{
	if (!pause_step(arg))
		shepherd_step(arg);
}

int shepherd_begin(struct shepherd *s)
{
	int r = procfs_watch(s);
	sigset_t set;

	(void)sigemptyset(&set);
	(void)sigaddset(&set, SIGCHLD);
	(void)sigaddset(&set, SIGTERM);
	(void)sigaddset(&set, SIGIO);
	(void)sigaddset(&set, MAILBOX_SIGNAL);
	checkpoints_begin(s);
	spill_forget(s);
	loop_after_each(s->loop, after_event, s);
	return r < 0 ? r : loop_add_signals(s->loop, &set, on_signal, s);
}

static bool make_parts(struct shepherd *s)
{
	return (s->alone = exclusive_shm_new()) && (s->birth = calloc(1, sizeof(*s->birth))) &&
	       (s->coarse = coarse_clock_new()) && (s->cache = cache_new()) && (s->ending = end_new()) &&
	       (s->loans = loans_new()) && (s->heartbeat = heartbeat_new()) && (s->ignored = ignored_new()) &&
	       (s->leases = leases_new()) && (s->mailbox = mailbox_new()) && (s->mappings = mappings_new()) &&
	       (s->maxrss = maxrss_new()) && (s->next_host = next_host_new()) && (s->orders = orders_new()) &&
	       (s->postcopy = calloc(1, sizeof(*s->postcopy))) && (s->precopy = calloc(1, sizeof(*s->precopy))) &&
	       (s->procfs = procfs_new()) && (s->retry = calloc(1, sizeof(*s->retry))) &&
	       (s->objects = shared_objects_new()) && (s->served = stats_new()) && (s->signals = signals_new()) &&
	       (s->twins = dedup_new(s->run_dir)) && (s->per_cpu = per_cpu_new()) && (s->unmapped = unmapped_new()) &&
	       (s->owners = idmap_new()) && (s->undo = undo_new()) &&
	       (s->checkpoints = checkpoints_new(s->undo, shepherd_say)) && (s->spill = calloc(1, sizeof(*s->spill))) &&
	       (s->wish = calloc(1, sizeof(*s->wish))) && (s->pause = pause_new());
}

static jmp_buf outermost;

void shepherd_unwind(void)
{
	longjmp(outermost, 1);
}

/* A move that was under way has failed by that. */
static void report_rollback(struct shepherd *s)
{
	struct err e = {0};

	(void)err_reason(&e, REASON_WENT_BACK, -ECONNRESET,
			 "its host was lost, and process %d has gone back to its checkpoint", s->pid);
	shepherd_say_moved(s, &e, 0);
	shepherd_say_status(s);
	room_evicted(s, REASON_WENT_BACK);
}

static int run_shepherd(struct shepherd *s)
{
	(void)setjmp(outermost);
	if (s->state == SHEPHERD_ENDS && rollback_try(s))
		report_rollback(s);
	if (s->state == SHEPHERD_ENDS)
		end_run(s);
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
	    {"run", required_argument, NULL, 'r'}, {"pid", required_argument, NULL, 'p'}, {0}};
	static struct shepherd s = {.run_dir = RUN_DIR, .directory = DIRECT_TEMPORARY_DIR};
	struct proc_stat st;
	struct err e = {0};
	int opt, r;

	if (argc == 2 && !strcmp(argv[1], KEEPER_ARGUMENT))
		keeper_main();
	zygote_begin(&argc, &argv, warm);
	log_open("godwit-shepherd", LOG_INFO_);
	while ((opt = getopt_long(argc, argv, "", options, NULL)) != -1) {
		if (opt == 'r') {
			s.run_dir = optarg;
		} else if (opt == 'p') {
			s.pid = (pid_t)strtol(optarg, NULL, 10);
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
	/* We write the process's files, so a LimitFSIZE= of our own unit must not count. */
	(void)setrlimit(RLIMIT_FSIZE, &(struct rlimit){RLIM_INFINITY, RLIM_INFINITY});
	if (!make_parts(&s) || loop_new(&s.loop) < 0 || shepherd_begin(&s) < 0 ||
	    !loop_add_timer(s.loop, clock_mono_ns() + ORDER_NS, on_order_deadline, &s)) {
		log_error("the shepherd cannot start");
		return 1;
	}
	prompt_keep_session();
	prompt_raise(0, NULL);
	/* helper.sock and gate.sock are closed to users: connect before the privilege goes. */
	shepherd_connect_helper(&s);
	lease_gate_connect(s.run_dir);
	exclusive_shm_look(&s);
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
