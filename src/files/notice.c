/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See notice.h. */
#include "notice.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <unistd.h>

struct notice {
	struct notice *next;
	fuse_ino_t ino;
	off_t at, len;
	notice_fn done; /* instead of the above */
	void *arg;
};

struct notices {
	struct fuse_session *session;
	atomic_uint undone; /* in the list, or being done */
	pthread_mutex_t lock; /* of the list */
	pthread_cond_t more;
	struct notice *first, **last;
	int told[2]; /* pipe: notices whose function is to be called */
};

static void *run(void *arg)
{
	struct notices *n = arg;
	struct notice *o;

	for (;;) {
		(void)pthread_mutex_lock(&n->lock);
		while (!n->first)
			(void)pthread_cond_wait(&n->more, &n->lock);
		o = n->first;
		n->first = o->next;
		if (!n->first)
			n->last = &n->first;
		(void)pthread_mutex_unlock(&n->lock);
		if (o->done)
			(void)!write(n->told[1], o, sizeof(*o));
		else /* -ENOENT: it has none */
			(void)fuse_lowlevel_notify_inval_inode(n->session, o->ino, o->at, o->len);
		n->undone--;
		free(o);
	}
	return NULL;
}

static void told(void *arg, int fd, uint32_t events)
{
	struct notice o;

	while (read(fd, &o, sizeof(o)) == sizeof(o))
		o.done(o.arg);
}

static void add(struct notices *n, struct notice notice)
{
	struct notice *o = malloc(sizeof(*o));

	if (!o)
		abort(); /* the kernel would go on showing what is old; a new server begins with nothing kept */
	*o = notice;
	n->undone++;
	(void)pthread_mutex_lock(&n->lock);
	*n->last = o;
	n->last = &o->next;
	(void)pthread_cond_signal(&n->more);
	(void)pthread_mutex_unlock(&n->lock);
}

void notice_content(struct notices *n, fuse_ino_t ino, off_t at, off_t len)
{
	add(n, (struct notice){.ino = ino, .at = at, .len = len});
}

void notices_then(struct notices *n, notice_fn done, void *arg)
{
	if (n->undone)
		add(n, (struct notice){.done = done, .arg = arg});
	else
		done(arg);
}

int notices_new(struct notices **ret, struct loop *loop, struct fuse_session *session)
{
	struct notices *n = calloc(1, sizeof(*n));
	sigset_t all, old;
	pthread_t thread;
	int r;

	if (!n)
		return -ENOMEM;
	*n = (struct notices){
	    .session = session, .last = &n->first, .lock = PTHREAD_MUTEX_INITIALIZER, .more = PTHREAD_COND_INITIALIZER};
	if (pipe2(n->told, O_CLOEXEC) < 0 || fcntl(n->told[0], F_SETFL, O_NONBLOCK) < 0 ||
	    !loop_add_fd(loop, n->told[0], EPOLLIN, told, n))
		return -EMFILE;
	(void)sigfillset(&all);
	(void)pthread_sigmask(SIG_SETMASK, &all, &old);
	r = -pthread_create(&thread, NULL, run, n);
	(void)pthread_sigmask(SIG_SETMASK, &old, NULL);
	*ret = n;
	return r;
}
