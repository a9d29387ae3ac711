/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See loss.h. */
#include "loss.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "../base/file.h"
#include "../base/log.h"
#include "../base/settle.h"
#include "../base/text.h"
#include "tree.h"

#define ASK_SECONDS 2
#define ANCESTORS_MOST 256
#define PATH_SHOWN 160 /* of its end */

static unsigned unanswered; /* reports to the daemon */

/* The first number of that line. 0: the process is gone, or cannot be seen from here. */
static long status_of(pid_t thread, const char *key)
{
	char text[64];

	return thread && proc_read_status(thread, key, text, sizeof(text)) == 0 ? strtol(text, nullptr, 10) : 0;
}

static void name_of(pid_t pid, char *ret, size_t cap)
{
	char path[40];

	(void)snprintf(path, sizeof(path), "/proc/%d/comm", pid);
	if (file_read_small(path, ret, cap) <= 0)
		(void)snprintf(ret, cap, "a program");
	ret[strcspn(ret, "\n")] = '\0';
	text_defuse(ret);
}

static void leave_notes(const char *run, pid_t pid, const struct err *loss)
{
	settle_forget_ended(run);
	for (int i = 0; pid > 1 && i < ANCESTORS_MOST; i++, pid = (pid_t)status_of(pid, "PPid")) {
		int r = settle_note_loss(run, pid, i ? SETTLE_BELOW : SETTLE_OWN, (uid_t)status_of(pid, "Uid"), loss);

		if (r < 0)
			log_some(LOG_WARN_, "process %d cannot be told of lost writes: %s", pid, strerror(-r));
	}
}

static void describe(const struct file *f, char *ret, size_t cap)
{
	char path[PATH_MAX + 1];
	size_t n;

	if (inode_path(f->inode, nullptr, path))
		(void)snprintf(path, sizeof(path), "a removed file");
	n = strlen(path);
	(void)snprintf(ret, cap, "%s%.*s on %s", n > PATH_SHOWN ? "..." : "", PATH_SHOWN,
		       path + (n > PATH_SHOWN ? n - PATH_SHOWN : 0), f->inode->node);
	text_defuse(ret);
}

static void told(void *arg, const json_t *reply, const struct err *e)
{
	struct call *c = arg;

	unanswered--;
	if (!reply)
		log_some(LOG_WARN_, "godwitd cannot be told of lost writes: %s", e->text);
	if (c)
		call_fail(c, (int)c->flags);
}

/* c, which may be nullptr, fails when the daemon knows. */
static void tell(struct tree *t, struct call *c, uid_t uid, pid_t pid, char *name, struct err *loss)
{
	struct err e = {0};

	log_some(LOG_WARN_, "%s", loss->text);
	leave_notes(t->run, pid, loss);
	unanswered++;
	if (!ask_daemon(t->loop, t->run, 0, "WritesLost",
			json_pack("{s:i, s:I, s:I, s:I, s:o, s:o}", "pid", pid, "parent",
				  (json_int_t)status_of(pid, "PPid"), "session", (json_int_t)status_of(pid, "NSsid"),
				  "uid", (json_int_t)uid, "command", json_string(text_repair(name)), "why",
				  json_string(text_repair(loss->text))),
			ASK_SECONDS, told, c, &e))
		told(c, nullptr, &e);
}

void loss_await_daemon(struct tree *t)
{
	while (unanswered && loop_once(t->loop, -1) >= 0)
		;
}

static void tell_kill(struct tree *t, pid_t pid, const char *why, const char *what)
{
	char name[64];
	struct err loss = {0};

	name_of(pid, name, sizeof(name));
	(void)err_set(&loss, -ENOLCK, "%s (process %d) is killed, because %s %s", name, pid, why, what);
	tell(t, nullptr, (uid_t)status_of(pid, "Uid"), pid, name, &loss);
}

void loss_tell_lock(struct tree *t, const struct file *f, pid_t pid)
{
	char what[300];

	describe(f, what, sizeof(what));
	tell_kill(t, pid, "it has lost its lock on", what);
}

/* The kernel's path leads through hidden directories: .NODE or ..NODE, and before that .all in a remote command. */
static void remove_hidden_names(const char *tree_dir, char *path)
{
	size_t n = strlen(tree_dir);
	char *name;
	const char *node;

	if (strncmp(path, tree_dir, n) != 0 || path[n] != '/')
		return;
	name = path + n + 1;
	node = strncmp(name, ".all/.", strlen(".all/.")) == 0 ? name + strlen(".all/") : name;
	node += strspn(node, ".");
	memmove(name, node, strlen(node) + 1);
}

void loss_tell_open_file(struct tree *t, char *path, pid_t pid)
{
	remove_hidden_names(t->dir, path);
	text_defuse(path);
	tell_kill(t, pid, "godwit-files has died, and it may hold the lock on its open file", path);
}

void loss_tell(struct call *c)
{
	struct file *f = c->file;
	pid_t pid = (pid_t)status_of(f->writer, "Tgid");
	char name[64], what[300];
	struct err loss = {0};

	if (f->loss_told) {
		call_fail(c, f->error);
		return;
	}
	f->loss_told = true;
	c->flags = (unsigned)f->error;
	if (!pid)
		pid = (pid_t)status_of(fuse_req_ctx(c->req)->pid, "Tgid");
	name_of(pid, name, sizeof(name));
	describe(f, what, sizeof(what));
	(void)err_set(&loss, -f->error, "some of what %s (process %d) wrote to %s is lost: %s", name, pid, what,
		      strerror(f->error));
	tell(c->tree, c, f->remote->uid, pid, name, &loss);
}
