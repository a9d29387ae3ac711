/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Compilers, interpreters and loaders try the same few directories for name after name. Home lists a directory that
 * paths keep leading through, and says with later replies whether it still is as listed (src/home/cache/dentries.c).
 * Promise: a walk is vouched for only if home's last word covers each of its steps. Must not: follow a symbolic link,
 * or say how long that word holds, which is for attributes.c.
 *
 * Home's looking costs a microsecond for each directory, so it is asked only for those in use, and seldom while
 * nothing comes of it.
 */
#include "dentries.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "wire/names.h"

#define PATIENCE_LEAST 3U
#define PATIENCE_MOST 4096U
#define RECENT 16 /* wants, within which a directory was walked through that is in use */
#define IN_VAIN 32U /* wants without a trip saved, after which only so many in each ROUND are made */
#define ROUND 512U
#define EARLY_COST 2U /* trips saved, for which one new directory is wanted at its first miss */
#define SAVED_MOST 16U

struct directory {
	uint8_t parent;
	char name[NAME_MAX + 1];
	struct buf listing; /* as getdents64(2) gives it */
	unsigned misses, patience; /* walks that have lacked it or its listing; after so many home is asked */
	uint64_t walk, want; /* the last walk through it, and the number of wants by then */
};

struct paths {
	struct directory v[NAMES_SLOTS];
	uint64_t used; /* slots; of them: */
	uint64_t known, listed; /* home has it open; its listing is here */
	uint64_t checked; /* the last want has asked about it */
	uint64_t vouched;
	uint8_t way[NAMES_LEARN_MOST]; /* of the last walk */
	unsigned way_n;
	uint64_t walks, wants;
	unsigned in_vain, saved;
};

struct paths *dentries_new(void)
{
	return calloc(1, sizeof(struct paths));
}

/* These, and all that lie below them. */
static uint64_t with_children(const struct paths *p, uint64_t set)
{
	for (uint64_t before = 0; before != set;) {
		before = set;
		for (unsigned i = 0; i < NAMES_SLOTS; i++) {
			if ((p->used & names_bit(i)) && p->v[i].parent < NAMES_SLOTS &&
			    (set & names_bit(p->v[i].parent)))
				set |= names_bit(i);
		}
	}
	return set;
}

static void lose_listings(struct paths *p, uint64_t set)
{
	for (uint64_t left = set & p->listed; left; left &= left - 1)
		buf_release(&p->v[__builtin_ctzll(left)].listing);
	p->listed &= ~set;
}

static void lose_directories(struct paths *p, uint64_t set)
{
	lose_listings(p, set);
	p->known &= ~set;
	p->checked &= ~set;
	p->vouched &= ~set;
}

static int find_child(const struct paths *p, unsigned parent, const char *name)
{
	for (uint64_t left = p->used; left; left &= left - 1) {
		int i = __builtin_ctzll(left);

		if (p->v[i].parent == parent && strcmp(p->v[i].name, name) == 0)
			return i;
	}
	return -1;
}

/* Takes the place of the one that was used longest ago, which is not on the present way: that is shorter. */
static int add_child(struct paths *p, unsigned parent, const char *name)
{
	int slot = 0;

	if (p->used == UINT64_MAX) {
		uint64_t old;

		for (int i = 1; i < NAMES_SLOTS; i++)
			slot = p->v[i].walk < p->v[slot].walk ? i : slot;
		old = with_children(p, names_bit((unsigned)slot));
		lose_directories(p, old);
		p->used &= ~old;
	}
	slot = __builtin_ctzll(~p->used);
	p->used |= names_bit((unsigned)slot);
	p->v[slot] = (struct directory){.parent = (uint8_t)parent, .patience = PATIENCE_LEAST};
	memcpy(p->v[slot].name, name, strlen(name) + 1);
	return slot;
}

static int listing_type(const struct buf *entries, const char *name)
{
	int type = LISTING_ABSENT;
	struct names_entry e;

	for (size_t at = 0; names_entry(buf_head(entries), entries->len, at, &e); at = e.next) {
		if (strcasecmp(e.name, name) != 0)
			continue;
		if (strcmp(e.name, name) == 0)
			return e.type;
		type = DT_UNKNOWN; /* XFS can be made to ignore the case of ASCII letters */
	}
	return type;
}

static int type_in(const struct paths *p, unsigned parent, const char *name, int child)
{
	if (child >= 0 && (p->vouched & names_bit((unsigned)child)))
		return DT_DIR;
	if (parent >= NAMES_SLOTS || !(p->listed & names_bit(parent)) || names_is_dots(name))
		return DT_UNKNOWN;
	return listing_type(&p->v[parent].listing, name);
}

/* One step down. False: the walk ends here, as *end says. */
static bool enter(struct paths *p, unsigned *at, const char *name, struct path_end *end)
{
	int child = find_child(p, *at, name), type = type_in(p, *at, name, child);
	struct directory *d;

	if ((type != DT_DIR && type != DT_UNKNOWN) || p->way_n == ARRAY_SIZE(p->way)) {
		end->type = type == LISTING_ABSENT ? type : type == DT_REG ? PATHS_THROUGH_FILE : DT_UNKNOWN;
		return false;
	}
	*at = (unsigned)(child < 0 ? add_child(p, *at, name) : child);
	p->way[p->way_n++] = (uint8_t)*at;
	d = &p->v[*at];
	d->walk = p->walks;
	d->want = p->wants;
	d->misses += !(p->listed & names_bit(*at)) && d->misses < PATIENCE_MOST;
	end->vouched &= (p->vouched & names_bit(*at)) != 0;
	return true;
}

struct path_end dentries_walk(struct paths *p, char *path)
{
	struct path_end end = {.slot = PATHS_NOWHERE, .type = DT_UNKNOWN, .vouched = true};
	unsigned at = *path == '/' ? NAMES_ROOT : NAMES_CWD;
	char *name = path;

	p->walks++;
	p->way_n = 0;
	(void)enter(p, &at, "", &end);
	for (char *slash; (slash = strchr(name, '/')); name = slash + 1) {
		*slash = '\0';
		if (slash - name > NAME_MAX || (*name && strcmp(name, ".") != 0 && !enter(p, &at, name, &end)))
			return end;
	}
	if (!*name || strlen(name) > NAME_MAX || names_is_dots(name))
		return end;
	end.slot = (uint8_t)at;
	end.name = name;
	end.type = type_in(p, at, name, find_child(p, at, name));
	return end;
}

void dentries_leave(struct paths *p)
{
	int cwd = find_child(p, NAMES_CWD, "");

	lose_directories(p, p->used);
	p->way_n = 0; /* or the next want might be for slots that are free */
	if (cwd >= 0) /* what lies there may be new, and has not tried our patience */
		p->used &= ~with_children(p, names_bit((unsigned)cwd));
}

void dentries_served(struct paths *p)
{
	for (unsigned i = 0; i < p->way_n; i++) {
		struct directory *d = &p->v[p->way[i]];

		/* Not one that keeps changing, as /tmp does above a quiet directory. */
		if (p->listed & names_bit(p->way[i]))
			d->patience = (3 * d->patience + PATIENCE_LEAST) / 4;
	}
	p->in_vain = 0;
	p->saved += p->saved < SAVED_MOST;
}

/* A guest that goes from one directory to the next would otherwise miss each three times. */
static bool is_due(struct paths *p, const struct directory *d)
{
	if (d->misses >= d->patience)
		return true;
	if (d->patience > PATIENCE_LEAST || p->saved < EARLY_COST)
		return false;
	p->saved -= EARLY_COST;
	return true;
}

/* Those on the last way that were missed often enough. One that changes all the time is asked for less and less. */
static void want_way(struct paths *p, struct wire_names_want *m, struct wire_names_directory *learn)
{
	for (unsigned i = 0; i < p->way_n; i++) {
		uint64_t bit = names_bit(p->way[i]);
		struct directory *d = &p->v[p->way[i]];

		if (!(p->listed & bit) && is_due(p, d)) {
			learn[m->learn.count++] = (struct wire_names_directory){p->way[i], d->parent,
										wire_str(d->name)};
			m->check |= bit;
			d->misses = 0;
			d->patience = d->patience < PATIENCE_MOST / 2 ? d->patience * 2 : PATIENCE_MOST;
		} else if (!(p->known & bit)) {
			return;
		}
	}
}

bool dentries_want(struct paths *p, struct wire_names_want *m, struct wire_names_directory *learn)
{
	p->wants++;
	p->vouched = p->checked = 0;
	m->keep = p->known;
	m->learn.items = learn;
	if (p->in_vain++ % ROUND >= IN_VAIN)
		return false;
	for (uint64_t left = p->known; left; left &= left - 1) {
		unsigned i = (unsigned)__builtin_ctzll(left);

		m->check |= p->wants - p->v[i].want <= RECENT ? names_bit(i) : 0;
	}
	want_way(p, m, learn);
	p->checked = m->check;
	return m->check;
}

void dentries_told(struct paths *p, struct wire_names *m)
{
	struct wire_names_listing one;

	while (wire_names_listing_next(&m->listings, &one)) {
		if (one.slot >= NAMES_SLOTS || !(p->checked & ~p->listed & names_bit(one.slot)))
			continue;
		if (buf_append(&p->v[one.slot].listing, one.entries.data, one.entries.len) == 0)
			p->listed |= names_bit(one.slot);
	}
	lose_listings(p, p->checked & ~m->listed);
	lose_directories(p, with_children(p, p->checked & ~m->reached));
	p->known |= p->checked;
	p->vouched = p->checked;
}
