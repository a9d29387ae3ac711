/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See inodes.h. */
#include "inodes.h"

#include <errno.h>
#include <malloc.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include "files.h"

#define MANY 16384 /* inodes, of some 200 bytes each */
#define BY_PATH_NS ((uint64_t)(2 * DIR_SECONDS * NSEC_PER_SEC)) /* as long again from a path to its use */

static size_t slot(const struct inodes *all, const struct inode *parent, const char *name)
{
	uint64_t h = files_hash((uintptr_t)parent, name);

	return (h ^ h >> 32) & (all->size - 1);
}

static int grow(struct inodes *all)
{
	struct inodes more = {.size = all->size ? 4 * all->size : 1024, .n = all->n, .serial = all->serial};
	struct inode *i;

	if (all->n < all->size)
		return 0;
	more.hash = calloc(more.size, sizeof(struct inode *));
	if (!more.hash)
		return -ENOMEM;
	for (size_t k = 0; k < all->size; k++) {
		while ((i = all->hash[k])) {
			size_t to = slot(&more, i->parent, i->name);

			all->hash[k] = i->next;
			i->next = more.hash[to];
			more.hash[to] = i;
		}
	}
	free(all->hash);
	*all = more;
	return 0;
}

static struct inode **find(const struct inodes *all, const struct inode *parent, const char *name)
{
	struct inode **p = &all->hash[slot(all, parent, name)];

	while (*p && ((*p)->parent != parent || strcmp((*p)->name, name) != 0))
		p = &(*p)->next;
	return p;
}

/* Takes the name away from the inode at p. It is not freed. */
static struct inode *unname(struct inodes *all, struct inode **p)
{
	struct inode *i = *p;

	/* NOLINTNEXTLINE(clang-analyzer-core.NullDereference): an inode with a parent is in the table */
	*p = i->next;
	i->next = nullptr;
	free(take_ptr(i->name));
	all->n--;
	i->parent->children--;
	i->parent = nullptr;
	return i;
}

static int set_name(struct inodes *all, struct inode *i, struct inode *parent, const char *name)
{
	struct inode **p;
	char *copy = strdup(name);

	if (!copy || grow(all) < 0) {
		free(copy);
		return -ENOMEM;
	}
	i->parent = parent;
	i->name = copy;
	parent->children++;
	all->n++;
	p = &all->hash[slot(all, parent, name)];
	i->next = *p;
	*p = i;
	return 0;
}

void inode_loose(struct inodes *all, struct inode *i)
{
	struct inode *parent;

	for (; i && !i->lookups && !i->children && !i->files && !i->top; i = parent) {
		parent = i->parent;
		if (parent)
			(void)unname(all, find(all, parent, i->name));
		free(i->target);
		free(i);
	}
}

uint64_t inode_identity(const struct inode *i)
{
	return i->top ? 0 : files_identity(i->dev, i->ino);
}

/* mkdir(2) does not look again after ESTALE from a lookup, and cp(1) goes on from a descriptor of O_PATH. */
uint64_t inode_identity_as_parent(const struct inode *dir)
{
	const struct inode *named = dir->name && !*dir->name ? dir->parent : dir;

	return clock_mono_ns() > named->looked_ns + BY_PATH_NS ? inode_identity(dir) : 0;
}

bool inode_is(const struct inode *i, const struct wire_file_entry *e)
{
	return i->dev == e->dev && i->ino == e->ino && i->born_ns == e->born_ns;
}

struct inode *inode_look(struct inodes *all, struct inode *parent, const char *name, const struct wire_file_entry *e)
{
	struct inode **p = all->size ? find(all, parent, name) : nullptr, *i = p ? *p : nullptr;

	if (i && !inode_is(i, e)) {
		inode_loose(all, unname(all, p));
		i = nullptr;
	}
	if (!i) {
		i = calloc(1, sizeof(*i));
		if (!i)
			return nullptr;
		*i = (struct inode){.node = parent->node,
				    .mount = parent->mount,
				    .verbatim = parent->verbatim,
				    .directory = S_ISDIR(e->mode),
				    .serial = ++all->serial,
				    .dev = e->dev,
				    .ino = e->ino,
				    .born_ns = e->born_ns};
		if (set_name(all, i, parent, name) < 0) {
			free(i);
			return nullptr;
		}
	}
	i->lookups++;
	return i;
}

struct inode *inode_find(const struct inodes *all, const struct inode *parent, const char *name)
{
	return all->size ? *find(all, parent, name) : nullptr;
}

struct inode *inode_top(struct inodes *all, struct mount *mount, const char *node, bool verbatim)
{
	struct inode *i = calloc(1, sizeof(*i));

	if (i)
		*i = (struct inode){
		    .node = node, .mount = mount, .serial = ++all->serial, .top = true, .verbatim = verbatim};
	return i;
}

void inode_forget(struct inodes *all, struct inode *i, uint64_t lookups)
{
	i->lookups -= lookups < i->lookups ? lookups : i->lookups;
	all->most = all->n > all->most ? all->n : all->most;
	inode_loose(all, i);
	if (all->most >= MANY && all->n < all->most / 2) { /* free() gives back only the top of the heap */
		(void)malloc_trim(0);
		all->most = all->n;
	}
}

void inode_unname(struct inodes *all, const struct inode *parent, const char *name)
{
	struct inode **p = all->size ? find(all, parent, name) : nullptr;

	if (p && *p)
		inode_loose(all, unname(all, p));
}

int inode_rename(struct inodes *all, struct inode *parent, const char *name, struct inode *new_parent,
		 const char *new_name, bool exchange)
{
	struct inode **p = all->size ? find(all, parent, name) : nullptr;
	struct inode *i = p && *p ? unname(all, p) : nullptr, *j;
	int r = 0;

	p = all->size ? find(all, new_parent, new_name) : nullptr;
	j = p && *p ? unname(all, p) : nullptr;
	if (i)
		r = set_name(all, i, new_parent, new_name);
	if (j && exchange && r == 0)
		r = set_name(all, j, parent, name);
	inode_loose(all, i);
	inode_loose(all, j);
	return r;
}

int inode_path(const struct inode *i, const char *name, char ret[static PATH_MAX + 1])
{
	size_t at = PATH_MAX, n;

	ret[at] = '\0';
	for (; name || !i->top; name = nullptr) {
		const char *part = name ? name : i->name;

		if (!part)
			return ESTALE;
		n = strlen(part);
		if (n + 1 > at)
			return ENAMETOOLONG;
		if (n) { /* The root of a submount has an empty name. */
			at -= n + 1;
			ret[at] = '/';
			memcpy(ret + at + 1, part, n);
		}
		if (!name)
			i = i->parent;
	}
	if (at == PATH_MAX)
		ret[--at] = '/';
	memmove(ret, ret + at, PATH_MAX + 1 - at);
	return 0;
}
