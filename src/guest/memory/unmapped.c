/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * munmap(2) runs on the host unseen, and the deputy's mapping keeps the file in use. So the agent looks now and then,
 * and when home asks.
 * Promise: no range that it names has a file, or is about to get one; it asks for no page there afterwards. Unasked, it
 * looks only if the mappings may have changed, and for about a thousandth of the time. Must not: stop the guest.
 */
#include "unmapped.h"
#include "guest/core/family.h"
#include "guest/core/link.h"
#include "mappings.h"
#include "guest/core/threads.h"

#include <errno.h>
#include <sys/param.h>
#include <sys/syscall.h>

#include "base/clock.h"
#include "base/log.h"

#define PAUSE_NS (500 * NSEC_PER_USEC) /* between two looks, for each mapping */
#define PAUSE_LEAST_NS (50 * NSEC_PER_MSEC)

static struct {
	enum { LOOKS_LATER, LOOKS_NOW } state;
	uint64_t question; /* the last one of home */
	uint64_t looked_ns;
	uint64_t bytes; /* the size of all mappings before that look */
	pid_t pid; /* whose they were, as a child's agent inherits this; 0: a file has been mapped since */
} unmapped;

void unmapped_begin(void)
{
	unmapped.state = LOOKS_LATER;
	unmapped.looked_ns = clock_mono_ns();
}

int unmapped_asked(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_unmapped_ask m;
	int r = wire_unmapped_ask_decode(&m, body, n);

	if (r < 0)
		return r;
	unmapped.question = m.question;
	unmapped.state = LOOKS_NOW;
	return 0;
}

static bool may_look_unasked(const struct agent *a)
{
	return unmapped.state == LOOKS_LATER && a->state == AGENT_RUNNING && !a->freeze &&
	       clock_mono_ns() > unmapped.looked_ns + MAX(a->b.target.n * PAUSE_NS, PAUSE_LEAST_NS);
}

void unmapped_note_size(struct agent *a, uint64_t bytes)
{
	if ((unmapped.pid == a->guest.home_pid && unmapped.bytes == bytes) || !may_look_unasked(a))
		return;
	unmapped.pid = a->guest.home_pid;
	unmapped.bytes = bytes;
	unmapped.state = LOOKS_NOW;
}

void unmapped_note_file(struct agent *a)
{
	unmapped.pid = 0;
	if (may_look_unasked(a))
		unmapped.state = LOOKS_NOW;
}

bool unmapped_is_due(void)
{
	return unmapped.state == LOOKS_NOW;
}

/* All that the deputy has to keep. */
static int list_needed(struct agent *a, struct image_maps *ret)
{
	_cleanup_(maps_release) struct image_maps now = {0};
	int r = mappings_read(&a->guest, &now);

	for (size_t i = 0; r == 0 && i < now.n; i++) {
		const struct image_vma *v = &now.v[i];

		if (v->file || (v->flags & (VMA_NAMELESS | VMA_VDSO | VMA_VVAR)))
			r = maps_append(ret, v);
	}
	for (size_t i = 0; r == 0 && i < a->guest.threads_n; i++) {
		const struct agent_call *c = &a->guest.threads[i]->call;

		if (c->phase == CALL_AT_HOME && c->is == SYSC_IS_MAP)
			r = maps_replace(ret, &(struct image_vma){.start = c->args[0], .end = c->args[0] + c->args[1]});
	}
	return r;
}

static int append_needed(struct image_maps *to, const struct image_vma *v, const struct image_maps *needed)
{
	size_t i = maps_above(needed->v, needed->n, sizeof(*needed->v), v->start);
	int r = 0;

	for (; r == 0 && i < needed->n && needed->v[i].start < v->end; i++) {
		struct image_vma part = *v;

		part.start = MAX(v->start, needed->v[i].start);
		part.end = MIN(v->end, needed->v[i].end);
		part.offset += part.start - v->start;
		r = maps_append(to, &part);
	}
	return r;
}

/* The rest of our own list stays as it came, with the flags that a reading would not have. */
static int forget_unmapped(struct agent *a, const struct image_maps *needed)
{
	_cleanup_(maps_release) struct image_maps left = {0};
	struct image_maps *known = &a->b.target;
	int r = 0;

	for (const struct image_vma *v = known->v; r == 0 && v < known->v + known->n; v++)
		r = v->file ? append_needed(&left, v, needed) : maps_append(&left, v);
	if (r < 0)
		return r;
	maps_release(known);
	*known = left;
	maps_init(&left);
	return 0;
}

/* ret has room for one more than `needed` has. */
static uint32_t list_gaps(const struct image_maps *needed, struct wire_page_run *ret)
{
	uint64_t at = 0;
	uint32_t n = 0;

	for (size_t i = 0; i <= needed->n && n < WIRE_UNMAPPED_RUNS_MAX; i++) {
		uint64_t end = i < needed->n ? needed->v[i].start : IMAGE_TASK_END;

		if (at < end)
			ret[n++] = (struct wire_page_run){.addr = at, .pages = (end - at) / IMAGE_PAGE};
		at = i < needed->n ? needed->v[i].end : end;
	}
	return n;
}

/* If it cannot look, it names nothing: home then keeps all, and waits no longer. */
int unmapped_tell(struct agent *a)
{
	_cleanup_(maps_release) struct image_maps needed = {0};
	_cleanup_free_ struct wire_page_run *gaps = nullptr;
	struct wire_unmapped m = {.question = unmapped.question};
	int r;

	unmapped.state = LOOKS_LATER;
	unmapped.looked_ns = clock_mono_ns();
	if (a->state != AGENT_RUNNING || a->freeze) /* the move ends home's wait, and nothing may cross the image */
		return 0;
	if (!a->family->shares && list_needed(a, &needed) == 0 && needed.n && forget_unmapped(a, &needed) == 0)
		gaps = calloc(needed.n + 1, sizeof(*gaps));
	if (gaps)
		m.runs = (struct wire_list){.items = gaps, .count = list_gaps(&needed, gaps)};
	else if (!a->family->shares)
		log_some(LOG_WARN_,
			 "guest %d: its mappings cannot be listed, so home keeps the files that it has unmapped",
			 a->guest.home_pid);
	r = wire_unmapped_encode(&m, link_out(a->link));
	return r < 0 ? r : agent_send(a);
}
