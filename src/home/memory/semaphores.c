/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A named semaphore (sem_open(3)) never leaves home. We map it too, and make there each instruction by which the guest
 * uses it (src/guest/memory/semaphores.c). The deputy waits and wakes for the guest. So it does not matter who else has
 * it. Promise: each SEMAPHORE_ACCESS is atomic, and is answered also while the process moves. Must not: touch other
 * memory for a host, or let a process that is stopped change a semaphore.
 *
 * Any writable shared mapping of one page counts as a semaphore if its path says so (image/maps.c). If the file's size
 * is not that of a sem_t, the process stays at home.
 */
#include "semaphores.h"
#include "home/core/calls.h"
#include "home/core/link.h"
#include "home/loan/loans.h"
#include "home/step.h"
#include "home/loan/deferred.h"
#include "home/task/threads.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <semaphore.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>

#include "base/clock.h"
#include "image/x86_64/access.h"
#include "wire/reasons.h"

#define ANSWERS 8 /* calls between two uses, as for a message under a lock */

struct semaphore {
	uint64_t start, end; /* in the process */
	uint32_t file; /* in s->maps */
	uint8_t *ours; /* NULL: it has passed to a newer list */
};

struct semaphores {
	struct semaphore *v; /* ascending */
	size_t n;
	uint64_t used[WIRE_SEMAPHORE_WORDS_SEMAPHORES_MAX]; /* the addresses of those that the guest has used last */
	size_t used_n; /* ever; the oldest is replaced */
	unsigned answers; /* so many more bring their words */
};

struct semaphores *semaphores_new(void)
{
	return calloc(1, sizeof(struct semaphores));
}

static struct semaphore *find_semaphore(const struct semaphores *all, uint64_t addr)
{
	size_t i = maps_above(all->v, all->n, sizeof(*all->v), addr);

	return i < all->n && all->v[i].start <= addr ? &all->v[i] : NULL;
}

bool semaphores_have(const struct shepherd *s, uint64_t addr)
{
	return find_semaphore(s->semaphores, addr);
}

/* A larger file only has the name of one. It may hold a robust mutex, which nobody would release for a dead guest. */
static int map_semaphore(const struct shepherd *s, const struct image_vma *v, uint8_t **ret)
{
	_cleanup_close_ int fd = -1;
	struct stat st;
	char path[MAPS_LINK_SIZE];
	void *p;

	maps_link(path, s->pid, v);
	fd = open(path, O_RDWR | O_CLOEXEC | O_NONBLOCK);
	if (fd < 0 || fstat(fd, &st) < 0)
		return -errno;
	if (st.st_ino != s->maps.files[v->file - 1].ino)
		return -ENOENT;
	if (st.st_size != sizeof(sem_t))
		return -EINVAL;
	p = mmap(NULL, IMAGE_PAGE, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	if (p == MAP_FAILED)
		return -errno;
	*ret = p;
	return 0;
}

static int add_semaphore(struct shepherd *s, struct semaphores *to, const struct image_vma *v, struct err *e)
{
	struct semaphore *had = find_semaphore(s->semaphores, v->start);
	struct semaphore x = {.start = v->start, .end = v->end, .file = v->file};
	int r = 0;

	if (had && had->file == v->file)
		x.ours = take_ptr(had->ours);
	else
		r = map_semaphore(s, v, &x.ours);
	if (r == 0) {
		to->v[to->n++] = x;
		return 0;
	}
	if (r == -ENOENT || r == -ESRCH)
		return err_reason(e, REASON_BUSY, -EAGAIN, "process %d is just closing a semaphore", s->pid);
	return err_reason(e, REASON_SHARED_MEMORY, -EBUSY,
			  "process %d (%s) stays home: its semaphore at %#" PRIx64 " cannot be opened for it: %s",
			  s->pid, s->facts.comm, v->start, r == -EINVAL ? "the file has another size" : strerror(-r));
}

int semaphores_take_all(struct shepherd *s, struct err *e)
{
	struct semaphores now = {0}, *old = s->semaphores;
	size_t most = 1;
	int r = 0;

	for (size_t i = 0; i < s->maps.n; i++)
		most += (s->maps.v[i].flags & VMA_SEMAPHORE) != 0;
	now.v = calloc(most, sizeof(*now.v));
	if (!now.v)
		return err_set(e, -ENOMEM, "out of memory");
	for (size_t i = 0; r == 0 && i < s->maps.n; i++)
		r = s->maps.v[i].flags & VMA_SEMAPHORE ? add_semaphore(s, &now, &s->maps.v[i], e) : 0;
	for (size_t i = 0; i < old->n; i++) {
		if (old->v[i].ours)
			(void)munmap(old->v[i].ours, IMAGE_PAGE);
	}
	free(old->v);
	*old = now;
	return r;
}

/* Returns what the word was. */
#define ACCESS(type, word, m)                                                       \
	((m)->op == ACCESS_LOAD ? __atomic_load_n((type *)(word), __ATOMIC_SEQ_CST) \
	 : (m)->op == ACCESS_ADD                                                    \
	     ? __sync_fetch_and_add((type *)(word), (type)(m)->operand)             \
	     : __sync_val_compare_and_swap((type *)(word), (type)(m)->expected, (type)(m)->operand))

/* Somebody may have emptied the file. */
static bool is_there(const struct semaphore *x)
{
	return madvise(x->ours, IMAGE_PAGE, MADV_POPULATE_READ) == 0;
}

static bool may_access(struct shepherd *s, const struct semaphore *x)
{
	if (is_there(x))
		return !s->head.stopped;
	shepherd_want_home(s, REASON_GUEST_FAULT, 0); /* for its SIGBUS */
	return false;
}

static void note_use(struct semaphores *all, const struct semaphore *x)
{
	size_t i = 0;

	while (i < ARRAY_SIZE(all->used) && all->used[i] != x->start)
		i++;
	if (i == ARRAY_SIZE(all->used))
		all->used[all->used_n++ % ARRAY_SIZE(all->used)] = x->start;
	all->answers = ANSWERS;
}

int semaphores_tell(struct shepherd *s, int64_t tid)
{
	struct semaphores *all = s->semaphores;
	struct wire_semaphore_word v[ARRAY_SIZE(all->used)];
	struct wire_semaphore_words m = {.tid = tid, .semaphores = {.items = v}};

	if (!all->answers || s->state != SHEPHERD_RUNS || !threads_find(s, (pid_t)tid) || !loans_are_allowed(s))
		return 0;
	all->answers--;
	for (size_t i = 0; i < ARRAY_SIZE(all->used); i++) {
		const struct semaphore *x = find_semaphore(all, all->used[i]);
		const volatile uint64_t *word = x && is_there(x) ? (const void *)x->ours : NULL;

		if (word)
			v[m.semaphores.count++] = (struct wire_semaphore_word){x->start, word[0], word[1]};
	}
	return wire_semaphore_words_encode(&m, link_out(s->link));
}

int semaphore_access(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct wire_semaphore_access m;
	const struct semaphore *x = wire_semaphore_access_decode(&m, body, n) < 0
					? NULL
					: find_semaphore(s->semaphores, m.addr);
	struct wire_semaphore_accessed answer = {0};
	int r;

	if (!x || !threads_find(s, (pid_t)m.tid) || m.op >= ACCESS_OP__MAX || (m.bytes != 4 && m.bytes != 8) ||
	    m.addr % m.bytes)
		return -EPROTO;
	loop_arrived(s->loop, 0);
	call_count(s, &(struct wire_call){.nr = SYS_futex});
	r = m.op == ACCESS_LOAD
		? 0
		: deferred_make_soon(s); /* who hears of it is to find closed what the guest has closed */
	if (r < 0)
		return r;
	answer.tid = m.tid;
	answer.made = may_access(s, x);
	if (answer.made) {
		void *word = x->ours + (m.addr - x->start);

		answer.old = m.bytes == 4 ? ACCESS(uint32_t, word, &m) : ACCESS(uint64_t, word, &m);
	}
	answer.home_mono_ns = clock_mono_ns();
	note_use(s->semaphores, x);
	r = semaphores_tell(s, m.tid);
	if (r == 0)
		r = loans_before_reply(s);
	if (r == 0)
		r = wire_semaphore_accessed_encode(&answer, link_out(s->link));
	return r < 0 ? r : call_send_answer(s);
}
