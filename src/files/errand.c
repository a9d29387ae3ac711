/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See errand.h. */
#include "errand.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/epoll.h>
#include <unistd.h>
#include "files.h"
#include "tree.h"

static void ended(void *arg, int fd, uint32_t events)
{
	struct tree *t = arg;
	struct errand **p;
	void *address;

	while (read(fd, &address, sizeof(address)) == sizeof(address)) {
		struct errand *e = address;

		for (p = &t->errands.list; *p != e; p = &(*p)->next)
			;
		*p = e->next;
		e->done(e, e->result);
	}
}

int errands_open(struct tree *t)
{
	if (pipe2(t->errands.ended, O_CLOEXEC) < 0 || fcntl(t->errands.ended[0], F_SETFL, O_NONBLOCK) < 0)
		return -errno;
	return loop_add_fd(t->loop, t->errands.ended[0], EPOLLIN, ended, t) ? 0 : -ENOMEM;
}

int errand_set_path(const struct tree *t, struct errand *e, const struct inode *i, const char *name)
{
	char path[PATH_MAX + 1];
	int error = inode_path(i, name, path), n;

	if (error)
		return -error;
	n = snprintf(e->path, sizeof(e->path), "%s/%s%s%s", t->dir, i->verbatim ? FILES_VERBATIM : ".", i->node, path);
	return n < (int)sizeof(e->path) ? 0 : -ENAMETOOLONG;
}

/* The thread inherits the loop's signal mask. */
static void *run(void *arg)
{
	struct errand *e = arg;

	e->thread = gettid();
	e->result = e->work(e);
	e->thread = 0;
	(void)!write(e->tree->errands.ended[1], &arg, sizeof(arg));
	return nullptr;
}

int errand_start(struct tree *t, struct errand *e)
{
	pthread_t thread;
	int error;

	e->tree = t;
	error = pthread_create(&thread, nullptr, run, e);
	if (error)
		return -error;
	(void)pthread_detach(thread);
	e->next = t->errands.list;
	t->errands.list = e;
	return 0;
}

struct errand *errand_of(fuse_req_t req)
{
	const struct tree *t = fuse_req_userdata(req);
	pid_t thread = fuse_req_ctx(req)->pid;
	struct errand *e = thread ? t->errands.list : nullptr;

	while (e && e->thread != thread)
		e = e->next;
	return e;
}
