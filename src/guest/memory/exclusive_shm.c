/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Files that the guest writes by shared mappings, and that nobody else can open while it is away:
 * src/home/shm/exclusive_shm.c. Promise: when the host dies, the file at home is as the guest had it at one moment,
 * and no later than what anybody has seen of the guest. Must not: send what has not changed.
 *
 * The guest has them as shared memory. They are small, and so they are compared before each call with what home has.
 *
 * The exception is a JVM's file of statistics (hsperfdata), which others may open, and nobody needs after its
 * death. Such a guest gets windows for writing and direct files, although their writes may reach home before the
 * statistics do.
 */
#include "exclusive_shm.h"
#include "guest/core/link.h"
#include "access.h"
#include "guest/core/threads.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/clock.h"
#include "image/alone.h"

#define TRIES 20 /* other threads write on meanwhile */

#define HALT_NS NSEC_PER_SEC
#define ALONE_PARTS 64U

struct alone {
	struct sysc_range parts[ALONE_PARTS];
	size_t n, bytes;
	uint8_t *told, *now, *again; /* what is in them: as home has it; while it is looked at */
	bool unlocked; /* no thread was found with a robust mutex in `told` */
};

struct alone *exclusive_shm_new(void)
{
	return calloc(1, sizeof(struct alone));
}

/* All of it, one part after the other: how it is now. */
static int read_mapped_files(struct agent *a, uint8_t *to)
{
	int r = 0;

	for (size_t i = 0; r == 0 && i < a->alone->n; i++) {
		const struct sysc_range *part = &a->alone->parts[i];

		r = tracee_read(main_tracee(a), part->start, to, part->end - part->start);
		to += part->end - part->start;
	}
	return r;
}

static int add_part(struct agent *a, uint64_t start, uint64_t end)
{
	struct sysc_range *kept = &a->kept[1];

	if (a->alone->n == ALONE_PARTS || a->alone->bytes + (end - start) > ALONE_FILED_MAX)
		return -E2BIG;
	a->alone->parts[a->alone->n++] = (struct sysc_range){start, end};
	a->alone->bytes += end - start;
	kept->start = a->kept_n == 1 || start < kept->start ? start : kept->start;
	kept->end = a->kept_n == 1 || end > kept->end ? end : kept->end;
	a->kept_n = 2;
	return 0;
}

int exclusive_shm_begin(struct agent *a)
{
	const struct image_maps *m = &a->b.target;
	int r = 0;

	for (size_t i = 0; r == 0 && i < m->n; i++) {
		uint64_t end;

		for (uint64_t at = m->v[i].start; r == 0 && (m->v[i].flags & VMA_FILED) && at < m->v[i].end; at = end) {
			(void)alone_part(m, i, at, &end); /* also what is there twice must stay where it is */
			r = add_part(a, at, end);
		}
	}
	if (r < 0 || !a->alone->n)
		return r;
	a->alone->told = malloc(a->alone->bytes);
	a->alone->now = malloc(a->alone->bytes);
	a->alone->again = malloc(a->alone->bytes);
	return a->alone->told && a->alone->now && a->alone->again ? read_mapped_files(a, a->alone->told) : -ENOMEM;
}

static int send_changed(struct agent *a)
{
	struct wire_page_run runs[ALONE_FILED_MAX / IMAGE_PAGE];
	struct wire_file_mapped m = {.runs = {.items = runs}};
	uint8_t *content = a->alone->again;
	size_t at = 0;

	for (size_t i = 0; i < a->alone->n; i++) {
		for (uint64_t p = a->alone->parts[i].start; p < a->alone->parts[i].end;
		     p += IMAGE_PAGE, at += IMAGE_PAGE) {
			if (!memcmp(a->alone->told + at, a->alone->now + at, IMAGE_PAGE))
				continue;
			runs[m.runs.count++] = (struct wire_page_run){.addr = p, .pages = 1};
			memmove(content, a->alone->now + at, IMAGE_PAGE);
			content += IMAGE_PAGE;
		}
	}
	m.content = (struct wire_bytes){a->alone->again, (size_t)(content - a->alone->again)};
	memcpy(a->alone->told, a->alone->now, a->alone->bytes);
	return wire_file_mapped_encode(&m, link_out(a->link));
}

/* Home's file must not show it as held, in case the guest ends here. One that leaves has no choice. */
static bool holds_lock(struct agent *a)
{
	for (size_t i = 0; !a->freeze && exclusive_shm_needs_order(a) && i < a->guest.threads_n; i++) {
		void *list = nullptr;
		size_t len;

		if (syscall(SYS_get_robust_list, a->guest.threads[i]->t.pid, &list, &len) == 0 &&
		    alone_holds_lock(&a->b.target, (uintptr_t)list, agent_mem_read, &a->guest))
			return true;
	}
	a->alone->unlocked = !a->freeze;
	return false;
}

int exclusive_shm_tell(struct agent *a)
{
	int r = a->alone->n ? read_mapped_files(a, a->alone->now) : 0;

	if (r < 0 || !a->alone->n)
		return r;
	if (!memcmp(a->alone->now, a->alone->told, a->alone->bytes))
		return !a->alone->unlocked && holds_lock(a);
	/* It may have been read while a thread wrote: what is the same twice has been so at one moment. */
	for (int i = 0; i < TRIES; i++) {
		uint8_t *older = a->alone->now;

		r = read_mapped_files(a, a->alone->again);
		if (r < 0)
			return r;
		if (!memcmp(a->alone->now, a->alone->again, a->alone->bytes))
			return holds_lock(a) ? 1 : send_changed(a);
		a->alone->now = a->alone->again;
		a->alone->again = older;
	}
	return 1;
}

/* Home has sent HALT, so the content soon stands still. */
int exclusive_shm_asked(struct agent *a, const uint8_t *, size_t)
{
	uint64_t deadline = clock_mono_ns() + HALT_NS;
	int r;

	while ((r = exclusive_shm_tell(a)) > 0 && !holds_lock(a) && clock_mono_ns() < deadline)
		;
	if (r >= 0)
		r = wire_file_mapped_encode(&(struct wire_file_mapped){.last = true}, link_out(a->link));
	return r < 0 ? r : agent_send(a);
}

bool exclusive_shm_needs_order(const struct agent *a)
{
	return a->alone->n > 1 ||
	       (a->alone->n && memcmp(a->alone->told, ALONE_JAVA_MAGIC, strlen(ALONE_JAVA_MAGIC)) != 0);
}
