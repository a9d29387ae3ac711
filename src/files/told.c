/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See told.h. An inode has one place in a table of fixed size; what stood there before is forgotten. */
#include "told.h"

#include <stdlib.h>
#include <sys/stat.h>
#include "wal.h"

#define PLACES 256

struct told {
	struct told_place {
		uint64_t serial, kept_ns;
		pid_t thread; /* 0: the place is free */
		struct wire_file_entry e;
	} places[PLACES];
};

struct told *told_new(void)
{
	return calloc(1, sizeof(struct told));
}

void told_keep(struct told *t, pid_t thread, const struct inode *i, const struct wire_file_entry *e)
{
	struct told_place *p = &t->places[i->serial % PLACES];

	/* With an old size the kernel would cut off what is mapped of an index. */
	if (S_ISDIR(e->mode) || wal_is_index_name(i->name))
		return;
	*p = (struct told_place){.serial = i->serial, .kept_ns = clock_mono_ns(), .thread = thread, .e = *e};
	p->e.name = (struct wire_bytes){0};
}

bool told_take(struct told *t, pid_t thread, const struct inode *i, uint64_t since_ns, struct wire_file_entry *ret)
{
	struct told_place *p = &t->places[i->serial % PLACES];

	if (!thread || p->thread != thread || p->serial != i->serial)
		return false;
	p->thread = 0;
	*ret = p->e;
	return p->kept_ns > since_ns && clock_mono_ns() < p->kept_ns + TOLD_NS;
}

void told_drop(struct told *t, const struct inode *i)
{
	struct told_place *p = &t->places[i->serial % PLACES];

	if (p->serial == i->serial)
		p->thread = 0;
}
