/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Starts a helper program: see spawn.h.
 * Promise: between fork and execve only async-signal-safe calls are made. Must not: wait longer than a second.
 */
#include "spawn.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>
#include "base/clock.h"
#include "base/env.h"
#include "base/file.h"
#include "base/oom.h"
#include "base/prompt.h"
#include "base/sock.h"
#include "base/zygote.h"
#include "group.h"

#define SPAWN_NS (3 * NSEC_PER_SEC) /* on a node with much to do */
#define STACK_ROOM (128ULL << 30)
#define ENV_MAX 12
#define ENV_BYTES 4096
#define ROOM 400 /* bytes for the words of a zygote's children */

enum kind {
	USERS, /* becomes a user, who is to have the rights that he has after a login */
	OPENER, /* becomes a user too, but executes nothing */
	HELPER, /* a shepherd or agent, or godwit-files */
	ZYGOTE, /* of these */
};

/* What those get back who work for a user, if the launcher's own score is another (base/oom.h). */
static struct {
	bool differs;
	int score;
	char variable[sizeof(OOM_VARIABLE) + 16];
} ordinary;

int spawn_protect(void)
{
	int score = 0, now = 0, r = oom_read(0, &score);

	if (r < 0)
		return r;
	r = oom_protect();
	ordinary.score = MAX(score, 0);
	ordinary.differs = oom_read(0, &now) < 0 || now != ordinary.score;
	(void)snprintf(ordinary.variable, sizeof(ordinary.variable), OOM_VARIABLE "=%d", ordinary.score);
	return r;
}

int spawn_find(const char *name, char *buf, size_t cap, struct err *e)
{
	return file_find_program(name, buf, cap) < 0
		   ? err_set(e, -ENOENT, "%s is not installed beside the launcher", name)
		   : 0;
}

/* Fills env (nullptr at its end) from what may pass. text holds the strings. */
static void clean_environment(char *env[static ENV_MAX], char *text, size_t cap, bool zygote)
{
	static const char *const names[] = {
	    "GODWIT_LOG",        "GODWIT_RUN",     "GODWIT_FAULT",
	    "GODWIT_FAULT_FILE", "JOURNAL_STREAM", "GODWIT_TEST", /* a test finds its helpers by it */
#ifdef __SANITIZE_ADDRESS__ /* a build for tests: its reports must arrive where the tests look for them */
	    "ASAN_OPTIONS",      "UBSAN_OPTIONS",
#endif
	};
	static char path[] = "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
	static char now[] = "LD_BIND_NOW=1"; /* what libraries call in each other is then found before it forks */
	size_t n = 0;

	env[n++] = path;
	if (zygote)
		env[n++] = now;
	if (ordinary.differs)
		env[n++] = ordinary.variable;
	n += env_pick(env + n, text, cap, names, ARRAY_SIZE(names));
	env[n] = nullptr;
}

/* Shepherds and agents can never have more than these, whatever they execute. */
static void bound_rights(const char *program)
{
	static const uint64_t needed = 1ULL << CAP_SYS_PTRACE | 1ULL << CAP_SYS_ADMIN | 1ULL << CAP_SETUID |
				       1ULL << CAP_SETGID | 1ULL << CAP_KILL | 1ULL << CAP_CHOWN |
				       1ULL << CAP_DAC_OVERRIDE | 1ULL << CAP_SYS_NICE | 1ULL << CAP_SYS_RESOURCE |
				       1ULL << CAP_SYS_TIME | 1ULL << CAP_SETPCAP | 1ULL << CAP_CHECKPOINT_RESTORE |
				       1ULL << CAP_LEASE;
	uint64_t kept = needed | (strcmp(program, "godwit-watcher") ? 0 : 1ULL << CAP_DAC_READ_SEARCH);
	int cap;

	for (cap = 0; prctl(PR_CAPBSET_READ, cap, 0, 0, 0) >= 0; cap++) /* -EINVAL: the kernel knows no more */
		if (!(kept >> cap & 1))
			(void)prctl(PR_CAPBSET_DROP, cap, 0, 0, 0);
}

/* At execve() the kernel leaves as much room below the stack as its limit says, and puts mappings below that. Guests
 * are forks of an agent, and have their stacks up there: without address randomization, mappings would be in their way.
 * With much more room, they would lie where ThreadSanitizer allows none. */
static void leave_room_for_stacks(void)
{
	struct rlimit limit;

	if (getrlimit(RLIMIT_STACK, &limit) == 0)
		(void)setrlimit(RLIMIT_STACK, &(struct rlimit){MIN(STACK_ROOM, limit.rlim_max), limit.rlim_max});
}

/* In the child. The pipe end that tells about a failed execve is kept at 3, close-on-exec. */
[[noreturn]] static void child(char *const argv[], char *const env[], enum kind kind, const char *group, int in,
			       int pipe_fd)
{
	struct sigaction sa = {.sa_handler = SIG_DFL};
	char helpers[600];
	sigset_t none;
	int fd, sig, err;

	(void)setsid();
	if (kind == HELPER || kind == OPENER)
		prompt_raise(0, nullptr);
	if (kind != USERS)
		bound_rights(basename(argv[0]));
	if (kind != USERS && !strcmp(basename(argv[0]), "godwit-agent"))
		leave_room_for_stacks();
	for (sig = 1; sig < NSIG; sig++)
		(void)sigaction(sig, &sa, nullptr);
	(void)sigemptyset(&none);
	(void)sigprocmask(SIG_SETMASK, &none, nullptr);
	fd = open("/dev/null", O_RDWR);
	if (fd >= 0 && pipe_fd > 2) {
		(void)dup2(in >= 0 ? in : fd, 0);
		(void)dup2(fd, 1);
	}
	if (pipe_fd != 3)
		(void)dup3(pipe_fd, 3, O_CLOEXEC);
	(void)close_range(4, ~0U, 0);
	(void)umask(077);
	/* It can work in the launcher's group as well. */
	if (!group && group_find_helpers(helpers, sizeof(helpers)))
		(void)!file_write(helpers, "0", 1);
	/* "0" is the writer itself. A helper that cannot enter would escape the limit, so it does not start. */
	err = group ? -file_write(group, "0", 1) : 0;
	if (!err && ordinary.differs && (kind == USERS || kind == OPENER))
		err = -oom_set(ordinary.score);
	if (!err) {
		if (chdir("/") == 0)
			(void)execve(argv[0], argv, env);
		err = errno;
	}
	(void)!write(3, &err, sizeof(err));
	_exit(127);
}

/* in: becomes its descriptor 0; -1: /dev/null does. */
static pid_t spawn(char *const argv[], enum kind kind, const char *group, int in, struct err *e)
{
	_cleanup_close_ int rd = -1;
	char *env[ENV_MAX], text[ENV_BYTES];
	int p[2], err = 0, status;
	ssize_t n;
	pid_t pid;

	clean_environment(env, text, sizeof(text), kind == ZYGOTE);
	if (pipe2(p, O_CLOEXEC) < 0)
		return err_set(e, -errno, "no pipe: %s", strerror(errno));
	rd = p[0];
	pid = fork();
	if (pid == 0)
		child(argv, env, kind, group, in, p[1]);
	err = errno;
	(void)close(p[1]);
	if (pid < 0)
		return err_set(e, -err, "no process can be started: %s", strerror(err));
	/* The end of the pipe means that execve succeeded, four bytes that it failed. */
	n = sock_wait(rd, POLLIN, clock_mono_ns() + SPAWN_NS) > 0 ? read(rd, &err, sizeof(err)) : -1;
	if (n == 0)
		return pid;
	if (n != sizeof(err))
		err = ETIMEDOUT;
	(void)kill(pid, SIGKILL);
	(void)waitpid(pid, &status, 0);
	return err_set(e, -err, "%s cannot be started: %s", argv[0], strerror(err));
}

pid_t spawn_helper(char *const argv[], bool users, const char *group, struct err *e)
{
	return spawn(argv, users ? USERS : HELPER, group, -1, e);
}

pid_t spawn_connected(char *const argv[], int connection, struct err *e)
{
	return spawn(argv, OPENER, nullptr, connection, e);
}

/* ---- by a zygote ------------------------------------------------------------------------------------------------ */

static void zygote_end(struct zygote *z)
{
	if (z->known && z->fd >= 0)
		(void)close(z->fd); /* it ends by that; the launcher waits for it as for all its children */
	z->fd = -1;
}

/* Is the file still the program that the zygote is? Else that is forgotten. */
static void zygote_look(struct zygote *z, const char *path)
{
	struct stat st = {0};
	uint64_t changed;

	(void)stat(path, &st);
	changed = (uint64_t)st.st_ctim.tv_sec * NSEC_PER_SEC + (uint64_t)st.st_ctim.tv_nsec;
	if (z->known && z->dev == st.st_dev && z->ino == st.st_ino && z->changed_ns == changed)
		return;
	zygote_end(z);
	*z = (struct zygote){.fd = -1, .dev = st.st_dev, .ino = st.st_ino, .changed_ns = changed, .known = true};
}

static int zygote_start(struct zygote *z, char *path, struct err *e)
{
	char word[] = ZYGOTE_WORD, room[ROOM + 1];
	char *argv[] = {path, word, room, nullptr};
	int pair[2];
	pid_t pid;

	memset(room, '-', ROOM);
	room[ROOM] = '\0';
	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) < 0)
		return err_set(e, -errno, "no socket: %s", strerror(errno));
	pid = spawn(argv, ZYGOTE, nullptr, pair[1], e);
	(void)close(pair[1]);
	z->begun_ns = clock_mono_ns();
	if (pid > 0)
		z->fd = pair[0];
	else
		(void)close(pair[0]);
	return pid > 0 ? 0 : (int)pid;
}

/* A pid, -EPIPE: there is no zygote any more; else what the child or the zygote says. */
static pid_t zygote_ask(const struct zygote *z, char *const argv[], const char *group)
{
	struct zygote_answer a;
	char ask[ZYGOTE_ASK_MAX];
	size_t n = 0, len;
	int r;

	for (; group || *argv; group = nullptr) {
		const char *word = group ? group : *argv++;

		len = strlen(word) + 1;
		if (len > sizeof(ask) - n)
			return -E2BIG;
		memcpy(ask + n, word, len);
		n += len;
	}
	if (send(z->fd, ask, n, MSG_NOSIGNAL) != (ssize_t)n)
		return -EPIPE;
	r = sock_wait(z->fd, POLLIN, clock_mono_ns() + SPAWN_NS);
	if (r < 0)
		return r;
	return recv(z->fd, &a, sizeof(a), MSG_DONTWAIT) == sizeof(a) ? a.pid : -EPIPE;
}

void spawn_zygote(struct zygote *z, char *path)
{
	struct err e = {0};
	char c;

	zygote_look(z, path);
	if (z->fd >= 0 && recv(z->fd, &c, 1, MSG_PEEK | MSG_DONTWAIT) == 0) {
		/* it had nothing to do for a minute, or is a program that ends when it is told to be one */
		z->useless = clock_mono_ns() < z->begun_ns + SPAWN_NS;
		zygote_end(z);
	}
	if (z->fd < 0 && !z->useless)
		(void)!zygote_start(z, path, &e);
}

pid_t spawn_by_zygote(struct zygote *z, char *const argv[], const char *group, struct err *e)
{
	pid_t pid = -EPIPE;

	zygote_look(z, argv[0]);
	if (z->fd >= 0) /* it may have ended since, having had nothing to do */
		pid = zygote_ask(z, argv, group ? group : "");
	if (pid == -EPIPE && !z->useless) {
		zygote_end(z);
		if (zygote_start(z, argv[0], e) < 0)
			return e->code;
		pid = zygote_ask(z, argv, group ? group : "");
		z->useless = pid == -EPIPE || pid == -ENOSYS;
	}
	if (pid > 0)
		return pid;
	if (z->useless) {
		zygote_end(z);
		return spawn(argv, HELPER, group, -1, e);
	}
	zygote_end(z);
	return err_set(e, pid, "%s cannot be started: %s", argv[0], strerror(-pid));
}
