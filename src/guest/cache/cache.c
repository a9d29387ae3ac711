/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See cache.h. A young process has its maker's cache, which is not about it. */
#include "cache.h"
#include "answers.h"
#include "attributes.h"
#include "guest/answer/answer.h"

struct cache {
	struct answers *answers;
	struct names *names;
};

struct cache *cache_new(void)
{
	_cleanup_free_ struct cache *c = calloc(1, sizeof(*c));
	_cleanup_free_ struct answers *answers = answers_new();

	if (!c || !answers || !(c->names = attributes_new()))
		return nullptr;
	c->answers = take_ptr(answers);
	return take_ptr(c);
}

void cache_note_call(struct guest_thread *g, const struct seccomp_notif *req)
{
	answers_note_call(g->a->cache->answers, g, req);
	attributes_note_call(g->a->cache->names, g->a, req);
}

int cache_serve(struct guest_thread *g, const struct seccomp_notif *req)
{
	const struct sysc_question q = sysc_question((unsigned)req->data.nr, call_args(req));
	struct agent *a = g->a;
	int r = answers_serve(a->cache->answers, g, req, &q);

	if (r != CALL_PASSES || !q.asks)
		return r;
	return attributes_serve(a->cache->names, a, req, &q);
}

int cache_before_trip(struct guest_thread *g, const struct seccomp_notif *req)
{
	return attributes_before_trip(g->a->cache->names, g->a, req);
}

void cache_replied(struct guest_thread *g, int64_t ret, const struct buf *segments)
{
	answers_replied(g->a->cache->answers, g, ret, segments);
	attributes_replied(g->a->cache->names, g, ret);
}

int cache_leave(struct agent *a)
{
	return attributes_let_go(a->cache->names, a);
}

int cache_message(struct agent *a, const struct wire_header *h, const uint8_t *body)
{
	return h->type == WIRE_NAMES ? attributes_told(a->cache->names, a, body, h->length)
				     : answers_told(a->cache->answers, a, body, h->length);
}

bool cache_size_of(const struct agent *a, int fd, uint64_t *ret)
{
	const struct stat *st = answers_stat(a->cache->answers, a, fd);

	*ret = st ? (uint64_t)st->st_size : 0;
	return st;
}

void cache_forget_inode(struct agent *a, uint64_t inode)
{
	answers_forget_inode(a->cache->answers, inode);
	attributes_forget_inode(a->cache->names, inode);
}
