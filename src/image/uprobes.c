/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A uprobe is an int3 in a private copy of a page of code, and no file of /proc lists it. Such a page would travel as
 * the process's own, where the kernel cannot take the breakpoint out again.
 * Promise: finds each page that differs from its file by breakpoints alone. Must not: open a file whose code is
 * unchanged.
 *
 * The comparison waits if the file's file system hangs. Some probes leave a page of the kernel behind, which counts as
 * a device until the next execve.
 */
#include "uprobes.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include "../base/file.h"
#include "maps.h"
#include "pages.h"

#define INT3 0xcc

struct search {
	pid_t pid;
	const struct image_vma *v;
};

static bool differs_by_breakpoints(const uint8_t *code, const uint8_t *original, ssize_t n)
{
	bool some = false;

	for (ssize_t i = 0; i < n; i++) {
		if (code[i] != original[i] && code[i] != INT3)
			return false;
		some |= code[i] != original[i];
	}
	return some;
}

/* -EEXIST: there is one. */
static int compare_pages(void *ctx, uint64_t addr, uint64_t pages)
{
	const struct search *s = ctx;
	_cleanup_close_ int memory = proc_open(s->pid, "mem"), file = -1;
	uint8_t code[IMAGE_PAGE], original[IMAGE_PAGE];
	char link[MAPS_LINK_SIZE];

	maps_link(link, s->pid, s->v);
	file = open(link, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	for (; pages; pages--, addr += IMAGE_PAGE) {
		ssize_t n = pread(file, original, IMAGE_PAGE, (off_t)(s->v->offset + addr - s->v->start));

		if (pread(memory, code, IMAGE_PAGE, (off_t)addr) == IMAGE_PAGE &&
		    differs_by_breakpoints(code, original, n))
			return -EEXIST;
	}
	return 0;
}

const struct image_vma *uprobes_find(pid_t pid, int pagemap_fd, const struct image_maps *m)
{
	for (const struct image_vma *v = m->v; v < m->v + m->n; v++) {
		struct search s = {pid, v};

		if (v->file && (v->prot & (PROT_EXEC | PROT_WRITE)) == PROT_EXEC &&
		    !(v->flags & (VMA_SHARED | VMA_DEVICE)) &&
		    pages_scan(pagemap_fd, v->start, v->end, compare_pages, &s) == -EEXIST)
			return v;
	}
	return nullptr;
}
