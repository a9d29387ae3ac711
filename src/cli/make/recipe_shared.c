/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Does a node share the directory that has all files of a recipe, and has it the same compilers? The working directory
 * is compared with each command; what lies beside it is not. If it does not share it, can it use that of this node over
 * the network (exec/far.h)? Promise: the rule is that of the working directory; compilers are compared by their
 * content, and so is what they read of the system. Must not: ask for each recipe.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>
#include "exec/far.h"
#include "exec/make_system.h"
#include "recipe.h"

/* A script, and its $0 and $1. */
struct check {
	const char *script, *path, *wanted;
};

static const struct check nothing_else = {":", "", ""};

/* Begins a command there in the directory, which succeeds only if that is the same, or can be had from here (far), and
 * the check holds. why, if not NULL: what keeps it from beginning. */
static bool is_same_there(const struct recipe *r, const char *dir, const char *far, struct check check, char *why,
			  size_t cap)
{
	const char *argv[] = {"sh", "-c", check.script, check.path, check.wanted, NULL};
	struct exec_session s = {
	    .at = r->at, .node = r->node, .argv = (char **)(uintptr_t)argv, .env = environ, .far = far};
	int pipes[2], null, status = -1;
	struct err e = {0};
	ssize_t n;
	pid_t pid;

	if (pipe2(pipes, O_CLOEXEC) < 0)
		return false;
	pid = fork();
	if (pid == 0) {
		null = open("/dev/null", O_RDWR | O_CLOEXEC);
		for (int i = 0; i < 3; i++)
			(void)dup2(null, i);
		if (chdir(dir) < 0)
			_exit(1);
		exec_look(&s, false, true);
		if (exec_attempt(&s, &e) == EXEC_DONE)
			_exit(s.status != 0);
		_exit(write(pipes[1], e.text, strlen(e.text)) >= 0);
	}
	(void)close(pipes[1]);
	n = why ? read(pipes[0], why, cap - 1) : 0;
	if (why)
		why[n > 0 ? n : 0] = '\0';
	(void)close(pipes[0]);
	return pid > 0 && waitpid(pid, &status, 0) == pid && status == 0;
}

/* The highest directory above that is shared, too, so that the next recipes need not ask. */
static void climb(const struct recipe *r, char *dir)
{
	struct stat st, above;
	char up[PATH_MAX], *slash;

	while (stat(dir, &st) == 0 && (slash = strrchr(dir, '/')) != dir && slash) {
		(void)snprintf(up, sizeof(up), "%.*s", (int)(slash - dir), dir);
		if (stat(up, &above) < 0 || above.st_dev != st.st_dev ||
		    !is_same_there(r, up, NULL, nothing_else, NULL, 0))
			return;
		*slash = '\0';
	}
}

/* What cksum(1) says of the file; "" : nothing. */
static void sum_of(const char *path, char *text, size_t cap)
{
	char command[PATH_MAX + 32];
	FILE *f = NULL;

	text[0] = '\0';
	if (!strchr(path, '\'') && snprintf(command, sizeof(command), "cksum <'%s'", path) < (int)sizeof(command))
		f = popen(command,
			  "re"); /* NOLINT(cert-env33-c): the path is that of a program of the system, in quotes */
	if (f && fgets(text, (int)cap, f))
		text[strcspn(text, "\n")] = '\0';
	if (f)
		(void)pclose(f);
}

/* From now on the next recipes know it, too. */
static void tell_known(const struct recipe *r)
{
	(void)!make_send(r->fd, &(struct make_note){.kind = MAKE_SHARED, .known = r->known});
}

static bool has_directory(struct recipe *r, char *why, size_t cap)
{
	char dir[PATH_MAX], far[PATH_MAX], reason[300] = "its name is too long";
	struct make_known *k = &r->known;

	if (*k->shared && make_is_under(r->rule.top, k->shared))
		return true;
	(void)snprintf(dir, sizeof(dir), "%s", r->rule.top);
	k->far = !is_same_there(r, dir, NULL, nothing_else, NULL, 0);
	if (!k->far && r->fd >= 0) /* godwit cc has no next recipe */
		climb(r, dir);
	if (k->far && (far_top(dir, far) < 0 || strlen(far) >= sizeof(k->shared) ||
		       !is_same_there(r, dir, far, nothing_else, reason, sizeof(reason)))) {
		(void)snprintf(why, cap, "%.200s is not the same directory there, and cannot be used from here: %s",
			       dir, reason);
		return false;
	}
	if (snprintf(k->shared, sizeof(k->shared), "%s", k->far ? far : dir) < (int)sizeof(k->shared))
		tell_known(r);
	else
		k->shared[0] = '\0';
	return true;
}

/* As the recipe would see it. */
static bool holds_there(const struct recipe *r, struct check check, const char *otherwise, char *why, size_t cap)
{
	char reason[300] = "";

	if (is_same_there(r, r->rule.top, r->known.far ? r->known.shared : NULL, check, reason, sizeof(reason)))
		return true;
	if (*reason)
		(void)snprintf(why, cap, "%s", reason);
	else
		(void)snprintf(why, cap, "%.300s %s", check.path, otherwise);
	return false;
}

static bool has_program(struct recipe *r, const char *program, char *why, size_t cap)
{
	char sum[64];
	const struct check check = {"test \"$(cksum <\"$0\")\" = \"$1\"", program, sum};

	if (make_programs_have(r->known.programs, program))
		return true;
	sum_of(program, sum, sizeof(sum));
	if (!holds_there(r, check, "is another one there", why, cap))
		return false;
	if (make_programs_add(r->known.programs, program))
		tell_known(r);
	return true;
}

static bool has_link(const struct recipe *r, const char *link, char *why, size_t cap)
{
	char to[PATH_MAX] = "";
	const struct check check = {"test \"$(readlink \"$0\")\" = \"$1\"", link, to};

	(void)!readlink(link, to, sizeof(to) - 1);
	return holds_there(r, check, "is not the same symbolic link there; make it there, or build by the real path",
			   why, cap);
}

/* Nodes that have their system from one place need not look into it. */
static bool has_system(struct recipe *r, const char *entry, char *why, size_t cap)
{
	static const char usr[] = "/usr";
	bool link = *entry == *SYSTEM_LINK, in_usr = !link && (!entry[1] || make_is_under(entry + 1, usr));
	char *known = r->known.system;

	if (make_programs_have(known, entry) || (in_usr && make_programs_have(known, usr)))
		return true;
	if (in_usr && is_same_there(r, usr, NULL, nothing_else, NULL, 0))
		entry = usr;
	else if (!(link ? has_link(r, entry + 1, why, cap) : recipe_same_system(r, entry, why, cap)))
		return false;
	if (make_programs_add(known, entry))
		tell_known(r);
	return true;
}

bool recipe_is_shared(struct recipe *r, char *why, size_t cap)
{
	char list[MAKE_PROGRAMS], *rest = list;
	bool has = !*r->rule.top || has_directory(r, why, cap);

	(void)memcpy(list, r->rule.programs, sizeof(list));
	while (has && *rest)
		has = has_program(r, strsep(&rest, "\n"), why, cap);
	(void)memcpy(list, r->rule.system, sizeof(list));
	for (rest = list; has && !r->vouched && *rest;)
		has = has_system(r, strsep(&rest, "\n"), why, cap);
	return has;
}
