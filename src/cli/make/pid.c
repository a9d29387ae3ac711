/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See pid.h. */
#include "pid.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "base/cleanup.h"
#include "base/file.h"

#define SCRIPT_MAX (4U << 20)
#define BETWEEN " \t\n;&|()<>`'\""

static bool asks(const char *text)
{
	for (const char *p = text; (p = strstr(p, "$$")); p++)
		if (p == text || p[-1] != '\\') /* \$$name is the value of a variable, for eval */
			return true;
	return strstr(text, "${$}") || strstr(text, "BASHPID") || strstr(text, "getpid");
}

static bool is_script(const char *path)
{
	static const char *const ends[] = {".sh", ".py", ".pl"};
	const char *dot = strrchr(path, '.');
	char head[3] = "";
	struct stat st;

	if (stat(path, &st) < 0 || !S_ISREG(st.st_mode))
		return false;
	for (size_t i = 0; dot && i < ARRAY_SIZE(ends); i++)
		if (!strcmp(dot, ends[i]))
			return true;
	_cleanup_close_ int fd = st.st_mode & 0111 ? open(path, O_RDONLY | O_CLOEXEC) : -1;

	return fd >= 0 && read(fd, head, 2) == 2 && !strcmp(head, "#!");
}

static bool script_asks(const char *path)
{
	_cleanup_free_ char *text = nullptr;
	size_t len;

	return is_script(path) && (file_read_all(path, SCRIPT_MAX, &text, &len) < 0 || asks(text));
}

static bool found(struct make_rule *rule, const char *what)
{
	const char *slash = strrchr(what, '/');

	rule->why = "uses its process id";
	(void)snprintf(rule->what, sizeof(rule->what), "%.47s", slash ? slash + 1 : what);
	return true;
}

bool make_uses_pid(struct make_rule *rule, char *const *argv)
{
	char path[PATH_MAX];
	size_t n;

	for (; *argv; argv++) {
		if (asks(*argv))
			return found(rule, "$$");
		for (const char *p = *argv; *(p += strspn(p, BETWEEN)); p += n) {
			n = strcspn(p, BETWEEN);
			if (snprintf(path, sizeof(path), "%.*s", (int)n, p) < (int)sizeof(path) && script_asks(path))
				return found(rule, path);
		}
	}
	return false;
}
