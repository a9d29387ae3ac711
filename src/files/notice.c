/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See notice.h. */
#include "notice.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <search.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <unistd.h>

#define THREADS_MOST 256

struct notice {
	struct notice *next;
	struct fuse_session *session;
	off_t at, len;
	notice_fn done; /* instead of the above */
	void *arg;
};

/* The notices of one file, in order. It exists until the last one is done. */
struct queue {
	fuse_ino_t ino;
	struct queue *next; /* that no thread has taken */
	struct notice *first, **last;
};

struct notices {
	int told[2]; /* pipe: notices whose function is to be called */
	pthread_mutex_t lock; /* of the rest */
	pthread_cond_t more;
	void *queues; /* tsearch(3) */
	struct queue *first, **last;
	unsigned threads, idle;
};

static int by_ino(const void *a, const void *b)
{
	fuse_ino_t x = ((const struct queue *)a)->ino, y = ((const struct queue *)b)->ino;

	return (x > y) - (x < y);
}

/* With the lock, which it lets go meanwhile. */
static void work_off(struct notices *n, struct queue *q)
{
	for (struct notice *o; (o = q->first); free(o)) {
		q->first = o->next;
		if (!q->first)
			q->last = &q->first;
		(void)pthread_mutex_unlock(&n->lock);
		if (o->done)
			(void)!write(n->told[1], o, sizeof(*o));
		else /* -ENOENT: it has none */
			(void)fuse_lowlevel_notify_inval_inode(o->session, q->ino, o->at, o->len);
		(void)pthread_mutex_lock(&n->lock);
	}
	(void)tdelete(q, &n->queues, by_ino);
	free(q);
}

static void *run(void *arg);

static int add_thread(struct notices *n)
{
	sigset_t all, old;
	pthread_t thread;
	int r;

	(void)sigfillset(&all);
	(void)pthread_sigmask(SIG_SETMASK, &all, &old);
	r = -pthread_create(&thread, nullptr, run, n);
	(void)pthread_sigmask(SIG_SETMASK, &old, nullptr);
	if (r < 0)
		return r;
	(void)pthread_detach(thread);
	n->threads++;
	n->idle++;
	return 0;
}

/* One thread is always left idle, as any notice may wait for long. */
static void *run(void *arg)
{
	struct notices *n = arg;

	(void)pthread_mutex_lock(&n->lock);
	while (n->first || n->idle <= 2) {
		struct queue *q = n->first;

		if (!q) {
			(void)pthread_cond_wait(&n->more, &n->lock);
			continue;
		}
		n->first = q->next;
		if (!n->first)
			n->last = &n->first;
		if (!--n->idle && n->threads < THREADS_MOST)
			(void)add_thread(n); /* else the next file waits for a thread that there is */
		work_off(n, q);
		n->idle++;
	}
	n->idle--;
	n->threads--;
	(void)pthread_mutex_unlock(&n->lock);
	return nullptr;
}

static void told(void *arg, int fd, uint32_t events)
{
	struct notice o;

	while (read(fd, &o, sizeof(o)) == sizeof(o))
		o.done(o.arg);
}

/* The kernel would go on showing what is old; a new server begins with nothing kept. */
static void *needed(void *memory)
{
	if (!memory)
		abort();
	return memory;
}

static struct queue *new_queue(struct notices *n, fuse_ino_t ino)
{
	struct queue *q = needed(malloc(sizeof(*q)));

	*q = (struct queue){.ino = ino, .last = &q->first};
	(void)needed(tsearch(q, &n->queues, by_ino));
	*n->last = q;
	n->last = &q->next;
	(void)pthread_cond_signal(&n->more);
	return q;
}

/* False: it is a function, and has nothing to wait for. */
static bool add(struct notices *n, fuse_ino_t ino, struct notice notice)
{
	struct queue **found, *q;

	(void)pthread_mutex_lock(&n->lock);
	found = tfind(&(struct queue){.ino = ino}, &n->queues, by_ino);
	q = found ? *found : notice.done ? nullptr : new_queue(n, ino);
	if (q) {
		struct notice *o = needed(malloc(sizeof(*o)));

		*o = notice;
		*q->last = o;
		q->last = &o->next;
	}
	(void)pthread_mutex_unlock(&n->lock);
	return q;
}

void notice_content(struct notices *n, const struct inode *i, off_t at, off_t len)
{
	(void)add(n, (uintptr_t)i, (struct notice){.session = i->mount->session, .at = at, .len = len});
}

void notices_then(struct notices *n, fuse_ino_t ino, notice_fn done, void *arg)
{
	if (!add(n, ino, (struct notice){.done = done, .arg = arg}))
		done(arg);
}

int notices_new(struct notices **ret, struct loop *loop)
{
	struct notices *n = calloc(1, sizeof(*n));
	int r;

	if (!n)
		return -ENOMEM;
	*n = (struct notices){.last = &n->first, .lock = PTHREAD_MUTEX_INITIALIZER, .more = PTHREAD_COND_INITIALIZER};
	if (pipe2(n->told, O_CLOEXEC) < 0 || fcntl(n->told[0], F_SETFL, O_NONBLOCK) < 0 ||
	    !loop_add_fd(loop, n->told[0], EPOLLIN, told, n))
		return -EMFILE;
	(void)pthread_mutex_lock(&n->lock);
	r = add_thread(n);
	(void)pthread_mutex_unlock(&n->lock);
	*ret = n;
	return r;
}
