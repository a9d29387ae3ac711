/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See force.h. The kernel decides in proc_mem_foll_force(), fs/proc/base.c. */
#include "force.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sys/mman.h>
#include <unistd.h>

#include "../wire/reasons.h"
#include "pages.h"

bool force_is_denied(struct tracee *t, uint64_t protected_page)
{
	char byte;

	return tracee_read(t, protected_page, &byte, 1) == -EFAULT;
}

static bool always_allowed; /* also to one who is no tracer */

void force_probe(void)
{
	_cleanup_close_ int fd = open("/proc/self/mem", O_RDONLY | O_CLOEXEC);
	void *page = mmap(nullptr, IMAGE_PAGE, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	char byte;

	always_allowed = pread(fd, &byte, 1, (off_t)(uintptr_t)page) == 1;
	(void)munmap(page, IMAGE_PAGE);
}

/* 0: it has none. */
static uint64_t first_page(const struct image_vma *v, int pagemap_fd)
{
	uint64_t at = v->start, pages = 0;

	while (!pages && at < v->end && pages_next(pagemap_fd, at, v->end, 1, &at, &pages) == 0)
		;
	return pages ? at : 0;
}

int force_check(struct tracee *t, const struct image_maps *m, int pagemap_fd, struct err *e)
{
	uint64_t at = 0;

	if (always_allowed)
		return 0;
	for (size_t i = 0; !at && i < m->n; i++) {
		const struct image_vma *v = &m->v[i];

		if (!v->file && !(v->prot & PROT_READ) && !(v->flags & (VMA_RESERVED | VMA_VVAR | VMA_VDSO)))
			at = first_page(v, pagemap_fd);
	}
	if (!at || !force_is_denied(t, at))
		return 0;
	return err_reason(e, REASON_SETTING, -EPERM,
			  "it has protected its memory at %#" PRIx64 ", which home's kernel then hides; " FORCE_REMEDY,
			  at);
}
