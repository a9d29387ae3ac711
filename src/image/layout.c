/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Laying out a task's mappings; see layout.h. The order of steps follows what the kernel demands of each. */
#include "layout.h"

#include <errno.h>
#include <inttypes.h>
#include <linux/userfaultfd.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "../base/clock.h"
#include "alone.h"
#include "batch.h"
#include "guards.h"

#define AHEAD_NS (10 * NSEC_PER_SEC) /* for having memory ready */
#define TURNS 4 /* of turn_of() */
#define AT_ONCE (128ULL << 20) /* bytes of memory that one call maps */
#define AHEAD_STEP (64ULL << 20) /* bytes had by one batch */
#define POPULATE_WRITE_ 23 /* MADV_POPULATE_WRITE, 5.14 */

/* Has the process put a mapping t of its own where home's vvar c was? */
static bool replaces_vvar(const struct image_vma *c, const struct image_vma *t)
{
	return t && (c->flags & VMA_VVAR) && !(t->flags & VMA_VVAR);
}

/* Where memory that was sent ahead begins, or goes on, from addr on. */
static uint64_t next_room(const struct builder *b, uint64_t addr)
{
	size_t i = b->room ? maps_above(b->room->v, b->room->n, sizeof(*b->room->v), addr) : 0;

	return !b->room || i == b->room->n ? IMAGE_TASK_END : b->room->v[i].start > addr ? b->room->v[i].start : addr;
}

/* What is made beside an old mapping may not become one with it, and mremap(2) takes one at a time. So the process gets
 * its own memory again only where that was as big. */
static bool has_whole(const struct builder *b, const struct image_vma *c, const struct image_vma *t)
{
	return b->keeps && c->start <= t->start && t->end <= c->end;
}

/* Under FUSE, a file that is replaced behind the mount may get another number while it is mapped. Such a file system
 * has no device. */
static bool is_same_file(const struct builder *b, uint32_t x, uint32_t y)
{
	const struct image_maps *m = &b->current;

	return x && y &&
	       (x == y ||
		(y <= m->files_n && m->files[x - 1].dev == m->files[y - 1].dev && !(m->files[x - 1].dev >> 32)));
}

/* Does the task's mapping c serve, at address a, for the image's mapping t? What was sent ahead is new, and whatever
 * has been made beside it may have become one with it. */
static bool serves(const struct builder *b, const struct image_vma *c, const struct image_vma *t)
{
	if (c->flags & (VMA_VDSO | VMA_VVAR))
		return !replaces_vvar(c, t);
	if (t->flags & VMA_NAMELESS) /* on a host nobody can make any, nor move it */
		return !((c->flags ^ t->flags) & (VMA_NAMELESS | VMA_FILED)) &&
		       alone_place(c, t->start) == alone_place(t, t->start);
	if (!c->file && !t->file)
		return !((c->flags ^ t->flags) & (VMA_GROWSDOWN | VMA_NORESERVE)) && !(c->flags & VMA_LOCKED) &&
		       (has_whole(b, c, t) || (b->room && next_room(b, c->start) < c->end));
	return is_same_file(b, c->file, t->file) && c->offset - c->start == t->offset - t->start;
}

typedef int (*piece_fn)(struct builder *b, const struct image_vma *of, const struct image_vma *other, uint64_t start,
			uint64_t end, struct err *e);

/* Cuts every mapping of list into pieces that lie wholly inside or wholly outside of the mappings of `against`, and
 * calls fn for each, with the other mapping or nullptr. */
static int for_pieces(struct builder *b, const struct image_maps *list, const struct image_maps *against, piece_fn fn,
		      struct err *e)
{
	size_t k = 0;

	for (size_t i = 0; i < list->n; i++) {
		const struct image_vma *v = &list->v[i];
		uint64_t a = v->start;

		while (a < v->end) {
			const struct image_vma *o;
			uint64_t end = v->end;
			int r;

			while (k < against->n && against->v[k].end <= a)
				k++;
			o = k < against->n ? &against->v[k] : nullptr;
			if (o && o->start > a) {
				end = o->start < end ? o->start : end;
				o = nullptr;
			} else if (o && o->end < end) {
				end = o->end;
			}
			r = fn(b, v, o, a, end, e);
			if (r < 0)
				return r;
			a = end;
		}
	}
	return 0;
}

/* Neighbouring ranges are unmapped together, with the gaps between them. */
static int flush_unmap(struct builder *b, struct err *e)
{
	uint64_t start = b->unmap_start, end = b->unmap_end;

	b->unmap_start = b->unmap_end = 0;
	return end ? builder_call(b, e, "unmapping", SYS_munmap, start, end - start, 0, 0, 0, 0) : 0;
}

/* The kernel is told of what t has, and of what was taken back since c. */
static int advise(struct builder *b, const struct image_vma *t, const struct image_vma *c, uint64_t start, uint64_t end,
		  struct err *e)
{
	static const struct {
		uint32_t flag;
		int advice, undo; /* 0: nothing, it is only about speed */
	} advices[] = {
	    {VMA_DONTFORK, MADV_DONTFORK, MADV_DOFORK}, {VMA_WIPEONFORK, MADV_WIPEONFORK, MADV_KEEPONFORK},
	    {VMA_DONTDUMP, MADV_DONTDUMP, MADV_DODUMP}, {VMA_HUGEPAGE, MADV_HUGEPAGE, 0},
	    {VMA_NOHUGEPAGE, MADV_NOHUGEPAGE, 0},       {VMA_MERGEABLE, MADV_MERGEABLE, 0},
	};

	for (size_t i = 0; i < ARRAY_SIZE(advices); i++) {
		bool wanted = t->flags & advices[i].flag, had = c && (c->flags & advices[i].flag);
		int advice = wanted ? advices[i].advice : advices[i].undo;
		int r = 0;

		if (wanted != had && advice)
			r = builder_call(b, e, BATCH_HINT, SYS_madvise, start, end - start, (uint64_t)advice, 0, 0, 0);
		/* A host without huge pages or KSM must not refuse the process for them. */
		if (r < 0 && r != -EINVAL)
			return r;
	}
	return 0;
}

/* The kernel holds the pages of a ring, and does not look at them now. */
static int zero_ring(struct builder *b, uint64_t start, uint64_t end, struct err *e)
{
	static const uint8_t zeros[IMAGE_PAGE];
	int r = builder_run(b, e);

	for (uint64_t at = start; r == 0 && at < end; at += IMAGE_PAGE) {
		r = tracee_write(b->t, at, zeros, sizeof(zeros));
		if (r < 0)
			(void)err_set(e, r, "emptying the ring at %#" PRIx64 ": %s", at, strerror(-r));
	}
	return r;
}

/* Shared memory that the deputy has kept. Before Linux 6.6 it can only be emptied where it may be written. */
static int empty(struct builder *b, const struct image_vma *c, const struct image_vma *t, uint64_t start, uint64_t end,
		 struct err *e)
{
	uint32_t prot = c->prot;
	int r = 0;

	if (!(prot & PROT_WRITE)) {
		prot = PROT_READ | PROT_WRITE;
		r = builder_call(b, e, "opening memory", SYS_mprotect, start, end - start, prot, 0, 0, 0);
	}
	if (r == 0)
		r = c->flags & VMA_RING
			? zero_ring(b, start, end, e)
			: builder_call(b, e, "emptying memory", SYS_madvise, start, end - start, MADV_REMOVE, 0, 0, 0);
	if (r == 0 && prot != t->prot)
		r = builder_call(b, e, "changing protection", SYS_mprotect, start, end - start, t->prot, 0, 0, 0);
	return r;
}

/* Before anything is changed: memory that is nowhere else must not go with its mapping. */
static int check_piece(struct builder *b, const struct image_vma *c, const struct image_vma *t, uint64_t start,
		       uint64_t end, struct err *e)
{
	(void)end;
	if (!t || c->file || t->file || (c->flags | t->flags) & (VMA_VDSO | VMA_VVAR) || serves(b, c, t))
		return 0;
	return err_set(e, -ENOTSUP, "home's memory at %#" PRIx64 " has become another kind of memory", start);
}

static bool is_stale(const struct builder *b, const struct image_vma *c, const struct image_vma *t)
{
	return replaces_vvar(c, t) || (!(c->flags & (VMA_VDSO | VMA_VVAR)) && (!t || !serves(b, c, t)));
}

/* Only for deputies: a fresh task is cleared as a whole. */
static int clear_piece(struct builder *b, const struct image_vma *c, const struct image_vma *t, uint64_t start,
		       uint64_t end, struct err *e)
{
	int r = 0;

	if (!is_stale(b, c, t))
		return flush_unmap(b, e);
	if (b->unmap_start < b->stub && b->stub < start) /* not to unmap the stub, which lies in a gap */
		r = flush_unmap(b, e);
	if (!b->unmap_end)
		b->unmap_start = start;
	b->unmap_end = end;
	return r;
}

static bool is_adapted(const struct builder *b, const struct image_vma *c, const struct image_vma *t)
{
	return t && !(c->flags & (VMA_VDSO | VMA_VVAR | VMA_AT_HOME)) && !is_stale(b, c, t);
}

static bool is_emptied(const struct image_vma *t)
{
	return (t->flags & VMA_NAMELESS) && !(t->flags & VMA_FILED);
}

/* The old and the new together may exceed a limit that the process never did. So near RLIMIT_DATA, what becomes
 * read-only goes first. For vm.max_map_count, whole mappings go before parts, which split one. */
static unsigned turn_of(const struct builder *b, const struct image_vma *c, uint32_t prot, bool whole)
{
	bool waits = b->near_data_limit && !(c->prot & ~prot & PROT_WRITE);

	return 2 * waits + !whole;
}

static int protect_piece(struct builder *b, const struct image_vma *c, const struct image_vma *t, uint64_t start,
			 uint64_t end, struct err *e)
{
	uint32_t prot = is_adapted(b, c, t) && !is_emptied(t) ? t->prot : c->prot;

	if (prot == c->prot || turn_of(b, c, prot, start == c->start && end == c->end) != b->turn)
		return 0;
	return builder_call(b, e, "changing protection", SYS_mprotect, start, end - start, prot, 0, 0, 0);
}

static int adapt_piece(struct builder *b, const struct image_vma *c, const struct image_vma *t, uint64_t start,
		       uint64_t end, struct err *e)
{
	int r;

	if (!is_adapted(b, c, t))
		return 0;
	r = is_emptied(t) ? empty(b, c, t, start, end, e) : 0;
	/* What the deputy may still have of its own copies would shadow the file. */
	if (r == 0 && c->file && !(t->flags & VMA_SHARED) && (t->prot & PROT_WRITE))
		r = builder_call(b, e, "dropping pages", SYS_madvise, start, end - start, DONTNEED_LOCKED, 0, 0, 0);
	return r < 0 || !((c->flags ^ t->flags) & VMA_ADVICE) ? r : advise(b, t, c, start, end, e);
}

static int map_anonymous(struct builder *b, const struct image_vma *t, uint64_t start, uint64_t end, struct err *e)
{
	uint64_t flags = (t->flags & VMA_NAMELESS ? MAP_SHARED : MAP_PRIVATE) | MAP_ANONYMOUS | MAP_FIXED_NOREPLACE;
	uint64_t all = (uint64_t)sysconf(_SC_PHYS_PAGES) * IMAGE_PAGE;
	bool parts = end - start > all;
	int r = 0;

	if (t->flags & VMA_GROWSDOWN)
		flags |= MAP_GROWSDOWN;
	if (t->flags & VMA_NORESERVE)
		flags |= MAP_NORESERVE;
	/* Neighbours have become one mapping, which may be more than a kernel gives at once: it refuses what is more
	 * than all memory of the machine (mm/util.c, __vm_enough_memory()). */
	while (r == 0 && parts && (t->prot & PROT_WRITE) && !(flags & (MAP_SHARED | MAP_GROWSDOWN | MAP_NORESERVE)) &&
	       end - start > AT_ONCE) {
		r = builder_call(b, e, "mapping memory", SYS_mmap, start, AT_ONCE, t->prot, flags, ~0ULL, 0);
		start += AT_ONCE;
	}
	return r < 0 ? r : builder_call(b, e, "mapping memory", SYS_mmap, start, end - start, t->prot, flags, ~0ULL, 0);
}

int layout_map_memory(struct builder *b, const struct image_vma *t, uint64_t start, uint64_t end, struct err *e)
{
	int r = map_anonymous(b, t, start, end, e);

	return r < 0 ? r : advise(b, t, nullptr, start, end, e);
}

/* Mapping number i of the target and all others of the same memory, when it is the first of them. Where there are
 * several, all of it is mapped at some other place for a moment: of 0 bytes, mremap(2) makes a second mapping. */
static int map_alone(struct builder *b, size_t i, struct err *e)
{
	const struct image_maps *m = &b->target;
	uint64_t place = alone_place(&m->v[i], m->v[i].start), start = place, end = place, at;
	struct image_vma all = m->v[i];
	size_t last = i;
	int r;

	for (size_t k = 0; k < m->n; k++) {
		uint64_t here = alone_place(&m->v[k], m->v[k].start), until = here + (m->v[k].end - m->v[k].start);

		if (!alone_has(m, k, place))
			continue;
		if (k < i)
			return 0;
		start = here < start ? here : start;
		end = until > end ? until : end;
		last = k;
	}
	if (last == i)
		return map_anonymous(b, &all, all.start, all.end, e);
	at = maps_find_gap(m, nullptr, b->stub + BATCH_STUB_SIZE, end - start);
	if (!at)
		return err_set(e, -ENOMEM, "the process leaves no gap as big as its shared memory");
	all.prot = PROT_READ | PROT_WRITE;
	r = map_anonymous(b, &all, at, at + (end - start), e);
	for (size_t k = i; r == 0 && k <= last; k++) {
		const struct image_vma *v = &m->v[k];

		if (!alone_has(m, k, place))
			continue;
		r = builder_call(b, e, "mapping memory again", SYS_mremap, at + (alone_place(v, v->start) - start), 0,
				 v->end - v->start, MREMAP_MAYMOVE | MREMAP_FIXED, v->start, 0);
		if (r == 0 && v->prot != all.prot)
			r = builder_call(b, e, "changing protection", SYS_mprotect, v->start, v->end - v->start,
					 v->prot, 0, 0, 0);
	}
	return r < 0 ? r : builder_call(b, e, "unmapping", SYS_munmap, at, end - start, 0, 0, 0, 0);
}

static int map_file(struct builder *b, const struct image_vma *t, uint64_t start, uint64_t end, struct err *e)
{
	uint64_t offset = ((uint64_t)t->file << BUILD_FILE_SHIFT) | (t->offset + (start - t->start));

	return builder_call(b, e, "mapping a file's range", SYS_mmap, start, end - start, t->prot,
			    MAP_PRIVATE | MAP_FIXED_NOREPLACE | (t->flags & VMA_NORESERVE ? MAP_NORESERVE : 0),
			    (uint64_t)b->memfd, offset);
}

bool layout_next_memory(const struct builder *b, uint64_t addr, uint64_t *ret_start, uint64_t *ret_end)
{
	const struct image_vma *v = b->target.v;
	size_t n = 0, i;

	for (i = maps_above(v, b->target.n, sizeof(*v), addr); i < b->target.n && !n; i += !n)
		n = maps_side_by_side(&b->target, i, 0);
	if (!n)
		return false;
	*ret_start = v[i].start > addr ? v[i].start : addr;
	*ret_end = v[i + n - 1].end;
	return true;
}

/* Page faults in files' ranges are ours to serve. */
static int register_files(struct builder *b, struct err *e)
{
	for (size_t i = 0; i < b->target.n; i++) {
		const struct image_vma *t = &b->target.v[i];
		struct uffdio_register reg = {
		    .range = {t->start, t->end - t->start},
		    .mode = UFFDIO_REGISTER_MODE_MISSING | (b->track ? UFFDIO_REGISTER_MODE_WP : 0),
		};

		if (t->file && ioctl(b->uffd, UFFDIO_REGISTER, &reg) < 0)
			return err_set(e, -errno, "registering %#" PRIx64 " for page faults: %s", t->start,
				       strerror(errno));
	}
	return 0;
}

/* Where home has its vvar, a guest has the stub that reads the clocks and room for a frame, and nothing in the rest:
 * what the kernel maps for the guest must not come to lie there. */
static int map_vvar(struct builder *b, uint64_t start, uint64_t end, struct err *e)
{
	bool stub = !b->copy.stub && end - start >= VDSO_STUB_SIZE;
	bool scratch = stub && TRAP_FRAME_ROOM && end - start >= VDSO_STUB_SIZE + TRAP_FRAME_ROOM;
	int r = builder_call(b, e, "keeping vvar's place", SYS_mmap, start, end - start, PROT_NONE,
			     MAP_SHARED | MAP_FIXED_NOREPLACE, (uint64_t)b->memfd, stub ? 0 : VDSO_STUB_SIZE);

	if (r < 0 || !stub)
		return r;
	b->copy.stub = start;
	b->copy.scratch = scratch ? start + VDSO_STUB_SIZE : 0;
	r = builder_call(b, e, "mapping the clocks' code", SYS_mprotect, start, IMAGE_PAGE, PROT_READ | PROT_EXEC, 0, 0,
			 0);
	if (r == 0)
		r = builder_call(b, e, "mapping the clocks", SYS_mprotect, start + IMAGE_PAGE, IMAGE_PAGE, PROT_READ, 0,
				 0, 0);
	/* A copy of the stub's own pages, for the file can have no others. */
	return r < 0 || !scratch
		   ? r
		   : builder_call(b, e, "mapping the place of a frame", SYS_mmap, b->copy.scratch, TRAP_FRAME_ROOM,
				  PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_FIXED, (uint64_t)b->memfd, 0);
}

static int create_piece(struct builder *b, const struct image_vma *t, const struct image_vma *c, uint64_t start,
			uint64_t end, struct err *e)
{
	int r;

	if (t->flags & VMA_VVAR)
		return b->fresh ? map_vvar(b, start, end, e) : 0;
	if (t->flags & VMA_VDSO) {
		if (!b->fresh)
			return 0;
		return builder_call(b, e, "mapping the vdso's copy", SYS_mmap, start, end - start,
				    PROT_READ | PROT_EXEC, MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED_NOREPLACE, ~0ULL, 0);
	}
	if (c && serves(b, c, t))
		return 0;
	if ((t->file || (t->flags & VMA_NAMELESS)) && !b->fresh)
		return err_set(e, -ENOENT, "the shared or file mapping at %#" PRIx64 " is no longer there at home",
			       start);
	if (b->fresh && (t->flags & VMA_NAMELESS)) /* the whole of it: a fresh task has nothing beside it */
		r = map_alone(b, (size_t)(t - b->target.v), e);
	else
		r = t->file ? map_file(b, t, start, end, e) : map_anonymous(b, t, start, end, e);
	return r < 0 || !(t->flags & VMA_ADVICE) ? r : advise(b, t, nullptr, start, end, e);
}

/* Moves the stub to where the image has nothing and unmaps all the rest of the task. */
static int clear_fresh(struct builder *b, struct err *e)
{
	static const char code[] = SYSCALL_CODE UNDEFINED_CODE;
	struct cpu_rseq own = {0};
	uint64_t at;
	int r = maps_read(&b->current, b->t->pid, false, e);

	/* The child's own libc has registered one; the kernel would write to memory that is about to go. */
	if (r == 0)
		r = cpu_get_rseq(b->t, &own);
	if (r == 0 && own.ptr)
		r = batch_inject(b, e, "unregistering the restartable sequence", nullptr, SYS_rseq, own.ptr, own.len, 1,
				 own.sig, 0, 0);
	if (r < 0)
		return r;
	at = batch_find_place(b);
	if (!at)
		return err_set(e, -ENOMEM, "the process leaves no gap of %llu KiB in its address space",
			       BATCH_STUB_SIZE >> 10);
	r = batch_inject(b, e, "mapping the stub", nullptr, SYS_mmap, at, BATCH_STUB_SIZE,
			 PROT_READ | PROT_WRITE | PROT_EXEC, MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED_NOREPLACE, ~0ULL,
			 0);
	if (r == 0)
		r = tracee_write(b->t, at, code, sizeof(code) - 1);
	if (r == 0)
		r = batch_install(b->t, at);
	if (r < 0)
		return r;
	b->t->syscall_ip = at;
	b->stub = at;
	r = batch_inject(b, e, "clearing memory", nullptr, SYS_munmap, 0, at, 0, 0, 0, 0);
	if (r == 0)
		r = batch_inject(b, e, "clearing memory", nullptr, SYS_munmap, at + BATCH_STUB_SIZE,
				 IMAGE_TASK_END - at - BATCH_STUB_SIZE, 0, 0, 0, 0);
	b->current.n = 0;
	return r;
}

/* A deputy has next to nothing in the memory that it has kept. All of it goes but what was sent ahead: few calls, for
 * neighbouring mappings are one range. */
static int empty_kept(struct builder *b, struct err *e)
{
	uint64_t at, end = 0;
	int r = 0;

	while (r == 0 && layout_next_memory(b, end, &at, &end)) {
		while (r == 0 && at < end) {
			uint64_t room = next_room(b, at), until = room < end ? room : end;

			if (at < until)
				r = builder_call(b, e, "dropping pages", SYS_madvise, at, until - at, MADV_DONTNEED, 0,
						 0, 0);
			at = until < end ? maps_find(b->room, until)->end : end;
		}
	}
	return r;
}

/* Each page as soon as it is there. */
static int lock(struct builder *b, struct err *e)
{
	int r = 0;

	for (size_t i = 0; r == 0 && i < b->target.n; i++) {
		const struct image_vma *t = &b->target.v[i];

		if (t->flags & VMA_LOCKED)
			r = builder_call(b, e, "locking memory", SYS_mlock2, t->start, t->end - t->start, MLOCK_ONFAULT,
					 0, 0, 0);
	}
	return r;
}

int builder_set_current(struct builder *b, const struct image_maps *maps, struct err *e)
{
	b->current.n = 0;
	for (size_t i = 0; i < maps->n; i++) {
		struct image_vma v = maps->v[i];

		if (v.file)
			v.file = maps_file(&b->current, maps->files[v.file - 1].dev, maps->files[v.file - 1].ino);
		maps_mark(&b->current, &v);
		if (!v.file != !maps->v[i].file || maps_append(&b->current, &v) < 0)
			return err_set(e, -ENOMEM, "no memory for the list of mappings");
	}
	return 0;
}

static bool same_vma(const struct image_vma *x, const struct image_vma *y)
{
	return x->start == y->start && x->end == y->end && x->offset == y->offset && x->prot == y->prot &&
	       x->flags == y->flags && x->file == y->file;
}

/* Calls fn for each whole mapping of list that `other` has not got just so. */
static int for_different(struct builder *b, const struct image_maps *list, const struct image_maps *other, piece_fn fn,
			 struct err *e)
{
	int r = 0;

	for (size_t i = 0, k = 0; r == 0 && i < list->n; i++) {
		const struct image_vma *v = &list->v[i];

		while (k < other->n && other->v[k].start < v->start)
			k++;
		if (k == other->n || !same_vma(v, &other->v[k]))
			r = fn(b, v, nullptr, v->start, v->end, e);
	}
	return r;
}

/* These depend on each other, or on the stub that reads the clocks. */
static int refuse_special(struct builder *b, const struct image_vma *v, const struct image_vma *other, uint64_t start,
			  uint64_t end, struct err *e)
{
	return v->flags & (VMA_VDSO | VMA_VVAR | VMA_NAMELESS) ? -ENOTSUP : 0;
}

static int unmap_piece(struct builder *b, const struct image_vma *v, const struct image_vma *other, uint64_t start,
		       uint64_t end, struct err *e)
{
	return builder_call(b, e, "unmapping", SYS_munmap, start, end - start, 0, 0, 0, 0);
}

static bool builds_on_ahead(struct builder *b)
{
	return b->ahead.n && maps_free(&b->target, b->stub, b->stub + BATCH_STUB_SIZE) &&
	       for_different(b, &b->ahead, &b->target, refuse_special, nullptr) == 0 &&
	       for_different(b, &b->target, &b->ahead, refuse_special, nullptr) == 0;
}

/* Of what was laid out ahead, only the mappings that the process has changed since are made anew. */
static int make_fresh(struct builder *b, struct err *e)
{
	int r;

	if (builds_on_ahead(b)) {
		r = for_different(b, &b->ahead, &b->target, unmap_piece, e);
	} else {
		maps_release(&b->ahead);
		b->copy.stub = b->copy.scratch = 0;
		r = clear_fresh(b, e);
	}
	if (r == 0)
		r = for_different(b, &b->target, &b->ahead, create_piece, e);
	if (r == 0)
		r = lock(b, e);
	/* A huge page around one that we write would pass for memory that has come, and post-copy would never fetch it.
	 * Only now, as khugepaged learns of a mapping when that is made: mm/khugepaged.c, khugepaged_enter_vma(). */
	if (r == 0)
		r = builder_call(b, e, "keeping huge pages out", SYS_prctl, PR_SET_THP_DISABLE, 1, 0, 0, 0, 0);
	if (r == 0)
		r = builder_run(b, e);
	return r < 0 ? r : register_files(b, e);
}

int layout_allow_huge_pages(struct builder *b, struct err *e)
{
	int inherited = prctl(PR_GET_THP_DISABLE, 0, 0, 0, 0); /* bit 0, and flags of Linux 6.18 */

	inherited = inherited < 0 ? 0 : inherited;
	return builder_call(b, e, "allowing huge pages", SYS_prctl, PR_SET_THP_DISABLE, (unsigned)inherited & 1,
			    (unsigned)inherited & ~1U, 0, 0, 0);
}

/* Else the stub, which is mapped first, might leave no room for the process's own memory. */
static bool limits_allow_stub(const struct builder *b)
{
	uint64_t bytes = BATCH_STUB_SIZE + IMAGE_LIMIT_RESERVE;

	for (size_t i = 0; i < b->target.n; i++)
		bytes += b->target.v[i].end - b->target.v[i].start;
	return bytes <= b->head.limit_as && bytes <= b->head.limit_data;
}

static uint64_t writable_bytes(const struct image_maps *m)
{
	uint64_t bytes = 0;

	for (size_t i = 0; i < m->n; i++)
		bytes += m->v[i].prot & PROT_WRITE ? m->v[i].end - m->v[i].start : 0;
	return bytes;
}

static int make_in_deputy(struct builder *b, struct err *e)
{
	int r = b->current.n ? 0 : maps_read(&b->current, b->t->pid, true, e);

	b->stub = limits_allow_stub(b) ? batch_find_place(b) : 0;
	if (r == 0 && b->holds)
		r = for_pieces(b, &b->current, &b->target, check_piece, e);
	if (r == 0)
		r = for_pieces(b, &b->current, &b->target, clear_piece, e);
	if (r == 0)
		r = flush_unmap(b, e);
	b->near_data_limit = writable_bytes(&b->current) + writable_bytes(&b->target) + BATCH_STUB_SIZE >
			     b->head.limit_data;
	for (b->turn = 0; r == 0 && b->turn < TURNS; b->turn++)
		r = for_pieces(b, &b->current, &b->target, protect_piece, e);
	if (r == 0)
		r = for_pieces(b, &b->current, &b->target, adapt_piece, e);
	if (r == 0)
		r = for_pieces(b, &b->target, &b->current, create_piece, e);
	if (r == 0)
		r = empty_kept(b, e);
	if (r == 0)
		r = lock(b, e);
	return r < 0 ? r : builder_run(b, e);
}

int layout_make(struct builder *b, struct err *e)
{
	b->laid_out = true;
	return b->fresh ? make_fresh(b, e) : make_in_deputy(b, e);
}

/* The guest-to-be touches its pages itself. Where that fails they are had when they are written. */
static int populate(struct builder *b, uint64_t start, uint64_t end, uint64_t *waiting, struct err *e)
{
	while (start < end) {
		uint64_t room = AHEAD_STEP - *waiting, part = end - start < room ? end - start : room;
		int r = builder_call(b, e, BATCH_HINT, SYS_madvise, start, part, POPULATE_WRITE_, 0, 0, 0);

		start += part;
		*waiting += part;
		if (r == 0 && *waiting == AHEAD_STEP) {
			*waiting = 0;
			r = builder_run(b, e);
		}
		if (r < 0)
			return r;
		if (clock_mono_ns() >= b->ahead_deadline_ns)
			return 0;
	}
	return 0;
}

static int populate_run(struct builder *b, const struct wire_page_run *run, uint64_t *waiting, struct err *e)
{
	uint64_t at = run->addr, end = at + run->pages * IMAGE_PAGE;
	int r = 0;

	if ((at & (IMAGE_PAGE - 1)) || at >= IMAGE_TASK_END || run->pages > IMAGE_TASK_END / IMAGE_PAGE)
		return err_set(e, -EPROTO, "a run of pages to come is malformed");
	while (r == 0 && at < end && clock_mono_ns() < b->ahead_deadline_ns) {
		const struct image_vma *v = maps_find(&b->ahead, at);
		uint64_t part = v && v->end < end ? v->end : end;

		if (!v)
			break;
		if (!v->file && (v->prot & PROT_WRITE))
			r = populate(b, at, part, waiting, e);
		at = part;
	}
	return r;
}

int layout_ahead(struct builder *b, const uint8_t *body, size_t n, struct err *e)
{
	struct wire_image_ahead m;
	struct wire_page_run run;
	uint64_t waiting = 0;
	int r = wire_image_ahead_decode(&m, body, n);

	if (r < 0 || !b->target.n)
		return err_set(e, -EPROTO, "a message with pages to come is malformed");
	r = make_fresh(b, e);
	if (r == 0 && b->guards.n && !guards_known()) /* while the process still runs */
		r = guards_make(b, e);
	b->ahead = b->target;
	maps_init(&b->target); /* to be filled by the image */
	b->guards.n = 0;
	b->ahead_deadline_ns = clock_mono_ns() + AHEAD_NS;
	while (r == 0 && wire_page_run_next(&m.runs, &run))
		r = populate_run(b, &run, &waiting, e);
	return r < 0 ? r : builder_run(b, e);
}
