/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See run_environment.h. Sockets are slower than shared memory, so a job that fits at home gets no variables unasked.
 * Must not: name a program or a variable; variables.conf does.
 */
#include "run_environment.h"

#include <ctype.h>
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "base/clock.h"
#include "base/output.h"
#include "base/text.h"
#include "cli/core/cli.h"
#include "cli/core/client.h"
#include "nproc.h"
#include "cli/core/out.h"
#include "variables.h"

#define VERSION_NS (20 * NSEC_PER_SEC) /* from a slow file server */
#define VERSION_MAX 256
#define VERSION_SHOWN 60
#define WORD_MAX 128

static int set_and_tell(const struct variables *v, enum variables_kind kind, unsigned cpus, const char *purpose,
			struct err *e)
{
	_cleanup_free_ char *set = NULL;
	_cleanup_free_ char *kept = NULL;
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

/* ---- the command line of a launcher ------------------------------------------------------------------------------ */

static bool is_executable(const char *path)
{
	struct stat st;

	return stat(path, &st) == 0 && S_ISREG(st.st_mode) && access(path, X_OK) == 0;
}

/* Launchers also look in the working directory. */
static bool is_program(const char *word)
{
	const char *dirs = getenv("PATH");
	char path[PATH_MAX];

	while (dirs && *dirs && !strchr(word, '/')) {
		size_t n = strcspn(dirs, ":");

		(void)snprintf(path, sizeof(path), "%.*s/%s", (int)n, dirs, word);
		if (is_executable(path))
			return true;
		dirs += n + !!dirs[n];
	}
	return is_executable(word);
}

/* `word` up to its =, with a prefix. */
static bool names(const struct variables *v, enum variables_kind kind, const char *prefix, const char *word)
{
	char name[WORD_MAX];

	(void)snprintf(name, sizeof(name), "%s%.*s", prefix, (int)strcspn(word, "="), word);
	return variables_match(v, kind, name);
}

/* How many ranks it is to start on this machine; 0 also if it is to use others. A ":" begins another program. */
static long ranks_here(const struct variables *v, char **argv)
{
	bool options = true;
	long ranks = 0;

	for (char **variable = environ; *variable; variable++)
		if (names(v, VARIABLES_HOSTS, "$", *variable))
			return 0;
	for (char **word = argv + 1; *word; word++) {
		const char *value = strchr(*word, '=') ? strchr(*word, '=') + 1 : word[1];

		if (!options || **word != '-')
			options = options ? !is_program(*word) : !strcmp(*word, ":");
		else if (names(v, VARIABLES_HOSTS, "", *word))
			return 0;
		else if (value && names(v, VARIABLES_RANKS, "", *word))
			ranks += (int)strtol(value, NULL, 10);
	}
	return ranks;
}

static void ask_version(const char *launcher, char ret[static VERSION_MAX])
{
	char *to = ret;

	(void)!output_of((const char *const[]){launcher, "--version", NULL}, VERSION_NS, ret, VERSION_MAX);
	for (const char *from = ret; *from; from++)
		if (!isspace((unsigned char)*from))
			*to++ = *from;
		else if (to > ret && to[-1] != ' ')
			*to++ = ' ';
	*to = '\0';
}

/* ---- which sets are due ------------------------------------------------------------------------------------------ */

static bool is_launcher(const struct variables *v, const char *command)
{
	const char *slash = strrchr(command, '/');

	return variables_match(v, VARIABLES_LAUNCHER, slash ? slash + 1 : command);
}

static bool needs_cluster(const struct cli *cx, const struct variables *v)
{
	long ranks = cli_given(cx, "pin") || !is_launcher(v, cx->argv[0]) ? 0 : ranks_here(v, cx->argv);
	_cleanup_json_ json_t *count = ranks > 1 ? nproc_ask(cx->at) : NULL;
	double home = out_num(count, "home");

	return (double)ranks > home && out_num(count, "processors") > home;
}

static int prepare_mpi(const struct cli *cx, const struct variables *v, struct err *e)
{
	bool asked = cli_given(cx, "mpi");
	char version[VERSION_MAX] = "";

	if (!asked && !needs_cluster(cx, v))
		return 0;
	if (is_launcher(v, cx->argv[0]))
		ask_version(cx->argv[0], version);
	if (is_launcher(v, cx->argv[0]) && !variables_match(v, VARIABLES_SOUND, version)) {
		text_defuse(version);
		(void)fprintf(stderr, "godwit: this MPI (\"%.*s\") is not known to work over sockets, and may hang%s\n",
			      VERSION_SHOWN, version,
			      asked ? "" : " with them; so its ranks stay here. --mpi tries it all the same");
		if (!asked)
			return 0;
	}
	return set_and_tell(v, VARIABLES_MPI, 0, "so that ranks can move", e);
}

static int prepare_wide(const struct cli *cx, const struct variables *v, struct err *e)
{
	_cleanup_json_ json_t *count = nproc_ask(cx->at);
	unsigned cpus = (unsigned)out_num(count, "processors");
	char purpose[40];

	(void)snprintf(purpose, sizeof(purpose), "for %u processor%s", cpus, cpus == 1 ? "" : "s");
	return count ? set_and_tell(v, VARIABLES_WIDE, cpus, purpose, e) : err_set(e, -ENOMEM, "out of memory");
}

int run_environment(const struct cli *cx, struct err *e)
{
	_cleanup_(variables_release) struct variables v = {0};
	int r = variables_load(&v, e);

	if (r < 0 && !cli_given(cx, "wide") && !cli_given(cx, "mpi")) {
		(void)fprintf(stderr, "godwit: %s; no variables are set\n", e->text);
		return 0;
	}
	if (r == 0 && cli_given(cx, "wide"))
		r = prepare_wide(cx, &v, e);
	return r < 0 ? r : prepare_mpi(cx, &v, e);
}
