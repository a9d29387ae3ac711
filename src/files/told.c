/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See told.h. A name has one place in a table of fixed size; what stood there before is forgotten. */
#include "told.h"

#include <stdlib.h>
#include <string.h>
#include "files.h"
#include "wal.h"

#define PLACES 8192
#define NAME 48 /* longer names are asked for each time */

struct told {
	struct {
		uint64_t parent; /* its serial number */
		const struct remote *remote;
		uint64_t asked_ns, until_ns, dropped_ns;
		char name[NAME];
		struct wire_file_entry e;
	} places[PLACES];
};

static size_t place(const struct inode *parent, const char *name)
{
	uint64_t h = files_hash(parent->serial, name);

	return (h ^ h >> 32) % PLACES;
}

struct told *told_new(void)
{
	return calloc(1, sizeof(struct told));
}

void told_keep(struct told *t, const struct remote *r, const struct inode *parent, const char *name,
	       const struct wire_file_entry *e, uint64_t ns)
{
	size_t i, n = name ? strlen(name) + 1 : 0;

	/* With an old size the kernel would cut off what is mapped. */
	if (!parent || !n || n > NAME || wal_is_index_name(name))
		return;
	i = place(parent, name);
	if (t->places[i].dropped_ns > r->asked_ns) /* a change has overtaken the answer */
		return;
	t->places[i].parent = parent->serial;
	t->places[i].remote = r;
	t->places[i].asked_ns = r->asked_ns;
	t->places[i].until_ns = clock_mono_ns() + ns;
	memcpy(t->places[i].name, name, n);
	t->places[i].e = *e;
	t->places[i].e.name = (struct wire_bytes){0};
}

bool told_find(const struct told *t, const struct remote *r, const struct inode *parent, const char *name,
	       struct wire_file_entry *ret)
{
	size_t i;

	if (!parent || !name)
		return false;
	i = place(parent, name);
	if (t->places[i].parent != parent->serial || t->places[i].remote != r || strcmp(t->places[i].name, name) != 0 ||
	    clock_mono_ns() > t->places[i].until_ns || t->places[i].asked_ns < r->doubted_ns)
		return false;
	*ret = t->places[i].e;
	return true;
}

void told_drop(struct told *t, const struct inode *parent, const char *name)
{
	size_t i;

	if (!parent || !name)
		return;
	i = place(parent, name);
	t->places[i].until_ns = 0;
	t->places[i].dropped_ns = clock_mono_ns();
}
