/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * godwit sandbox on: a command as a process of a node.
 * Promise: exit code, signals and stops are those of the command; terminal, directory, environment and descriptors are
 * the caller's. This process itself stays outside the node, so that it can tell how the command ended.
 * Must not: make a new process group: what the keyboard sends reaches the command directly, as in any pipeline.
 */
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <limits.h>
#include <pwd.h>
#include <sched.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>
#include "base/file.h"
#include "cli/process/attend.h"
#include "sandbox/cgroup.h"
#include "cli/core/cli.h"
#include "sandbox/sandbox.h"

#define GROUPS_MAX 256

struct user {
	uid_t uid;
	gid_t groups[GROUPS_MAX]; /* the first one is the user's own */
	size_t n_groups; /* 0: the user stays who he is */
};

static bool member(const struct group *gr, const char *name)
{
	char **m = gr->gr_mem;

	while (*m && strcmp(*m, name) != 0)
		m++;
	return *m;
}

/* A user of /etc/passwd: a program that is linked statically cannot ask other places. */
static int find_user(const char *name, struct user *u, struct err *e)
{
	_cleanup_fclose_ FILE *users = fopen("/etc/passwd", "re"), *groups = fopen("/etc/group", "re");
	const struct passwd *pw = nullptr;
	const struct group *gr;

	while (users && (pw = fgetpwent(users)) && strcmp(pw->pw_name, name) != 0)
		;
	if (!pw)
		return err_set(e, -EINVAL, "there is no user \"%.60s\" in /etc/passwd", name);
	*u = (struct user){.uid = pw->pw_uid, .groups = {pw->pw_gid}, .n_groups = 1};
	while (groups && u->n_groups < GROUPS_MAX && (gr = fgetgrent(groups)))
		if (member(gr, name))
			u->groups[u->n_groups++] = gr->gr_gid;
	return 0;
}

static int become_user(const struct user *u, struct err *e)
{
	if (!u->n_groups)
		return 0;
	if (setgroups(u->n_groups, u->groups) < 0 || setgid(u->groups[0]) < 0 || setuid(u->uid) < 0)
		return err_set(e, -errno, "cannot become user %u: %s", u->uid, strerror(errno));
	return 0;
}

/* Lets `godwit` be found on the node also when it runs from its build directory; never hides another program. */
static void add_to_path(void)
{
	const char *path = getenv("PATH");
	char dir[SANDBOX_PATH_MAX], longer[8192];

	if (!path || file_self_dir(dir, sizeof(dir)) < 0)
		return;
	if (snprintf(longer, sizeof(longer), "%s:%s", path, dir) < (int)sizeof(longer))
		(void)setenv("PATH", longer, 1);
}

/* In the child, which is in the node's pid namespace by birth. */
[[noreturn]] static void become_command(const struct sandbox *s, const struct sandbox_node *node, int pidfd,
					const struct user *u, char **argv)
{
	char cwd[PATH_MAX] = "/";
	struct cgroups cg;
	struct err e = {0};
	int r;

	may_fail(sandbox_take_score(node->init));
	cgroup_probe(&cg);
	r = cgroup_enter(&cg, s->group, node->name, &e);
	if (r == 0 && !getcwd(cwd, sizeof(cwd)))
		(void)snprintf(cwd, sizeof(cwd), "/");
	if (r == 0 && setns(pidfd, CLONE_NEWNS | CLONE_NEWUTS | CLONE_NEWIPC | CLONE_NEWNET) < 0)
		r = err_set(&e, -errno, "cannot enter %s: %s", node->name, strerror(errno));
	if (r == 0 && chdir(cwd) < 0) {
		(void)fprintf(stderr, "godwit: %s has no directory %s; the command runs in /\n", node->name, cwd);
		r = chdir("/") < 0 ? err_set(&e, -errno, "cannot change to /") : 0;
	}
	if (r == 0)
		r = become_user(u, &e);
	if (r < 0) {
		(void)cli_fail(&e);
		_exit(CLI_SELF);
	}
	add_to_path();
	_exit(cli_exec(argv));
}

/* An interactive shell makes itself the terminal's foreground group and cannot give that back to a group that it
 * cannot see from its pid namespace; so it is taken back here, if it was ours. */
static void take_terminal(int tty)
{
	sigset_t set, old;

	if (tty < 0)
		return;
	(void)sigemptyset(&set);
	(void)sigaddset(&set, SIGTTOU);
	(void)sigprocmask(SIG_BLOCK, &set, &old);
	(void)tcsetpgrp(tty, getpgrp());
	(void)sigprocmask(SIG_SETMASK, &old, nullptr);
}

/* The terminal, if this process group is in its foreground; else -1. */
static int own_terminal(void)
{
	int tty = open("/dev/tty", O_RDWR | O_CLOEXEC | O_NOCTTY);

	if (tty >= 0 && tcgetpgrp(tty) == getpgrp())
		return tty;
	if (tty >= 0)
		(void)close(tty);
	return -1;
}

/* fork() whose child is born in the node's pid namespace; this process has its later children here again. */
static pid_t fork_on(const struct sandbox_node *node, int *ret_pidfd, struct err *e)
{
	_cleanup_close_ int here = open("/proc/self/ns/pid", O_RDONLY | O_CLOEXEC);
	pid_t child;

	/* NOLINTNEXTLINE(clang-analyzer-core.NullDereference): without a node the caller has an error */
	*ret_pidfd = (int)syscall(SYS_pidfd_open, node->init, 0);
	if (here < 0 || *ret_pidfd < 0 || setns(*ret_pidfd, CLONE_NEWPID) < 0)
		return err_set(e, -errno, "cannot enter %s: %s", node->name, strerror(errno));
	(void)fflush(nullptr);
	child = fork();
	if (child < 0)
		(void)err_set(e, -errno, "cannot start a process on %s: %s", node->name, strerror(errno));
	if (child != 0 && setns(here, CLONE_NEWPID) < 0)
		abort(); /* it is the namespace we are in */
	return child;
}

int verb_sandbox_on(struct cli *cx)
{
	_cleanup_(sandbox_release) struct sandbox s = {.lock = -1};
	const struct sandbox_node *node = nullptr;
	_cleanup_close_ int pidfd = -1;
	_cleanup_close_ int tty = -1;
	const char *name = cli_value(cx, "user");
	struct user user = {0};
	struct cgroups cg;
	struct err e = {0};
	sigset_t old;
	int status;
	pid_t child;

	if (sandbox_open(&s, cli_value(cx, "name"), &e) == 0 && (node = sandbox_find(&s, cx->argv[0], &e)) &&
	    !node->init)
		(void)err_set(&e, -ENOENT, "%s is dead; start it with: sudo godwit sandbox start %s", node->name,
			      node->name);
	cgroup_probe(&cg);
	if (!e.code && cgroup_is_frozen(&cg, s.group, node->name))
		(void)err_set(&e, -EAGAIN, "%s is stalled; let it go on with: sudo godwit sandbox stall %s off",
			      node->name, node->name);
	if (e.code || (name && find_user(name, &user, &e) < 0)) {
		(void)cli_fail(&e);
		return CLI_SELF;
	}
	tty = own_terminal();
	attend_begin(&old);
	child = fork_on(node, &pidfd, &e);
	if (child == 0) {
		(void)sigprocmask(SIG_SETMASK, &old, nullptr);
		become_command(&s, node, pidfd, &user, cx->argv + 1);
	}
	if (child < 0) {
		(void)cli_fail(&e);
		return CLI_SELF;
	}
	if (attend(child, false, (struct attend_watch){.fd = -1}, &status) < 0)
		return CLI_SELF;
	take_terminal(tty);
	return cli_end_as(status);
}
