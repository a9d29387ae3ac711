/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What libraries ask about a file that they have just opened. Each question would double the trips of a program that
 * goes through many small files. Rust and libuv ask by statx(2), and clang asks for the true name of each header.
 * Promise: the deputy would have got each answer, and all at one moment. Must not: send what the guest does not ask.
 */
#include "answers.h"
#include "home/core/buffers.h"
#include "home/core/idmap.h"
#include "home/core/lookup.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "syscalls/question.h"

#include "base/file.h"

static ssize_t read_path(const struct shepherd *s, int fd, char *ret, size_t size)
{
	return readlink(proc_path(s->pid, "fd/%d", fd), ret, size);
}

/* With another root or other mounts, it may see another path than we do. */
static bool has_read_link(const struct deputy *d, int fd)
{
	char link[FILE_LINK_SIZE], asked[FILE_LINK_SIZE], path[PATH_MAX];
	size_t n = (size_t)snprintf(link, sizeof(link), FILE_LINK, fd) + 1, len = d->answer.len;
	const uint8_t *answer = len ? sysc_answer_bytes(buf_head(&d->answer), &len) : nullptr;

	return answer && buffers_peek(d, sysc_path_argument(d->call.m.nr), asked, n) && memcmp(asked, link, n) == 0 &&
	       read_path(d->s, fd, path, sizeof(path)) == (ssize_t)len && memcmp(path, answer, len) == 0 &&
	       lookup_same_root(d->s->pid);
}

void answers_note_call(struct answers *all, const struct deputy *d)
{
	const struct sysc_question q = sysc_question(d->call.m.nr, d->call.m.args);

	if (q.asks == SYSC_ASKS_STATX && q.flags == AT_EMPTY_PATH && q.fd == all->last - 1)
		all->statx_mask = q.mask;
	if (q.asks == SYSC_ASKS_LINK && all->last && !all->asks_paths)
		all->asks_paths = has_read_link(d, all->last - 1);
}

static void add_answer(struct answers_look *l, enum sysc_asks asks, uint32_t mask, const void *data, size_t bytes)
{
	l->v[l->n++] = (struct wire_cached_answer){(uint8_t)asks, mask, {data, bytes}};
}

void answers_look(struct answers *all, const struct shepherd *s, const struct described *file, struct answers_look *ret)
{
	ssize_t n;

	all->last = file->fd + 1;
	ret->n = 0;
	ret->st = file->st;
	if (!idmap_map(s, &ret->st.st_uid, &ret->st.st_gid))
		return;
	add_answer(ret, SYSC_ASKS_STAT, 0, &ret->st, sizeof(ret->st));
	if (file->own < 0)
		return;
	if (all->statx_mask && statx(file->own, "", AT_EMPTY_PATH, all->statx_mask, &ret->x) == 0 &&
	    idmap_map(s, &ret->x.stx_uid, &ret->x.stx_gid))
		add_answer(ret, SYSC_ASKS_STATX, all->statx_mask, &ret->x, sizeof(ret->x));
	n = all->asks_paths ? read_path(s, file->fd, ret->path, sizeof(ret->path)) : 0;
	if (n > 0 && n < (ssize_t)sizeof(ret->path))
		add_answer(ret, SYSC_ASKS_LINK, 0, ret->path, (size_t)n);
}

int answers_tell(struct deputy *d, const struct described *file, const struct answers_look *look, bool alone)
{
	const struct wire_answers m = {d->call.m.seq, (uint32_t)file->fd, {.items = look->v, .count = look->n}};
	struct stat now;

	if (!look->n ||
	    ((look->n > 1 || !alone) && (fstat(file->own, &now) < 0 || memcmp(&now, &file->st, sizeof(now)) != 0)))
		return 0;
	return wire_answers_encode(&m, link_out(d->s->link));
}
