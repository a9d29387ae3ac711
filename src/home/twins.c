/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tells a host the path and the digest of a file that the guest has mapped (image/twin.h).
 * Promise: TWIN_ASK is answered while the process lives. Must not: tell of another file than the one that has that
 * number.
 */
#include "twins.h"
#include "exec.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "../image/twin.h"

struct twins {
	int table; /* negative: there is none, and so no twins */
};

struct twins *twins_new(const char *run_dir)
{
	struct twins *t = malloc(sizeof(*t));

	if (t)
		t->table = twin_table(run_dir);
	return t;
}

/* Its name is in path then. */
static int open_mapped(const struct shepherd *s, const struct image_vma *v, char path[static PATH_MAX])
{
	char link[80];
	ssize_t n;

	(void)snprintf(link, sizeof(link), "/proc/%d/map_files/%" PRIx64 "-%" PRIx64, s->pid, v->start, v->end);
	n = readlink(link, path, PATH_MAX - 1);
	path[n < 0 ? 0 : n] = '\0';
	return strncmp(path, TWIN_TREE, strlen(TWIN_TREE)) ? -1 : open(link, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
}

int twin_asked(struct shepherd *s, const uint8_t *body, size_t n)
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
	if (v && v->file && v->file == m.file && s->twins->table >= 0 && !exec_under_way(s))
		fd = open_mapped(s, v, path);
	if (fd >= 0 && fstat(fd, &st) == 0 && st.st_ino == s->maps.files[v->file - 1].ino &&
	    twin_digest(s->twins->table, fd, &st, digest) == 0) {
		out.path = wire_str(path + strlen(TWIN_TREE));
		out.size = (uint64_t)st.st_size;
		out.digest = (struct wire_bytes){digest, sizeof(digest)};
	}
	return wire_twin_encode(&out, link_out(s->link)); /* goes with the pages that are asked for next */
}
