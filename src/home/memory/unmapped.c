/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A mapping of the deputy keeps its file in use: its locks, its lease, and its space if it is deleted. The host tells
 * where the guest has no files, and the deputy follows. What it has told holds until the deputy maps the next file.
 * Promise: the deputy keeps each file that the guest, or a child that we look after, still maps. Must not: keep a call
 * or a writer waiting for a host that cannot tell.
 *
 * Writing a file that was mapped a moment ago costs a trip. It brings the guest home if that has just made a child, or
 * if the trip takes WRITER_NS.
 */
#include "unmapped.h"
#include "home/checkpoint/undo/undo.h"
#include "home/core/deputy.h"
#include "leases.h"
#include "home/transport/link.h"
#include "map.h"
#include "shared_objects.h"
#include "home/core/transfer.h"
#include "home/signal/stop.h"

#include <errno.h>
#include <sys/param.h>
#include <sys/syscall.h>

#include "base/clock.h"
#include "wire/reasons.h"

#define SLICE_NS (10 * NSEC_PER_MSEC) /* for some 100 ranges; the guest gets no answer meanwhile */
#define SLICE_LEAST 16 /* ranges, however busy the machine is */
#define PAUSE_NS (40 * NSEC_PER_MSEC)
#define WRITER_NS NSEC_PER_SEC /* then the process comes home without the host's answer */

struct unmapped {
	struct image_maps gaps; /* without files on the host; none: the deputy has none there either */
	struct loop_watch *pause; /* between two slices of that work */
	uint64_t question; /* the last one */
	uint64_t writers_question; /* its answer decides about a broken lease; 0: none */
	struct loop_watch *writer; /* ends the wait for that */
};

struct unmapped *unmapped_new(void)
{
	return calloc(1, sizeof(struct unmapped));
}

void unmapped_forget(struct shepherd *s)
{
	maps_release(&s->unmapped->gaps);
	loop_remove(take_ptr(s->unmapped->pause));
}

/* The numbers go on, as the child's agent has that of our last question. */
void unmapped_forget_maker(struct shepherd *s)
{
	maps_release(&s->unmapped->gaps); /* the timers were the old loop's */
	*s->unmapped = (struct unmapped){.question = s->unmapped->question};
}

/* Children have the process's mappings, or get pages by its list; and on the way home the deputy is being rebuilt. */
static bool may_drop(const struct shepherd *s)
{
	return s->link && !shepherd_on_disk(s) && s->state == SHEPHERD_RUNS && !s->children && !s->lent && !s->shares &&
	       s->precopy->state == PRECOPY_NONE && !s->precopy->kept;
}

bool unmapped_needs_stop(const struct shepherd *s)
{
	return s->unmapped->gaps.n && !s->unmapped->pause && may_drop(s);
}

static bool is_plain_file(const struct image_vma *v)
{
	return v->file && !(v->flags & (VMA_NAMELESS | VMA_RING));
}

/* The first range from `at` on where only the deputy has files. */
static bool find_stale(const struct shepherd *s, uint64_t at, struct image_vma *ret)
{
	const struct image_maps *gaps = &s->unmapped->gaps, *m = &s->maps;

	for (size_t i = maps_above(m->v, m->n, sizeof(*m->v), at); i < m->n; i++) {
		uint64_t start = MAX(at, m->v[i].start);

		if (!is_plain_file(&m->v[i]))
			continue;
		while (i + 1 < m->n && m->v[i + 1].start == m->v[i].end && is_plain_file(&m->v[i + 1]))
			i++;
		for (size_t k = maps_above(gaps->v, gaps->n, sizeof(*gaps->v), start);
		     k < gaps->n && gaps->v[k].start < m->v[i].end; k++) {
			*ret = (struct image_vma){.start = MAX(start, gaps->v[k].start),
						  .end = MIN(m->v[i].end, gaps->v[k].end)};
			if (!map_is_needed(s, ret->start, ret->end))
				return true;
		}
	}
	return false;
}

static void end_writers_wait(struct shepherd *s)
{
	loop_remove(take_ptr(s->unmapped->writer));
	s->unmapped->writers_question = 0;
	leases_broken(s);
}

/* Also of files that the deputy has covered with others. */
static void drop_leases(struct shepherd *s)
{
	if (!s->unmapped->pause)
		unmapped_forget(s);
	leases_drop_unmapped(s);
	shared_objects_drop_unmapped(s);
	if (s->unmapped->writer && !s->unmapped->writers_question)
		end_writers_wait(s);
}

static void on_pause_end(void *arg)
{
	struct shepherd *s = arg;

	s->unmapped->pause = nullptr;
	if (unmapped_drop_soon(s) < 0)
		(void)deputy_lost(s, "the deputy cannot unmap a file");
}

int unmapped_drop(struct deputy *d)
{
	struct shepherd *s = d->s;
	uint64_t until = clock_mono_ns() + SLICE_NS;
	struct image_vma v = {0};
	bool masked = d->t.masked, more = true;
	unsigned n = 0;
	int r = 0;

	if (!unmapped_needs_stop(s))
		return 0;
	if (!masked)
		r = tracee_mask_all(&d->t);
	while (r == 0 && (more = find_stale(s, v.end, &v)) && (n++ < SLICE_LEAST || clock_mono_ns() < until)) {
		int64_t ret;

		undo_note_effect(s, EFFECT_UNMAP, nullptr);
		r = tracee_syscall(&d->t, &ret, SYS_munmap, v.start, v.end - v.start, 0, 0, 0, 0);
		if (r == 0 && ret == 0)
			r = maps_remove(&s->maps, v.start, v.end);
	}
	if (d->t.stop == TRACEE_ENDED)
		return process_ended(s);
	if (r < 0)
		return r;
	if (more)
		s->unmapped->pause = loop_add_timer(s->loop, clock_mono_ns() + PAUSE_NS, on_pause_end, s);
	drop_leases(s);
	return masked ? 0 : tracee_unmask(&d->t);
}

int unmapped_drop_soon(struct shepherd *s)
{
	struct deputy *d;
	int r;

	if (!unmapped_needs_stop(s))
		return 0;
	d = deputy_borrow(s, &r);
	if (d)
		r = unmapped_drop(d);
	return r < 0 || !d ? r : deputy_give_back(d);
}

static int read_gaps(struct wire_list runs, struct image_maps *ret)
{
	struct wire_page_run run;
	uint64_t end = 0;
	int r = 0;

	while (r == 0 && wire_page_run_next(&runs, &run)) {
		if (run.addr < end || run.addr >= IMAGE_TASK_END || run.addr % IMAGE_PAGE || !run.pages ||
		    run.pages > (IMAGE_TASK_END - run.addr) / IMAGE_PAGE)
			return -EPROTO;
		end = run.addr + run.pages * IMAGE_PAGE;
		r = maps_append(ret, &(struct image_vma){.start = run.addr, .end = end});
	}
	return r;
}

static int ask_host(struct shepherd *s)
{
	int r = wire_unmapped_ask_encode(&(struct wire_unmapped_ask){++s->unmapped->question}, link_out(s->link));

	return r < 0 ? r : shepherd_send(s);
}

/* One at a time, as only one deputy can be noted to have stopped. The others ask again. */
static int find_waiting_call(struct shepherd *s, uint64_t question, struct deputy **ret)
{
	struct deputy *first = nullptr;
	int r = 0;

	for (size_t i = 0; r == 0 && i < s->threads_n; i++) {
		struct deputy *d = s->threads[i];

		if (d->call.phase != CALL_ASKS_MAPS || d->call.question > question)
			continue;
		if (!first) {
			first = d;
			continue;
		}
		r = ask_host(s);
		break;
	}
	if (r < 0)
		return r;
	*ret = first;
	return first ? 0 : unmapped_drop_soon(s);
}

int unmapped_told(struct shepherd *s, const uint8_t *body, size_t n, struct deputy **ret_waiting)
{
	struct unmapped *u = s->unmapped;
	struct wire_unmapped m;
	struct image_vma v;
	int r = wire_unmapped_decode(&m, body, n);

	unmapped_forget(s);
	if (r == 0)
		r = read_gaps(m.runs, &u->gaps);
	if (r < 0 || shepherd_moves(s))
		return r;
	if (m.question >= u->writers_question)
		u->writers_question = 0;
	if (may_drop(s) && !find_stale(s, 0, &v))
		drop_leases(s);
	return find_waiting_call(s, m.question, ret_waiting);
}

int unmapped_ask_for_call(struct deputy *d)
{
	struct shepherd *s = d->s;
	int r;

	if (d->call.question || !may_drop(s))
		return call_take_home(d, REASON_CALL_HOME);
	r = deputy_stop(d);
	if (r == 0)
		r = ask_host(s);
	if (fate_is_pending(s))
		return -ECANCELED;
	d->call.question = s->unmapped->question;
	d->call.phase = CALL_ASKS_MAPS;
	d->state = DEPUTY_HELD;
	return r;
}

static void on_writer_late(void *arg)
{
	struct shepherd *s = arg;

	s->unmapped->writer = nullptr;
	end_writers_wait(s);
}

int unmapped_ask_for_lease(struct shepherd *s)
{
	struct unmapped *u = s->unmapped;

	if (!leases_any_broken(s))
		return 0;
	if (may_drop(s) && !u->writer)
		u->writer = loop_add_timer(s->loop, clock_mono_ns() + WRITER_NS, on_writer_late, s);
	if (may_drop(s) && u->writer && ask_host(s) == 0)
		u->writers_question = u->question;
	else if (fate_is_pending(s))
		return -ECANCELED;
	else
		end_writers_wait(s);
	return 0;
}
