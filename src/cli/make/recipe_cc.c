/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Which commands of godwit cc may run on another node, and which files they write.
 * Promise: no file that an option of gcc or clang names as an output is left on a node that does not share it.
 * Must not: judge the compiler, which the user has chosen.
 */
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>
#include "base/cleanup.h"
#include "exec/place.h"
#include "recipe.h"

/* The file follows at once, behind '=', or as the next word. */
static const char *const writing_options[] = {"-o",
					      "--output",
					      "-MF",
					      "-MJ",
					      "-J",
					      "-Wp,-MD,",
					      "-Wp,-MMD,",
					      "-Wp,-MF,",
					      "-aux-info",
					      "-dumpbase",
					      "-dumpdir",
					      "--serialize-diagnostics",
					      "-serialize-diagnostics",
					      "-fdeps-file=",
					      "-fmodule-output=",
					      "-foptimization-record-file=",
					      "-ftime-trace="};

/* These have a part of any length before their '='. */
static const char *const writing_families[] = {"-Wa,-a", "-fopt-info", "-fdump-"};

/* With these, the words do not tell which files are written, or the result depends on the machine. */
static const char *const opaque_options[] = {
    "@",       "-fplugin", "-fpass-plugin", "-Xclang",       "-wrapper",    "-specs",
    "--specs", "--config", "-march=native", "-mtune=native", "-mcpu=native"};

static bool begins(const char *word, const char *with)
{
	return !strncmp(word, with, strlen(with));
}

static bool names_descriptor(const char *word)
{
	return !strcmp(word, "-") || strstr(word, "/dev/std") || strstr(word, "/dev/fd/") ||
	       strstr(word, "/proc/self/");
}

/* The file that the option in word[0] writes, or NULL. */
static const char *output_of(char **word)
{
	const char *rest;

	for (size_t i = 0; i < ARRAY_SIZE(writing_options); i++) {
		if (!begins(*word, writing_options[i]))
			continue;
		rest = *word + strlen(writing_options[i]);
		return *rest ? rest + (*rest == '=') : word[1];
	}
	for (size_t i = 0; i < ARRAY_SIZE(writing_families); i++)
		if (begins(*word, writing_families[i]) && (rest = strchr(*word, '=')))
			return rest + 1;
	return NULL;
}

/* The node checks the working directory by itself. For a file beside it, rule->top becomes the directory that has
 * both. False: no node shares that. */
static bool may_write(struct make_rule *rule, const char *cwd, const char *output)
{
	char path[PATH_MAX], real[PATH_MAX];
	struct stat here, st;
	struct statfs fs;

	if (!strcmp(output, "/dev/null"))
		return true;
	(void)make_programs_add(rule->outputs, output);
	/* -dumpdir's value may end in a slash. */
	(void)snprintf(path, sizeof(path), "%s_", output);
	if (!realpath(dirname(path), real) || stat(cwd, &here) < 0 || stat(real, &st) < 0 || statfs(real, &fs) < 0)
		return false; /* the compiler says what is wrong */
	if (place_is_shared_type((uint64_t)fs.f_type))
		return true;
	if (st.st_dev != here.st_dev)
		return false;
	if (!*rule->top && make_is_under(real, cwd))
		return true;
	if (!*rule->top)
		(void)snprintf(rule->top, sizeof(rule->top), "%s", cwd);
	make_widen(rule->top, real);
	return rule->top[1];
}

bool recipe_cc_is_opaque(char **argv)
{
	for (; *argv; argv++) {
		if (begins(*argv, "-W") && strstr(*argv, ",@"))
			return true;
		for (size_t i = 0; i < ARRAY_SIZE(opaque_options); i++)
			if (begins(*argv, opaque_options[i]))
				return true;
	}
	return false;
}

bool recipe_cc_may_leave(char **argv, struct make_rule *rule)
{
	char cwd[PATH_MAX];
	bool compiles = false;

	if (!getcwd(cwd, sizeof(cwd)))
		return false;
	for (; *argv; argv++) {
		const char *named = output_of(argv);
		char output[PATH_MAX] = "";

		if (named) /* behind -Wp, and -Wa, more options may follow */
			(void)snprintf(output, sizeof(output), "%.*s",
				       (int)strcspn(named, begins(*argv, "-W") ? "," : ""), named);
		if (names_descriptor(*argv) || (named && !may_write(rule, cwd, output)))
			return false;
		compiles |= !strcmp(*argv, "-c") || !strcmp(*argv, "-S");
	}
	return compiles;
}
