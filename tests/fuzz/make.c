/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What godwit make reads of a build: the commands that make starts, with the rule that lets them leave, and the notes
 * of recipes. Nothing is started, and there is no coordinator.
 *
 * Input: "N" and a note; or a byte (bit 0: make, else ninja; 1: MAKE_DIRECT; 2: MAKE_OLDER) and words that each end
 * with a NUL: the variables, an empty word, the command. Must hold: a command is started once, with the words that it
 * had; the texts of a note end.
 */
#include <alloca.h>
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <spawn.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>
#include "cli/make/messages.h"
#include "input.h"

/* The library's functions are not to take the place of the C library's here. */
#define posix_spawn preload_spawn
#define posix_spawnp preload_spawnp
#define execve preload_execve
#define execv preload_execv
#define execvp preload_execvp
#define make_connect_now(name) (-ECONNREFUSED)
#pragma GCC diagnostic ignored "-Wmissing-prototypes"
#define __asm__(name)
#include "cli/make/preload.c"

#define WORDS 64
#define ENDS(text) (memchr(text, 0, sizeof(text)) != nullptr)

static char **command;
static unsigned started;

static int start_nothing(pid_t *pid, const char *file, const posix_spawn_file_actions_t *actions,
			 const posix_spawnattr_t *attr, char *const *argv, char *const *env)
{
	char *const *own = file == program ? argv + EXTRA + 1 : argv;

	must(count(own) == count(command) && memcmp(own, command, count(own) * sizeof(*own)) == 0);
	for (; *env; env++)
		must(strlen(*env) > 0);
	started++;
	*pid = 1;
	return 0;
}

static void start(uint8_t how, char **argv, char **env)
{
	struct named named = {.argv = argv};
	char text[MAKE_TEXT_MAX];
	struct make_rule rule;
	pid_t pid;

	(void)strcpy(coordinator, "nobody");
	(void)strcpy(program, "godwit");
	is_make = how & 1;
	direct = how & 2;
	older = how & 4;
	real_spawn = start_nothing;
	command = argv;
	started = 0;
	must(preload_spawn(&pid, argv[0], nullptr, nullptr, argv, env) == 0 && started == 1);
	make_rule(&rule, argv[0], argv, env);
	must(ENDS(rule.what) && ENDS(rule.outputs));
	make_describe(argv, text, sizeof(text));
	must(ENDS(text));
	while (named_next(&named))
		must(ENDS(named.path));
}

/* Each in memory of just its size. */
static void read_command(uint8_t how, const char *p, size_t n)
{
	char *words[WORDS + 1] = {nullptr}, **argv = nullptr;
	size_t k = 0;

	for (size_t at = 0, len; at < n && k < WORDS; at += len + 1, k++) {
		len = strnlen(p + at, n - at);
		if (!len && !argv)
			argv = words + k + 1;
		else
			must(words[k] = strndup(p + at, len));
	}
	if (argv && *argv)
		start(how, argv, words);
	while (k > 0)
		free(words[--k]);
}

static void read_note(const uint8_t *p, size_t n)
{
	struct make_note m;
	int pair[2];

	memset(&m, 'x', sizeof(m));
	must(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, pair) == 0);
	if (send(pair[0], p, n, 0) > 0 && make_receive(pair[1], &m) == 1) {
		must(m.kind <= MAKE_END && ENDS(m.text) && ENDS(m.node) && ENDS(m.why) && ENDS(m.what));
	}
	(void)close(pair[0]);
	(void)close(pair[1]);
}

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	if (n && *p == 'N')
		read_note(p + 1, n - 1);
	else if (n)
		read_command(*p, (const char *)p + 1, n - 1);
	return 0;
}
