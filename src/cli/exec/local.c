/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What a view (exec/view.h) cannot give a command: named pipes, sockets, devices, other processes and privileges.
 * Promise: it finds those that the command's words or its script name. Must not: open anything but a regular file.
 */
#include <errno.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>
#include "base/file.h"
#include "exec/descriptors.h"
#include "exec/mounts.h"
#include "remote.h"

constexpr size_t SCRIPT_MAX = 32768;
constexpr char SEPARATORS[] = " \t\n;|&<>(){}'\"`=:,";
constexpr char WRAPPERS[] = "@(chrt|env|flock|ionice|nice|nohup|setsid|stdbuf|taskset|time|timeout)";
constexpr char INTERPRETERS[] = "@(sh|bash|dash|perl|ruby|python*([0-9.]))";

static bool gives_privileges(const char *path, const struct stat *st)
{
	return S_ISREG(st->st_mode) && st->st_mode & 0111 &&
	       (st->st_mode & (S_ISUID | S_ISGID) || getxattr(path, "security.capability", nullptr, 0) > 0);
}

/* Finds a program as execvp() does. Returns false if there is none. */
static bool find_program(const char *name, char path[static PATH_MAX], struct stat *st)
{
	const char *dirs = getenv("PATH");

	if (strchr(name, '/'))
		return snprintf(path, PATH_MAX, "%s", name) < PATH_MAX && stat(path, st) == 0;
	for (size_t n; dirs && *dirs; dirs += n + (dirs[n] == ':')) {
		n = strcspn(dirs, ":");
		if (snprintf(path, PATH_MAX, "%.*s/%s", (int)n, dirs, name) < PATH_MAX && stat(path, st) == 0)
			return true;
	}
	return false;
}

static bool names_own_descriptor(const char *word)
{
	return !strncmp(word, "/dev/std", 8) || mounts_path_is_under(word, "/dev/fd") ||
	       mounts_path_is_under(word, "/proc/self");
}

/* Returns what the word names, or nullptr if another node can have it. */
static const char *local_thing(const char *word, bool may_be_program)
{
	char path[PATH_MAX];
	struct stat st;

	if (names_own_descriptor(word))
		return nullptr;
	if (!strncmp(word, "/proc/", 6) && word[6] >= '1' && word[6] <= '9')
		return "a process";
	if (may_be_program && find_program(word, path, &st) && gives_privileges(path, &st))
		return "a privileged program";
	if (stat(word, &st) < 0 || S_ISREG(st.st_mode) || S_ISDIR(st.st_mode) ||
	    descriptor_is_common_device(st.st_mode, st.st_rdev))
		return nullptr;
	return S_ISFIFO(st.st_mode) ? "a named pipe" : S_ISSOCK(st.st_mode) ? "a socket" : "a device";
}

static int check_word(const char *word, bool may_be_program, struct err *e)
{
	const char *what = local_thing(word, may_be_program);

	return what ? err_set(e, -EXDEV, "%.200s is %s of this node, which another one cannot use", word, what) : 0;
}

/* The command's pid namespace would hide the other processes, so such a search would find none. */
static int check_for_process_search(const char *text, struct err *e)
{
	static const char *const searches[] = {"kill -0",  "kill -s 0", "os.kill(", "pid_exists(", "ps -p",
					       "pgrep ",   "pidof ",    "pkill ",   "killall ",    "/proc/$p",
					       "/proc/$P", "/proc/$(",  "/proc/${", "/proc/%",     "/proc/{"};

	for (size_t i = 0; i < ARRAY_SIZE(searches); i++)
		if (strstr(text, searches[i]))
			return err_set(e, -EXDEV,
				       "it looks for processes of this node (%s), which another one cannot see",
				       searches[i]);
	return 0;
}

/* Checks the parts of a shell's command line, of a script, or of an option such as if=FILE. */
static int check_text(const char *text, struct err *e)
{
	char word[PATH_MAX];
	bool starts_command = true;

	if (check_for_process_search(text, e) < 0)
		return e->code;
	while (*text) {
		size_t n = strcspn(text, SEPARATORS), gap = strspn(text + n, SEPARATORS);

		(void)snprintf(word, sizeof(word), "%.*s", (int)n, text);
		if (n && check_word(word, starts_command, e) < 0)
			return e->code;
		starts_command = strcspn(text + n, "\n;|&(`{") < gap;
		text += n + gap;
	}
	return 0;
}

static bool is_one_of(const char *program, const char *patterns)
{
	return fnmatch(patterns, basename(program), FNM_EXTMATCH) == 0;
}

static bool read_text(const char *path, char text[static SCRIPT_MAX])
{
	struct stat st;

	return stat(path, &st) == 0 && S_ISREG(st.st_mode) && file_read_small(path, text, SCRIPT_MAX) > 0;
}

static bool is_program(const char *word, char path[static PATH_MAX])
{
	struct stat st;

	return find_program(word, path, &st) && S_ISREG(st.st_mode) && st.st_mode & 0111;
}

const char *exec_read_script(char *const argv[])
{
	static char text[SCRIPT_MAX];
	char path[PATH_MAX];

	/* A wrapper runs the first of its arguments that is a program. */
	while (*argv && is_one_of(*argv, WRAPPERS))
		for (argv++; *argv && !is_program(*argv, path); argv++)
			;
	if (*argv && is_one_of(*argv, INTERPRETERS))
		return argv[1] && read_text(argv[1], text) ? text : "";
	return *argv && is_program(*argv, path) && read_text(path, text) && !strncmp(text, "#!", 2) ? text : "";
}

int exec_check_words(char *const argv[], const char *script, struct err *e)
{
	for (size_t i = 0; argv[i]; i++) {
		/* A program such as env or nice has the real one among its first arguments. */
		if (check_word(argv[i], i < 4, e) < 0 || (strpbrk(argv[i], SEPARATORS) && check_text(argv[i], e) < 0))
			return e->code;
	}
	return check_text(script, e);
}
