/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See closes.h. FILES_CLOSE is not answered, so a question follows it that is. */
#include "closes.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <unistd.h>
#include "../base/log.h"
#include "../base/settle.h"
#include "../base/sock.h"
#include "files.h"
#include "tree.h"

#define WAITERS_MOST 256 /* of one user; further ones are let go at once */
#define BAR_NS (50 * NSEC_PER_MSEC) /* for the closer to run again */

struct closes_bar {
	struct tree *tree;
	struct file *file; /* nullptr: the bar has ended */
};

struct closing {
	struct closing *next;
	struct tree *tree;
	uid_t uid;
	uint64_t serial, until_ns;
};

struct close_waiter {
	struct close_waiter *next;
	int fd;
	uid_t uid;
	uint64_t serial; /* of the last close before it came */
};

static bool has_to_wait(const struct closes *all, const struct close_waiter *w)
{
	uint64_t now = clock_mono_ns();
	const struct closing *c = all->closing;

	while (c && (c->uid != w->uid || c->serial > w->serial || now > c->until_ns))
		c = c->next;
	return c;
}

static void let_go(struct closes *all)
{
	for (struct close_waiter **p = &all->waiters, *w; (w = *p);) {
		if (has_to_wait(all, w)) {
			p = &w->next;
			continue;
		}
		*p = w->next;
		(void)close(w->fd);
		free(w);
	}
}

static void connected(void *arg, int listening, uint32_t events)
{
	struct tree *t = arg;
	_cleanup_close_ int fd = accept4(listening, nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK);
	struct close_waiter *w;
	unsigned others = 0;
	pid_t pid;
	uid_t uid;
	gid_t gid;

	if (fd < 0 || sock_peer_cred(fd, &pid, &uid, &gid) < 0)
		return;
	tree_read_requests(t); /* The kernel has queued the RELEASE before close() returned. */
	for (w = t->closes.waiters; w; w = w->next)
		others += w->uid == uid;
	w = others < WAITERS_MOST ? malloc(sizeof(*w)) : nullptr;
	if (!w)
		return;
	*w = (struct close_waiter){
	    .next = t->closes.waiters, .fd = take_fd(&fd), .uid = uid, .serial = t->closes.serial};
	t->closes.waiters = w;
	let_go(&t->closes);
}

static void socket_path(const struct tree *t, char ret[static PATH_MAX])
{
	(void)snprintf(ret, PATH_MAX, "%s/" SETTLE_SOCKET, t->run);
}

void closes_end(struct tree *t)
{
	char path[PATH_MAX];

	if (!t->closes.watch)
		return;
	socket_path(t, path);
	(void)unlink(path);
	loop_remove(take_ptr(t->closes.watch));
	(void)close(t->closes.fd);
}

static void pulse(void *arg)
{
	struct tree *t = arg;
	struct closes *all = &t->closes;

	all->pulse = nullptr;
	let_go(all);
	if (all->open || all->closing)
		all->pulse = loop_add_timer(t->loop, clock_mono_ns() + NSEC_PER_SEC, pulse, t);
	else
		closes_end(t);
}

static void begin(struct tree *t)
{
	struct closes *all = &t->closes;
	char path[PATH_MAX];
	struct err e = {0};

	socket_path(t, path);
	all->fd = sock_listen_unix(path, SOCK_SEQPACKET, 0666, &e);
	if (all->fd < 0) {
		log_some(LOG_WARN_, "commands cannot wait for the closes in /mfs: %s", e.text);
		return;
	}
	all->watch = loop_add_fd(t->loop, all->fd, EPOLLIN, connected, t);
	if (!all->watch)
		(void)close(all->fd);
}

void closes_expect(struct tree *t, struct file *f)
{
	struct closes *all = &t->closes;

	all->open += !f->awaited;
	f->awaited = true;
	if (!all->watch)
		begin(t);
	if (!all->pulse)
		all->pulse = loop_add_timer(t->loop, clock_mono_ns() + NSEC_PER_SEC, pulse, t);
}

static void closed(void *arg, const struct wire_files_answer *a)
{
	struct closing *c = arg, **p;
	struct closes *all = &c->tree->closes;

	for (p = &all->closing; *p != c; p = &(*p)->next)
		;
	*p = c->next;
	free(c);
	let_go(all);
}

static void forget_bar(struct file *f)
{
	if (f->bar)
		take_ptr(f->bar)->file = nullptr;
}

void closes_lift_bar(struct file *f)
{
	if (f->bar)
		(void)!remote_ask(f->remote, &(struct wire_files_ask){.what = FILES_DROPPED, .file = f->number},
				  nullptr, nullptr);
	forget_bar(f);
}

static void bar_is_over(void *arg)
{
	_cleanup_free_ struct closes_bar *b = arg;

	if (b->file)
		tree_read_requests(b->tree);
	if (b->file)
		closes_lift_bar(b->file);
}

/* Not for the copies that children close, as each would hold up others. A file that is kept bars
 * writers by its own lease. */
bool closes_wants_bar(const struct file *f, pid_t thread)
{
	return thread && f->flocker == thread && !f->cached;
}

void closes_barred(struct tree *t, struct file *f)
{
	struct closes_bar *b = malloc(sizeof(*b));

	forget_bar(f);
	if (b && loop_add_timer(t->loop, clock_mono_ns() + BAR_NS, bar_is_over, b)) {
		*b = (struct closes_bar){.tree = t, .file = f};
		f->bar = b;
		return;
	}
	free(b);
	(void)!remote_ask(f->remote, &(struct wire_files_ask){.what = FILES_DROPPED, .file = f->number}, nullptr,
			  nullptr);
}

void closes_follow(struct tree *t, struct file *f, uint64_t identity)
{
	struct wire_files_ask m = {.what = FILES_MAY, .path = wire_str("/"), .size = identity};
	struct closes *all = &t->closes;
	struct closing *c = f->awaited ? malloc(sizeof(*c)) : nullptr;

	forget_bar(f);
	all->open -= f->awaited;
	if (!c)
		return;
	*c = (struct closing){.next = all->closing,
			      .tree = t,
			      .uid = f->remote->uid,
			      .serial = ++all->serial,
			      .until_ns = clock_mono_ns() + SETTLE_NS};
	all->closing = c;
	if (remote_ask(f->remote, &m, closed, c))
		closed(c, nullptr);
}
