/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * godwitd: one node of a cluster.
 * Promise: it may be killed and started anew at any time; nothing moves or ends by that. Must not: keep a privilege
 * once its sockets, its directories and godwit-keys are there, nor see a private key or a guest's data.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <grp.h>
#include <pwd.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>
#include "node/cluster/absent.h"
#include "node/report/accounts.h"
#include "node/cluster/address.h"
#include "base/fault.h"
#include "base/file.h"
#include "base/log.h"
#include "base/oom.h"
#include "base/prompt.h"
#include "base/sock.h"
#include "node/host/admission.h"
#include "node/cluster/clients.h"
#include "node/report/overview.h"
#include "node/core/compress.h"
#include "node/core/config.h"
#include "node/host/direct.h"
#include "node/host/drain.h"
#include "node/host/evict.h"
#include "node/host/exec.h"
#include "node/host/guest_memory.h"
#include "node/move/stopped.h"
#include "node/move/homecoming.h"
#include "node/api/interface.h"
#include "node/report/day.h"
#include "node/move/job_limits.h"
#include "node/cluster/join.h"
#include "node/core/launcher.h"
#include "node/report/lifecycle.h"
#include "node/cluster/lookup.h"
#include "node/cluster/members.h"
#include "node/api/methods.h"
#include "node/report/metrics.h"
#include "node/move/moves.h"
#include "node/core/node.h"
#include "node/host/offers.h"
#include "node/cluster/peer_calls.h"
#include "node/cluster/peers.h"
#include "node/balance/orders.h"
#include "node/balance/programs.h"
#include "node/balance/start_queue.h"
#include "node/balance/policy.h"
#include "node/process/processes.h"
#include "node/cluster/questions.h"
#include "node/core/record.h"
#include "node/move/relink.h"
#include "node/move/roster.h"
#include "node/core/speed.h"
#include "node/cluster/state.h"
#include "node/report/explain.h"
#include "node/cluster/renewal.h"
#include "node/core/key_monitor.h"
#include "helper_messages.h"
#include "hooks.h"
#include "node/process/sample.h"
#include "node/report/trial.h"
#include "privilege/own_filter.h"
#include "privilege/rights.h"

#define SAMPLE_NS NSEC_PER_SEC
#define NOBODY 65534

/* ---- once a second ---------------------------------------------------------------------------------------------- */

static void measure_speed_again(struct node *n)
{
	uint32_t speed = speed_measure(SPEED_RUNS_LATER);
	struct err e = {0};

	if (speed <= n->speed)
		return;
	n->speed = speed;
	policy_reconfigure(n);
	if (state_save(n, &e) < 0)
		log_warn("%s", e.text);
}

static void on_second(void *arg)
{
	struct node *n = arg;
	uint64_t now = clock_mono_ns(), dt = now - n->sampler->last_ns;
	uint32_t cpus = n->sampler->cpus_milli;
	uint64_t memory = n->sampler->mem_total;

	n->second = loop_add_timer(n->loop, now + SAMPLE_NS, on_second, n);
	if (sampler_step(n->sampler, now) < 0)
		log_debug("/proc cannot be read");
	if (n->sampler->cpus_milli != cpus || n->sampler->mem_total != memory)
		policy_reconfigure(n);
	if (speed_is_due(now - dt - n->started_ns, now - n->started_ns))
		measure_speed_again(n);
	address_second(n);
	families_step(n);
	automatic_second(n);
	start_queue_second(n);
	orders_second(n);
	programs_second(n);
	accounts_second(n);
	lifecycle_second(n);
	day_second(n);
	explain_second(n);
	overview_second(n);
	admission_second(n);
	direct_second(n);
	drain_second(n);
	homecoming_second(n);
	job_limits_second(n);
	policy_second(n, dt);
	guest_memory_second(n);
	peers_step(n);
	absent_second(n);
	members_second(n);
	relink_second(n);
	stopped_second(n);
	leave_check(n);
}

static void on_signal(void *arg, int signo)
{
	struct node *n = arg;
	struct err e = {0};

	if (signo == SIGHUP)
		(void)!admission_reload(n, &e); /* Mistakes are in the log. */
	else if (signo == HELPER_PROOF_SIGNAL)
		roster_signalled(n, loop_signal_sender(n->loop));
	else
		loop_stop(n->loop, 0);
}

/* ---- privileges ------------------------------------------------------------------------------------------------- */

/* Finds the user to run as. Only root has that choice. */
static int find_user(struct node *n, struct passwd **ret, struct err *e)
{
	struct passwd *pw = nullptr;

	if (n->cfg.user_given)
		pw = getpwnam(n->cfg.user);
	else if (!(pw = getpwnam("godwit")))
		pw = getpwnam("nobody");
	if (!pw)
		return err_set(e, -ENOENT, "there is no user %s", n->cfg.user_given ? n->cfg.user : "nobody");
	*ret = pw;
	n->uid = pw->pw_uid;
	return 0;
}

/* Gives the state directory and the files of its former owner to the user. That owner is root if the directory is new,
 * or was given to root, as systemd does at each start with a StateDirectory=. It is the user nobody on a node that had
 * no user godwit. A file with a second link is not ours. */
static int give_state(const char *path, uid_t former, const struct passwd *pw)
{
	const struct dirent *entry;
	DIR *dir = opendir(path);
	struct stat st;
	int fd;

	while (dir && (entry = readdir(dir))) {
		if (former == 0 && fnmatch("*.key", entry->d_name, 0) == 0)
			continue;
		fd = openat(dirfd(dir), entry->d_name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
		if (fd >= 0 && fstat(fd, &st) == 0 && S_ISREG(st.st_mode) && st.st_uid == former && st.st_nlink == 1)
			(void)!fchown(fd, pw->pw_uid, pw->pw_gid);
		if (fd >= 0)
			(void)close(fd);
	}
	if (dir)
		(void)closedir(dir);
	return lchown(path, pw->pw_uid, pw->pw_gid);
}

/* Makes the daemon's directories. The state directory belongs to the daemon's user from the moment that it is made. */
static int prepare_dirs(const struct node *n, const struct passwd *pw, struct err *e)
{
	struct stat st;
	int r = file_mkdir_p(n->cfg.run_dir, 0755);

	if (r < 0)
		return err_set(e, r, "the directory %s cannot be made: %s", n->cfg.run_dir, strerror(-r));
	r = file_mkdir_p(n->cfg.state_dir, 0700);
	if (r < 0)
		return err_set(e, r, "the directory %s cannot be made: %s", n->cfg.state_dir, strerror(-r));
	if (pw && (lstat(n->cfg.state_dir, &st) < 0 || !S_ISDIR(st.st_mode)))
		return err_set(e, -ENOTDIR, "%s is no directory", n->cfg.state_dir);
	/* In a directory that was given away, a file of root may be a private key under any name. */
	if (pw && pw->pw_uid != 0 && (st.st_uid == 0 || st.st_uid == pw->pw_uid) &&
	    give_state(n->cfg.state_dir, st.st_uid == 0 ? 0 : NOBODY, pw) < 0)
		return err_set(e, -errno, "%s cannot be given to user %s", n->cfg.state_dir, pw->pw_name);
	return 0;
}

/* Becomes the user, with that user's groups and no capability in any set. */
static int drop_privileges(const struct passwd *pw, struct err *e)
{
	int cap;

	/* The bounding set comes first, since the right to change it is gone afterwards. EINVAL marks its end. */
	for (cap = 0; pw && prctl(PR_CAPBSET_DROP, cap, 0, 0, 0) == 0; cap++)
		;
	if (pw && pw->pw_uid != 0 &&
	    (initgroups(pw->pw_name, pw->pw_gid) < 0 || setresgid(pw->pw_gid, pw->pw_gid, pw->pw_gid) < 0 ||
	     setresuid(pw->pw_uid, pw->pw_uid, pw->pw_uid) < 0))
		return err_set(e, -errno, "cannot become user %s: %s", pw->pw_name, strerror(errno));
	if (rights_keep(OWN_DAEMON) < 0)
		return err_set(e, -EPERM, "the capabilities cannot be dropped");
	(void)prctl(PR_SET_DUMPABLE, 0, 0, 0, 0); /* The daemon knows the keys of links and clients. */
	return 0;
}

/* From here on, the daemon can execute no program. */
static int enter_filter(struct err *e)
{
	struct err why = {0};
	int r = own_filter_enter(OWN_DAEMON, &why);

	if (r > 0)
		log_warn("%s", why.text);
	return r < 0 ? err_set(e, r, "%s", why.text) : 0;
}

/* ---- start ------------------------------------------------------------------------------------------------------ */

static bool make_parts(struct node *n)
{
	bool made = (n->departure = departure_new()) && (n->evictions = evictions_new()) &&
		    (n->exec = calloc(1, sizeof(*n->exec))) && (n->launcher = launcher_new()) &&
		    (n->metrics = calloc(1, sizeof(*n->metrics))) && (n->roster = roster_new()) &&
		    (n->owner = owner_new()) && (n->processes = processes_new()) && (n->relink = relink_new()) &&
		    (n->room = calloc(1, sizeof(*n->room))) && (n->choices = automatic_new()) &&
		    (n->sampler = calloc(1, sizeof(*n->sampler))) && (n->suspend = suspend_new()) &&
		    (n->trial = calloc(1, sizeof(*n->trial)));

	if (made)
		n->keys_fd = n->helper_fd = n->compress_fd = n->removed_fd = n->listen_fd = n->room->usage_fd =
		    n->exec->fd = -1;
	n->hooks = &daemon_hooks;
	buf_init(&n->frame, 0);
	return made;
}

static int open_sockets(struct node *n, struct err *e)
{
	char path[300];
	int r;

	(void)snprintf(path, sizeof(path), "%s/control.sock", n->cfg.run_dir);
	r = control_open(n->loop, path, node_methods, n, n->uid, interface_text, &n->control, e);
	if (r < 0)
		return r;
	/* Every user may connect, since a helper that has dropped to its user comes back this way. helper_messages.c
	 * decides whom to trust. */
	(void)snprintf(path, sizeof(path), "%s/helper.sock", n->cfg.run_dir);
	n->helper_fd = sock_listen_unix(path, SOCK_SEQPACKET | SOCK_NONBLOCK, 0666, e);
	if (n->helper_fd < 0)
		return n->helper_fd;
	r = admission_open(n, e);
	if (r == 0)
		r = drain_open(n, e);
	if (r == 0)
		r = compress_open(n, e);
	if (r == 0)
		r = exec_open_removed(n, e);
	if (r == 0)
		r = roster_open_copy(n, e);
	return r < 0 ? r : exec_open_socket(n, e);
}

static int watch_signals(struct node *n, struct err *e)
{
	sigset_t set;

	(void)signal(SIGPIPE, SIG_IGN);
	(void)signal(SIGCHLD, SIG_IGN); /* As the first process of a container, the daemon inherits orphans. */
	(void)sigemptyset(&set);
	(void)sigaddset(&set, SIGTERM);
	(void)sigaddset(&set, SIGINT);
	(void)sigaddset(&set, SIGHUP);
	(void)sigaddset(&set, HELPER_PROOF_SIGNAL);
	return loop_add_signals(n->loop, &set, on_signal, n) < 0 ? err_set(e, -ENOMEM, "the loop cannot be set up") : 0;
}

static void tell_ready(const struct node *n)
{
	if (n->cfg.ready_fd >= 0) {
		(void)!write(n->cfg.ready_fd, "r", 1);
		(void)close(n->cfg.ready_fd);
	}
	sock_tell_ready();
	if (n->keys)
		log_info("ready: node %s of the cluster %.16s, %s port %u", n->name, keys_fingerprint(n->keys),
			 n->address, n->port);
	else
		log_info("ready: node %s, in no cluster", n->name);
}

static int start_daemon(struct node *n, struct err *e)
{
	struct rlimit files;
	struct passwd *pw = nullptr;
	int r;

	n->uid = geteuid();
	if (n->uid == 0 && find_user(n, &pw, e) < 0)
		return e->code;
	if (getrlimit(RLIMIT_NOFILE, &files) == 0) {
		files.rlim_cur = files.rlim_max;
		(void)setrlimit(RLIMIT_NOFILE, &files);
	}
	r = loop_new(&n->loop);
	if (r < 0)
		return err_set(e, r, "out of memory");
	prompt_raise_daemon(); /* The daemon must answer and send processes away, above all on an overloaded node. */
	(void)!oom_protect(); /* godwit doctor reports a failure. */
	if (prepare_dirs(n, pw, e) < 0 || record_open(n, e) < 0 || open_sockets(n, e) < 0 ||
	    key_monitor_start(n, e) < 0 || drop_privileges(pw, e) < 0)
		return e->code;
	metrics_open(n);
	if (enter_filter(e) < 0 || state_check_readable(n, e) < 0 || state_load(n, e) < 0 || watch_signals(n, e) < 0)
		return e->code;
	clients_load(n);
	drain_load(n);
	if (!n->speed) {
		n->speed = speed_measure(SPEED_RUNS_FIRST);
		if (state_save(n, e) < 0)
			return e->code;
	}
	n->incarnation = clock_real_ns();
	n->started_ns = clock_mono_ns();
	sampler_init(n->sampler);
	sampler_limits(n->sampler, n->cfg.cpus_milli ? n->cfg.cpus_milli : n->settings.node_cpus,
		       n->cfg.memory ? n->cfg.memory : n->settings.node_memory, n->settings.guests_keep_cpus,
		       n->settings.guests_keep_memory);
	r = sampler_step(n->sampler, n->started_ns);
	if (r < 0)
		return err_set(e, r, "/proc cannot be read");
	if (policy_open(n, e) < 0 || automatic_load(n, e) < 0)
		return e->code;
	lifecycle_open(n);
	day_open(n);
	families_load(n);
	if (helpers_open(n, e) < 0)
		return e->code;
	launcher_connect(n);
	if (n->keys && (members_load(n, e) < 0 || peers_listen(n, e) < 0))
		return e->code;
	if (n->keys)
		state_load_peers(n);
	n->second = loop_add_timer(n->loop, n->started_ns + SAMPLE_NS, on_second, n);
	return n->second ? 0 : err_set(e, -ENOMEM, "out of memory");
}

static void stop_daemon(struct node *n)
{
	loop_remove(n->second);
	loop_remove(n->tick);
	families_save_now(n);
	control_free(n->control);
	join_free(n);
	renewal_free(n);
	moves_free(n);
	offers_free(n);
	overview_free(n);
	questions_free(n);
	peer_calls_free(n);
	start_queue_free(n);
	exec_free(n);
	peers_close(n);
	launcher_close(n);
	guest_memory_close(n);
	helpers_close(n);
	families_free(n);
	programs_save(n);
	automatic_free(n);
	lifecycle_close(n);
	accounts_free(n);
	day_close(n);
	metrics_close(n);
	clients_free(n);
	lookup_free(n);
	members_free(n);
	key_monitor_stop(n);
	policy_free(n->policy);
	record_close(n);
	keys_free(n->keys);
	sampler_release(n->sampler);
	buf_release(&n->frame);
	buf_release(&n->actions);
	loop_free(n->loop);
	if (n->helper_fd >= 0)
		(void)close(n->helper_fd);
	cleanup_closep(&n->compress_fd);
	cleanup_closep(&n->removed_fd);
	admission_close(n);
	if (n->exec->fd >= 0)
		(void)close(n->exec->fd);
}

/* Implements --check-config and --show-config. */
static int check_config(struct node *n, unsigned files, struct err *e)
{
	int r;

	n->uid = geteuid();
	r = state_load(n, e);
	keys_free(take_ptr(n->keys));
	if (r < 0)
		return r;
	if (n->cfg.show_only)
		settings_show(&n->settings, stdout);
	else
		(void)printf("%s: right%s\n", n->cfg.file, files ? "" : ", as it is not there");
	return 0;
}

int main(int argc, char **argv)
{
	static struct node n; /* The struct is too big for a stack. */
	struct err e = {0};
	unsigned files = 0;
	int r;

	log_open("godwitd", LOG_INFO_);
	(void)umask(022); /* Users have to reach the sockets. Each file gets a mode of its own. */
	if (!make_parts(&n)) {
		log_error("out of memory");
		return 1;
	}
	switch (config_parse(&n.cfg, argc, argv, &e)) {
	case CONFIG_DONE:
		return 0;
	case CONFIG_WRONG:
		log_error("%s", e.text);
		return 2;
	case CONFIG_RUN:
		break;
	}
	if (getenv("GODWIT_FAULT") && fault_arm(getenv("GODWIT_FAULT")) < 0) {
		log_error("GODWIT_FAULT is not understood");
		return 2;
	}
	if (config_read(&n.cfg, !n.cfg.check_only, &n.settings, &files, &e) < 0)
		return 1; /* Each mistake was logged. */
	config_merge(&n.cfg, &n.settings);
	if (n.cfg.check_only || n.cfg.show_only) {
		r = check_config(&n, files, &e);
		if (r < 0)
			log_error("%s", e.text);
		return r < 0 ? 1 : 0;
	}
	r = start_daemon(&n, &e);
	if (r == 0) {
		tell_ready(&n);
		r = loop_run(n.loop);
	} else {
		log_error("%s", e.text);
	}
	stop_daemon(&n);
	return r < 0 ? 1 : 0;
}
