/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See anywhere.h. */
#include "anywhere.h"

#include <errno.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../base/cleanup.h"

static const struct {
	const char *name;
	const char *files[6]; /* options that name a file: -xyz for -x, -y and -z; --long */
	/* What its other words are. SOME_FILES: without any, it looks around; TEXT_AND_FILES: the first is no file. */
	enum { NO_FILES, FILES, SOME_FILES, TEXT_AND_FILES } words;
} programs[] = {
    {.name = "arch"},
    {"b2sum", {"-c", "--check"}, FILES},
    {"base64", .words = FILES},
    {"bzip2", .words = FILES},
    {"cat", .words = FILES},
    {"cksum", {"-c", "--check"}, FILES},
    {"cut", .words = FILES},
    {"date", {"-f", "--file", "-r", "--reference"}},
    {.name = "df", .words = FILES},
    {"du", {"-X", "--exclude-from", "--files0-from"}, SOME_FILES},
    {.name = "echo"},
    {.name = "false"},
    {.name = "free"},
    {.name = "getconf"},
    {.name = "getent"},
    {"grep", {"-ef", "-rRd", "--regexp", "--file", "--recursive", "--dereference-recursive"}, TEXT_AND_FILES},
    {.name = "groups"},
    {"gunzip", .words = FILES},
    {"gzip", .words = FILES},
    {"head", .words = FILES},
    {.name = "hostid"},
    {"hostname", {"-F", "--file"}},
    {.name = "id"},
    {.name = "last", .files = {"-f", "--file"}},
    {.name = "logname"},
    {"ls", .words = SOME_FILES},
    {.name = "lsblk", .words = FILES},
    {"lscpu", {"-s", "--sysroot"}},
    {"lsmem", {"-s", "--sysroot"}},
    {.name = "lsmod"},
    {.name = "lspci", .files = {"-i", "-p", "-F", "-O"}},
    {"md5sum", {"-c", "--check"}, FILES},
    {.name = "nproc"},
    {.name = "nvidia-smi", .files = {"-f", "--filename"}},
    {"od", .words = FILES},
    {"pgrep", {"-F", "--pidfile"}},
    {.name = "pidof"},
    {.name = "ping"},
    {.name = "printenv"},
    {.name = "printf"},
    {.name = "ps"},
    {.name = "seq"},
    {"sha1sum", {"-c", "--check"}, FILES},
    {"sha256sum", {"-c", "--check"}, FILES},
    {"sha512sum", {"-c", "--check"}, FILES},
    {.name = "sleep"},
    {"sort", {"-o", "--output", "-T", "--temporary-directory", "--files0-from", "--random-source"}, FILES},
    {"stat", .words = FILES},
    {"tac", .words = FILES},
    {"tail", .words = FILES},
    {.name = "tr"},
    {.name = "true"},
    {.name = "uname"},
    {"uniq", .words = FILES},
    {.name = "uptime"},
    {.name = "vmstat"},
    {.name = "w"},
    {"wc", {"--files0-from"}, FILES},
    {.name = "who", .words = FILES},
    {.name = "whoami"},
    {"xz", {"--files", "--files0"}, FILES},
    {"zcat", .words = FILES},
    {"zstd", {"-o", "-D", "--filelist", "--patch-from", "--train", "--output-dir-flat"}, FILES},
};

/* Is it the option, alone, among others (-uf), with its value, or shortened (--ref=x)? In doubt, yes. */
static bool is_option(const char *word, const char *option)
{
	size_t n = strcspn(word, "=");

	if (word[0] != '-' || word[1] == '\0')
		return false;
	if (option[1] != '-')
		return word[1] != '-' && strpbrk(word, option + 1);
	return n > 2 && !strncmp(word, option, n);
}

/* Do these words name files by whole paths only? Numbers and formats belong to an option. */
static bool are_whole_paths(char *const argv[], bool some, bool text)
{
	bool found = false;

	for (argv++; *argv; argv++) {
		bool is_value = argv[-1][0] == '-' && **argv && strspn(*argv, "+0123456789kKMGb") == strlen(*argv);

		found |= **argv == '/';
		if (**argv == '-' || is_value)
			continue;
		if (**argv != '/' && !text)
			return false;
		text = false;
	}
	return found || !some;
}

bool anywhere_fits(char *const argv[])
{
	const char *name = argv[0];
	size_t i, k, w;

	if (argv[1] && !argv[2] && !strcmp(argv[1], "--version") && (*name == '/' || !strchr(name, '/')))
		return true;
	if (!strncmp(name, "/usr/bin/", 9))
		name += 9;
	else if (!strncmp(name, "/bin/", 5))
		name += 5;
	for (i = 0; i < ARRAY_SIZE(programs) && strcmp(programs[i].name, name) != 0; i++)
		;
	if (i == ARRAY_SIZE(programs))
		return false;
	for (k = 0; k < ARRAY_SIZE(programs[i].files) && programs[i].files[k]; k++)
		for (w = 1; argv[w]; w++)
			if (is_option(argv[w], programs[i].files[k]))
				return false;
	return !programs[i].words ||
	       are_whole_paths(argv, programs[i].words == SOME_FILES, programs[i].words == TEXT_AND_FILES);
}

int anywhere_enter(void)
{
	char dir[] = "/tmp/godwit-XXXXXX";
	int r;

	if (!mkdtemp(dir))
		return -errno;
	r = chdir(dir) < 0 ? -errno : 0;
	(void)rmdir(dir);
	return r;
}
