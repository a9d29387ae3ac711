/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Has a node the same headers and libraries, and the same programs behind its compilers?
 * Promise: a name that both nodes find means the same file on both: by size and time, or else by checksum. Must not:
 * ask for the same packages. What only one node has of those, a recipe misses there, and then runs here.
 */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>
#include "exec/make_system.h"
#include "recipe.h"

#define WORDS_MAX 200 /* files that one command sums up */
#define FIND "find / -maxdepth 0 -printf '' || exit; find -L \"$@\" "
#define PRINT " -type f -printf '%P\\0%p\\0%s\\0%Ts\\0'; :"

struct file {
	const char *name; /* below the place where it is searched */
	const char *path, *size, *time;
};

/* What a command has printed on one node, and the files that it names. */
struct side {
	char *text;
	size_t len;
	struct file *files; /* by name; of several the first that is found */
	size_t n;
};

static void side_release(struct side *s)
{
	free(s->text);
	free(s->files);
}

/* Of the node, or here. Its output goes to `out`. */
static pid_t start_command(const struct recipe *r, bool there, char **argv, int out)
{
	struct exec_session s = {.at = r->at, .node = r->node, .dir = "/", .argv = argv, .env = environ};
	struct err e = {0};
	pid_t pid = out < 0 ? -1 : fork();
	int null;

	if (pid != 0)
		return pid;
	null = open("/dev/null", O_RDWR | O_CLOEXEC);
	for (int i = 0; i < 3; i++)
		(void)dup2(i == 1 ? out : null, i);
	if (!there) {
		(void)execv(argv[0], argv);
		_exit(1);
	}
	exec_look(&s, false, true);
	_exit(exec_attempt(&s, &e) != EXEC_DONE || s.status);
}

static bool take_output(pid_t pid, int out, struct side *s)
{
	struct stat st;
	int status;

	if (pid < 0 || waitpid(pid, &status, 0) != pid || status || fstat(out, &st) < 0)
		return false;
	s->len = (size_t)st.st_size;
	s->text = calloc(1, s->len + 1);
	return s->text && pread(out, s->text, s->len, 0) == st.st_size;
}

/* A script of the shell with these words, on both nodes at once. */
static bool run_on_both(const struct recipe *r, const char *script, const char *const *words, size_t n,
			struct side *here, struct side *there)
{
	_cleanup_close_ int own = memfd_create("here", MFD_CLOEXEC), other = memfd_create("there", MFD_CLOEXEC);
	const char *argv[WORDS_MAX + 5] = {"/bin/sh", "-c", script, "sh"};
	pid_t first, second;
	bool both;

	memcpy(argv + 4, words, n * sizeof(*words));
	first = start_command(r, true, (char **)(uintptr_t)argv, other);
	second = start_command(r, false, (char **)(uintptr_t)argv, own);
	both = take_output(second, own, here);
	return take_output(first, other, there) && both;
}

static int compare_files(const void *a, const void *b)
{
	const struct file *x = a, *y = b;
	int order = strcmp(x->name, y->name);

	return order ? order : x->name < y->name ? -1 : 1; /* as they were found */
}

static const char *next_field(const struct side *s, size_t *at)
{
	const char *field = s->text + (*at < s->len ? *at : s->len);

	*at += strlen(field) + 1;
	return field;
}

static bool list_files(struct side *s)
{
	size_t fields = 0, n = 0;

	for (size_t at = 0; at < s->len; fields++)
		(void)next_field(s, &at);
	s->files = calloc(fields / 4 + 1, sizeof(*s->files));
	if (!s->files)
		return false;
	for (size_t at = 0; at < s->len; n++) {
		s->files[n].name = next_field(s, &at);
		s->files[n].path = next_field(s, &at);
		s->files[n].size = next_field(s, &at);
		s->files[n].time = next_field(s, &at);
	}
	qsort(s->files, n, sizeof(*s->files), compare_files);
	for (size_t i = 0; i < n; i++)
		if (!s->n || strcmp(s->files[i].name, s->files[s->n - 1].name) != 0)
			s->files[s->n++] = s->files[i];
	return true;
}

/* The first of them whose content differs, or that cannot be asked for; NULL: none. */
static const char *other_content(const struct recipe *r, const char *const *paths, size_t n)
{
	_cleanup_(side_release) struct side here = {0}, there = {0};
	size_t line = 0, i;

	if (!n)
		return NULL;
	if (!run_on_both(r, "cksum -- \"$@\"; :", paths, n, &here, &there))
		return paths[0];
	for (i = 0; here.text[i] && here.text[i] == there.text[i]; i++)
		line += here.text[i] == '\n';
	return here.text[i] == there.text[i] ? NULL : paths[line < n ? line : n - 1];
}

/* libstdc++ tests for it by __has_include, so that no compiler fails for lack of it. The other headers that libstdc++
 * and glibc test for come in packages whose remaining files tell the versions apart. */
static bool is_probed(const struct file *f)
{
	return !strcmp(f->name, "tbb/tbb.h");
}

/* all: any file that only one of them has counts, too. */
static const char *first_difference(const struct recipe *r, const struct side *here, const struct side *there, bool all)
{
	const char *doubtful[WORDS_MAX], *found = NULL;
	size_t i = 0, k = 0, n = 0;

	while (!found && (i < here->n || k < there->n)) {
		const struct file *x = &here->files[i], *y = &there->files[k];
		int order = i == here->n ? 1 : k == there->n ? -1 : strcmp(x->name, y->name);
		const struct file *first = order < 0 ? x : y;

		i += order <= 0;
		k += order >= 0;
		if (order)
			found = all || is_probed(first) ? first->path : NULL;
		else if (strcmp(x->path, y->path) != 0 || strcmp(x->size, y->size) != 0)
			found = x->path;
		else if (strcmp(x->time, y->time) != 0)
			doubtful[n++] = x->path;
		if (n == WORDS_MAX) {
			found = other_content(r, doubtful, n);
			n = 0;
		}
	}
	return found ? found : other_content(r, doubtful, n);
}

bool recipe_same_system(const struct recipe *r, const char *entry, char *why, size_t cap)
{
	static const char *const trees[] = {SYSTEM_TREES}, *const libraries[] = {SYSTEM_LIBRARY_DIRS};
	_cleanup_(side_release) struct side here = {0}, there = {0};
	bool tree = *entry == *SYSTEM_TREE;
	const char *named = entry + 1, *other;
	const char *const *places = *named ? &named : tree ? trees : libraries;
	size_t n = *named ? 1 : tree ? ARRAY_SIZE(trees) : ARRAY_SIZE(libraries);

	if (!run_on_both(r, tree ? FIND PRINT : FIND "-maxdepth 1 '(' -name '*.[ao]' -o -name '*.so' ')'" PRINT, places,
			 n, &here, &there) ||
	    !list_files(&here) || !list_files(&there)) {
		(void)snprintf(why, cap, "its headers and libraries cannot be compared; both nodes need GNU find");
		return false;
	}
	/* What a recipe names it would find elsewhere, if it is missing. */
	other = first_difference(r, &here, &there, *named);
	if (other)
		(void)snprintf(
		    why, cap, "%.300s is not the same there; install the same version, or allow it by --remote", other);
	return !other;
}
