/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Which commands of godwit cc may run on another node, where they see this node's files. Queries and links stay here,
 * as they are short or read what is in the caches here. Must not: judge the compiler, which the user has chosen.
 */
#include <string.h>
#include <sys/stat.h>
#include "base/cleanup.h"
#include "recipe.h"

/* With these, the result may depend on the machine. */
static const char *const opaque_options[] = {
    "@",       "-fplugin", "-fpass-plugin", "-Xclang",       "-wrapper",    "-specs",
    "--specs", "--config", "-march=native", "-mtune=native", "-mcpu=native"};

static bool begins(const char *word, const char *with)
{
	return !strncmp(word, with, strlen(with));
}

/* Descriptors, named pipes and devices exist only here. */
static bool names_local_object(const char *word)
{
	struct stat st;

	if (!strcmp(word, "-") || strstr(word, "/dev/std") || strstr(word, "/dev/fd/") || strstr(word, "/proc/self/"))
		return true;
	return strcmp(word, "/dev/null") != 0 && stat(word, &st) == 0 && !S_ISREG(st.st_mode) && !S_ISDIR(st.st_mode);
}

static bool is_opaque(const char *word)
{
	for (size_t i = 0; i < ARRAY_SIZE(opaque_options); i++)
		if (begins(word, opaque_options[i]))
			return true;
	return begins(word, "-W") && strstr(word, ",@");
}

bool recipe_cc_may_leave(char **argv, struct make_rule *rule)
{
	bool compiles = false;

	for (; *argv; argv++) {
		const char *output = !begins(*argv, "-o") ? nullptr : (*argv)[2] ? *argv + 2 : argv[1];

		if (is_opaque(*argv) || names_local_object(*argv) || (output && names_local_object(output)))
			return false;
		if (output)
			make_rule_add_output(rule, output);
		compiles |= !strcmp(*argv, "-c") || !strcmp(*argv, "-S");
	}
	return compiles;
}
