/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See own_files.h. */
#include "own_files.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "base/clock.h"
#include "base/env.h"
#include "base/sock.h"
#include "base/unfinished.h"
#include "cli/core/out.h"

#define REPEAT_ADVICE "--repeat-output allows lines to repeat"

static constexpr uint64_t WATCHER_NS = 10 * NSEC_PER_SEC;

/* A file as a lost try has left it. */
struct left_file {
	struct left_file *next;
	struct stat st;
	char path[];
};

static int list = -1, watcher = -1;
static struct err objection;
static off_t list_read;
static struct left_file *left_files;

void own_files_watch(void)
{
	char path[PATH_MAX];

	list = unfinished_list_new();
	(void)snprintf(path, sizeof(path), "%s/" WATCHER_SOCKET, env_run_dir());
	watcher = sock_connect_unix(path, SOCK_SEQPACKET | SOCK_NONBLOCK, nullptr);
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

/* Returns what recv(2) does. The watcher sends only the used part of a record. */
static ssize_t hear_watcher(struct unfinished_file *ret)
{
	*ret = (struct unfinished_file){};
	return recv(watcher, ret, sizeof(*ret) - 1, MSG_DONTWAIT);
}

void own_files_begin_try(void)
{
	struct unfinished_file answer;

	if (watcher < 0)
		return;
	if (sock_send_fd(watcher, "", 1, -1) < 0 || sock_wait(watcher, POLLIN, clock_mono_ns() + WATCHER_NS) < 0 ||
	    hear_watcher(&answer) <= 0)
		(void)close(take_fd(&watcher));
}

static int judge(const struct unfinished_file *file, struct err *e)
{
	struct left_file *f;
	struct stat st;

	if (stat(file->path, &st) < 0 || is_known(file->path))
		return 0;
	if (file->is_appended) {
		bool adds_nothing = !st.st_size || st.st_size == file->size_before;

		return adds_nothing ? 0 : err_set(e, -EBUSY, "it was appending to %.200s; " REPEAT_ADVICE, file->path);
	}
	f = malloc(sizeof(*f) + strlen(file->path) + 1);
	if (!f)
		return err_set(e, -ENOMEM, "there is no memory");
	*f = (struct left_file){left_files, st};
	memcpy(f->path, file->path, strlen(file->path) + 1);
	left_files = f;
	return 0;
}

/* Takes all that the watcher has told of this try, and keeps the first objection to a further one. */
static void hear_all(void)
{
	struct unfinished_file file;
	ssize_t n;

	while ((n = hear_watcher(&file)) > 0) {
		if (file.is_refused)
			(void)err_set(&objection, -EEXIST, "it was about to append to %.200s again; " REPEAT_ADVICE,
				      file.path);
		else if (!objection.code)
			(void)judge(&file, &objection);
	}
	if (watcher >= 0 && (n == 0 || errno != EAGAIN) && !objection.code)
		(void)err_set(&objection, -EBUSY, "it may have appended to files unseen; " REPEAT_ADVICE);
}

const char *own_files_refusal(void)
{
	hear_all();
	return objection.code == -EEXIST ? objection.text : nullptr;
}

int own_files_allow_retry(struct err *e)
{
	struct unfinished_file file;

	hear_all();
	for (; !objection.code && pread(list, &file, sizeof(file), list_read) == sizeof(file);
	     list_read += sizeof(file)) {
		file.path[sizeof(file.path) - 1] = '\0';
		(void)judge(&file, &objection);
	}
	*e = objection;
	return e->code;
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
