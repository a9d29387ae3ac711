/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tells a host the path and the digest of a file that the guest has mapped or reads (image/twin.h).
 * Promise: TWIN_ASK is answered while the process lives. Must not: tell of another file than the one that has that
 * number.
 */
#include "dedup.h"
#include "home/core/fate.h"
#include "home/transport/link.h"
#include "home/core/deputy.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/file.h"
#include "image/twin.h"
#include "wire/reasons.h"

#define SKIP 16 /* files that are not offered after a miss, which costs a trip */
#define ANNOUNCED_MOST 16 /* files; a guest may never touch the hundreds that some programs map */

struct dedup {
	int table; /* negative: there is none, and so no twins */
	unsigned skip;
	uint32_t numbers[ANNOUNCED_MOST + 1];
	struct {
		int fd; /* so that no other file gets its inode */
		struct stat st;
	} announced[ANNOUNCED_MOST];
	size_t announced_n;
};

struct dedup *dedup_new(const char *run_dir)
{
	struct dedup *t = calloc(1, sizeof(*t));

	if (t)
		t->table = twin_table(run_dir);
	return t;
}

/* nullptr: the file has no twin. */
static const char *name_of(const struct shepherd *s, const char *path)
{
	return twin_name(proc_path_inside(s->pid, path)) ?: twin_name(path);
}

/* Its name is in path then. */
static int open_mapped(const struct shepherd *s, const struct image_vma *v, char path[static PATH_MAX])
{
	char link[MAPS_LINK_SIZE];
	ssize_t n;

	maps_link(link, s->pid, v);
	n = readlink(link, path, PATH_MAX - 1);
	path[n < 0 ? 0 : n] = '\0';
	return name_of(s, path) ? open(link, O_RDONLY | O_CLOEXEC | O_NONBLOCK) : -1;
}

/* The number stands for a device and an inode of /proc/PID/maps. There all subvolumes of a Btrfs are one device, though
 * each counts its inodes by itself. The host asks anew when the guest maps another file of that number. */
static bool is_only_file(const struct shepherd *s, uint32_t file, const struct stat *st)
{
	if (st->st_ino != s->maps.files[file - 1].ino)
		return false;
	if (((uint64_t)major(st->st_dev) << 32 | minor(st->st_dev)) == s->maps.files[file - 1].dev)
		return true;
	for (size_t i = 0; i < s->maps.n; i++) {
		char link[MAPS_LINK_SIZE];
		struct stat other;

		if (s->maps.v[i].file != file)
			continue;
		maps_link(link, s->pid, &s->maps.v[i]);
		if (stat(link, &other) < 0 || other.st_dev != st->st_dev)
			return false;
	}
	return true;
}

/* The guest waits while a large file is read for the first time. So both nodes read theirs at once. */
static int digest_mapped(struct shepherd *s, int fd, const char *path, const struct stat *st,
			 uint8_t ret[static TWIN_DIGEST])
{
	struct wire_twin_soon m = {.path = wire_str(name_of(s, path)), .size = (uint64_t)st->st_size};
	int r = twin_digest(s->dedup->table, fd, st, TWIN_OPENED_MOST, ret);

	if (r != -EFBIG)
		return r;
	r = wire_twin_soon_encode(&m, link_out(s->link));
	if (r == 0)
		r = shepherd_send(s);
	return r < 0 ? r : twin_digest(s->dedup->table, fd, st, TWIN_MAPPED_MOST, ret);
}

static bool is_announced(const struct dedup *t, uint32_t file)
{
	for (size_t i = 0; i < t->announced_n; i++) {
		if (t->numbers[i] == file)
			return true;
	}
	return false;
}

static int announce_file(struct shepherd *s, const struct image_vma *v, struct link *link)
{
	struct dedup *t = s->dedup;
	uint8_t digest[TWIN_DIGEST];
	struct wire_twin m = {.file = v->file, .digest = {digest, sizeof(digest)}};
	char path[PATH_MAX];
	_cleanup_close_ int fd = open_mapped(s, v, path);
	struct stat st;

	if (fd < 0 || fstat(fd, &st) < 0 || !is_only_file(s, v->file, &st) ||
	    twin_digest(t->table, fd, &st, 0, digest) < 0)
		return 0;
	t->numbers[t->announced_n] = v->file;
	t->announced[t->announced_n].st = st;
	t->announced[t->announced_n++].fd = take_fd(&fd);
	m.path = wire_str(name_of(s, path));
	m.size = (uint64_t)st.st_size;
	return wire_twin_encode(&m, link_out(link));
}

int dedup_announce(struct shepherd *s, struct link *link, const uint32_t **ret)
{
	struct dedup *t = s->dedup;
	size_t tries = t->table >= 0 ? ANNOUNCED_MOST : 0;
	int r = 0;

	for (size_t i = 0; r == 0 && tries && i < s->maps.n; i++) {
		const struct image_vma *v = &s->maps.v[i];

		if (!v->file || !(v->prot & PROT_EXEC) || (v->flags & VMA_SHARED) || is_announced(t, v->file))
			continue;
		r = announce_file(s, v, link);
		tries--;
	}
	t->numbers[t->announced_n] = 0;
	*ret = t->numbers;
	return r;
}

int dedup_check_announced(struct shepherd *s, struct err *e)
{
	const struct dedup *t = s->dedup;

	for (size_t i = 0; i < t->announced_n; i++) {
		if (!twin_unchanged(t->announced[i].fd, &t->announced[i].st) ||
		    !is_only_file(s, t->numbers[i], &t->announced[i].st))
			return err_reason(e, REASON_BUSY, -EAGAIN,
					  "a program or library of process %d has just changed", s->pid);
	}
	return 0;
}

void dedup_unannounce(struct shepherd *s)
{
	while (s->dedup->announced_n)
		(void)close(s->dedup->announced[--s->dedup->announced_n].fd);
}

int dedup_asked(struct shepherd *s, const uint8_t *body, size_t n)
{
	_cleanup_close_ int fd = -1;
	uint8_t digest[TWIN_DIGEST];
	const struct image_vma *v;
	struct wire_twin out = {0};
	struct wire_twin_ask m;
	char path[PATH_MAX];
	struct stat st;

	if (wire_twin_ask_decode(&m, body, n) < 0)
		return -EPROTO;
	out.file = m.file;
	v = maps_find(&s->maps, m.addr);
	if (v && v->file && v->file == m.file && s->dedup->table >= 0 && !exec_under_way(s))
		fd = open_mapped(s, v, path);
	if (fd >= 0 && fstat(fd, &st) == 0 && is_only_file(s, v->file, &st) &&
	    digest_mapped(s, fd, path, &st, digest) == 0) {
		out.path = wire_str(name_of(s, path));
		out.size = (uint64_t)st.st_size;
		out.digest = (struct wire_bytes){digest, sizeof(digest)};
	}
	if (fate_is_pending(s))
		return -ECANCELED;
	return wire_twin_encode(&out, link_out(s->link)); /* goes with the pages that are asked for next */
}

const char *dedup_offer(struct shepherd *s, int own, const char *path, const struct stat *st, uint8_t *ret_digest)
{
	if (s->dedup->table < 0 || !name_of(s, path))
		return nullptr;
	if (s->dedup->skip) {
		s->dedup->skip--;
		return nullptr;
	}
	return twin_digest(s->dedup->table, own, st, TWIN_OPENED_MOST, ret_digest) < 0 ? nullptr : name_of(s, path);
}

void dedup_missed(struct shepherd *s)
{
	s->dedup->skip = SKIP;
}
