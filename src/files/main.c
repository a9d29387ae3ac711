/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * godwit-files: the file systems of a node, docs/files.md. The launcher starts it, as root, and again when it has
 * ended. Promise: whatever it does for a user, it does as that user. Must not: be needed by anything that moves.
 */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/file.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include "../base/log.h"
#include "../base/prompt.h"
#include "../privilege/own_filter.h"
#include "../privilege/rights.h"
#include "files.h"
#include "holders.h"
#include "state.h"
#include "tree.h"

/* One server at a time. One that outlived its launcher goes on; the next waits for its end, as long as its own launcher
 * lives. */
static int wait_for_turn(const char *run, struct err *e)
{
	char path[300];
	int fd;

	(void)snprintf(path, sizeof(path), "%s/%s", run, FILES_SERVER_LOCK);
	fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (fd < 0)
		return err_set(e, -errno, "%s cannot be opened: %s", path, strerror(errno));
	(void)prctl(PR_SET_PDEATHSIG, SIGTERM);
	while (flock(fd, LOCK_EX) < 0)
		if (errno != EINTR)
			return err_set(e, -errno, "%s cannot be locked: %s", path, strerror(errno));
	(void)prctl(PR_SET_PDEATHSIG, 0);
	(void)futimens(fd, nullptr);
	return 0; /* held until the end */
}

static void on_signal(void *arg, int signo)
{
	loop_stop(arg, 0);
}

/* A process with threads cannot safely start another survivor. So the server ends in order, which kills the holders of
 * locks, and the launcher starts both anew. */
static void on_survivor_ended(void *arg, int fd, uint32_t events)
{
	log_warn("godwit-locks has ended, so this server ends too, and kills the holders of its locks");
	loop_stop(arg, 0);
}

static int serve(const char *run, const char *tree_dir, struct err *e)
{
	int survivor = holders_start_survivor(run, tree_dir, e);
	static struct state state;
	static struct tree tree;
	struct loop *loop = nullptr;
	char dir[300];
	sigset_t set;
	int r;

	if (survivor < 0)
		return survivor;
	r = loop_new(&loop);
	(void)signal(SIGPIPE, SIG_IGN);
	(void)sigemptyset(&set);
	(void)sigaddset(&set, SIGTERM);
	(void)sigaddset(&set, SIGINT);
	if (r == 0)
		r = loop_add_signals(loop, &set, on_signal, loop);
	if (r < 0 || !loop_add_fd(loop, survivor, EPOLLIN | EPOLLONESHOT, on_survivor_ended, loop))
		return err_set(e, -ENOMEM, "out of memory");
	(void)snprintf(dir, sizeof(dir), "%s/cluster", run);
	r = state_open(&state, loop, run, dir, e);
	if (r == 0 && mount_would_hide(tree_dir))
		log_warn("the cluster's files are not mounted, as %s is not empty", tree_dir);
	else if (r == 0 && (r = tree_open(&tree, loop, run, tree_dir, e)) == 0)
		log_info("the cluster's state is in %s, its files are in %s", dir, tree_dir);
	if (r == 0 && own_filter_enter(OWN_FILES, e) < 0)
		r = e->code;
	if (r == 0)
		r = loop_run(loop);
	tree_close(&tree);
	state_close(&state);
	loop_free(loop);
	return r;
}

int main(int argc, char **argv)
{
	struct err e = {0};
	bool relaxed = false;

	log_open("godwit-files", LOG_INFO_);
	if (argc != 5 || strcmp(argv[1], "--run") != 0 || strcmp(argv[3], "--tree") != 0) {
		(void)fprintf(stderr, "usage: godwit-files --run DIR --tree DIR (started by godwit-launcher)\n");
		return 2;
	}
	prompt_hurry(&relaxed, false); /* what it does for users is no more urgent than they are */
	if (rights_keep(OWN_FILES) < 0) {
		log_error("its capabilities cannot be dropped");
		return 1;
	}
	if (wait_for_turn(argv[2], &e) < 0 || serve(argv[2], argv[4], &e) < 0) {
		log_error("%s", e.text);
		return 1;
	}
	return 0;
}
