/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Pages of programs and libraries come from this node's own files, where those are equal to home's (image/twin.h). So
 * does the content of system files that the guest reads (loan/read.c).
 * Promise: the guest gets no byte that home's file did not have when the guest first touched it, or left home;
 * whatever is in doubt, home gives. Must not: open a file in another way than by twin_find().
 *
 * The pages are copied as those from home are. To map the file itself would be quicker still, but then whoever writes
 * it here would change a program of another machine.
 *
 * Before a process leaves home, its shepherd names its programs and libraries, and the pages of them that it has used.
 * We copy those while it still runs there. They take memory even if the guest never touches them.
 */
#include "dedup.h"
#include "file_pages.h"

#include <errno.h>
#include <limits.h>
#include <linux/userfaultfd.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <unistd.h>

#include "base/log.h"
#include "image/twin.h"

#define TWINS_MOST 256
#define AROUND (16 * IMAGE_PAGE) /* as the kernel maps at a fault */
#define AHEAD_PAGES ((16U << 20) / IMAGE_PAGE) /* the move waits for them, and the guest may need none */

struct twin {
	uint32_t file; /* home's number for it */
	bool asked; /* home has yet to answer */
	struct twin_file here;
};

struct twins {
	struct twin *v;
	size_t n;
	size_t turn; /* where make_room() looks next */
};

struct twins *dedup_new(void)
{
	return calloc(1, sizeof(struct twins));
}

static struct twin *find_twin(const struct twins *all, uint32_t file)
{
	for (size_t i = 0; i < all->n; i++) {
		if (all->v[i].file == file)
			return &all->v[i];
	}
	return nullptr;
}

void dedup_forget(struct agent *a, uint32_t file)
{
	struct twin *t = find_twin(a->twins, file);

	if (!t)
		return;
	cleanup_closep(&t->here.fd);
	*t = a->twins->v[--a->twins->n];
}

void dedup_forget_maker(struct agent *a)
{
	for (size_t i = a->twins->n; i-- > 0;) {
		if (a->twins->v[i].asked)
			dedup_forget(a, a->twins->v[i].file);
	}
}

static bool is_mapped(const struct agent *a, uint32_t file)
{
	for (size_t i = 0; i < a->b.target.n; i++) {
		if (a->b.target.v[i].file == file)
			return true;
	}
	return false;
}

/* Files without a twin go first: to ask about one again costs no trip. */
static void make_room(struct agent *a)
{
	struct twins *all = a->twins;
	const struct twin *t = &all->v[all->turn++ % all->n];

	for (size_t i = 0; i < all->n; i++) {
		const struct twin *other = &all->v[(all->turn + i) % all->n];

		if (!other->asked && other->here.fd < 0) {
			dedup_forget(a, other->file);
			return;
		}
	}
	if (!t->asked && !is_mapped(a, t->file))
		dedup_forget(a, t->file);
}

/* nullptr: there is no room. */
static struct twin *add_twin(struct agent *a, uint32_t file)
{
	struct twins *all = a->twins;
	struct twin *v;

	if (all->n == TWINS_MOST)
		make_room(a);
	v = all->n < TWINS_MOST ? reallocarray(all->v, all->n + 1, sizeof(*v)) : nullptr;
	if (!v)
		return nullptr;
	all->v = v;
	v[all->n] = (struct twin){.file = file, .here.fd = -1};
	return &v[all->n++];
}

/* The request for pages that follows takes it along. */
static int ask_home(struct agent *a, uint32_t file, uint64_t addr)
{
	struct twin *t = add_twin(a, file);

	if (!t)
		return 0;
	t->asked = true;
	return wire_twin_ask_encode(&(struct wire_twin_ask){.file = file, .addr = addr}, link_out(a->link));
}

/* This node's file of that path and size, and its digest. */
static struct twin_file find_here(const struct agent *a, struct wire_bytes path, uint64_t size, off_t most,
				  uint8_t ret_digest[static TWIN_DIGEST])
{
	_cleanup_close_ int fd = -1, table = -1;
	struct twin_file t = {.fd = -1};
	char name[PATH_MAX];

	if (wire_str_copy(name, sizeof(name), path) < 0)
		return t;
	fd = twin_find(name);
	if (fd < 0 || fstat(fd, &t.st) < 0 || (uint64_t)t.st.st_size != size)
		return t;
	table = twin_table(a->run_dir);
	if (table >= 0 && twin_digest(table, fd, &t.st, most, ret_digest) == 0)
		t.fd = take_fd(&fd);
	return t;
}

struct twin_file dedup_open(const struct agent *a, struct wire_bytes path, uint64_t size, struct wire_bytes digest,
			    off_t most)
{
	struct twin_file t = {.fd = -1};
	uint8_t ours[TWIN_DIGEST];

	if (digest.len == sizeof(ours))
		t = find_here(a, path, size, most, ours);
	if (t.fd >= 0 && memcmp(ours, digest.data, sizeof(ours)) != 0)
		(void)close(take_fd(&t.fd));
	return t;
}

/* The node's table keeps the digest. */
int dedup_soon(struct agent *a, const uint8_t *body, size_t n)
{
	uint8_t digest[TWIN_DIGEST];
	struct wire_twin_soon m;
	struct twin_file t;

	if (wire_twin_soon_decode(&m, body, n) < 0)
		return -EPROTO;
	t = find_here(a, m.path, m.size, TWIN_MAPPED_MOST, digest);
	cleanup_closep(&t.fd);
	return 0;
}

bool dedup_read(const struct agent *a, struct twin_file *t, uint64_t at, void *to, size_t n)
{
	if (t->fd < 0)
		return false;
	if (pread(t->fd, to, n, (off_t)at) == (ssize_t)n && twin_unchanged(t->fd, &t->st))
		return true;
	log_debug("a file of guest %d has changed on this node: its content comes from home", a->guest.home_pid);
	(void)close(take_fd(&t->fd));
	return false;
}

/* The move does not wait for a digest. The guest may never touch that file, and we ask again if it does. */
static void told_ahead(struct agent *a, const struct wire_twin *m)
{
	struct twin *t = add_twin(a, m->file);

	if (t)
		t->here = dedup_open(a, m->path, m->size, m->digest, 0);
	if (t && t->here.fd < 0)
		dedup_forget(a, m->file);
}

int dedup_told(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_twin m;
	struct twin *t;

	if (wire_twin_decode(&m, body, n) < 0)
		return -EPROTO;
	t = find_twin(a->twins, m.file);
	if (!t && a->state == AGENT_RECEIVING)
		told_ahead(a, &m);
	if (!t || !t->asked)
		return 0;
	t->asked = false;
	t->here = dedup_open(a, m.path, m.size, m.digest, TWIN_MAPPED_MOST);
	return 0;
}

/* [start,end) of this mapping, as far as the file reaches; AROUND at most. False: home has to give them. */
static bool copy_pages(struct guest_process *proc, struct twin_file *t, const struct image_vma *v, uint64_t start,
		       uint64_t end)
{
	static uint8_t pages[AROUND];
	uint64_t at = v->offset + (start - v->start), size = (uint64_t)t->st.st_size;
	size_t want = at < size ? MIN(size - at, end - start) : 0, n = roundup(want, IMAGE_PAGE);

	memset(pages + want, 0, n - want);
	return want && dedup_read(proc->a, t, at, pages, want) &&
	       agent_install(proc->uffd, proc->a->track ? UFFDIO_COPY_MODE_WP : 0, start, pages, n) == 0;
}

int dedup_fill(struct guest_process *proc, const struct image_vma *v, uint64_t addr)
{
	struct twin *t = find_twin(proc->a->twins, v->file);
	uint64_t start = addr / AROUND * AROUND;
	struct uffdio_range wake = {addr, IMAGE_PAGE};

	if (!t)
		return ask_home(proc->a, v->file, addr);
	if (t->here.fd < 0 || v->offset + (addr - v->start) >= (uint64_t)t->here.st.st_size ||
	    !copy_pages(proc, &t->here, v, MAX(start, v->start), MIN(start + AROUND, v->end)))
		return 0;
	(void)ioctl(proc->uffd, UFFDIO_WAKE, &wake); /* it may have been there, or its range be gone */
	return 1;
}

/* Returns how many pages it has tried. */
static uint64_t fill_run(struct agent *a, uint64_t addr, uint64_t pages)
{
	const struct image_vma *v = maps_find(&a->b.ahead, addr);
	struct twin *t = v && v->file ? find_twin(a->twins, v->file) : nullptr;
	uint64_t end;

	if (!t || addr % IMAGE_PAGE)
		return 0;
	end = MIN(v->end, addr + pages * IMAGE_PAGE);
	for (uint64_t at = addr; at < end && copy_pages(&a->guest, &t->here, v, at, MIN(at + AROUND, end));)
		at += AROUND;
	return (end - addr) / IMAGE_PAGE;
}

void dedup_fill_ahead(struct agent *a, const uint8_t *body, size_t n)
{
	uint64_t room = AHEAD_PAGES;
	struct wire_image_ahead m;
	struct wire_page_run run;

	if (wire_image_ahead_decode(&m, body, n) < 0)
		return;
	while (room && wire_page_run_next(&m.runs, &run))
		room -= fill_run(a, run.addr, MIN(run.pages, room));
}
