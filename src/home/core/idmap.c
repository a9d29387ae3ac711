/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Translates ids. In its own user namespace, a process sees other ids than the shepherd: user_namespaces(7).
 * Promise: an id is the one that the kernel would tell the process, or none is given. Must not: keep a map that is yet
 * to be written.
 *
 * A process comes home for unshare() and setns(), and a map is written only once. So each map is read only once.
 *
 * If a map is empty or has more than RANGES lines, each stat() is a trip, no file is direct, and the guest comes home
 * to read its /proc/PID/status.
 */
#include "idmap.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/file.h"

#define RANGES 8 /* Container tools write up to three ranges. */

struct id_map {
	struct id_range {
		uint32_t inside, outside, count;
	} v[RANGES];
	size_t n;
	uint32_t overflow; /* This id replaces any that is not mapped. */
};

struct idmap {
	enum { OWNERS_UNKNOWN, OWNERS_SAME, OWNERS_MAPPED } state;
	struct id_map uids, gids;
};

struct idmap *idmap_new(void)
{
	return calloc(1, sizeof(struct idmap));
}

bool idmap_are_ours(pid_t pid)
{
	struct stat ours, its;
	const char *path = proc_path(pid, "ns/user");

	if (stat("/proc/self/ns/user", &ours) < 0)
		return errno == ENOENT; /* The kernel has no user namespaces. */
	return stat(path, &its) == 0 && its.st_ino == ours.st_ino;
}

/* `kind` is "uid" or "gid". */
static bool read_map(pid_t pid, const char *kind, struct id_map *ret)
{
	char path[40], text[(RANGES + 1) * 34];
	struct id_range r;
	int used;

	(void)snprintf(path, sizeof(path), "/proc/sys/kernel/overflow%s", kind);
	if (file_read_small(path, text, sizeof(text)) < 0 || sscanf(text, "%" SCNu32, &ret->overflow) != 1)
		return false;
	if (file_read_small(proc_path(pid, "%s_map", kind), text, sizeof(text)) < 0)
		return false;
	ret->n = 0;
	for (const char *p = text;
	     sscanf(p, "%" SCNu32 " %" SCNu32 " %" SCNu32 "%n", &r.inside, &r.outside, &r.count, &used) == 3;
	     p += used) {
		if (ret->n == RANGES)
			return false;
		ret->v[ret->n++] = r;
	}
	return ret->n;
}

bool idmap_are_known(const struct shepherd *s)
{
	struct idmap *o = s->idmap;

	if (o->state != OWNERS_UNKNOWN)
		return true;
	if (idmap_are_ours(s->pid))
		o->state = OWNERS_SAME;
	else if (read_map(s->pid, "uid", &o->uids) && read_map(s->pid, "gid", &o->gids))
		o->state = OWNERS_MAPPED;
	return o->state != OWNERS_UNKNOWN;
}

static uint32_t map_id(const struct id_map *m, uint32_t id)
{
	for (const struct id_range *r = m->v; r < m->v + m->n; r++) {
		if (id - r->outside < r->count)
			return r->inside + (id - r->outside);
	}
	return m->overflow;
}

/* The shepherd sees the overflow id both for its real owner and for unmapped ids, as on an id-mapped mount. */
static bool is_ambiguous(const struct id_map *m, uint32_t id)
{
	return id == m->overflow && map_id(m, id) != id;
}

bool idmap_map(const struct shepherd *s, uid_t *uid, gid_t *gid)
{
	const struct idmap *o = s->idmap;

	if (!idmap_are_known(s))
		return false;
	if (o->state == OWNERS_SAME)
		return true;
	if (is_ambiguous(&o->uids, *uid) || is_ambiguous(&o->gids, *gid))
		return false;
	*uid = map_id(&o->uids, *uid);
	*gid = map_id(&o->gids, *gid);
	return true;
}

static const struct id_map *map_of_line(const struct idmap *o, const char *line)
{
	if (strncmp(line, "Uid:", 4) == 0)
		return &o->uids;
	return strncmp(line, "Gid:", 4) == 0 || strncmp(line, "Groups:", 7) == 0 ? &o->gids : nullptr;
}

int idmap_map_status(const struct shepherd *s, char **text)
{
	const struct id_map *m = nullptr;
	struct buf out;
	int r = 0;

	if (!idmap_are_known(s))
		return -EOPNOTSUPP;
	if (s->idmap->state == OWNERS_SAME)
		return 0;
	buf_init(&out, 0);
	for (char *p = *text; r == 0 && *p;) {
		if (p == *text || p[-1] == '\n')
			m = map_of_line(s->idmap, p);
		if (m && *p >= '0' && *p <= '9')
			r = buf_printf(&out, "%" PRIu32, map_id(m, (uint32_t)strtoul(p, &p, 10)));
		else
			r = buf_append(&out, p++, 1);
	}
	if (r == 0)
		r = buf_append(&out, "", 1);
	if (r < 0) {
		buf_release(&out);
		return r;
	}
	free(*text);
	*text = (char *)out.data;
	return 0;
}
