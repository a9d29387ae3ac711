/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See run_environment.h. */
#include "run_environment.h"

#include <argz.h>
#include <errno.h>
#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "base/file.h"
#include "base/text.h"
#include "cli/core/cli.h"
#include "cli/core/client.h"
#include "cli/core/out.h"
#include "nproc.h"
#include "run_mpi.h"
#include "variables.h"

static constexpr size_t PARALLEL_MAX = 4 << 20; /* GNU parallel is a script of about 500 KB. */

static int set_and_tell(const struct variables *v, enum variables_kind kind, unsigned cpus, const char *purpose,
			struct err *e)
{
	_cleanup_free_ char *set = nullptr;
	_cleanup_free_ char *kept = nullptr;
	size_t sizes[2];
	FILE *to_set = open_memstream(&set, &sizes[0]), *to_kept = open_memstream(&kept, &sizes[1]);
	int r = to_set && to_kept ? variables_set(v, kind, cpus, to_set, to_kept) : -ENOMEM;

	if (to_set && fclose(to_set) != 0)
		r = -ENOMEM;
	if (to_kept && fclose(to_kept) != 0)
		r = -ENOMEM;
	if (r < 0)
		return err_set(e, r, "out of memory");
	text_defuse(set);
	if (*set)
		(void)fprintf(stderr, "godwit: %s, it sets%s\n", purpose, set);
	if (*kept)
		(void)fprintf(stderr, "godwit: it keeps your own%s\n", kept);
	return 0;
}

static bool is_executable(const char *path)
{
	struct stat st;

	return stat(path, &st) == 0 && S_ISREG(st.st_mode) && access(path, X_OK) == 0;
}

bool run_find_program(const char *name, char ret[static PATH_MAX])
{
	if (strchr(name, '/'))
		return snprintf(ret, PATH_MAX, "%s", name) < PATH_MAX && is_executable(ret);
	for (const char *dirs = getenv("PATH"); dirs && *dirs;) {
		int n = (int)strcspn(dirs, ":");

		if (snprintf(ret, PATH_MAX, "%.*s/%s", n ? n : 1, n ? dirs : ".", name) < PATH_MAX &&
		    is_executable(ret))
			return true;
		dirs += n + !!dirs[n];
	}
	return false;
}

/* Says whether the command is GNU parallel, and not in the role of a semaphore. Other programs have that name, too. */
static bool runs_parallel_jobs(char *const *argv)
{
	_cleanup_free_ char *text = nullptr;
	char path[PATH_MAX];

	if (strcmp(basename(argv[0]), "parallel") != 0)
		return false;
	for (char *const *word = argv + 1; *word; word++)
		if (fnmatch("--@(sem*|fg|bg|wait|id|st)?(=*)", *word, FNM_EXTMATCH) == 0)
			return false;
	return run_find_program(argv[0], path) && file_read_all(path, PARALLEL_MAX, &text, nullptr) == 0 &&
	       strstr(text, "GNU parallel");
}

static bool file_sets_jobs(const char *directory, const char *name)
{
	static constexpr char OPTION[] = "@(-*([[:alnum:]])[jP]|--jobs|--max?(-)procs)*";
	_cleanup_free_ char *text = nullptr;
	char path[PATH_MAX];

	if (!directory || snprintf(path, sizeof(path), "%s/%s", directory, name) >= PATH_MAX ||
	    file_read_all(path, PARALLEL_MAX, &text, nullptr) < 0)
		return false;
	for (char *lines = text, *line; (line = strsep(&lines, "\n"));)
		for (char *word; (word = strsep(&line, " \t")) && *word != '#';)
			if (fnmatch(OPTION, word, FNM_EXTMATCH) == 0)
				return true;
	return false;
}

/* Options on GNU parallel's command line would override its variable, its configuration files and its profiles. */
static bool parallel_has_own_jobs(char *const *argv)
{
	const char *home = getenv("HOME"), *shared = getenv("XDG_CONFIG_DIRS");
	_cleanup_free_ char *directories = shared ? strdup(shared) : nullptr;

	for (char *const *word = argv + 1; *word; word++)
		if (fnmatch("@(-J|--profile)*", *word, FNM_EXTMATCH) == 0)
			return true;
	for (char *rest = directories; rest;)
		if (file_sets_jobs(strsep(&rest, ":"), "parallel/config"))
			return true;
	return getenv("PARALLEL") || file_sets_jobs("/etc", "parallel/config") ||
	       file_sets_jobs(getenv("PARALLEL_HOME"), "config") ||
	       file_sets_jobs(getenv("XDG_CONFIG_HOME"), "parallel/config") ||
	       file_sets_jobs(home, ".config/parallel/config") || file_sets_jobs(home, ".parallel/config") ||
	       file_sets_jobs(home, ".parallelrc");
}

/* Inserts options behind the command's name, where the user's own override them. They stay allocated until the exit. */
static int insert_options(struct cli *cx, const char *options)
{
	static char *words, **argv;
	size_t size, n;

	if (argz_create_sep(options, ' ', &words, &size) != 0)
		return -ENOMEM;
	n = argz_count(words, size);
	argv = calloc((size_t)cx->argc + n + 1, sizeof(*argv));
	if (!argv)
		return -ENOMEM;
	argv[0] = cx->argv[0];
	argz_extract(words, size, argv + 1);
	memcpy(argv + 1 + n, cx->argv + 1, (size_t)cx->argc * sizeof(*argv));
	cx->argv = argv;
	cx->argc += (int)n;
	return 0;
}

/* PARALLEL is never exported: with it `sem` is no mutex, and many makefiles have a variable of that name. */
static int widen_parallel(struct cli *cx, struct variables *v, unsigned cpus)
{
	const char *value = variables_value(v, VARIABLES_WIDE, "PARALLEL");
	_cleanup_free_ char *options = variables_fill_in(value ? value : "", cpus);

	variables_change(v, "PARALLEL", "");
	if (!options)
		return -ENOMEM;
	if (!*options || !runs_parallel_jobs(cx->argv) || parallel_has_own_jobs(cx->argv))
		return 0;
	text_defuse(options);
	(void)fprintf(stderr, "godwit: it passes %s to parallel\n", options);
	return insert_options(cx, options);
}

static int prepare_wide(struct cli *cx, struct variables *v, struct err *e)
{
	_cleanup_json_ json_t *count = nproc_ask(cx->at);
	unsigned cpus = (unsigned)out_num(count, "processors");
	const char *make_flags = getenv("GNUMAKEFLAGS");
	char purpose[40];

	if (make_flags && strchr(make_flags, 'j')) /* MAKEFLAGS would override the user's -j. */
		variables_change(v, "MAKEFLAGS", "");
	if (!count || widen_parallel(cx, v, cpus) < 0)
		return err_set(e, -ENOMEM, "out of memory");
	(void)snprintf(purpose, sizeof(purpose), "for %u processor%s", cpus, cpus == 1 ? "" : "s");
	return set_and_tell(v, VARIABLES_WIDE, cpus, purpose, e);
}

int run_environment(struct cli *cx, struct err *e)
{
	_cleanup_(variables_release) struct variables v = {0};
	const char *purpose;
	int r = variables_load(&v, e);

	if (r < 0 && !cli_given(cx, "wide") && !cli_given(cx, "mpi")) {
		(void)fprintf(stderr, "godwit: %s; no variables are set\n", e->text);
		return 0;
	}
	if (r == 0 && cli_given(cx, "wide"))
		r = prepare_wide(cx, &v, e);
	purpose = r < 0 ? nullptr : run_mpi_choose(cx, &v);
	return purpose ? set_and_tell(&v, VARIABLES_MPI, 0, purpose, e) : r;
}
