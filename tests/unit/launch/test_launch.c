/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The launcher's checks, and the clean slate on which helpers start. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <sys/xattr.h>
#include <unistd.h>
#include <cmocka.h>
#include "base/file.h"
#include "base/zygote.h"
#include "base/system_account.h"
#include "launch/check.h"
#include "launch/group.h"
#include "launch/io.h"
#include "launch/quotas.h"
#include "launch/memory.h"
#include "launch/spawn.h"
#include "wire/reasons.h"

static void only_ordinary_processes_are_targets(void **state)
{
	static const int64_t none[] = {0, -1, INT64_MIN, INT64_MAX, (int64_t)1 << 32, 1999999999};
	struct err e = {0};
	size_t i;

	for (i = 0; i < ARRAY_SIZE(none); i++) {
		assert_int_equal(check_target(none[i], 2, &e), -ESRCH);
		assert_int_equal(e.reason, REASON_NO_SUCH_PROCESS);
	}
	assert_int_equal(check_target(1, 2, &e), -EPERM);
	assert_int_equal(check_target(getpid(), 2, &e), -EPERM); /* the launcher itself */
	assert_int_equal(check_target(getppid(), getppid(), &e), -EPERM); /* the daemon */
	assert_int_equal(e.reason, REASON_INIT);
}

static void kernel_threads_are_no_targets(void **state)
{
	struct proc_stat st;
	struct err e = {0};

	if (proc_read_stat(2, &st) < 0 || strcmp(st.comm, "kthreadd") != 0) {
		print_message("this pid namespace shows no kernel thread\n");
		skip();
	}
	assert_int_equal(check_target(2, getppid(), &e), -EPERM);
	assert_int_equal(e.reason, REASON_KERNEL_THREAD);
}

static void its_own_children_are_no_targets(void **state)
{
	struct err e = {0};
	pid_t pid = fork();
	int status;

	if (pid == 0) {
		(void)pause();
		_exit(0);
	}
	assert_int_equal(check_target(pid, 2, &e), -EPERM);
	assert_int_equal(kill(pid, SIGKILL), 0);
	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_int_equal(check_target(pid, 2, &e), -ESRCH);
}

/* The shell script looks at what it has got; its exit status names the first thing that is wrong. */
static void helpers_start_with_a_clean_slate(void **state)
{
	char sh[] = "/bin/sh", c[] = "-c";
	char script[] =
	    "[ -z \"$SECRET\" ] || exit 1; [ \"$GODWIT_LOG\" = debug ] || exit 2; [ \"$(pwd)\" = / ] || exit 3;"
	    "[ ! -e /proc/self/fd/77 ] || exit 4; [ -n \"$PATH\" ] || exit 5;"
	    "[ \"$(cut -d' ' -f6 /proc/$$/stat)\" = $$ ] || exit 6; kill -TERM $$; exit 7";
	char *argv[] = {sh, c, script, nullptr};
	struct err e = {0};
	sigset_t set;
	int status;
	pid_t pid;

	(void)setenv("SECRET", "x", 1);
	(void)setenv("GODWIT_LOG", "debug", 1);
	assert_int_equal(dup2(0, 77), 77);
	(void)sigemptyset(&set);
	(void)sigaddset(&set, SIGTERM);
	(void)sigprocmask(SIG_BLOCK, &set, nullptr); /* as the launcher does for its signalfd */
	pid = spawn_helper(argv, false, nullptr, &e);
	(void)close(77);
	assert_true(pid > 0);
	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_false(WIFEXITED(status) && WEXITSTATUS(status));
	assert_true(WIFSIGNALED(status));
	assert_int_equal(WTERMSIG(status), SIGTERM);
}

/* The bounding set of what is started so: the line that the shell finds in its status. */
static uint64_t rights_of(bool users)
{
	char sh[] = "/bin/sh", c[] = "-c", script[200], name[] = "/tmp/godwit-rights-XXXXXX", text[64] = "";
	char *argv[] = {sh, c, script, nullptr};
	struct err e = {0};
	int status, fd = mkstemp(name);
	pid_t pid;

	assert_true(fd >= 0);
	(void)snprintf(script, sizeof(script), "sed -n 's/^CapBnd:.//p' /proc/self/status >%s", name);
	pid = spawn_helper(argv, users, nullptr, &e);
	assert_true(pid > 0);
	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_int_equal(status, 0);
	assert_true(read(fd, text, sizeof(text) - 1) > 0);
	(void)close(fd);
	assert_int_equal(unlink(name), 0);
	return strtoull(text, nullptr, 16);
}

static void commands_of_users_have_all_rights_and_helpers_few(void **state)
{
	uint64_t own = 0;
	int cap;

	for (cap = 0; prctl(PR_CAPBSET_READ, cap, 0, 0, 0) >= 0; cap++)
		own |= (uint64_t)prctl(PR_CAPBSET_READ, cap, 0, 0, 0) << cap;
	assert_true(rights_of(true) == own);
	if (geteuid() == 0) /* others cannot take anything from themselves */
		assert_true(rights_of(false) == (own & 0x10013a801e3));
}

static void a_program_that_is_not_there_is_told(void **state)
{
	char path[] = "/nonexistent/godwit-agent";
	char *argv[] = {path, nullptr};
	struct err e = {0};

	assert_int_equal(spawn_helper(argv, false, nullptr, &e), -ENOENT);
	assert_non_null(strstr(e.text, path));
	assert_int_equal(waitpid(-1, nullptr, WNOHANG), -1); /* no child is left */
	assert_int_equal(spawn_find("godwit-nothing", path, sizeof(path), &e), -ENOENT);
}

/* A guest that escaped the group would have no bound; the file stands for the group's cgroup.procs. */
static void a_helper_enters_its_group_or_does_not_start(void **state)
{
	char sh[] = "/bin/sh", c[] = "-c", script[] = "exit 0", name[] = "/tmp/godwit-group-XXXXXX", text[8] = "";
	char *argv[] = {sh, c, script, nullptr};
	struct err e = {0};
	int status, fd = mkstemp(name);
	pid_t pid;

	assert_true(fd >= 0);
	pid = spawn_helper(argv, false, name, &e);
	assert_true(pid > 0);
	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_int_equal(read(fd, text, sizeof(text) - 1), 1);
	assert_string_equal(text, "0"); /* the kernel's word for the writer itself */
	(void)close(fd);
	assert_int_equal(unlink(name), 0);
	assert_int_equal(spawn_helper(argv, false, name, &e), -ENOENT);
	assert_int_equal(waitpid(-1, nullptr, WNOHANG), -1);
}

/* ---- this program as a zygote ----------------------------------------------------------------------------------- */

static pid_t warmed;

static void warm(void)
{
	warmed = getpid();
}

/* In its child; the exit status names the first thing that is wrong. */
static int looked_at(int argc, char **argv)
{
	char text[4096] = "", want[4096], null[64] = "";

	if (!warmed || warmed == getpid())
		return 1;
	if (argc != 3 || getppid() != atoi(argv[2]))
		return 2;
	if (getsid(0) != getpid())
		return 3;
	(void)snprintf(want, sizeof(want), "%s %s %s", argv[0], argv[1], argv[2]);
	if (file_read_small("/proc/self/cmdline", text, sizeof(text)) <= 0 || strcmp(text, want) != 0)
		return 4;
	if (readlink("/proc/self/fd/0", null, sizeof(null) - 1) < 0 || strcmp(null, "/dev/null") != 0)
		return 5;
	(void)raise(SIGUSR1); /* it comes to who raises it only if libc knows its number */
	return 6;
}

static void a_zygote_forks_children_of_the_launcher(void **state)
{
	char self[512], word[] = "child", parent[24], sh[] = "/bin/sh", c[] = "-c", script[] = "exit 3";
	char *argv[] = {self, word, parent, nullptr}, *other[] = {sh, c, script, nullptr};
	struct zygote z = {0}, none = {0};
	struct err e = {0};
	int status, i, fd = -1;
	pid_t pid;

	assert_true(readlink("/proc/self/exe", self, sizeof(self) - 1) > 0);
	self[strcspn(self, "\n")] = '\0';
	(void)snprintf(parent, sizeof(parent), "%d", getpid());
	spawn_zygote(&z, self);
	fd = z.fd;
	assert_true(fd >= 0);
	spawn_zygote(&z, self);
	assert_int_equal(z.fd, fd);
	for (i = 0; i < 3; i++) {
		pid = spawn_by_zygote(&z, argv, nullptr, &e);
		assert_true(pid > 0);
		assert_int_equal(waitpid(pid, &status, 0), pid);
		assert_int_equal(WIFEXITED(status) ? WEXITSTATUS(status) : 0, 0);
		assert_true(WIFSIGNALED(status) && WTERMSIG(status) == SIGUSR1);
		assert_int_equal(z.fd, fd);
	}
	assert_int_equal(spawn_by_zygote(&z, argv, "/nonexistent/cgroup.procs", &e), -ENOENT);
	(void)close(z.fd);
	/* one that knows nothing of this is started once to be one, and then executed */
	for (i = 0; i < 1000 && !none.useless; i++) {
		spawn_zygote(&none, sh);
		(void)poll(nullptr, 0, 10);
	}
	assert_true(none.useless && none.fd < 0);
	for (i = 0; i < 2; i++) {
		pid = spawn_by_zygote(&none, other, nullptr, &e);
		assert_true(pid > 0 && none.useless);
		assert_int_equal(waitpid(pid, &status, 0), pid);
		assert_int_equal(WEXITSTATUS(status), 3);
	}
	while (waitpid(-1, nullptr, 0) > 0)
		;
}

static char group_dir[100];

static const char *in_group(const char *name)
{
	static char path[140];

	(void)snprintf(path, sizeof(path), "%s/%s", group_dir, name);
	return path;
}

static int remove_group(void **state)
{
	return rmdir(group_dir) < 0 && errno != ENOENT;
}

static void make_group_or_skip(void)
{
	static const char *const mounts[] = {"/sys/fs/cgroup", "/sys/fs/cgroup/unified"};

	for (size_t i = 0; i < ARRAY_SIZE(mounts); i++) {
		(void)snprintf(group_dir, sizeof(group_dir), "%s/godwit-test-%d", mounts[i], getpid());
		if (mkdir(group_dir, 0755) == 0 && access(in_group("cgroup.kill"), W_OK) == 0)
			return;
		(void)rmdir(group_dir);
	}
	print_message("no control group of version 2 with cgroup.kill can be made\n");
	group_dir[0] = '\0';
	skip();
}

/* A zombie still names its group. */
static void zygote_starts_one_in_group(const char *file)
{
	char self[512] = "", word[] = "child", parent[24], path[40], groups[4096];
	char *argv[] = {self, word, parent, nullptr};
	struct zygote z = {0};
	struct err e = {0};
	siginfo_t end;
	pid_t pid;

	assert_true(readlink("/proc/self/exe", self, sizeof(self) - 1) > 0);
	(void)snprintf(parent, sizeof(parent), "%d", getpid());
	pid = spawn_by_zygote(&z, argv, file, &e);
	assert_true(pid > 0);
	assert_int_equal(waitid(P_PID, (id_t)pid, &end, WEXITED | WNOWAIT), 0);
	(void)snprintf(path, sizeof(path), "/proc/%d/cgroup", pid);
	assert_true(file_read_small(path, groups, sizeof(groups)) > 0);
	(void)close(z.fd);
	while (waitpid(-1, nullptr, 0) > 0)
		;
	assert_int_equal(end.si_status, SIGUSR1);
	assert_non_null(strstr(groups, strrchr(group_dir, '/')));
}

static void a_zygotes_child_is_born_in_its_group(void **state)
{
	make_group_or_skip();
	zygote_starts_one_in_group(in_group("nothing-to-write-to"));
}

static void the_guests_group_is_not_for_oomd(void **state)
{
	struct group g = {.v2 = true};
	char procs[600], mark[4] = "";
	struct err e = {0};
	ssize_t n;

	make_group_or_skip();
	(void)snprintf(g.dir, sizeof(g.dir), "%s/guests", group_dir);
	(void)!memory_make(&g, 0, geteuid(), procs, sizeof(procs), &e); /* it is there also without the controller */
	n = getxattr(g.dir, "user.oomd_omit", mark, sizeof(mark) - 1);
	assert_int_equal(group_remove(&g), 0);
	assert_int_equal(n, 1);
	assert_string_equal(mark, "1");
}

static bool group_has_members(void)
{
	char text[16];

	return file_read_small(in_group("cgroup.procs"), text, sizeof(text)) > 0;
}

/* As some kernels do by mistake. In a frozen group it makes no instruction. */
static void one_that_is_killed_at_its_birth_is_made_again(void **state)
{
	make_group_or_skip();
	assert_int_equal(file_write(in_group("cgroup.freeze"), "1", 1), 0);
	if (fork() == 0) {
		(void)alarm(20);
		while (!group_has_members())
			(void)poll(nullptr, 0, 1);
		_exit(file_write(in_group("cgroup.kill"), "1", 1) < 0 ||
		      file_write(in_group("cgroup.freeze"), "0", 1) < 0);
	}
	zygote_starts_one_in_group(in_group("cgroup.procs"));
}

static void the_group_stands_where_the_kernel_allows_it(void **state)
{
	static const char v1[] = "tmpfs /sys/fs/cgroup tmpfs rw 0 0\ncgroup /sys/fs/cgroup/cpu cgroup rw,cpu 0 0\n"
				 "cgroup /sys/fs/cgroup/memory cgroup rw,relatime,memory 0 0\n"
				 "cgroup2 /sys/fs/cgroup/unified cgroup2 rw 0 0\n";
	static const char v2[] = "proc /proc proc rw 0 0\ncgroup2 /sys/fs/cgroup cgroup2 rw,nsdelegate 0 0\n";
	static const struct {
		const char *mounts, *cgroup, *dir;
		bool v2;
	} cases[] = {
	    {v1, "4:memory:/a/b\n1:cpu:/c\n0::/d\n", "/sys/fs/cgroup/memory/a/b/godwit-guests", false},
	    {v1, "2:cpu,memory:/\n", "/sys/fs/cgroup/memory/godwit-guests", false},
	    {v2, "0::/system.slice/launcher.service\n", "/sys/fs/cgroup/system.slice/godwit-guests-launcher.service",
	     true},
	    {v2, "0::/top\n", "/sys/fs/cgroup/godwit-guests-top", true},
	    {v2, "0::/\n", "/sys/fs/cgroup/godwit-guests", true},
	};
	static const char *const none[][2] = {
	    {"proc /proc proc rw 0 0\n", "0::/x\n"},
	    {v1, "0::/x\n"},
	    {v2, "4:memory:/x\n"},
	    {v2, "0::/../../x\n"},
	    {v2, ""},
	    {"", ""},
	    {v1, "memory"},
	    {v2, "0::x"},
	};
	struct group g;
	struct err e = {0};
	size_t i;

	assert_int_equal(group_place(&g, "memory", "godwit-guests", "-1f", true, v1, "4:memory:/a\n", &e), 0);
	assert_string_equal(g.dir, "/sys/fs/cgroup/memory/a/godwit-guests-1f");
	/* each controller has a hierarchy of its own in version 1 */
	assert_int_equal(group_place(&g, "cpu", "godwit-commands", "", true, "cgroup /c cgroup rw,cpu,cpuacct 0 0\n",
				     "3:cpu,cpuacct:/a\n4:memory:/b\n", &e),
			 0);
	assert_string_equal(g.dir, "/c/a/godwit-commands");
	for (i = 0; i < ARRAY_SIZE(cases); i++) {
		assert_int_equal(
		    group_place(&g, "memory", "godwit-guests", "", false, cases[i].mounts, cases[i].cgroup, &e), 0);
		assert_string_equal(g.dir, cases[i].dir);
		assert_int_equal(g.v2, cases[i].v2);
	}
	/* in the group of its unit, where there is one: nothing else in a slice is ours to divide */
	assert_int_equal(
	    group_place(&g, "cpu", "godwit-commands", "-1f", true, v2, "0::/a.slice/launcher.service\n", &e), 0);
	assert_string_equal(g.dir, "/sys/fs/cgroup/a.slice/godwit-guests.service/godwit-commands-1f");
	assert_true(g.unit);
	assert_true(group_place_helpers(g.dir, sizeof(g.dir), v2, "0::/a.slice/godwit-launcher.service\n"));
	assert_string_equal(g.dir, "/sys/fs/cgroup/a.slice/godwit-helpers.service/cgroup.procs");
	assert_false(group_place_helpers(g.dir, sizeof(g.dir), v2, "0::/a.slice/ci.service\n"));
	assert_false(group_place_helpers(g.dir, sizeof(g.dir), v1, "0::/a.slice/godwit-launcher.service\n"));
	for (i = 0; i < ARRAY_SIZE(none); i++) {
		assert_int_equal(group_place(&g, "memory", "godwit-guests", "", i % 2, none[i][0], none[i][1], &e),
				 -ENOTSUP);
		assert_string_equal(g.dir, "");
		assert_int_equal(group_remove(&g), 0); /* nothing is no group to remove */
	}
}

/* A directory stands for the group above; who reads cgroup.controllers finds what the kernel would write. */
static void a_group_without_its_controller_is_told(void **state)
{
	char above[] = "/tmp/godwit-above-XXXXXX", path[600], text[16] = "";
	struct group g = {.v2 = true};
	struct err e = {0};

	assert_non_null(mkdtemp(above));
	(void)snprintf(g.dir, sizeof(g.dir), "%s/own", above);
	(void)snprintf(path, sizeof(path), "%s/cgroup.subtree_control", above);
	assert_int_equal(file_write_atomic(path, "", 0, 0600), 0);
	assert_int_equal(group_make(&g, "cpu", &e), -ENOTSUP);
	assert_non_null(strstr(e.text, "has no controller cpu"));
	assert_true(file_read_small(path, text, sizeof(text)) > 0);
	assert_string_equal(text, "+cpu"); /* it was asked for */
	assert_int_equal(unlink(path), 0);
	(void)snprintf(path, sizeof(path), "%s/cgroup.controllers", g.dir);
	assert_int_equal(file_write_atomic(path, "cpuset memory\n", 14, 0600), 0);
	assert_int_equal(group_make(&g, "cpu", &e), -ENOTSUP);
	assert_int_equal(file_write_atomic(path, "cpuset cpu\n", 11, 0600), 0);
	assert_int_equal(group_make(&g, "cpu", &e), 0);
	assert_int_equal(unlink(path), 0);
	assert_int_equal(group_remove(&g), 0);
	assert_int_equal(rmdir(above), 0);
}

/* The same for the group of a job, whose name the daemon has sent (LAUNCH_BOUND). */
static void a_job_has_a_threaded_group_with_its_limit(void **state)
{
	static const char *const files[][2] = {{"cgroup.subtree_control", "+cpu"},
					       {"job-1f/cgroup.type", "threaded"},
					       {"job-1f/cpu.max", "20000 100000"},
					       {"job-1f/cgroup.procs", ""}};
	char above[] = "/tmp/godwit-above-XXXXXX", path[600], text[64], command[80];
	struct group g = {.v2 = true};
	struct err e = {0};

	assert_non_null(mkdtemp(above));
	(void)snprintf(g.dir, sizeof(g.dir), "%s/own", above);
	(void)snprintf(path, sizeof(path), "%s/job-1f", g.dir);
	assert_int_equal(file_mkdir_p(path, 0700), 0);
	(void)snprintf(path, sizeof(path), "%s/cgroup.controllers", g.dir);
	assert_int_equal(file_write_atomic(path, "cpu memory\n", 11, 0600), 0);
	for (size_t i = 0; i < ARRAY_SIZE(files); i++) {
		(void)snprintf(path, sizeof(path), "%s/%s", g.dir, files[i][0]);
		assert_int_equal(file_write_atomic(path, "", 0, 0600), 0);
	}
	assert_int_equal(quotas_hold(&g, &(struct quotas){.job = "1f", .job_milli = 200}, getpid(), &e),
			 0); /* we have made nobody */
	for (size_t i = 0; i < ARRAY_SIZE(files); i++) {
		(void)snprintf(path, sizeof(path), "%s/%s", g.dir, files[i][0]);
		assert_true(file_read_small(path, text, sizeof(text)) >= 0);
		assert_string_equal(text, files[i][1]);
	}
	(void)snprintf(command, sizeof(command), "rm -rf %s", above);
	assert_int_equal(system(command), 0);
}

static void whose_commands_are_executed(void **state)
{
	enum exec_users who = EXEC_ALL;
	struct err e = {0};

	assert_int_equal(exec_users_find("users", &who), 0);
	assert_int_equal(who, EXEC_USERS);
	assert_int_equal(exec_users_find("anybody", &who), -EINVAL);
	assert_int_equal(check_user("anna", 60001, 65534, EXEC_USERS, &e), 0);
	assert_int_equal(check_user("anna", 1200000000, 65534, EXEC_USERS, &e), 0);
	assert_int_equal(check_user("a-service", 5, 65534, EXEC_USERS, &e), -EPERM);
	assert_int_equal(check_user("a-service", 61200, 65534, EXEC_USERS, &e), -EPERM);
	assert_int_equal(check_user("a-service", 65534, 999, EXEC_USERS, &e), -EPERM);
	assert_int_equal(check_user("a-service", 5, 65534, EXEC_ALL, &e), 0);
	assert_int_equal(login_defs_uid_min("#UID_MIN 1\nSYS_UID_MIN 100\n UID_MIN\t 500\nUID_MINE 2\n"), 500);
	assert_int_equal(login_defs_uid_min("UID_MIN \"0x800\""), 2048);
	assert_int_equal(login_defs_uid_min("UID_MIN \n5\nUID_MIN -1\nUID_MIN 1k\n"), 1000);
	assert_int_equal(check_user("games", 5, 65534, EXEC_NOBODY, &e), -EPERM);
	assert_int_equal(check_user("root", 0, 65534, EXEC_USERS, &e), -EPERM);
	assert_int_equal(e.reason, REASON_USER);
	assert_int_equal(check_user("root", 0, 65534, EXEC_ALL, &e), 0);
	/* by whatever name */
	assert_int_equal(check_user("games", 0, 65534, EXEC_USERS, &e), -EPERM);
	assert_int_equal(check_user("nobody", 65534, 65534, EXEC_ALL, &e), -EPERM);
	assert_int_equal(check_user("", 5, 65534, EXEC_ALL, &e), -EPERM);
	assert_int_equal(check_user("--run", 5, 65534, EXEC_ALL, &e), -EPERM);
	assert_int_equal(check_user("games", (uid_t)-1, 65534, EXEC_ALL, &e), -EPERM);
}

/* A child with these descriptors besides the terminal of nobody: what is said of it? */
static unsigned others_with(const int *fds, unsigned n)
{
	struct wire_process_io io = {.others = 255};
	int ready[2], status;
	pid_t pid;

	assert_int_equal(pipe(ready), 0);
	pid = fork();
	if (pid == 0) {
		(void)dup2(open("/dev/null", O_RDWR), 101);
		for (unsigned i = 0; i < n; i++)
			(void)dup2(fds[i], 102 + (int)i);
		(void)dup2(ready[1], 2); /* not looked at */
		(void)close_range(0, 1, 0);
		(void)close_range(3, 100, 0);
		(void)close_range(102 + n, ~0U, 0);
		(void)!write(2, "r", 1);
		(void)pause();
	}
	assert_int_equal(read(ready[0], &status, 1), 1);
	assert_int_equal(io_read(pid, &io), 0);
	assert_true(io.writes >= 1 && io.written_bytes >= 1);
	assert_int_equal(kill(pid, SIGKILL), 0);
	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_int_equal(io_read(pid, &io), -ESRCH);
	(void)close(ready[0]);
	(void)close(ready[1]);
	return io.others;
}

static void what_is_no_file_is_seen(void **state)
{
	int fds[2];

	fds[0] = open("/proc/self/exe", O_RDONLY);
	assert_int_equal(others_with(fds, 1), 4); /* it reads a file */
	(void)close(fds[0]);
	assert_int_equal(pipe(fds), 0);
	assert_int_equal(others_with(fds, 1), 4 | 1); /* a host reads ahead in it, unless its messages are short */
	assert_int_equal(others_with(fds + 1, 1), 8); /* a host writes ahead into it */
	assert_int_equal(others_with(fds, 2), 4 | 8 | 1);
	(void)close(fds[0]);
	(void)close(fds[1]);
	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, fds), 0);
	assert_int_equal(others_with(fds, 1), 3);
	(void)close(fds[0]);
	(void)close(fds[1]);
}

/* A named pipe without a writer stands for a process that keeps its mmap lock. */
static void mappings_are_read_with_a_deadline(void **state)
{
	void *shared = mmap(nullptr, 2 << 20, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	char path[300];

	assert_true(io_maps_show_sharing("/proc/self/maps"));
	assert_int_equal(mprotect(shared, 2 << 20, PROT_READ), 0);
	assert_false(io_maps_show_sharing("/proc/self/maps"));
	assert_int_equal(munmap(shared, 2 << 20), 0);
	(void)snprintf(path, sizeof(path), "%s/maps-%d", getenv("TMPDIR") ?: "/tmp", getpid());
	assert_int_equal(mkfifo(path, 0600), 0);
	assert_false(io_maps_show_sharing(path));
	assert_int_equal(unlink(path), 0);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(only_ordinary_processes_are_targets),
	    cmocka_unit_test(mappings_are_read_with_a_deadline),
	    cmocka_unit_test(kernel_threads_are_no_targets),
	    cmocka_unit_test(its_own_children_are_no_targets),
	    cmocka_unit_test(helpers_start_with_a_clean_slate),
	    cmocka_unit_test(commands_of_users_have_all_rights_and_helpers_few),
	    cmocka_unit_test(a_program_that_is_not_there_is_told),
	    cmocka_unit_test(a_helper_enters_its_group_or_does_not_start),
	    cmocka_unit_test(a_zygote_forks_children_of_the_launcher),
	    cmocka_unit_test_teardown(a_zygotes_child_is_born_in_its_group, remove_group),
	    cmocka_unit_test_teardown(one_that_is_killed_at_its_birth_is_made_again, remove_group),
	    cmocka_unit_test_teardown(the_guests_group_is_not_for_oomd, remove_group),
	    cmocka_unit_test(whose_commands_are_executed),
	    cmocka_unit_test(the_group_stands_where_the_kernel_allows_it),
	    cmocka_unit_test(what_is_no_file_is_seen),
	    cmocka_unit_test(a_group_without_its_controller_is_told),
	    cmocka_unit_test(a_job_has_a_threaded_group_with_its_limit),
	};

	zygote_begin(&argc, &argv, warm);
	if (argc == 3)
		return looked_at(argc, argv);
	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
