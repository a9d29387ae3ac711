/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The host may use what one reply brings in any order. So a file is looked at before and after the names, and told only
 * if it is the same: then all was true at one moment.
 */
#include "cache.h"
#include "answers.h"
#include "attributes.h"

struct cache {
	struct answers answers;
	struct names *names;
};

struct cache *cache_new(void)
{
	_cleanup_free_ struct cache *c = calloc(1, sizeof(*c));

	return c && (c->names = attributes_new()) ? take_ptr(c) : nullptr;
}

void cache_forget(struct shepherd *s)
{
	s->cache->answers = (struct answers){0};
	attributes_forget(s->cache->names);
}

void cache_let_go(struct shepherd *s)
{
	attributes_let_go(s->cache->names);
}

int cache_tell(struct deputy *d, int64_t ret, const struct described *file)
{
	struct cache *c = d->s->cache;
	const struct wire_names *names = nullptr;
	struct answers_look look;
	int r = 0;

	attributes_note_call(c->names, d, ret);
	if (image_is_restart(ret))
		return 0;
	if (ret >= 0)
		answers_note_call(&c->answers, d);
	if (file->fd >= 0)
		answers_look(&c->answers, d->s, file, &look);
	if (file->fd < 0 || file->own >= 0) /* else it could not be looked at again */
		names = attributes_look(c->names, d);
	if (file->fd >= 0)
		r = answers_tell(d, file, &look, !names);
	return r < 0 || !names ? r : wire_names_encode(names, link_out(d->s->link));
}

int cache_wanted(struct shepherd *s, const uint8_t *body, size_t n)
{
	return attributes_wanted(s->cache->names, body, n);
}
