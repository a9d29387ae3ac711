/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See at_home.h. Promise: only ordinary files and ordinary shared memory are chosen. By a ring of the kernel, such as
 * that of io_setup(2), something else may still be written into the process. Must not: open the object.
 */
#include "at_home.h"
#include "build.h"

#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

/* A host could not give such a mapping its properties. */
#define SPECIAL (VMA_DONTFORK | VMA_LOCKED | VMA_RING | VMA_DEVICE | VMA_HUGETLB)

static bool is_ordinary(pid_t pid, const struct image_vma *v)
{
	char link[MAPS_LINK_SIZE], name[8];
	struct statx st;

	maps_link(link, pid, v);
	return readlink(link, name, sizeof(name)) >= 2 && name[0] == '/' && name[1] != '[' &&
	       statx(AT_FDCWD, link, AT_STATX_DONT_SYNC, STATX_TYPE, &st) == 0 && S_ISREG(st.stx_mode);
}

/* A private mapping of the same file would have to show what the process writes. A host has to decode each
 * instruction that touches it. */
static bool can_stay(pid_t pid, const struct image_vma *v)
{
	return MACHINE_CODE && (v->flags & VMA_SHARED) && !(v->flags & SPECIAL) && !(v->prot & PROT_EXEC) &&
	       !((v->offset + (v->end - v->start)) >> BUILD_FILE_SHIFT) && is_ordinary(pid, v);
}

bool at_home_leave(pid_t pid, struct image_maps *m, uint32_t file)
{
	for (const struct image_vma *v = m->v; v < m->v + m->n; v++) {
		if (v->file == file && !can_stay(pid, v))
			return false;
	}
	m->files[file - 1].flags = VMA_AT_HOME;
	for (struct image_vma *v = m->v; v < m->v + m->n; v++) {
		if (v->file == file)
			maps_mark(m, v);
	}
	return true;
}

void at_home_choose(pid_t pid, struct image_maps *m, bool alone)
{
	for (const struct image_vma *v = m->v; v < m->v + m->n; v++) {
		if ((v->flags & (VMA_SHARED | VMA_MAYWRITE | VMA_AT_HOME)) == (VMA_SHARED | VMA_MAYWRITE) && v->file &&
		    !(v->flags & VMA_FILED) && !(alone && (v->flags & VMA_NAMELESS)) && !at_home_leave(pid, m, v->file))
			return; /* the process stays anyway */
	}
}

void at_home_forget(struct image_maps *m)
{
	for (size_t i = 0; i < m->files_n; i++)
		m->files[i].flags &= ~(uint32_t)VMA_AT_HOME;
}

bool at_home_has_inode(const struct image_maps *m, uint64_t ino)
{
	for (size_t i = 0; i < m->files_n; i++) {
		if (m->files[i].ino == ino && (m->files[i].flags & VMA_AT_HOME))
			return true;
	}
	return false;
}
