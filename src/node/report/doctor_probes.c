/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The doctor's probes of this machine.
 * Promise: a probe changes nothing that a guest would not. Must not: gate on version numbers where the feature itself
 * can be asked for.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/capability.h>
#include <linux/seccomp.h>
#include <linux/userfaultfd.h>
#include <mntent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/timex.h>
#include <sys/utsname.h>
#include <unistd.h>
#include "base/counter.h"
#include "base/cpu_features.h"
#include "base/file.h"
#include "base/leases.h"
#include "base/oom.h"
#include "base/overcommit.h"
#include "base/page_abilities.h"
#include "doctor.h"
#include "node/core/config.h"
#include "finding.h"
#include "node/process/helpers.h"
#include "node/core/launcher.h"
#include "node/core/node.h"
#include "node/process/sample.h"
#include "node/host/guest_memory.h"
#include "trial.h"

#define PIDS 4194304 /* what systemd sets; include/linux/threads.h, PID_MAX_LIMIT */
#define DISK_LEAST (64U << 10) /* bytes */
#define CONTAINERS "in a container, see docs/containers.md"

#ifndef UFFD_USER_MODE_ONLY
#define UFFD_USER_MODE_ONLY 1
#endif

#define LOCAL_DAEMON "/usr/local/sbin/godwitd"

static bool has_systemd(void)
{
	return access("/run/systemd/system", F_OK) == 0; /* sd_booted(3) */
}

/* How the launcher gets a capability that it lacks. What systemd has itself, only a unit can have taken away. */
static const char *mend_capability(unsigned capability)
{
	char bound[24];

	if (has_systemd() && proc_read_status(1, "CapBnd", bound, sizeof(bound)) == 0 &&
	    strtoull(bound, nullptr, 16) >> capability & 1)
		return "its unit withholds that, as the one of version 0.1.0 does: remove the file with "
		       "CapabilityBoundingSet= that systemctl cat godwit-launcher shows, then systemctl daemon-reload "
		       "&& systemctl restart godwit-launcher";
	return CONTAINERS;
}

/* A package was installed beside a build from source, whose command comes first in PATH and may be too old to notice.
 */
static bool is_shadowed(void)
{
	char dir[PATH_MAX];
	struct stat st;

	return file_self_dir(dir, sizeof(dir)) == 0 && !strcmp(dir, "/usr/sbin") && lstat(LOCAL_DAEMON, &st) == 0 &&
	       S_ISREG(st.st_mode) && access("/usr/local/bin/godwit", F_OK) == 0;
}

static void probe_daemon(struct node *n, struct finding *f)
{
	if (is_shadowed())
		set_finding(
		    f, FAIL, "rm -r /usr/local/bin/godwit* " LOCAL_DAEMON " /usr/local/libexec/godwit",
		    "godwitd %s is the package's, but users get the command of another installation in /usr/local",
		    GODWIT_VERSION);
	else if (n->uid == 0)
		set_finding(f, WARN, "useradd --system --no-create-home godwit, then restart godwitd",
			    "godwitd %s runs as root, without capabilities", GODWIT_VERSION);
	else
		set_finding(f, OK, "", "godwitd %s runs as user id %u", GODWIT_VERSION, n->uid);
}

static void probe_configuration(struct node *n, struct finding *f)
{
	if (n->settings.misleading[0])
		set_finding(f, FAIL, "correct that line, then run godwit node reload", "%s", n->settings.misleading);
	else
		set_finding(f, OK, "", "each setting does what it says");
}

static void probe_launcher(struct node *n, struct finding *f)
{
	if (launcher_there(n))
		set_finding(f, OK, "", "the launcher answers");
	else
		set_finding(f, FAIL, "start godwit-launcher (systemctl start godwit-launcher)",
			    "the launcher does not answer: no process can move");
}

static void probe_keys(struct node *n, struct finding *f)
{
	struct err e = {0};

	if (keys_check_library(&e) < 0)
		set_finding(f, FAIL, "change OpenSSL's policy, then restart godwit-launcher and godwitd", "%s", e.text);
	else if (n->keys)
		set_finding(f, OK, "", "this node is %s of the cluster %s", n->name, keys_fingerprint(n->keys));
	else
		set_finding(f, WARN, "godwit init, or godwit join -", "this node belongs to no cluster");
}

static void probe_disk(const char *dir, const char *loss, struct finding *f)
{
	struct statvfs fs;

	if (statvfs(dir, &fs) < 0)
		set_finding(f, FAIL, "make it again, then restart godwit-launcher and godwitd",
			    "%s cannot be looked at: %s", dir, strerror(errno));
	else if (fs.f_flag & ST_RDONLY)
		set_finding(f, FAIL, "mount it for writing", "%s is read-only: %s", dir, loss);
	else if ((fs.f_blocks && fs.f_bavail * fs.f_frsize < DISK_LEAST) || (fs.f_files && !fs.f_favail))
		set_finding(f, FAIL, "make room on that file system", "%s is full%s: %s", dir,
			    fs.f_files && !fs.f_favail ? " of files" : "", loss);
	else
		set_finding(f, OK, "", "%s has room", dir);
}

static void probe_run_dir(struct node *n, struct finding *f)
{
	probe_disk(n->cfg.run_dir, "some settings do not reach the helpers, and a restart may fail", f);
}

static void probe_state_dir(struct node *n, struct finding *f)
{
	probe_disk(n->cfg.state_dir, "history, members and families are not saved", f);
}

static void probe_clock(struct node *n, struct finding *f)
{
	struct timex tx = {.modes = 0};

	if (adjtimex(&tx) < 0)
		set_finding(f, WARN, "", "the state of the clock is not known");
	else if (tx.status & STA_UNSYNC)
		set_finding(f, WARN, "timedatectl set-ntp true",
			    "the clock is not synchronised; tokens and times in logs depend on it");
	else
		set_finding(f, OK, "", "the clock is synchronised");
}

static void probe_clocksource(struct node *n, struct finding *f)
{
	const char *bad = cpu_counter_bad();

	if (bad)
		set_finding(f, WARN, "", "%s: guests read the clocks slowly", bad);
	else
		set_finding(f, OK, "", "guests read the clocks without a call");
}

static void probe_cpu(struct node *n, struct finding *f)
{
	const struct cpu_lack *lack;
	struct cpu_features cpu;

	cpu_features_here(&cpu);
	lack = cpu_features_lack(&cpu);
	if (lack)
		set_finding(f, FAIL, lack->advice, "the CPU %s: no process can move", lack->what);
	else if (cpu_features_can_hide())
		set_finding(f, OK, "", "the CPU can hide its features from guests of lesser ones");
	else
		set_finding(f, OK, "", "the CPU cannot hide its features, so guests of lesser ones are refused");
}

static void probe_limits(struct node *n, struct finding *f)
{
	struct rlimit rl = {0, 0};

	(void)getrlimit(RLIMIT_NOFILE, &rl);
	if (!n->sampler->mem_total)
		set_finding(f, FAIL, "mount /proc without subset=pid",
			    "/proc/meminfo cannot be read: this node has no room for guests");
	else if (rl.rlim_cur < 1024)
		set_finding(f, WARN, "raise LimitNOFILE of godwitd", "godwitd may open %llu files only",
			    (unsigned long long)rl.rlim_cur);
	else
		set_finding(f, OK, "", "%.2f processors, %llu MiB of memory, %llu open files",
			    n->sampler->cpus_milli / 1000.0, (unsigned long long)n->sampler->mem_total >> 20,
			    (unsigned long long)rl.rlim_cur);
}

static void probe_ptrace(struct node *n, struct finding *f)
{
	char text[16];

	if (file_read_small("/proc/sys/kernel/yama/ptrace_scope", text, sizeof(text)) > 0 && text[0] == '3')
		set_finding(f, FAIL, "set kernel.yama.ptrace_scope to 2 or less and reboot",
			    "this kernel forbids tracing: no process can move");
	else if (launcher_lacks(n, CAP_SYS_PTRACE))
		set_finding(f, FAIL, mend_capability(CAP_SYS_PTRACE),
			    "godwit-launcher lacks CAP_SYS_PTRACE: no process can move");
	else if (launcher_lacks(n, CAP_LEASE))
		set_finding(f, WARN, mend_capability(CAP_LEASE),
			    "godwit-launcher lacks CAP_LEASE: processes that are away read other users' files slowly");
	else
		set_finding(f, OK, "", "processes can be traced");
}

/* Each guest has one of each kind (src/guest/move/prepare.c, fence.c). */
static void probe_namespaces(struct node *n, struct finding *f)
{
	static const char *const kinds[] = {"pid", "mnt", "net", "ipc", "uts"};
	char path[60], text[32];

	set_finding(f, OK, "", "namespaces for guests are there");
	for (size_t i = 0; i < ARRAY_SIZE(kinds) && f->state == OK; i++) {
		(void)snprintf(path, sizeof(path), "/proc/self/ns/%s", kinds[i]);
		if (access(path, F_OK) < 0)
			set_finding(f, FAIL, "use a kernel with CONFIG_NAMESPACES and what belongs to it",
				    "the kernel has no %s namespaces: no guest can run here", kinds[i]);
		(void)snprintf(path, sizeof(path), "/proc/sys/user/max_%s_namespaces", kinds[i]);
		if (file_read_small(path, text, sizeof(text)) > 0 && atoi(text) < 64)
			set_finding(
			    f, WARN,
			    "raise user.max_pid_namespaces, max_mnt_, max_net_, max_ipc_ and max_uts_ by sysctl",
			    "only %d %s namespaces are allowed, and each guest needs one", atoi(text), kinds[i]);
	}
}

/* Linux before 6.14 gives no pid above that, not even in a namespace of its own. It cannot be asked for without a
 * process of that number. */
static void probe_pids(struct node *n, struct finding *f)
{
	unsigned major = 0, minor = 0;
	struct utsname uts;
	char text[32];

	if (uname(&uts) == 0 && sscanf(uts.release, "%u.%u", &major, &minor) == 2 &&
	    (major < 6 || (major == 6 && minor < 14)) &&
	    file_read_small("/proc/sys/kernel/pid_max", text, sizeof(text)) > 0 && atoi(text) < PIDS)
		set_finding(f, WARN, "sysctl kernel.pid_max=4194304",
			    "a process whose pid is %d or more cannot come here: kernel.pid_max", atoi(text));
	else
		set_finding(f, OK, "", "guests can have the pid that they have at home");
}

static void probe_proc(struct node *n, struct finding *f)
{
	if (n->sampler->hidden)
		set_finding(
		    f, WARN, "mount /proc with gid=GROUP, add godwitd's user to that group, and restart godwitd",
		    "/proc hides the processes of others (hidepid): none of them can move, and the load is only "
		    "estimated");
	else
		set_finding(f, OK, "", "all processes can be seen");
}

static void probe_time_namespace(struct node *n, struct finding *f)
{
	static const char cost[] = "each wait of a guest until a point in time costs three stops";
	char text[32];

	if (access("/proc/self/timens_offsets", F_OK) < 0)
		set_finding(f, WARN, "use a kernel with CONFIG_TIME_NS", "the kernel has no time namespaces: %s", cost);
	else if (file_read_small("/proc/sys/user/max_time_namespaces", text, sizeof(text)) > 0 && atoi(text) == 0)
		set_finding(f, WARN, "raise user.max_time_namespaces by sysctl", "no time namespace is allowed: %s",
			    cost);
	else
		set_finding(f, OK, "", "guests wait until a point in time here");
}

static void probe_notify(struct node *n, struct finding *f)
{
	struct seccomp_notif_sizes sizes;
	long r;

	if (syscall(SYS_seccomp, SECCOMP_GET_NOTIF_SIZES, 0, &sizes) < 0) {
		set_finding(f, FAIL, "use a kernel of at least 6.1",
			    "the kernel has no seccomp user notification: no guest can run here");
		return;
	}
	/* A known flag with a bad filter is EFAULT, an unknown flag EINVAL; neither installs anything. */
	r = syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, SECCOMP_FILTER_FLAG_NEW_LISTENER | (1UL << 5), nullptr);
	if (r < 0 && errno == EFAULT)
		set_finding(f, OK, "", "calls of guests can be notified, killably");
	else
		set_finding(f, FAIL, "use a kernel of at least 6.1",
			    "notifications of the kernel are not killable: signals would be lost");
}

static void probe_userfaultfd(struct node *n, struct finding *f)
{
	int fd = (int)syscall(SYS_userfaultfd, O_CLOEXEC | UFFD_USER_MODE_ONLY);

	if (fd < 0 && errno == EPERM)
		set_finding(f, OK, "", "a filter refuses the call; guests.trial says whether an agent has the device");
	else if (fd < 0)
		set_finding(f, FAIL, "use a kernel with CONFIG_USERFAULTFD",
			    "no userfaultfd (%s): pages cannot be fetched when touched", strerror(errno));
	else
		set_finding(f, OK, "", "pages can be fetched when touched");
	if (fd >= 0)
		(void)close(fd);
}

/* A supported kernel may lack both, so that is no warning. */
static void probe_pages(struct node *n, struct finding *f)
{
	_cleanup_close_ int fd = (int)syscall(SYS_userfaultfd, O_CLOEXEC | UFFD_USER_MODE_ONLY);
	struct uffdio_api api = {.api = UFFD_API, .features = UFFD_FEATURE_WP_ASYNC_};

	if (fd >= 0 && ioctl(fd, UFFDIO_API, &api) < 0)
		set_finding(
		    f, OK, "",
		    "without Linux 6.7, a guest stands still while all its memory goes home; processes with guard "
		    "pages or sanitizers cannot come here");
	else if (madvise(nullptr, 0, MADV_GUARD_INSTALL_) < 0) /* of no bytes, it only checks the advice: madvise(2) */
		set_finding(f, OK, "", "without Linux 6.13, processes with guard pages cannot come here");
	else
		set_finding(f, OK, "", "guests can have guard pages");
}

static void probe_pidfd(struct node *n, struct finding *f)
{
	int fd = (int)syscall(SYS_pidfd_open, getpid(), 0);

	if (fd < 0)
		set_finding(f, FAIL, "use a kernel of at least 6.1", "the kernel has no pidfd");
	else
		set_finding(f, OK, "", "pidfd is there");
	if (fd >= 0)
		(void)close(fd);
}

static void probe_schedstat(struct node *n, struct finding *f)
{
	if (access("/proc/self/schedstat", R_OK) == 0)
		set_finding(f, OK, "", "run-queue times are there");
	else
		set_finding(f, WARN, "use a kernel with CONFIG_SCHED_INFO",
			    "no /proc/PID/schedstat: the load is only estimated");
}

static void probe_overcommit(struct node *n, struct finding *f)
{
	if (!memory_is_overcommitted())
		set_finding(
		    f, WARN, "set vm.overcommit_memory to 0",
		    "vm.overcommit_memory is 2: no process moves from or to this node, as two machines would not "
		    "grant it the same memory");
	else
		set_finding(f, OK, "", "memory may be overcommitted");
}

/* Whether the launcher can make a group is only seen when it has made one; until then, what the machine offers. */
static void probe_memory(struct node *n, struct finding *f)
{
	char text[512];
	bool v1 = access("/sys/fs/cgroup/memory/cgroup.procs", F_OK) == 0;
	bool v2 = file_read_small("/sys/fs/cgroup/cgroup.controllers", text, sizeof(text)) > 0 &&
		  strstr(text, "memory");

	if (n->room->dir[0] && helpers_guests(n) > 0)
		set_finding(f, OK, "",
			    "guests use %llu MiB; the control group %s (version %d) holds them below %llu MiB",
			    (unsigned long long)n->room->used >> 20, n->room->dir, n->room->v2 ? 2 : 1,
			    (unsigned long long)n->room->bound >> 20);
	else if (n->sampler->hidden && !n->room->dir[0])
		set_finding(
		    f, WARN, "let godwitd see all processes",
		    "guests that use up the memory are sent home, but no control group holds one that is faster, "
		    "as /proc hides them (hidepid)");
	else if (helpers_guests(n) > 0 || ((v1 || v2) && n->trial->state == TRIAL_PASSED && !n->trial->has_group))
		set_finding(
		    f, WARN, "see in the log of godwit-launcher why there is no control group",
		    "guests that use up the memory are sent home, but no control group holds one that is faster");
	else if (v1 || v2)
		set_finding(f, OK, "", "a control group (version %d) can hold guests to the memory that is free",
			    v1 ? 1 : 2);
	else
		set_finding(
		    f, WARN, "boot a kernel with CONFIG_MEMCG, without cgroup_disable=memory",
		    "no control group for memory: guests that use it up are sent home, but nothing holds one that is "
		    "faster");
}

static void probe_oom(struct node *n, struct finding *f)
{
	static const char mend[] =
	    "start godwitd and godwit-launcher as root with CAP_SYS_RESOURCE, which a container has to be given";
	pid_t launcher = launcher_pid(n);
	int score;

	if (launcher && oom_read(launcher, &score) == 0 && score > OOM_PROTECTED)
		set_finding(f, WARN, mend,
			    "godwit-launcher has oom_score_adj %d: when memory runs out, the kernel may kill a "
			    "shepherd, and with it a process that is away",
			    score);
	else if (oom_read(0, &score) == 0 && score > OOM_PROTECTED)
		set_finding(f, WARN, mend, "godwitd has oom_score_adj %d: when memory runs out, the kernel may kill it",
			    score);
	else
		set_finding(f, OK, "", "when memory runs out, the kernel kills Godwit's daemons last");
}

static void probe_hosting(struct node *n, struct finding *f)
{
	const struct trial *t = n->trial;

	if (t->state == TRIAL_NONE)
		set_finding(f, OK, "", "not tried, as %s",
			    launcher_there(n) ? "this node takes no guests" : "the launcher is missing");
	else if (t->state == TRIAL_RUNS)
		set_finding(f, WARN, "see the log of godwit-launcher",
			    "an agent did not get ready for a guest in time");
	else if (t->state == TRIAL_FAILED)
		set_finding(f, FAIL, CONTAINERS "; to only send programs, set [guests] take = no",
			    "no guest can run here: %s", t->sentence);
	else if (t->sentence[0])
		set_finding(f, WARN, CONTAINERS, "%s", t->sentence);
	else
		set_finding(f, OK, "", "an agent has got ready for a guest");
}

static void probe_paging(struct node *n, struct finding *f)
{
	if (n->sampler->no_pressure)
		set_finding(
		    f, WARN, "boot a kernel with CONFIG_PSI, with psi=1, or use control groups of version 2",
		    "nothing tells how long processes wait for memory: shortage is seen by free memory and page "
		    "faults");
	else
		set_finding(f, OK, "", "processes waited for memory for %u.%u %% of the last second",
			    n->sampler->stalled_milli / 10, n->sampler->stalled_milli % 10);
}

static void probe_leases(struct node *n, struct finding *f)
{
	char gate[PATH_MAX];

	(void)snprintf(gate, sizeof(gate), "%s/" GATE_SOCKET, n->cfg.run_dir);
	if (!leases_suffice())
		set_finding(f, WARN, "sysctl fs.leases-enable=1 fs.lease-break-time=45",
			    "leases are off or too short: each read and write of a process that is away is a trip");
	else if (access(gate, F_OK) < 0)
		set_finding(f, OK, "",
			    "no leases without godwit-gate (see the launcher's log): reading takes more trips");
	else
		set_finding(f, OK, "", "hosts can read and write this node's files without a trip for each call");
}

/* Opening the device loads the module, unless that is forbidden. godwit-files has tried it, and we may not be allowed.
 */
static bool has_fuse(void)
{
	char text[4096];

	return file_read_small("/proc/filesystems", text, sizeof(text)) <= 0 || strstr(text, "\tfuse\n");
}

/* The word after --tree among the launcher's; "" if it has none. False: they cannot be read. */
static bool find_tree(pid_t launcher, char *ret, size_t cap)
{
	char words[4096];
	ssize_t n;

	n = file_read_small(proc_path(launcher, "cmdline"), words, sizeof(words));
	*ret = '\0';
	for (char *p = words; p + sizeof("--tree") < words + (n > 0 ? n : 0); p += strlen(p) + 1)
		if (!strcmp(p, "--tree"))
			(void)snprintf(ret, cap, "%s", p + sizeof("--tree"));
	return n > 0;
}

/* In the launcher's mounts, as our unit gives us others. Of the two file systems of this type, one is the state. */
static bool is_tree_mounted(pid_t launcher)
{
	const struct mntent *m;
	unsigned found = 0;
	FILE *mounts;

	mounts = setmntent(proc_path(launcher, "mounts"), "re");
	while (mounts && (m = getmntent(mounts)))
		found += !strcmp(m->mnt_type, "fuse.godwit") && strcmp(basename(m->mnt_dir), "cluster") != 0;
	if (mounts)
		(void)endmntent(mounts);
	return found > 0;
}

static void probe_tree(struct node *n, struct finding *f)
{
	pid_t launcher = launcher_pid(n);
	char tree[256];

	if (!launcher || !find_tree(launcher, tree, sizeof(tree)))
		set_finding(
		    f, OK, "",
		    "those of other nodes can be shown; without seeing the launcher, it is not known whether they are");
	else if (!tree[0])
		set_finding(f, WARN, "start godwit-launcher with --tree /mfs, as the installed unit does",
			    "/mfs is not mounted, as godwit-launcher runs without --tree");
	else if (!is_tree_mounted(launcher))
		set_finding(f, WARN,
			    "see the log of godwit-launcher for the cause; the directory has to be empty. Then end "
			    "godwit-files, which the launcher starts again",
			    "%s is not mounted: this node does not show the files of others", tree);
	else
		set_finding(f, OK, "", "those of other nodes can be shown, in %s", tree);
}

static void probe_files(struct node *n, struct finding *f)
{
	if (access("/dev/fuse", F_OK) < 0)
		set_finding(
		    f, WARN, "modprobe fuse; a container has to be given the device",
		    "there is no /dev/fuse: this node does not show the files of others, nor its state as files");
	else if (!n->settings.files_tree)
		set_finding(f, OK, "", "its configuration has the files of other nodes not shown");
	else if (launcher_lacks(n, CAP_SYS_ADMIN))
		set_finding(f, WARN, mend_capability(CAP_SYS_ADMIN),
			    "godwit-launcher lacks CAP_SYS_ADMIN: this node does not show the files of others");
	else if (!has_fuse())
		set_finding(f, WARN, "allow the module fuse in /etc/modprobe.d, then restart godwit-launcher",
			    "the kernel has not loaded FUSE: this node does not show the files of others, nor its "
			    "state as files");
	else
		probe_tree(n, f);
}

static const struct probe {
	const char *name;
	void (*fn)(struct node *n, struct finding *f);
} probes[] = {
    {"daemon", probe_daemon},
    {"launcher", probe_launcher},
    {"keys", probe_keys},
    {"configuration", probe_configuration},
    {"disk.run", probe_run_dir},
    {"disk.state", probe_state_dir},
    {"clock", probe_clock},
    {"limits", probe_limits},
    {"cpu", probe_cpu},
    {"kernel.clocksource", probe_clocksource},
    {"kernel.ptrace", probe_ptrace},
    {"kernel.namespaces", probe_namespaces},
    {"kernel.pids", probe_pids},
    {"kernel.processes", probe_proc},
    {"kernel.time-namespace", probe_time_namespace},
    {"kernel.seccomp-notify", probe_notify},
    {"kernel.userfaultfd", probe_userfaultfd},
    {"kernel.pages", probe_pages},
    {"kernel.overcommit", probe_overcommit},
    {"kernel.leases", probe_leases},
    {"kernel.oom", probe_oom},
    {"kernel.pidfd", probe_pidfd},
    {"kernel.schedstat", probe_schedstat},
    {"guests.trial", probe_hosting},
    {"guests.memory", probe_memory},
    {"kernel.pressure", probe_paging},
    {"files", probe_files},
};

void doctor_probe(struct node *n, json_t *list)
{
	for (size_t i = 0; i < ARRAY_SIZE(probes); i++) {
		struct finding f = {.mend = ""};

		probes[i].fn(n, &f);
		(void)json_array_append_new(list, finding_json(probes[i].name, &f));
	}
}
