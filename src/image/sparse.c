/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Vast and nearly empty address spaces; see sparse.h. */
#include "sparse.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>

#include "base/file.h"
#include "../wire/reasons.h"
#include "alone.h"
#include "maps.h"
#include "pages.h"

#define WRITABLE_GIB 512 /* more keeps a process at such a home, and off such a host */
#define CANDIDATE_BYTES (256ULL << 20)

static_assert(CANDIDATE_BYTES > ALONE_MAX, "smaps does not count the pages of shared memory as anonymous");

bool sparse_is_slow(int pagemap_fd, uint64_t bytes)
{
	return bytes >= SPARSE_VAST && !pages_can_skip(pagemap_fd);
}

bool sparse_is_too_much(int pagemap_fd, uint64_t writable_bytes)
{
	return writable_bytes > (uint64_t)WRITABLE_GIB << 30 && !pages_can_skip(pagemap_fd);
}

int sparse_check(int pagemap_fd, const struct image_maps *m, struct err *e)
{
	uint64_t bytes = 0;

	for (const struct image_vma *v = m->v; v < m->v + m->n; v++)
		bytes += (v->prot & PROT_WRITE) && !(v->flags & VMA_SHARED) ? v->end - v->start : 0;
	if (!sparse_is_too_much(pagemap_fd, bytes))
		return 0;
	return err_reason(e, REASON_NODE_NO_KERNEL, -ENOTSUP,
			  "it has mapped %" PRIu64 " GiB for writing; more than %d need Linux 6.7", bytes >> 30,
			  WRITABLE_GIB);
}

/* In a private mapping of a file, the kernel's page of zeros may differ from the file, and smaps does not count it. */
static bool is_candidate(const struct image_vma *v)
{
	return v->end - v->start >= CANDIDATE_BYTES && !(v->prot & PROT_WRITE) && (!v->file || (v->flags & VMA_SHARED));
}

/* A mapping's line is followed by one for each of its figures, `Swap` after `Anonymous`: proc_pid_smaps(5). */
static void mark_empty(struct image_maps *m, FILE *smaps)
{
	_cleanup_free_ char *line = nullptr;
	struct image_vma *v = nullptr;
	uint64_t start, end, kib;
	size_t cap = 0;

	while (getline(&line, &cap, smaps) > 0) {
		if (sscanf(line, "%" SCNx64 "-%" SCNx64, &start, &end) == 2) {
			v = m->v + maps_above(m->v, m->n, sizeof(*m->v), start);
			v = v < m->v + m->n && v->start == start && v->end == end && is_candidate(v) ? v : nullptr;
		} else if (v && sscanf(line, "Anonymous: %" SCNu64, &kib) == 1 && kib) {
			v = nullptr;
		} else if (v && sscanf(line, "Swap: %" SCNu64, &kib) == 1 && !kib) {
			v->flags |= VMA_RESERVED;
		}
	}
}

void sparse_mark(struct image_maps *m, pid_t pid, int pagemap_fd)
{
	_cleanup_fclose_ FILE *smaps = nullptr;
	uint64_t bytes = 0;

	for (struct image_vma *v = m->v; v < m->v + m->n; v++) {
		v->flags &= ~(uint32_t)VMA_RESERVED;
		bytes += is_candidate(v) ? v->end - v->start : 0;
	}
	if (!sparse_is_slow(pagemap_fd, bytes))
		return;
	smaps = fopen(proc_path(pid, "smaps"), "re");
	if (smaps)
		mark_empty(m, smaps);
}
