/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Building a user context; see build.h. The order of steps follows what the kernel demands of each. */
#include "build.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/prctl.h>
#include <linux/userfaultfd.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "../base/clock.h"
#include "../base/file.h"
#include "batch.h"
#include "guards.h"
#include "inspect.h"
#include "layout.h"
#include "old_pages.h"
#include "rejoin.h"
#include "vdso.h"

#define MAPPINGS_ALWAYS 65530 /* the kernel's own limit, which many raise */

#define VDSO_MAX ((size_t)1 << 20)
#define RSEQ_SIZE 32 /* of struct rseq when it was new; kernel/rseq.c, ORIG_RSEQ_SIZE */

/* prctl(PR_SET_MM, PR_SET_MM_MAP): kernel/sys.c. Every user of a host may read a task's arguments, so a guest has none
 * there. The kernel does not look for a title in the environment then: get_mm_cmdline() in fs/proc/base.c. */
static struct prctl_mm_map mm_map(const struct builder *b, const struct image_mm *mm)
{
	return (struct prctl_mm_map){
	    .start_code = mm->start_code,
	    .end_code = mm->end_code,
	    .start_data = mm->start_data,
	    .end_data = mm->end_data,
	    .start_brk = mm->start_brk,
	    .brk = mm->brk,
	    .start_stack = mm->start_stack,
	    .arg_start = mm->arg_start,
	    .arg_end = b->fresh ? mm->arg_start : mm->arg_end,
	    .env_start = mm->env_start,
	    .env_end = mm->env_end,
	    .exe_fd = (uint32_t)-1,
	};
}

static int set_guest_fields(struct builder *b, const struct image_mm *mm, struct err *e)
{
	struct prctl_mm_map map = mm_map(b, mm);
	uint64_t at;
	int r = builder_data(b, 0, &map, sizeof(map), &at);

	if (r < 0)
		return err_set(e, r, "the stub cannot be written: %s", strerror(-r));
	return builder_call(b, e, "setting the memory fields", SYS_prctl, PR_SET_MM, PR_SET_MM_MAP, at, sizeof(map), 0,
			    0);
}

/* A fresh task has its agent's arguments, and pages of the image may arrive at their address. */
static int hide_arguments(struct builder *b, struct err *e)
{
	struct proc_stat st;
	struct image_mm mm;
	int r = proc_read_stat(getpid(), &st);

	if (r < 0)
		return r;
	mm = inspect_memory_fields(&st);
	r = batch_install(b->t, b->stub);
	if (r == 0)
		r = set_guest_fields(b, &mm, e);
	return r < 0 ? r : builder_run(b, e);
}

int builder_init_fresh(struct builder *b, struct tracee *t, int memfd, int uffd, bool track)
{
	struct err e;
	int64_t at;
	int r;

	memset(b, 0, sizeof(*b));
	b->t = t;
	b->fresh = true;
	b->memfd = memfd;
	b->uffd = uffd;
	b->track = track;
	maps_init(&b->current);
	maps_init(&b->target);
	maps_init(&b->guards);
	maps_init(&b->ahead);
	r = maps_read(&b->current, t->pid, false, nullptr);
	if (r < 0)
		return r;
	if (!b->current.vdso_start)
		return -ENOTSUP;
	r = tracee_find_syscall(t, b->current.vdso_start, b->current.vdso_end);
	if (r < 0)
		return r;
	/* A first stub anywhere; it moves once the image's mappings are known. */
	r = batch_inject(b, &e, "mapping the stub", &at, SYS_mmap, 0, BATCH_STUB_SIZE,
			 PROT_READ | PROT_WRITE | PROT_EXEC, MAP_PRIVATE | MAP_ANONYMOUS, ~0ULL, 0);
	b->stub = (uint64_t)at;
	b->stub_size = BATCH_STUB_SIZE;
	return r < 0 ? r : hide_arguments(b, &e);
}

int builder_init_deputy(struct builder *b, struct tracee *t, const struct image_maps *files)
{
	memset(b, 0, sizeof(*b));
	b->t = t;
	b->uffd = -1;
	maps_init(&b->current);
	maps_init(&b->target);
	maps_init(&b->guards);
	maps_init(&b->ahead);
	for (size_t i = 0; i < files->files_n; i++) {
		uint32_t number = maps_file(&b->current, files->files[i].dev, files->files[i].ino);

		if (!number)
			return -ENOMEM;
		b->current.files[number - 1].flags = files->files[i].flags;
	}
	return 0;
}

void builder_release(struct builder *b)
{
	maps_release(&b->current);
	maps_release(&b->target);
	maps_release(&b->guards);
	image_threads_release(&b->threads);
	maps_release(&b->ahead);
	missing_release(&b->named);
	missing_release(&b->kept);
	missing_release(&b->held);
	missing_release(&b->old.seen);
	missing_release(&b->old.unsearched);
	missing_release(&b->brought);
	if (b->pagemap > 0)
		(void)close(b->pagemap);
	b->pagemap = 0;
	free(b->vdso);
	free(b->batch);
	free(b->batch_what);
	b->vdso = nullptr;
	b->batch = nullptr;
	b->batch_what = nullptr;
}

static int copy_once(const struct builder *b, uint64_t addr, const uint8_t *data, size_t n)
{
	struct uffdio_copy c = {.dst = addr, .src = (uintptr_t)data, .len = n};

	return ioctl(b->uffd, UFFDIO_COPY, &c) < 0 ? -errno : 0;
}

/* The task may have got pages of a twin ahead, which the process has changed since. Behind its first page, the kernel
 * reports any error as EAGAIN. */
static int copy_missing(struct builder *b, uint64_t addr, const uint8_t *data, size_t n, struct err *e)
{
	int r = copy_once(b, addr, data, n);

	if (r == -EEXIST || r == -EAGAIN) {
		r = builder_call(b, e, "dropping pages", SYS_madvise, addr, n, DONTNEED_LOCKED, 0, 0, 0);
		if (r == 0)
			r = builder_run(b, e);
		if (r < 0)
			return r;
		r = copy_once(b, addr, data, n);
	}
	if (r < 0)
		return err_set(e, r, "filling %#" PRIx64 ": %s", addr, strerror(-r));
	return b->track ? 0 : missing_add(&b->brought, addr, addr + n, addr);
}

/* What the guest has written into a mapping of a file that is shared at home cannot be put there. */
static bool shared_here(const struct builder *b, const struct image_vma *v, uint64_t addr)
{
	const struct image_vma *c = b->fresh || !v->file ? nullptr : maps_find(&b->current, addr);

	return c && c->file && (c->flags & VMA_SHARED);
}

/* Memory that the task may not write itself, others write by force only, and a kernel may forbid that
 * (proc_mem.force_override): it is opened for the moment then. A part that was opened would stay a mapping of its own,
 * so memory is opened as a whole, unless that reserves too much. */
static int write_pages(struct builder *b, const struct image_vma *v, uint64_t addr, const uint8_t *data, size_t n,
		       struct err *e)
{
	bool whole = !v->file && v->end - v->start <= BUILD_OPEN_MOST;
	uint64_t start = whole ? v->start : addr, size = whole ? v->end - v->start : n;
	int r = tracee_write(b->t, addr, data, n), closed;

	if (r != -EFAULT || (v->prot & PROT_WRITE))
		return r;
	r = builder_call(b, e, "opening pages", SYS_mprotect, start, size, PROT_READ | PROT_WRITE, 0, 0, 0);
	if (r == 0)
		r = builder_run(b, e);
	if (r < 0)
		return r;
	r = tracee_write(b->t, addr, data, n);
	closed = builder_call(b, e, "closing pages", SYS_mprotect, start, size, v->prot, 0, 0, 0);
	return r < 0 ? r : closed;
}

/* Up to which address the file reaches that the task maps at addr. 0: that cannot be found out. */
static uint64_t end_of_file(const struct builder *b, uint64_t addr)
{
	const struct image_vma *v;
	char link[MAPS_LINK_SIZE];
	struct image_maps now;
	uint64_t end = 0;
	struct statx x;

	maps_init(&now);
	v = maps_read(&now, b->t->pid, false, nullptr) == 0 ? maps_find(&now, addr) : nullptr;
	if (v)
		maps_link(link, b->t->pid, v);
	if (v && statx(AT_FDCWD, link, AT_STATX_DONT_SYNC, STATX_SIZE, &x) == 0)
		end = v->start + (x.stx_size > v->offset ? x.stx_size - v->offset : 0);
	maps_release(&now);
	return end;
}

/* Into a file that the process has written by a shared mapping. What has not changed is not written: who looks at the
 * file's time would take it for news. */
static int write_changed(struct builder *b, const struct image_vma *v, uint64_t addr, const uint8_t *data, size_t n,
			 struct err *e)
{
	uint8_t page[IMAGE_PAGE];
	int r = 0;

	for (size_t i = 0; r == 0 && i < n; i += IMAGE_PAGE) {
		uint64_t end;

		r = tracee_read(b->t, addr + i, page, sizeof(page));
		end = r == -EFAULT ? end_of_file(b, addr + i) : 0;
		if (end && addr + i >= end) /* truncate(2) asks nobody */
			return 0;
		if (r == 0 && memcmp(page, data + i, sizeof(page)) != 0)
			r = write_pages(b, v, addr + i, data + i, sizeof(page), e);
	}
	return r;
}

/* Into a mapping of a file at home. When the file got shorter, the kernel has taken away what lay beyond its end there,
 * also what the process had written: such a page can neither be written nor read. Nor can one that the file system
 * fails to bring, but that one is still the process's. */
static int write_to_file(struct builder *b, const struct image_vma *v, uint64_t addr, const uint8_t *data, size_t n,
			 struct err *e)
{
	int r = write_pages(b, v, addr, data, n, e);
	uint64_t end = r < 0 ? end_of_file(b, addr) : 0;
	uint8_t byte;

	for (size_t i = 0; r < 0 && i < n; i += IMAGE_PAGE) {
		if (write_pages(b, v, addr + i, data + i, IMAGE_PAGE, e) == 0)
			continue;
		if (tracee_read(b->t, addr + i, &byte, 1) == 0)
			return r;
		if (addr + i < end)
			return err_set(e, -EIO, "the file that the process maps at %#" PRIx64 " cannot be read",
				       addr + i);
	}
	return 0;
}

/* Puts n bytes of whole pages where they belong; a run may touch several mappings. */
static int put_pages(struct builder *b, uint64_t addr, const uint8_t *data, size_t n, struct err *e)
{
	while (n) {
		const struct image_vma *v = maps_find(&b->target, addr);
		size_t part;
		int r;

		if (!v)
			return err_set(e, -EPROTO, "a page at %#" PRIx64 " belongs to no mapping", addr);
		part = v->end - addr < n ? v->end - addr : n;
		if (v->flags & VMA_VDSO)
			r = !b->fresh ? 0 : addr - v->start + part > VDSO_MAX ? -EPROTO : 0;
		else if (b->fresh && v->file)
			r = copy_missing(b, addr, data, part, e);
		else if (!shared_here(b, v, addr))
			r = (v->file                ? write_to_file
			     : v->flags & VMA_FILED ? write_changed
						    : write_pages)(b, v, addr, data, part, e);
		else
			r = 0;
		if (r == 0 && b->fresh && (v->flags & VMA_VDSO) && addr == v->start && part == v->end - v->start) {
			free(b->vdso);
			b->vdso = malloc(part);
			if (!b->vdso)
				return err_set(e, -ENOMEM, "no memory for the vdso's copy");
			memcpy(b->vdso, data, part);
			b->copy.at = addr;
			r = vdso_patch(b->vdso, part, &b->copy, e);
			if (r >= 0)
				r = write_pages(b, v, addr, b->vdso, part, e);
		}
		if (r < 0)
			return e && e->code ? r : err_set(e, r, "writing %#" PRIx64 ": %s", addr, strerror(-r));
		addr += part;
		data += part;
		n -= part;
	}
	return 0;
}

/* Of memory that was sent ahead the pages that the image names are right, all others are zero. */
static int note_named(struct builder *b, uint64_t addr, uint64_t pages)
{
	return !b->room ? 0 : missing_add(&b->named, addr, addr + pages * IMAGE_PAGE, addr);
}

static int take_pages(struct builder *b, const uint8_t *body, size_t n, struct err *e)
{
	static const uint8_t zeros[64 * IMAGE_PAGE];
	struct wire_image_pages m;
	uint64_t addr, left;
	int r = wire_image_pages_decode(&m, body, n);

	if (r < 0 || (m.addr & (IMAGE_PAGE - 1)) || m.pages > (1U << 28) ||
	    (!m.zero && m.data.len != m.pages * IMAGE_PAGE))
		return err_set(e, -EPROTO, "a message with pages is malformed");
	b->pages += m.pages;
	if (!m.zero) {
		if (note_named(b, m.addr, m.pages) < 0)
			return err_set(e, -ENOMEM, "out of memory");
		b->bytes += m.data.len;
		return put_pages(b, m.addr, m.data.data, m.data.len, e);
	}
	addr = m.addr;
	for (left = m.pages * IMAGE_PAGE; left;) {
		const struct image_vma *v = maps_find(&b->target, addr);
		uint64_t part = left < sizeof(zeros) ? left : sizeof(zeros);

		/* Anonymous memory is zero already. */
		if (v && !v->file && !(v->flags & (VMA_VDSO | VMA_FILED))) {
			part = v->end - addr < left ? v->end - addr : left;
			r = 0;
		} else {
			r = put_pages(b, addr, zeros, part, e);
		}
		if (r < 0)
			return r;
		addr += part;
		left -= part;
	}
	return 0;
}

/* old_pages_drop() looks whether they are there. */
static int take_kept(struct builder *b, const uint8_t *body, size_t n, struct err *e)
{
	struct wire_image_kept m;
	int r = wire_image_kept_decode(&m, body, n);

	if (r < 0 || !b->room || !m.pages || m.addr >= IMAGE_TASK_END ||
	    m.pages > (IMAGE_TASK_END - m.addr) / IMAGE_PAGE)
		return err_set(e, -EPROTO, "a message about pages that are kept is malformed");
	r = missing_add(&b->kept, m.addr, m.addr + m.pages * IMAGE_PAGE, m.addr);
	return r < 0 || note_named(b, m.addr, m.pages) < 0 ? err_set(e, -ENOMEM, "out of memory") : 0;
}

/* Whatever is there. */
static int take_held(struct builder *b, const uint8_t *body, size_t n, struct err *e)
{
	struct wire_image_held m;
	int r = wire_image_held_decode(&m, body, n);

	if (r < 0 || !b->holds || !m.pages || m.addr >= IMAGE_TASK_END ||
	    m.pages > (IMAGE_TASK_END - m.addr) / IMAGE_PAGE)
		return err_set(e, -EPROTO, "a message about pages that home has is malformed");
	r = missing_add(&b->held, m.addr, m.addr + m.pages * IMAGE_PAGE, m.addr);
	return r < 0 ? err_set(e, r, "out of memory") : 0;
}

/* Can a process here have so many mappings? The kernel counts those that it could merge as one, hence twice. */
static bool too_many(size_t n)
{
	char text[32];

	return n > 2 * MAPPINGS_ALWAYS && file_read_small("/proc/sys/vm/max_map_count", text, sizeof(text)) > 0 &&
	       n / 2 > strtoul(text, nullptr, 10);
}

static int take_vmas(struct builder *b, const uint8_t *body, size_t n, struct err *e)
{
	struct wire_image_vmas m;
	struct wire_vma v;
	int r = wire_image_vmas_decode(&m, body, n);

	if (r < 0)
		return err_set(e, -EPROTO, "a message with mappings is malformed");
	if (too_many(b->target.n))
		return err_set(e, -E2BIG, "it has more mappings than a process may have here (vm.max_map_count)");
	while (wire_vma_next(&m.vmas, &v)) {
		bool nameless = v.flags & VMA_NAMELESS;
		uint64_t file = nameless ? v.offset >> BUILD_FILE_SHIFT
					 : v.file | v.offset >> BUILD_FILE_SHIFT << BUILD_FILE_BITS;

		if ((v.start | v.end | v.offset) & (IMAGE_PAGE - 1) || v.start >= v.end || v.end > IMAGE_TASK_END ||
		    (b->target.n && b->target.v[b->target.n - 1].end > v.start) ||
		    (v.flags & ~(0xffffU | VMA_TRAVELS)) || file >> BUILD_FILE_BITS || (v.prot & ~7U) ||
		    (nameless && v.file))
			return err_set(e, -EPROTO, "a mapping of the image is malformed");
		r = guards_decode(&b->target, &b->guards, &v);
		if (r < 0)
			return err_set(e, r, "no memory for the list of mappings");
	}
	return 0;
}

static int take_thread(struct builder *b, const uint8_t *body, size_t n, struct err *e)
{
	_cleanup_free_ struct image_thread *t = malloc(sizeof(*t));
	int r = t ? image_thread_decode(t, body, n) : -ENOMEM;

	if (r == 0 && (image_threads_find(&b->threads, t->tid) || (!b->threads.n && t->tid != b->head.pid)))
		r = -EPROTO;
	if (r == 0)
		r = image_threads_add(&b->threads, t);
	if (r < 0)
		return err_set(e, r, "a thread of the image cannot be taken: %s", strerror(-r));
	t = nullptr;
	return 0;
}

/* All pages are there. Old ones go first, so that joining does not copy them. */
static int complete_deputy(struct builder *b, struct err *e)
{
	int r = old_pages_drop(b, e);

	return r < 0 ? r : rejoin_all(b, e);
}

/* Which pages are held, we know only at the end. */
int builder_use_pause(struct builder *b, struct err *e)
{
	return b->laid_out && b->room && !b->holds ? old_pages_list_some(b, e) : 0;
}

static int take_frame(struct builder *b, const struct wire_header *h, const uint8_t *body, struct err *e)
{
	int r;

	if (b->fresh && !b->begun && !b->ahead.n) {
		if (h->type == WIRE_IMAGE_VMAS)
			return take_vmas(b, body, h->length, e);
		if (h->type == WIRE_IMAGE_AHEAD)
			return layout_ahead(b, body, h->length, e);
	}
	if ((h->type == WIRE_IMAGE_BEGIN) == b->begun || (h->type == WIRE_IMAGE_BEGIN && b->target.n) ||
	    (h->type == WIRE_IMAGE_VMAS && b->laid_out))
		return err_set(e, -EPROTO, "the parts of the image come in the wrong order");
	switch (h->type) {
	case WIRE_IMAGE_BEGIN:
		b->begun = true;
		if (image_head_decode(&b->head, body, h->length) < 0)
			return err_set(e, -EPROTO, "the head of the image is malformed");
		return 0;
	case WIRE_IMAGE_THREAD:
		return b->target.n ? err_set(e, -EPROTO, "a thread of the image comes after its mappings")
				   : take_thread(b, body, h->length, e);
	case WIRE_IMAGE_VMAS:
		return take_vmas(b, body, h->length, e);
	case WIRE_IMAGE_PAGES:
	case WIRE_IMAGE_KEPT:
	case WIRE_IMAGE_HELD:
	case WIRE_IMAGE_END:
		b->complete = h->type == WIRE_IMAGE_END;
		if (!b->threads.n)
			return err_set(e, -EPROTO, "the image has no thread");
		r = b->laid_out ? 0 : layout_make(b, e);
		if (r == 0 && h->type == WIRE_IMAGE_PAGES)
			r = take_pages(b, body, h->length, e);
		else if (r == 0 && h->type == WIRE_IMAGE_KEPT)
			r = take_kept(b, body, h->length, e);
		else if (r == 0 && h->type == WIRE_IMAGE_HELD)
			r = take_held(b, body, h->length, e);
		else if (r == 0 && b->room)
			r = complete_deputy(b, e);
		if (r == 0 && b->complete)
			r = guards_make(b, e);
		return r < 0 ? r : h->type == WIRE_IMAGE_END;
	default:
		return err_set(e, -EPROTO, "message %u does not belong into an image", h->type);
	}
}

int builder_frame(struct builder *b, const struct wire_header *h, const uint8_t *body, struct err *e)
{
	int r;

	if (e)
		e->code = 0;
	r = take_frame(b, h, body, e);
	return r < 0 && e && !e->code ? err_set(e, r, "its memory cannot be built: %s", strerror(-r)) : r;
}

static int finish_fresh(struct builder *b, struct err *e)
{
	uint64_t at_name;
	int r = builder_data(b, sizeof(struct prctl_mm_map), b->head.comm, sizeof(b->head.comm), &at_name);

	if (r < 0)
		return err_set(e, r, "the stub cannot be written: %s", strerror(-r));
	r = set_guest_fields(b, &b->head.mm, e);
	if (r == 0)
		r = builder_call(b, e, "setting the name", SYS_prctl, PR_SET_NAME, at_name, 0, 0, 0, 0);
	if (r == 0)
		r = builder_call(b, e, "setting the personality", SYS_personality, b->head.personality, 0, 0, 0, 0, 0);
	return r < 0 ? r : layout_allow_huge_pages(b, e);
}

static int finish_deputy(struct builder *b, struct err *e)
{
	struct prctl_mm_map map = mm_map(b, &b->head.mm);
	int64_t at = 0;
	int r = batch_inject(b, e, "mapping a scratch page", &at, SYS_mmap, 0, IMAGE_PAGE, PROT_READ | PROT_WRITE,
			     MAP_PRIVATE | MAP_ANONYMOUS, ~0ULL, 0);

	if (r < 0)
		return r;
	r = tracee_write(b->t, (uint64_t)at, &map, sizeof(map));
	if (r < 0)
		return err_set(e, r, "the scratch page cannot be written: %s", strerror(-r));
	r = builder_call(b, e, "setting the memory fields", SYS_prctl, PR_SET_MM, PR_SET_MM_MAP, (uint64_t)at,
			 sizeof(map), 0, 0);
	if (r == 0)
		r = builder_call(b, e, "unmapping the scratch page", SYS_munmap, (uint64_t)at, IMAGE_PAGE, 0, 0, 0, 0);
	if (r == 0)
		r = builder_run(b, e);
	return r < 0 ? r : batch_leave(b, e);
}

int builder_finish(struct builder *b, struct err *e)
{
	return b->fresh ? finish_fresh(b, e) : finish_deputy(b, e);
}

/* glibc registers as many bytes as home's kernel fills. Another may insist on others, but each takes the first size. */
static int register_rseq(struct builder *b, struct tracee *t, const struct cpu_rseq *rseq, struct err *e)
{
	int64_t v = 0;
	int r = b->fresh && t == b->t ? builder_run(b, e) : 0;

	if (r == 0)
		r = tracee_syscall(t, &v, SYS_rseq, rseq->ptr, rseq->len, 0, rseq->sig, 0, 0);
	if (r == 0 && v == -EINVAL)
		r = tracee_syscall(t, &v, SYS_rseq, rseq->ptr, RSEQ_SIZE, 0, rseq->sig, 0, 0);
	if (r == 0 && v < 0)
		r = (int)v;
	return r < 0 ? err_set(e, r, "registering the restartable sequence: %s", strerror(-r)) : 0;
}

/* The calls that wait, by another thread than the first, which has the same memory. */
static int run_in(struct builder *b, struct tracee *t, struct err *e)
{
	struct tracee *first = b->t;
	int r;

	b->t = t;
	r = builder_run(b, e);
	b->t = first;
	return r;
}

int builder_finish_thread(struct builder *b, struct tracee *t, const struct image_thread *image, struct err *e)
{
	const struct {
		const char *what;
		unsigned nr;
		bool wanted;
		uint64_t args[4];
	} calls[] = {
	    {"setting the robust list",
	     SYS_set_robust_list,
	     image->robust_len != 0,
	     {image->robust_ptr, image->robust_len}},
	    {"setting the tid address", SYS_set_tid_address, image->tid_address != 0, {image->tid_address}},
	    {"registering the restartable sequence",
	     SYS_rseq,
	     image->rseq.ptr != 0 && image->rseq.len == RSEQ_SIZE,
	     {image->rseq.ptr, image->rseq.len, 0, image->rseq.sig}},
	};
	int r = 0;

	for (size_t i = 0; r == 0 && i < ARRAY_SIZE(calls); i++) {
		const uint64_t *a = calls[i].args;
		int64_t v = 0;

		if (!calls[i].wanted)
			continue;
		if (b->fresh) { /* the first thread's with the others that wait for builder_run() */
			r = builder_call(b, e, calls[i].what, calls[i].nr, a[0], a[1], a[2], a[3], 0, 0);
			continue;
		}
		r = tracee_syscall(t, &v, calls[i].nr, a[0], a[1], a[2], a[3], 0, 0);
		if (r == 0 && v < 0 && v > -4096)
			r = (int)v;
		if (r < 0)
			return err_set(e, r, "%s: %s", calls[i].what, strerror(-r));
	}
	if (r == 0 && b->fresh && t != b->t)
		r = run_in(b, t, e);
	if (r == 0 && image->rseq.ptr && image->rseq.len != RSEQ_SIZE)
		r = register_rseq(b, t, &image->rseq, e);
	if (r == 0) {
		r = cpu_set_xstate(t, image->xstate, image->xstate_len, &b->head.cpu);
		if (r < 0)
			(void)err_set(e, r, "setting the extended registers: %s", strerror(-r));
	}
	return r;
}

int builder_drop_stub(struct builder *b)
{
	int64_t v;
	int r;

	if (!b->fresh)
		return batch_leave(b, nullptr);
	r = tracee_syscall(b->t, &v, SYS_munmap, b->stub, b->stub_size, 0, 0, 0, 0);

	b->t->syscall_ip = 0;
	return r < 0 ? r : (int)v;
}
