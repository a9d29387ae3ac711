/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Why has a command that left by --remote failed on its node? Promise: what is said to be the node's own failure can be
 * seen: a file that is here and not there, no space there, SIGKILL. Must not: judge what the command means, or take
 * longer than a short command does.
 *
 * It looks for the files that the command line names, and for those of which the last 16 KB of output say "No such file
 * or directory", "cannot find -lx" or "not found". A file that neither node has is an error of the makefile.
 */
#include <errno.h>
#include <fcntl.h>
#include <locale.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/wait.h>
#include <unistd.h>
#include "base/clock.h"
#include "base/sock.h"
#include "exec/fresh.h"
#include "machine.h"
#include "recipe.h"

#define PROBE_NS (10 * NSEC_PER_SEC)
#define LINES_MAX 32 /* complaints that are looked at */

/* ---- names ------------------------------------------------------------------------------------------------------- */

void recipe_names_release(struct recipe_names *names)
{
	while (names->n)
		free(names->list[--names->n]);
}

static void add(struct recipe_names *to, const char *name, size_t len)
{
	for (unsigned i = 0; i < to->n; i++)
		if (strlen(to->list[i]) == len && !memcmp(to->list[i], name, len))
			return;
	if (to->n < RECIPE_NAMES && (to->list[to->n] = strndup(name, len)))
		to->n++;
}

/* Is there such a file here? Then the directory in which others may lie is remembered, too. */
static bool is_file(const char *path, struct recipe_names *dirs)
{
	const char *slash = strrchr(path, '/');
	struct stat st;

	if (stat(path, &st) < 0)
		return false;
	if (S_ISDIR(st.st_mode))
		add(dirs, path, strlen(path));
	else if (slash && slash > path)
		add(dirs, path, (size_t)(slash - path));
	return true;
}

/* Is it a program that a shell would find here? */
static bool in_path(const char *word)
{
	const char *path = getenv("PATH");
	char name[512];
	int n;

	for (; path && *path && !strchr(word, '/'); path += n + (path[n] == ':')) {
		n = (int)strcspn(path, ":");
		if (snprintf(name, sizeof(name), "%.*s/%s", n, path, word) < (int)sizeof(name) &&
		    access(name, X_OK) == 0)
			return true;
	}
	return false;
}

/* A name that the command could not find: as it stands, or in a directory that it was to look into. */
static void missed(const char *word, struct recipe_names *to, struct recipe_names *dirs)
{
	static const char *const ends[] = {"", ".so", ".a"};
	bool library = !strncmp(word, "-l", 2);
	char path[PATH_MAX];
	struct stat st;

	if (!library && is_file(word, dirs)) {
		add(to, word, strlen(word));
		return;
	}
	for (unsigned i = 0; i < dirs->n; i++)
		for (unsigned k = library; k < (library ? ARRAY_SIZE(ends) : 1); k++) {
			(void)snprintf(path, sizeof(path), "%s/%s%s%s", dirs->list[i], library ? "lib" : "",
				       word + (library ? 2 : 0), ends[k]);
			if (stat(path, &st) == 0 && !S_ISDIR(st.st_mode))
				add(to, path, strlen(path));
		}
}

/* Compilers colour what they say: ESC [ ... letter. */
static void remove_colours(char *text)
{
	for (char *p = text; (p = strstr(p, "\33["));) {
		while (*p && !(*p >= 'A' && *p <= 'Z') && !(*p >= 'a' && *p <= 'z'))
			*p++ = ' ';
		if (*p)
			*p = ' ';
	}
}

/* Is the error named there, as perror(3) does? In the user's language as well. */
static bool tells_of(const char *text, int error)
{
	static locale_t users;

	if (!users)
		users = newlocale(LC_ALL_MASK, "", (locale_t)0);
	return strstr(text, strerror(error)) || (users && strstr(text, strerror_l(error, users)));
}

/* How gcc, collect2 and clang say that SIGKILL has ended a program that they have started. */
static bool tells_of_kill(const char *text)
{
	return strstr(text, "Killed signal terminated") || strstr(text, "[Killed]") ||
	       strstr(text, "command: Killed") || strstr(text, "Killed (program");
}

/* Does the line complain of a file that is not there? */
static bool complains(const char *line)
{
	static const char *const words[] = {"not found", "cannot find", "No rule to make"};

	for (size_t i = 0; i < ARRAY_SIZE(words); i++)
		if (strstr(line, words[i]))
			return true;
	return tells_of(line, ENOENT);
}

static void read_complaints(const char *said, struct recipe_names *to, struct recipe_names *dirs)
{
	char *text = strdup(said), *rest = text, *line, *w;
	unsigned lines = 0;

	while (text && lines < LINES_MAX && (line = strsep(&rest, "\n"))) {
		if (!complains(line))
			continue;
		lines++;
		remove_colours(line);
		while ((w = strsep(&line, " \t\r:;,()<>'\"`")))
			if (*w)
				missed(w, to, dirs);
	}
	free(text);
}

struct recipe_names recipe_names(char **argv, const char *said)
{
	/* where compilers and linkers look without being told */
	static const char *const searched[] = {"/usr/local/include", "/usr/include",   "/usr/include/" MACHINE_TRIPLET,
					       "/usr/local/lib64",   "/usr/local/lib", "/usr/lib/" MACHINE_TRIPLET,
					       "/usr/lib64",         "/usr/lib"};
	_cleanup_(recipe_names_release) struct recipe_names of_command = {.n = 0}, dirs = {.n = 0};
	struct recipe_names all = {.n = 0};
	struct named next = {.argv = argv};
	const char *w;

	for (size_t i = 0; i < ARRAY_SIZE(searched); i++)
		add(&dirs, searched[i], strlen(searched[i]));
	while (of_command.n < RECIPE_NAMES && (w = named_next(&next)))
		if (is_file(w, &dirs) || (!next.option && in_path(w)))
			add(&of_command, w, strlen(w));
	read_complaints(said, &all, &dirs);
	for (unsigned i = 0; i < of_command.n; i++)
		add(&all, of_command.list[i], strlen(of_command.list[i]));
	return all;
}

/* ---- asking the node --------------------------------------------------------------------------------------------- */

static const char *temporary(void)
{
	const char *dir = getenv("TMPDIR");

	return dir && *dir ? dir : "/tmp";
}

/* One line of the blocks and inodes that are free for each directory, then the numbers of the words that are
 * neither files nor programs there. */
static const char probe_script[] =
    "for d in . \"$0\"; do stat -f -c '%a %d' -- \"$d\" || echo - -; done; i=0; "
    "for f; do [ -e \"$f\" ] || command -v \"$f\" >/dev/null || echo $i; i=$((i+1)); done";

/* What the script says on the node, in text. -errno when it cannot be asked. */
static int probe(const struct recipe *r, const struct recipe_names *words, char *text, size_t cap)
{
	static char sh[] = "/bin/sh", option[] = "-c", script[sizeof(probe_script)];
	char *argv[RECIPE_NAMES + 5] = {sh, option, script, (char *)(uintptr_t)temporary()};
	struct exec_session s = {.at = r->at, .node = r->node, .argv = argv, .env = environ};
	uint64_t deadline = clock_mono_ns() + PROBE_NS;
	size_t have = 0;
	struct err e = {0};
	int pipes[2], null, status = -1;
	ssize_t got = -1;
	pid_t pid;

	memcpy(script, probe_script, sizeof(script));
	memcpy(argv + 4, words->list, words->n * sizeof(*words->list));
	if (pipe2(pipes, O_CLOEXEC) < 0)
		return -errno;
	pid = fork();
	if (pid == 0) {
		null = open("/dev/null", O_RDWR | O_CLOEXEC);
		(void)dup2(null, 0);
		(void)dup2(pipes[1], 1);
		(void)dup2(null, 2);
		(void)close(pipes[1]);
		exec_look(&s, false, true);
		_exit(exec_attempt(&s, &e) != EXEC_DONE);
	}
	(void)close(pipes[1]);
	while (pid > 0 && have + 1 < cap && sock_wait(pipes[0], POLLIN, deadline) > 0 &&
	       (got = read(pipes[0], text + have, cap - have - 1)) > 0)
		have += (size_t)got;
	text[have] = '\0';
	(void)close(pipes[0]);
	if (pid > 0 && got != 0)
		(void)kill(pid, SIGKILL);
	if (pid < 0 || waitpid(pid, &status, 0) < 0 || status != 0)
		return -EIO;
	return 0;
}

static bool is_full(const char *dir, unsigned long long blocks, unsigned long long inodes, char *why, size_t cap)
{
	struct statvfs here;

	if (statvfs(dir, &here) < 0 || ((blocks || !here.f_bavail) && (inodes || !here.f_favail)))
		return false;
	(void)snprintf(why, cap, "there is no space in %.200s there", dir);
	return true;
}

bool recipe_failed_there(const struct recipe *r, int status, const char *said, char *why, size_t cap)
{
	_cleanup_(recipe_names_release) struct recipe_names words = {.n = 0};
	char text[4096], *rest = text, *line;
	const char *dirs[] = {".", temporary()};
	unsigned long long blocks, inodes;
	unsigned i;

	if (WIFSIGNALED(status)) {
		/* Whoever ends a build does it by other signals; memory that runs out there is no matter of the
		 * command. */
		(void)snprintf(why, cap, "it was killed there");
		return WTERMSIG(status) == SIGKILL;
	}
	if (WEXITSTATUS(status) == 128 + SIGKILL || tells_of_kill(said)) {
		(void)snprintf(why, cap, "a part of it was killed there");
		return true;
	}
	if (tells_of(said, ENOSPC)) { /* wherever: if there is none here either, it fails here */
		(void)snprintf(why, cap, "it has found no space there");
		return true;
	}
	words = recipe_names(r->argv, said);
	if (probe(r, &words, text, sizeof(text)) < 0) {
		(void)snprintf(why, cap, "the command failed, and the node cannot be asked why");
		return true;
	}
	for (i = 0; i < ARRAY_SIZE(dirs) && (line = strsep(&rest, "\n")); i++) {
		bool there = sscanf(line, "%llu %llu", &blocks, &inodes) == 2;

		if (there && is_full(dirs[i], blocks, inodes, why, cap))
			return true;
		if (!there && access(dirs[i], F_OK) == 0) {
			(void)snprintf(why, cap, "%.300s is not there", dirs[i]);
			return true;
		}
	}
	while ((line = strsep(&rest, "\n")) && *line) {
		i = (unsigned)strtoul(line, nullptr, 10);
		if (i < words.n) {
			(void)snprintf(why, cap, "%.300s is not there", words.list[i]);
			return true;
		}
	}
	return false;
}
