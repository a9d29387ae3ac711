/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Pages of programs and libraries come from this node's own files, where those are equal to home's (image/twin.h). So
 * does the content of system files that the guest reads (file_reads.c).
 * Promise: the guest gets no byte that home's file did not have when the guest first touched it; whatever is in doubt,
 * home gives. Must not: open a file in another way than by twin_find().
 *
 * The pages are copied as those from home are. To map the file itself would be quicker still, but then whoever writes
 * it here would change a program of another machine.
 */
#include "twins.h"
#include "file_pages.h"

#include <errno.h>
#include <limits.h>
#include <linux/userfaultfd.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "../base/log.h"
#include "../image/twin.h"

#define TWINS_MOST 256
#define AROUND (16 * IMAGE_PAGE) /* as the kernel maps at a fault */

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

struct twins *twins_new(void)
{
	return calloc(1, sizeof(struct twins));
}

static struct twin *find_twin(const struct twins *all, uint32_t file)
{
	for (size_t i = 0; i < all->n; i++) {
		if (all->v[i].file == file)
			return &all->v[i];
	}
	return NULL;
}

void twins_forget(struct agent *a, uint32_t file)
{
	struct twin *t = find_twin(a->twins, file);

	if (!t)
		return;
	cleanup_closep(&t->here.fd);
	*t = a->twins->v[--a->twins->n];
}

void twins_forget_maker(struct agent *a)
{
	for (size_t i = a->twins->n; i-- > 0;) {
		if (a->twins->v[i].asked)
			twins_forget(a, a->twins->v[i].file);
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
			twins_forget(a, other->file);
			return;
		}
	}
	if (!t->asked && !is_mapped(a, t->file))
		twins_forget(a, t->file);
}

/* The request for pages that follows takes it along. */
static int ask_home(struct agent *a, uint32_t file, uint64_t addr)
{
	struct twins *all = a->twins;
	struct twin *v;

	if (all->n == TWINS_MOST)
		make_room(a);
	v = a->lasts && all->n < TWINS_MOST ? reallocarray(all->v, all->n + 1, sizeof(*v)) : NULL;
	if (!v)
		return 0;
	all->v = v;
	v[all->n++] = (struct twin){.file = file, .asked = true, .here.fd = -1};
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

struct twin_file twin_open(const struct agent *a, struct wire_bytes path, uint64_t size, struct wire_bytes digest,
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
int twin_soon(struct agent *a, const uint8_t *body, size_t n)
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

bool twin_read(const struct agent *a, struct twin_file *t, uint64_t at, void *to, size_t n)
{
	if (t->fd < 0)
		return false;
	if (pread(t->fd, to, n, (off_t)at) == (ssize_t)n && twin_unchanged(t->fd, &t->st))
		return true;
	log_debug("a file of guest %d has changed on this node: its content comes from home", a->home_pid);
	(void)close(take_fd(&t->fd));
	return false;
}

int twin_told(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_twin m;
	struct twin *t;

	if (wire_twin_decode(&m, body, n) < 0)
		return -EPROTO;
	t = find_twin(a->twins, m.file);
	if (!t || !t->asked)
		return 0;
	t->asked = false;
	t->here = twin_open(a, m.path, m.size, m.digest, TWIN_MAPPED_MOST);
	return 0;
}

static bool read_pages(const struct agent *a, struct twin_file *t, uint64_t at, uint8_t *to, size_t n)
{
	size_t want = (uint64_t)t->st.st_size - at < n ? (uint64_t)t->st.st_size - at : n;

	memset(to + want, 0, n - want);
	return twin_read(a, t, at, to, want);
}

int twins_fill(struct agent *a, const struct image_vma *v, uint64_t addr)
{
	static uint8_t pages[AROUND];
	struct twin *t = find_twin(a->twins, v->file);
	uint64_t start = addr / AROUND * AROUND, end = start + AROUND, size;
	struct uffdio_range wake = {addr, IMAGE_PAGE};

	if (!t)
		return ask_home(a, v->file, addr);
	size = ((uint64_t)t->here.st.st_size + IMAGE_PAGE - 1) & ~(IMAGE_PAGE - 1);
	if (t->here.fd < 0 || v->offset + (addr - v->start) >= size)
		return 0;
	start = start > v->start ? start : v->start;
	end = end < v->end ? end : v->end;
	if (v->offset + (end - v->start) > size)
		end = v->start + (size - v->offset);
	if (!read_pages(a, &t->here, v->offset + (start - v->start), pages, end - start) ||
	    agent_install(a->uffd, a->track ? UFFDIO_COPY_MODE_WP : 0, start, pages, end - start) < 0)
		return 0;
	(void)ioctl(a->uffd, UFFDIO_WAKE, &wake); /* it may have been there, or its range be gone */
	return 1;
}
