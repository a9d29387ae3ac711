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
#define NO_WATCHER "no godwit-watcher serves it, as on a node without fanotify"

static constexpr uint64_t WATCHER_NS = 10 * NSEC_PER_SEC;

/* A file as a lost try has left it. */
struct left_file {
	struct left_file *next;
	struct stat st;
	char path[];
};

static int list = -1, watcher = -1;
static bool is_watching;
static struct err objection;
static off_t list_read;
static struct left_file *left_files;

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

static void object_as_unseen(const char *why)
{
	if (!objection.code)
		(void)err_set(&objection, -EBUSY, "it may append to files unseen (%.150s); " REPEAT_ADVICE, why);
}

static void lose_watcher(const char *why)
{
	object_as_unseen(why);
	cleanup_closep(&watcher);
	watcher = -1;
}

/* Takes what the watcher has told so far, and keeps the first objection to a further try. Returns true after the last
 * record of a try. The watcher sends only the used part of a record. */
static bool hear_watcher(void)
{
	while (watcher >= 0) {
		struct unfinished_file file = {};
		ssize_t n = recv(watcher, &file, sizeof(file) - 1, MSG_DONTWAIT);

		if (n < 0 && errno == EAGAIN)
			break;
		if (n <= 0)
			lose_watcher(NO_WATCHER);
		else if (file.is_refused)
			(void)err_set(&objection, -EEXIST,
				      "it was about to write to %.200s without emptying it; " REPEAT_ADVICE, file.path);
		else if (file.is_last && *file.path)
			object_as_unseen(file.path);
		else if (!file.is_last && !objection.code)
			(void)judge(&file, &objection);
		if (file.is_last)
			return true;
	}
	return false;
}

/* Waits until the watcher has told all that has happened so far. What follows belongs to the next try. */
static void start_next_try(void)
{
	uint64_t deadline = clock_mono_ns() + WATCHER_NS;

	(void)hear_watcher(); /* This leaves room for the answer. */
	if (watcher < 0 || sock_send_fd(watcher, "", 1, -1) < 0)
		lose_watcher(NO_WATCHER);
	while (!hear_watcher() && watcher >= 0)
		if (sock_wait(watcher, POLLIN, deadline) < 0)
			lose_watcher("godwit-watcher has not answered for 10 s");
}

int own_files_watch(struct err *e)
{
	char path[PATH_MAX];

	is_watching = true;
	list = unfinished_list_new();
	(void)snprintf(path, sizeof(path), "%s/" WATCHER_SOCKET, env_run_dir());
	watcher = sock_connect_unix(path, SOCK_SEQPACKET | SOCK_NONBLOCK, nullptr);
	start_next_try();
	*e = objection;
	return e->code;
}

const char *own_files_refusal(void)
{
	(void)hear_watcher();
	if (objection.code == -EEXIST)
		return objection.text;
	return is_watching && watcher < 0 ? "godwit-watcher has ended, so that lines may have repeated" : nullptr;
}

int own_files_allow_retry(struct err *e)
{
	struct unfinished_file file;

	if (is_watching)
		start_next_try();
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
