/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * libgodwit-make.so makes GNU make and ninja start their recipes through "godwit recipe", which finds a node for each.
 * Promise: calls of other programs, and those that start no recipe, are unchanged. A recipe gets the user's own
 * LD_PRELOAD. Must not: allocate memory or need anything but libc, as make may have called vfork().
 *
 * With MAKE_DIRECT, make itself starts the recipes that must stay (rule.h), and only reports them to the coordinator.
 * The same holds for a recipe that runs alone and would be placed locally.
 *
 * GODWIT_MAKE holds the coordinator's name and the path of godwit. Two kinds of command are no recipes: those of
 * $(shell), whose output make reads from a pipe, and make or ninja themselves, whose recipes are placed one by one.
 * make passes its jobserver only to a command that it takes for a make, so an inheritable jobserver identifies one.
 *
 * With --sync, make's stat() calls go to the file server (exec/fresh.h), as they decide what is rebuilt.
 */
#include <alloca.h>
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>
#include "exec/fresh.h"
#include "messages.h"
#include "rule.h"

#define NAME "libgodwit-make.so"
#define PUBLIC __attribute__((visibility("default")))
#define ANSWER_MS 5000
#define EXTRA 3 /* words before the recipe's file: godwit, recipe, SOCKET */

typedef int spawn_fn(pid_t *, const char *, const posix_spawn_file_actions_t *, const posix_spawnattr_t *,
		     char *const *, char *const *);

static spawn_fn *real_spawn, *real_spawnp;
static int (*real_init)(posix_spawn_file_actions_t *);
static int (*real_adddup2)(posix_spawn_file_actions_t *, int, int);
static int (*real_execve)(const char *, char *const *, char *const *);
static int (*real_execv)(const char *, char *const *);
static int (*real_execvp)(const char *, char *const *);

static char coordinator[128], program[1024]; /* These are empty if the library is inactive. */
static bool is_make, synced, direct, older;
static int own_level, connection = -1; /* The connection leads to the coordinator. */
static pid_t own_pid;
static ino_t own_output; /* the pipe that is make's standard output; 0: it is none */
static bool next_is_read; /* The latest file actions send standard output to a pipe that make reads. */
extern char **environ;

/* Stores a function pointer from dlsym() in the way that POSIX prescribes. */
static void find(void *ret, const char *name)
{
	void *p = dlsym(RTLD_NEXT, name);

	memcpy(ret, &p, sizeof(p));
}

static const char *value_of(char *const *env, const char *name)
{
	size_t n = strlen(name);

	for (; env && *env; env++)
		if (!strncmp(*env, name, n) && (*env)[n] == '=')
			return *env + n + 1;
	return nullptr;
}

static bool is_tool(const char *word, size_t n)
{
	static const char *const tools[] = {"make", "gmake", "ninja", "samu"};

	for (size_t i = 0; i < sizeof(tools) / sizeof(*tools); i++)
		if (strlen(tools[i]) == n && !memcmp(word, tools[i], n))
			return true;
	return false;
}

/* Returns the inode number of a pipe, or 0 for any other file. */
static ino_t pipe_of(int fd)
{
	struct stat st;

	return fstat(fd, &st) == 0 && S_ISFIFO(st.st_mode) ? st.st_ino : 0;
}

/* Returns true if make reads what is written to fd. The output that -O holds back goes to a file instead. */
static bool is_read_by_make(int fd)
{
	ino_t ino = pipe_of(fd);

	return ino && ino != own_output;
}

__attribute__((constructor)) static void begin(void)
{
	const char *name = program_invocation_short_name, *said = getenv("GODWIT_MAKE"), *level = getenv("MAKELEVEL"),
		   *space = said ? strchr(said, ' ') : nullptr;

	find(&real_spawn, "posix_spawn");
	find(&real_spawnp, "posix_spawnp");
	find(&real_init, "posix_spawn_file_actions_init");
	find(&real_adddup2, "posix_spawn_file_actions_adddup2");
	find(&real_execve, "execve");
	find(&real_execv, "execv");
	find(&real_execvp, "execvp");
	if (!space || (size_t)(space - said) >= sizeof(coordinator) || strlen(space + 1) >= sizeof(program) ||
	    !is_tool(name, strlen(name)))
		return;
	is_make = strstr(name, "make") != nullptr;
	own_level = level ? atoi(level) : 0;
	own_pid = getpid();
	own_output = pipe_of(STDOUT_FILENO);
	memcpy(coordinator, said, (size_t)(space - said));
	synced = make_is(coordinator, MAKE_SYNCED);
	direct = make_is(coordinator, MAKE_DIRECT);
	older = make_is(coordinator, MAKE_OLDER);
	memcpy(program, space + 1, strlen(space + 1) + 1);
}

/* Returns true if make has made its jobserver inheritable, as it does for another make. */
static bool has_jobserver(char *const *env)
{
	static const char *const words[] = {"--jobserver-auth=", "--jobserver-fds="};
	const char *flags = value_of(env, "MAKEFLAGS"), *p;
	int fd, r;

	for (size_t i = 0; flags && i < 2; i++) {
		p = strstr(flags, words[i]);
		if (!p || sscanf(p + strlen(words[i]), "%d", &fd) != 1)
			continue;
		r = fcntl(fd, F_GETFD);
		return r >= 0 && !(r & FD_CLOEXEC);
	}
	return false;
}

/* Returns true if the command, or the script that a shell is given, names a make. */
static bool names_tool(char *const *argv)
{
	for (; *argv; argv++) {
		const char *p = *argv;

		while (*p) {
			size_t n;

			p += strspn(p, " \t\n;&|()`'\"@+-");
			n = strcspn(p, " \t\n;&|()`'\"");
			for (size_t i = n; i > 0; i--) {
				if (p[i - 1] != '/')
					continue;
				p += i;
				n -= i;
				break;
			}
			if (n && is_tool(p, n))
				return true;
			p += n;
		}
	}
	return false;
}

/* make has its own treatment for files that the kernel would not execute. */
static bool is_executable(const char *file)
{
	unsigned char head[4] = {0};
	int fd;

	if (!strchr(file, '/'))
		return true;
	if (access(file, X_OK) < 0)
		return false;
	fd = open(file, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return errno == EACCES;
	if (read(fd, head, sizeof(head)) < 2)
		head[0] = 0;
	(void)close(fd);
	return !memcmp(head, "#!", 2) || !memcmp(head, "\177ELF", 4);
}

enum kind {
	KEPT, /* The call is unchanged, as for another make. */
	LOCAL, /* The command runs locally without this library, as for $(shell). */
	RECIPE,
};

/* make reads the output of $(shell) from a pipe. Before version 4.4 it also keeps its own MAKELEVEL there. */
static bool is_for_shell_function(char *const *env)
{
	const char *level = value_of(env, "MAKELEVEL");

	return !level || atoi(level) != own_level + 1 || next_is_read || is_read_by_make(STDOUT_FILENO);
}

static enum kind kind_of(const char *file, char *const *argv, char *const *env)
{
	if (!*coordinator || !file || !argv || !argv[0] || !env)
		return KEPT;
	if ((is_make && has_jobserver(env)) || names_tool(argv))
		return KEPT;
	if ((is_make && is_for_shell_function(env)) || !is_executable(file))
		return LOCAL;
	return RECIPE;
}

static size_t count(char *const *list)
{
	size_t n = 0;

	while (list[n])
		n++;
	return n;
}

static void make_argv(char **to, const char *file, char *const *argv)
{
	static char verb[] = "recipe";
	size_t n = count(argv);

	to[0] = program;
	to[1] = verb;
	to[2] = coordinator;
	to[EXTRA] = (char *)(unsigned long)file;
	memcpy(to + EXTRA + 1, argv, (n + 1) * sizeof(*argv));
}

/* Returns the bytes that make_env() needs. */
static size_t env_size(char *const *env)
{
	size_t size = (count(env) + 1) * sizeof(*env);

	for (; *env; env++) /* a name may stand there more than once */
		if (!strncmp(*env, "LD_PRELOAD=", 11) || !strncmp(*env, "MAKEFLAGS=", 10))
			size += strlen(*env) + 1;
	return size;
}

/* Removes this library from LD_PRELOAD, in which fakeroot may stand first. Returns false if nothing is left. */
static bool remove_library(char *variable)
{
	char *first = strchr(variable, '=') + 1, *p, *end;

	while ((p = strstr(first, NAME))) {
		end = p + strlen(NAME);
		while (p > first && p[-1] != ':' && p[-1] != ' ')
			p--;
		if (*end)
			end++;
		else if (p > first)
			p--;
		memmove(p, end, strlen(end) + 1);
	}
	return *first;
}

/* Removes the jobserver from the end of MAKEFLAGS. Returns false if nothing is left. */
static bool remove_jobserver(char *variable)
{
	char *first = strchr(variable, '=') + 1, *p = strstr(first, " --jobserver-auth=");

	while (p && p > first && p[-1] != ' ') /* -jN before it */
		p--;
	if (p)
		p[-(p > first)] = '\0';
	return *first;
}

/* Copies the environment to env_size() bytes at `to`, without Godwit's additions. Another make keeps most of them. */
static void make_env(char **to, char *const *env, bool for_make)
{
	char *text = (char *)(to + count(env) + 1);
	bool left;

	for (; *env; env++) {
		bool flags = !is_make && !strncmp(*env, "MAKEFLAGS=", 10) && strstr(*env, "/godwit-jobs-"),
		     us = !for_make && !strncmp(*env, "LD_PRELOAD=", 11) && strstr(*env, NAME);

		if (!for_make && (!strncmp(*env, "GODWIT_MAKE=", 12) || !strcmp(*env, "GNUMAKEFLAGS="))) /* emptied */
			continue;
		*to++ = *env;
		if (!flags && !us)
			continue;
		to[-1] = memcpy(text, *env, strlen(*env) + 1);
		left = flags ? remove_jobserver(text) : remove_library(text);
		text += strlen(text) + 1;
		to -= !left;
	}
	*to = nullptr;
}

/* In a build that does one step after the other, godwit recipe would add a millisecond to each. Only a make without
 * children asks, so that no other build waits for these answers. */
static bool runs_alone_here(struct make_note *m)
{
	siginfo_t child;

	if (getpid() != own_pid || waitid(P_ALL, 0, &child, WEXITED | WNOHANG | WNOWAIT) == 0)
		return false;
	if (connection < 0)
		connection = make_connect_now(coordinator);
	*m = (struct make_note){.kind = MAKE_ALONE};
	if (connection > 2 && make_send(connection, m) == 0 &&
	    poll(&(struct pollfd){connection, POLLIN, 0}, 1, ANSWER_MS) == 1 && make_receive(connection, m) == 1)
		return m->kind == MAKE_GO;
	if (connection >= 0)
		(void)close(connection); /* a late answer is not to be taken for the next one */
	connection = -1;
	return false;
}

/* Returns true if make may start the recipe itself, and then fills in the report. */
static bool stays(struct make_note *m, const char *file, char *const *argv, char *const *env)
{
	struct make_rule rule;

	if (!direct)
		return false;
	make_rule(&rule, file, argv, env);
	if (!rule.why && !runs_alone_here(m))
		return false;
	*m = (struct make_note){.kind = MAKE_HERE, .stays = rule.why ? MAKE_STAYS : MAKE_LEAVES};
	(void)snprintf(m->why, sizeof(m->why), "%s", rule.why ? rule.why : "");
	(void)snprintf(m->what, sizeof(m->what), "%s", rule.what);
	make_describe(argv, m->text, sizeof(m->text));
	return true;
}

/* Reports a local recipe for the summary. Short ones such as echo are left out, as the report would take much of their
 * time. A child of make needs a connection of its own. */
static void report(struct make_note *m, pid_t pid)
{
	bool child = getpid() != own_pid;
	int fd;

	if (m->stays && !*m->why)
		return;
	fd = child || connection < 0 ? make_connect_now(coordinator) : connection;
	m->pid = pid;
	if (fd > 2)
		(void)!make_send(fd, m);
	if (!child && fd > 2)
		connection = fd;
	else if (fd >= 0)
		(void)close(fd);
}

static int spawn(spawn_fn *real, pid_t *pid, const char *file, const posix_spawn_file_actions_t *actions,
		 const posix_spawnattr_t *attr, char *const *argv, char *const *env)
{
	enum kind kind = kind_of(file, argv, env);
	char **words, **variables;
	struct make_note m;
	int r;

	if (kind == KEPT && !older)
		return real(pid, file, actions, attr, argv, env);
	variables = alloca(env_size(env));
	make_env(variables, env, kind == KEPT);
	if (kind == RECIPE && stays(&m, file, argv, variables)) {
		r = real(pid, file, actions, attr, argv, variables);
		if (r == 0)
			report(&m, *pid);
		return r;
	}
	if (kind == RECIPE) {
		words = alloca((count(argv) + EXTRA + 2) * sizeof(*words));
		make_argv(words, file, argv);
		if (real_spawn(pid, program, actions, attr, words, variables) == 0)
			return 0;
	}
	return real(pid, file, actions, attr, argv,
		    variables); /* The added words may have made the command too long. */
}

PUBLIC int posix_spawn_file_actions_init(posix_spawn_file_actions_t *actions)
{
	next_is_read = false;
	return real_init(actions);
}

PUBLIC int posix_spawn_file_actions_adddup2(posix_spawn_file_actions_t *actions, int fd, int to)
{
	if (is_make && to == STDOUT_FILENO)
		next_is_read = is_read_by_make(fd);
	return real_adddup2(actions, fd, to);
}

PUBLIC int posix_spawn(pid_t *pid, const char *file, const posix_spawn_file_actions_t *actions,
		       const posix_spawnattr_t *attr, char *const *argv, char *const *env)
{
	return spawn(real_spawn, pid, file, actions, attr, argv, env);
}

PUBLIC int posix_spawnp(pid_t *pid, const char *file, const posix_spawn_file_actions_t *actions,
			const posix_spawnattr_t *attr, char *const *argv, char *const *env)
{
	return spawn(real_spawnp, pid, file, actions, attr, argv, env);
}

/* Returns only after a failure, or if the command is no recipe. */
static void execute(const char *file, char *const *argv, char *const *env)
{
	char **words, **variables;
	struct make_note m;

	if (kind_of(file, argv, env) != RECIPE)
		return;
	variables = alloca(env_size(env));
	make_env(variables, env, false);
	if (stays(&m, file, argv, variables)) {
		report(&m, getpid());
		(void)execvpe(file, argv, variables);
		return;
	}
	words = alloca((count(argv) + EXTRA + 2) * sizeof(*words));
	make_argv(words, file, argv);
	(void)real_execve(program, words, variables);
}

PUBLIC int execve(const char *file, char *const *argv, char *const *env)
{
	execute(file, argv, env);
	return real_execve(file, argv, env);
}

PUBLIC int execv(const char *file, char *const *argv)
{
	execute(file, argv, environ);
	return real_execv(file, argv);
}

PUBLIC int execvp(const char *file, char *const *argv)
{
	execute(file, argv, environ);
	return real_execvp(file, argv);
}

/* ---- stat(2), by all names under which programs of different age call it ----------------------------------------- */

static int ask(const char *path, struct stat *st, int flags)
{
	if (synced && path)
		fresh_path(path);
	/* NOLINTNEXTLINE(clang-analyzer-core.NonNullParamChecker): the kernel answers what the program asks */
	return fstatat(AT_FDCWD, path, st, flags);
}

/* sys/stat.h may have other names for them, by which they must not be defined. */
#define ASK(NAME, flags)                                                         \
	PUBLIC int own_##NAME(const char *path, struct stat *st) __asm__(#NAME); \
	int own_##NAME(const char *path, struct stat *st)                        \
	{                                                                        \
		return ask(path, st, flags);                                     \
	}
#define ASK_OLD(NAME, flags)                                                                  \
	PUBLIC int own_##NAME(int version, const char *path, struct stat *st) __asm__(#NAME); \
	int own_##NAME(int version, const char *path, struct stat *st)                        \
	{                                                                                     \
		(void)version; /* Only one version has ever existed. */                       \
		return ask(path, st, flags);                                                  \
	}

ASK(stat, 0)
ASK(stat64, 0)
ASK(lstat, AT_SYMLINK_NOFOLLOW)
ASK(lstat64, AT_SYMLINK_NOFOLLOW)
ASK_OLD(__xstat, 0)
ASK_OLD(__xstat64, 0)
ASK_OLD(__lxstat, AT_SYMLINK_NOFOLLOW)
ASK_OLD(__lxstat64, AT_SYMLINK_NOFOLLOW)
