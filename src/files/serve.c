/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See serve.h. A table of the questions of files.h, and of their functions. A question that cannot be answered yet
 * is kept as it came and asked again: an open() that another node has to give a file up for, a read while much waits to
 * be sent.
 */
#include "serving.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>
#include "../base/clock.h"

#define AGAIN_NS (2 * NSEC_PER_MSEC)
#define AGAIN_MOST_NS (60 * NSEC_PER_SEC) /* the kernel takes a lease back after 45 s */

struct later {
	struct later *next;
	uint64_t until_ns;
	size_t len;
	uint8_t body[];
};

static void ask_again(void *arg);

static int on_dropped(struct serve *s, struct asked *q)
{
	(void)fcntl(q->f->fd, F_SETLEASE, F_UNLCK);
	q->f->kept = q->f->wanted = false;
	if (s->later) {
		loop_remove(s->again);
		s->again = loop_add_timer(s->loop, 0, ask_again, s);
	}
	return SILENT;
}

enum { ITSELF = 1, DIRECTORY = 2, OTHER_DIRECTORY = 4, ITSELF_TOO = 8 };

static const struct {
	serve_fn *fn;
	bool file; /* must be open */
	unsigned names; /* what the caller says that its paths lead to: files.h */
} known[FILES__MAX] = {
    [FILES_LOOK] = {serve_look, .names = DIRECTORY},
    [FILES_CHANGE] = {serve_change, .names = ITSELF},
    [FILES_TEXT] = {serve_text},
    [FILES_MAKE] = {serve_make, .names = DIRECTORY},
    [FILES_REMOVE] = {serve_remove, .names = DIRECTORY},
    [FILES_RENAME] = {serve_rename, .names = DIRECTORY | OTHER_DIRECTORY},
    [FILES_LINK] = {serve_link, .names = ITSELF | OTHER_DIRECTORY},
    [FILES_OPEN] = {serve_open, .names = DIRECTORY | ITSELF_TOO},
    [FILES_CLOSE] = {serve_close, true},
    [FILES_READ] = {serve_read, true},
    [FILES_WRITE] = {serve_write, true},
    [FILES_SYNC] = {serve_sync, true},
    [FILES_LIST] = {serve_list, .names = ITSELF},
    [FILES_SPACE] = {serve_space},
    [FILES_MAY] = {serve_may, .names = ITSELF},
    [FILES_GET] = {serve_get},
    [FILES_GET_ALL] = {serve_get_all},
    [FILES_SET] = {serve_set, .names = ITSELF},
    [FILES_UNSET] = {serve_unset, .names = ITSELF},
    [FILES_LOCK] = {serve_lock, true},
    [FILES_LOCK_TEST] = {serve_lock_test, true},
    [FILES_UNLOCK] = {serve_unlock, true},
    [FILES_LOCK_ALL] = {serve_lock_all, true},
    [FILES_ALLOCATE] = {serve_allocate, true},
    [FILES_SEEK] = {serve_seek, true},
    [FILES_COPY] = {serve_copy, true},
    [FILES_DROPPED] = {on_dropped, true},
    [FILES_TICKET] = {serve_ticket, true},
};

static bool is_stale(const struct asked *q)
{
	unsigned names = q->f ? 0 : known[q->m->what].names;

	return (names & (ITSELF | DIRECTORY) && serving_leads_elsewhere(q->path, names & DIRECTORY, q->m->owner)) ||
	       (names & OTHER_DIRECTORY && serving_leads_elsewhere(q->other, true, q->m->size)) ||
	       (names & ITSELF_TOO && serving_leads_elsewhere(q->path, false, q->m->size));
}

/* 0, LATER, or -EPROTO. */
static int answer(struct serve *s, const struct wire_files_ask *m)
{
	struct wire_files_answer a = {.id = m->id};
	struct asked q = {.m = m, .a = &a, .f = serving_file_at(s, m->file)};
	int r;

	if (m->what >= FILES__MAX || !known[m->what].fn || wire_str_copy(q.path, sizeof(q.path), m->path) < 0 ||
	    wire_str_copy(q.other, sizeof(q.other), m->other) < 0)
		return -EPROTO;
	/* One that could not be opened may be closed: the caller did not wait for the answer. */
	r = known[m->what].file && !q.f ? -EBADF : is_stale(&q) ? -ESTALE : known[m->what].fn(s, &q);
	if (r == SILENT || (r == -EBADF && (m->what == FILES_CLOSE || m->what == FILES_DROPPED)))
		return 0;
	if (r == LATER || r == -EPROTO)
		return r;
	if (r < 0)
		a = (struct wire_files_answer){.id = m->id, .error = r};
	return wire_files_answer_encode(&a, s->out) < 0 ? -EPROTO : 0;
}

/* In their order, but an open() that waits holds up no other question. */
static void ask_again(void *arg)
{
	struct serve *s = arg;
	struct later *list = take_ptr(s->later), *l;
	struct wire_files_answer late = {.error = -EAGAIN};
	struct wire_files_ask m;

	s->again = NULL;
	s->last = &s->later;
	while ((l = list)) {
		list = l->next;
		l->next = NULL;
		if (wire_files_ask_decode(&m, l->body, l->len) == 0 && answer(s, &m) == LATER) {
			if (clock_mono_ns() < l->until_ns) {
				*s->last = l;
				s->last = &l->next;
				continue;
			}
			late.id = m.id;
			(void)!wire_files_answer_encode(&late, s->out);
		}
		free(l);
	}
	if (s->later)
		s->again = loop_add_timer(s->loop, clock_mono_ns() + AGAIN_NS, ask_again, s);
	s->said(s->arg);
}

static int put_off(struct serve *s, const struct wire_files_ask *m)
{
	_cleanup_(buf_release) struct buf b = {0};
	struct later *l;

	buf_init(&b, 0);
	if (wire_files_ask_encode(m, &b) < 0)
		return -EPROTO;
	l = malloc(sizeof(*l) + b.len);
	if (!l)
		return -EPROTO;
	*l = (struct later){.until_ns = clock_mono_ns() + AGAIN_MOST_NS, .len = b.len - WIRE_HEADER_SIZE};
	memcpy(l->body, buf_head(&b) + WIRE_HEADER_SIZE, l->len);
	*s->last = l;
	s->last = &l->next;
	if (!s->again)
		s->again = loop_add_timer(s->loop, clock_mono_ns() + AGAIN_NS, ask_again, s);
	return s->again ? 0 : -EPROTO;
}

int serve_ask(struct serve *s, const struct wire_files_ask *m)
{
	int r = answer(s, m);

	awake_stay(s->loop);
	return r == LATER ? put_off(s, m) : r;
}

int serve_new(struct serve **ret, struct loop *loop, struct buf *out, void (*said)(void *arg), void *arg)
{
	struct serve *s = calloc(1, sizeof(*s));

	if (!s)
		return -ENOMEM;
	*s = (struct serve){.loop = loop, .out = out, .said = said, .arg = arg, .last = &s->later};
	if (pipe2(s->synced, O_CLOEXEC | O_NONBLOCK) < 0) {
		free(s);
		return -errno;
	}
	s->synced_watch = loop_add_fd(loop, s->synced[0], EPOLLIN, serving_synced, s);
	*ret = s;
	return 0;
}
