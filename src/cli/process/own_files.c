/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See own_files.h. */
#include "own_files.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "base/unfinished.h"
#include "cli/core/out.h"

/* A file as a lost try has left it. */
struct left_file {
	struct left_file *next;
	struct stat st;
	char path[];
};

static int list = -1;
static off_t list_read;
static struct left_file *left_files;

void own_files_watch(void)
{
	list = unfinished_list_new();
}

static bool is_untouched(const struct left_file *f)
{
	struct stat now;

	return stat(f->path, &now) == 0 && now.st_ino == f->st.st_ino && now.st_size == f->st.st_size &&
	       !memcmp(&now.st_ctim, &f->st.st_ctim, sizeof(now.st_ctim));
}

static bool is_known(const char *path)
{
	for (const struct left_file *f = left_files; f; f = f->next)
		if (!strcmp(f->path, path) && is_untouched(f))
			return true;
	return false;
}

int own_files_allow_retry(struct err *e)
{
	struct unfinished_file file;

	for (; pread(list, &file, sizeof(file), list_read) == sizeof(file); list_read += sizeof(file)) {
		struct left_file *f;
		struct stat st;

		file.path[sizeof(file.path) - 1] = '\0';
		if (stat(file.path, &st) < 0 || is_known(file.path) || (file.is_appended && !st.st_size))
			continue;
		if (file.is_appended)
			return err_set(e, -EBUSY, "it was appending to %.200s; --repeat-output allows lines to repeat",
				       file.path);
		f = malloc(sizeof(*f) + strlen(file.path) + 1);
		if (!f)
			return err_set(e, -ENOMEM, "there is no memory");
		*f = (struct left_file){left_files, st};
		memcpy(f->path, file.path, strlen(file.path) + 1);
		left_files = f;
	}
	return 0;
}

bool own_files_are_finished(void)
{
	bool are_finished = true;

	for (const struct left_file *f = left_files; f; f = f->next) {
		_cleanup_free_ char *path = is_untouched(f) ? out_safe(f->path) : nullptr;

		if (path)
			(void)fprintf(
			    stderr,
			    "godwit: a lost try was writing %s, and no later try has touched it. If that is a "
			    "result, remove it and run the command again\n",
			    path);
		are_finished &= !path;
	}
	return are_finished;
}
