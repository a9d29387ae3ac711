/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The arguments and the environment of make or ninja.
 * Promise: the user's arguments arrive as they are, but for -j. Must not: start the tool.
 */
#include <errno.h>
#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>
#include "base/file.h"
#include "cli/core/cli.h"
#include "make.h"

#define JOBS_MIN 8
#define JOBS_MAX 512

/* Takes -jN out of the arguments, as the jobserver is to be ours. 0: there is none, or no limit; -1: it is among other
 * letters, or not for us to understand. */
static int take_jobs(char **argv)
{
	int most = 0, n;

	while (*argv && strcmp(*argv, "--") != 0) {
		bool is_long = !strcmp(*argv, "--jobs") || !strncmp(*argv, "--jobs=", 7);
		char *value = *argv + (is_long ? 6 + ((*argv)[6] == '=') : 2);
		size_t k;

		if (is_long || !strncmp(*argv, "-j", 2)) {
			n = !*value && argv[1] && argv[1][0] >= '0' && argv[1][0] <= '9' ? 2 : 1;
			value = n == 2 ? argv[1] : value;
			if (*value && (value[strspn(value, "0123456789")] || (most = atoi(value)) <= 0))
				return -1;
			for (char **w = argv; (w[0] = w[n]); w++)
				;
			continue;
		}
		k = (*argv)[0] == '-' && (*argv)[1] != '-' ? strcspn(*argv, "CfIoWEOj") : 0;
		if (k && (*argv)[k] == 'j')
			return -1;
		/* these letters take what follows, or the next word */
		argv += 1 + (k && (*argv)[k] && !(*argv)[k + 1] && (*argv)[k] != 'O' && argv[1]);
	}
	return most;
}

/* Tells whether one of make's variables for options has a -j, also among other letters or without the dash. */
static bool sets_jobs(const char *variable)
{
	const char *flags = getenv(variable);
	_cleanup_free_ char *copy = flags ? strdup(flags) : nullptr;

	for (char *rest = copy, *word; (word = strsep(&rest, " \t"));)
		if (fnmatch("@(--jobs*|?(-)*([BLRSbdeikmnpqrstvw])j*([0-9]))", word, FNM_EXTMATCH) == 0)
			return true;
	return false;
}

static bool asks_for_pipe(char *const *argv)
{
	for (; *argv && strcmp(*argv, "--") != 0; argv++) {
		if (!strcmp(*argv, "--jobserver-style=pipe"))
			return true;
	}
	return false;
}

/* As many as could run anywhere, for a tool that has to be told so: then the coordinator lets no more begin than there
 * is room for. */
static unsigned jobs(const struct build *b)
{
	double cpus = 0;

	for (unsigned i = 0; i < b->nodes.n; i++)
		cpus += b->nodes.list[i].cpus;
	return 2 * cpus < JOBS_MIN ? JOBS_MIN : 2 * cpus > JOBS_MAX ? JOBS_MAX : (unsigned)(2 * cpus);
}

/* Adds words to a variable of the environment. */
static void add_words(const char *name, const char *words)
{
	const char *old = getenv(name);
	char text[4096];

	if (snprintf(text, sizeof(text), "%s%s%s", old ? old : "", old && *old ? " " : "", words) < (int)sizeof(text))
		(void)setenv(name, text, 1);
}

char **make_tool_argv(struct build *b, const char *tool)
{
	static char parallel[16];
	const char *base = strrchr(tool, '/');
	bool is_make = b->is_make = strstr(base ? base + 1 : tool, "make") != nullptr;
	bool has = sets_jobs("MAKEFLAGS") || (is_make && sets_jobs("GNUMAKEFLAGS"));
	char **argv = calloc((size_t)b->cx->argc + 3, sizeof(*argv)), words[400];
	int most;

	if (!argv)
		return nullptr;
	argv[0] = (char *)(uintptr_t)tool;
	memcpy(argv + 1, b->cx->argv, (size_t)b->cx->argc * sizeof(*argv));
	most = has ? -1 : take_jobs(argv + 1);
	b->most = most > 0 ? (unsigned)most : 0;
	b->tokens.unnamed = asks_for_pipe(argv + 1);
	if (most >= 0 &&
	    make_jobs_open(&b->tokens, tool, is_make, most ? b->most : make_cpus_here(b), words, sizeof(words))) {
		add_words(is_make ? "GNUMAKEFLAGS" : "MAKEFLAGS", words);
		make_set_tokens(b);
		return argv;
	}
	/* From make 4.4 on the jobserver is a named pipe, which does not show what make holds for another make
	 * (preload.c). An older make passes over an option in this variable that it does not know. */
	add_words("GNUMAKEFLAGS", "--jobserver-style=pipe");
	memcpy(argv + 1, b->cx->argv, (size_t)b->cx->argc * sizeof(*argv));
	if (most == 0 && !has) {
		(void)snprintf(parallel, sizeof(parallel), "-j%u", jobs(b));
		memmove(argv + 2, argv + 1, (size_t)b->cx->argc * sizeof(*argv));
		argv[1] = parallel;
	}
	return argv;
}

int make_tool_environment(const char *library, const char *name, struct err *e)
{
	const char *old = getenv("LD_PRELOAD");
	char text[4096], dir[256];

	if (file_self_dir(dir, sizeof(dir)) < 0 || strpbrk(library, " :"))
		return err_set(e, -EINVAL, "the name of %.200s has a space or colon in it, which LD_PRELOAD cannot",
			       library);
	if (snprintf(text, sizeof(text), "%s%s%s", library, old && *old ? ":" : "", old ? old : "") >=
	    (int)sizeof(text))
		return err_set(e, -E2BIG, "LD_PRELOAD is too long");
	(void)setenv("LD_PRELOAD", text, 1);
	(void)snprintf(text, sizeof(text), "%s %s/godwit", name, dir);
	(void)setenv("GODWIT_MAKE", text, 1);
	return 0;
}
