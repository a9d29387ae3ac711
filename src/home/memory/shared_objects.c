/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Shared objects that stay at home (image/at_home.h). We map the small ones too, and make there each instruction by
 * which the guest uses them (src/guest/mmap/shared_objects.c). The deputy waits and wakes for the guest. So it does
 * not matter who else has them. A guest that touches any other comes home. Promise: each OBJECT_ACCESS is atomic, and
 * is answered also while the process moves. Must not: touch other memory for a host, or let a process that is stopped
 * change an object.
 */
#include "shared_objects.h"
#include "home/core/deputy.h"
#include "home/core/home_request.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/mman.h>

#include "base/clock.h"
#include "base/file.h"
#include "image/access.h"
#include "wire/reasons.h"

#define ANSWERS 8 /* calls between two uses of a semaphore, as for a message under a lock */
#define SMALL_BYTES (64U << 10) /* each word that is used costs a trip */

struct object {
	uint64_t start, end, offset; /* of the mapping in the process */
	uint32_t file; /* in s->maps */
	uint32_t prot;
	bool semaphore;
	uint8_t *ours; /* nullptr: only the process itself can use it */
};

struct shared_objects {
	struct object *v; /* ascending */
	size_t n;
	uint64_t used[WIRE_SEMAPHORE_WORDS_SEMAPHORES_MAX]; /* the semaphores that the guest has used last */
	size_t used_n; /* ever; the oldest is replaced */
	unsigned answers; /* so many more bring their words */
};

struct shared_objects *shared_objects_new(void)
{
	return calloc(1, sizeof(struct shared_objects));
}

static struct object *find_object(const struct shared_objects *all, uint64_t addr)
{
	size_t i = maps_above(all->v, all->n, sizeof(*all->v), addr);

	return i < all->n && all->v[i].start <= addr ? &all->v[i] : nullptr;
}

bool shared_objects_have(const struct shepherd *s, uint64_t addr)
{
	return find_object(s->objects, addr);
}

bool shared_objects_are_semaphores(const struct shepherd *s)
{
	for (size_t i = 0; i < s->objects->n; i++) {
		if (!s->objects->v[i].semaphore)
			return false;
	}
	return true;
}

/* Only what is in memory: we must not wait for a disk. */
static void map_object(const struct shepherd *s, const struct image_vma *v, struct object *x)
{
	_cleanup_close_ int place = -1;
	_cleanup_close_ int fd = -1;
	char path[MAPS_LINK_SIZE];
	struct stat st;
	void *p;

	maps_link(path, s->pid, v);
	place = v->end - v->start <= SMALL_BYTES && v->prot ? open(path, O_PATH | O_CLOEXEC) : -1;
	if (place < 0 || !file_is_in_memory(place))
		return;
	fd = open(path, (v->prot & PROT_WRITE ? O_RDWR : O_RDONLY) | O_CLOEXEC | O_NONBLOCK);
	if (fd < 0 || fstat(fd, &st) < 0 || st.st_ino != s->maps.files[v->file - 1].ino)
		return;
	p = mmap(nullptr, v->end - v->start, (int)v->prot | PROT_READ, MAP_SHARED, fd, (off_t)v->offset);
	x->ours = p == MAP_FAILED ? nullptr : p;
	/* Only its name can have marked a mapping whose file is not marked: image/maps.c. */
	x->semaphore = x->ours && st.st_size == sizeof(sem_t) && !s->maps.files[v->file - 1].flags;
}

static void unmap_object(struct object *x)
{
	if (x->ours)
		(void)munmap(take_ptr(x->ours), x->end - x->start);
}

void shared_objects_drop(struct shepherd *s)
{
	while (s->objects->n)
		unmap_object(&s->objects->v[--s->objects->n]);
}

void shared_objects_drop_unmapped(struct shepherd *s)
{
	for (size_t i = 0; i < s->objects->n; i++) {
		struct object *x = &s->objects->v[i];
		const struct image_vma *v = maps_find(&s->maps, x->start);

		if (!v || v->file != x->file)
			unmap_object(x);
	}
}

static bool is_unchanged(const struct object *x, const struct image_vma *v)
{
	return x && x->ours && x->start == v->start && x->end == v->end && x->file == v->file && x->prot == v->prot &&
	       x->offset == v->offset;
}

int shared_objects_take_all(struct shepherd *s, struct err *e)
{
	struct shared_objects now = {0};
	size_t most = 1;

	for (size_t i = 0; i < s->maps.n; i++)
		most += (s->maps.v[i].flags & VMA_AT_HOME) != 0;
	now.v = calloc(most, sizeof(*now.v));
	if (!now.v)
		return err_set(e, -ENOMEM, "out of memory");
	for (const struct image_vma *v = s->maps.v; v < s->maps.v + s->maps.n; v++) {
		struct object *had = find_object(s->objects, v->start), *x = &now.v[now.n];

		if (!(v->flags & VMA_AT_HOME))
			continue;
		now.n++;
		if (is_unchanged(had, v)) {
			*x = *had;
			had->ours = nullptr;
			continue;
		}
		*x = (struct object){
		    .start = v->start, .end = v->end, .offset = v->offset, .file = v->file, .prot = v->prot};
		map_object(s, v, x);
	}
	shared_objects_drop(s);
	free(s->objects->v);
	*s->objects = now;
	return 0;
}

/* Sequentially consistent, which is as strong as any instruction that they stand for. */
#define ACCESS(type, word, m)                                                               \
	({                                                                                  \
		_Atomic type *at = (word);                                                  \
		type was = (type)(m)->expected;                                             \
		if ((m)->op == ACCESS_LOAD)                                                 \
			was = atomic_load(at);                                              \
		else if ((m)->op == ACCESS_ADD)                                             \
			was = atomic_fetch_add(at, (type)(m)->operand);                     \
		else if ((m)->op == ACCESS_STORE)                                           \
			was = atomic_exchange(at, (type)(m)->operand);                      \
		else                                                                        \
			(void)atomic_compare_exchange_strong(at, &was, (type)(m)->operand); \
		was;                                                                        \
	})

/* Returns what the word was. */
static uint64_t make_access(void *word, const struct wire_object_access *m)
{
	switch (m->bytes) {
	case sizeof(uint8_t):
		return ACCESS(uint8_t, word, m);
	case sizeof(uint16_t):
		return ACCESS(uint16_t, word, m);
	case sizeof(uint32_t):
		return ACCESS(uint32_t, word, m);
	default:
		return ACCESS(uint64_t, word, m);
	}
}

/* Somebody may have emptied the file, or filled its file system. */
static bool is_there(const struct object *x, uint64_t addr, bool writes)
{
	return x->ours && madvise(x->ours + ((addr - x->start) & ~(IMAGE_PAGE - 1)), IMAGE_PAGE,
				  writes ? MADV_POPULATE_WRITE : MADV_POPULATE_READ) == 0;
}

static bool may_access(struct shepherd *s, const struct object *x, const struct wire_object_access *m)
{
	if (is_there(x, m->addr, m->op != ACCESS_LOAD))
		return !s->head.stopped;
	shepherd_want_home(s, x->ours ? REASON_GUEST_FAULT : REASON_SHARED_MEMORY, 0);
	return false;
}

static void note_use(struct shared_objects *all, const struct object *x)
{
	size_t i = 0;

	while (i < ARRAY_SIZE(all->used) && all->used[i] != x->start)
		i++;
	if (i == ARRAY_SIZE(all->used))
		all->used[all->used_n++ % ARRAY_SIZE(all->used)] = x->start;
	all->answers = ANSWERS;
}

bool shared_objects_have_words(struct shepherd *s, int64_t tid)
{
	return s->objects->answers && s->state == SHEPHERD_RUNS && threads_find(s, (pid_t)tid);
}

int shared_objects_tell(struct shepherd *s, int64_t tid)
{
	struct shared_objects *all = s->objects;
	struct wire_semaphore_word v[ARRAY_SIZE(all->used)];
	struct wire_semaphore_words m = {.tid = tid, .semaphores = {.items = v}};

	all->answers--;
	for (size_t i = 0; i < ARRAY_SIZE(all->used); i++) {
		const struct object *x = find_object(all, all->used[i]);
		const volatile uint64_t *word = x && is_there(x, x->start, false) ? (const void *)x->ours : nullptr;

		if (word)
			v[m.semaphores.count++] = (struct wire_semaphore_word){x->start, word[0], word[1]};
	}
	return wire_semaphore_words_encode(&m, link_out(s->link));
}

bool shared_objects_access_is_valid(struct shepherd *s, const struct wire_object_access *m)
{
	bool is_aligned_word = __builtin_popcount(m->bytes) == 1 && m->bytes <= sizeof(m->operand) &&
			       m->addr % m->bytes == 0;

	return find_object(s->objects, m->addr) && threads_find(s, (pid_t)m->tid) && m->op < ACCESS_OP__MAX &&
	       is_aligned_word;
}

struct wire_object_accessed shared_objects_access(struct shepherd *s, const struct wire_object_access *m)
{
	const struct object *x = find_object(s->objects, m->addr);
	struct wire_object_accessed answer = {.tid = m->tid, .made = may_access(s, x, m)};

	assert(m->op < ACCESS_OP__MAX);
	if (answer.made)
		answer.old = make_access(x->ours + (m->addr - x->start), m);
	answer.home_mono_ns = clock_mono_ns();
	if (x->semaphore)
		note_use(s->objects, x);
	return answer;
}
