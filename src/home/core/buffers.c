/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Places the buffers of a guest's call in its deputy: in the mailbox, in scratch memory, or at the guest's own
 * addresses.
 * Promise: the call's arguments point to the buffers. Must not: make the call, or answer it.
 */
#include "buffers.h"
#include "absent.h"
#include "mailbox.h"

#include <assert.h>
#include <errno.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>

#define SCRATCH_MIN ((uint64_t)256 << 10)
/* Scratch memory lies here if possible, far from where the host's kernel puts the guest's mappings. */
#define SCRATCH_AT 0x200000000000ULL
#define SCRATCH_SLOT ((uint64_t)64 << 20)
#define SCRATCH_SLOTS 1024

/* Returns the argument that the kernel keeps a pointer to. The deputy uses the guest's address for it, which the
 * process also has at home. */
static const struct sysc_kept *kept_pointer_of(const struct deputy *d)
{
	return sysc_kept(d->call.m.nr);
}

static uint64_t kept_bytes(const struct deputy *d, const struct sysc_kept *p)
{
	return sysc_kept_bytes(p, d->call.m.args);
}

static int map_scratch(struct deputy *d, uint64_t size, int64_t *ret)
{
	return tracee_syscall(&d->t, ret, SYS_mmap, SCRATCH_AT + (uint64_t)d->t.pid % SCRATCH_SLOTS * SCRATCH_SLOT,
			      size + IMAGE_PAGE, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE,
			      ~0ULL, 0);
}

bool buffers_is_scratch(const struct shepherd *s, const struct image_vma *v)
{
	for (size_t i = 0; i < s->threads_n; i++) {
		const struct deputy *d = s->threads[i];

		if (d->scratch == v->start && d->scratch + d->scratch_size + IMAGE_PAGE == v->end)
			return true;
	}
	return false;
}

static bool has_scratch_in(const struct deputy *d, uint64_t start, uint64_t end)
{
	return d->scratch && start < d->scratch + d->scratch_size + IMAGE_PAGE && d->scratch < end;
}

bool buffers_overlap_scratch(const struct shepherd *s, uint64_t start, uint64_t end)
{
	for (size_t i = 0; i < s->threads_n; i++) {
		if (has_scratch_in(s->threads[i], start, end))
			return true;
	}
	return false;
}

static bool is_under_way(const struct deputy *d)
{
	return d->state == DEPUTY_BUSY || d->state == DEPUTY_ASIDE;
}

bool buffers_scratch_is_used(const struct shepherd *s, uint64_t start, uint64_t end)
{
	for (size_t i = 0; i < s->threads_n; i++) {
		const struct deputy *d = s->threads[i];

		if ((is_under_way(d) || (d->restart.live && d->restart.in_scratch)) && has_scratch_in(d, start, end))
			return true;
	}
	return false;
}

void buffers_forget_scratch(struct shepherd *s, uint64_t start, uint64_t end)
{
	for (size_t i = 0; i < s->threads_n; i++) {
		if (has_scratch_in(s->threads[i], start, end))
			s->threads[i]->scratch = s->threads[i]->scratch_size = 0;
	}
}

int buffers_drop(struct deputy *d)
{
	uint64_t at = d->scratch;
	int64_t v;

	d->scratch = 0;
	return at ? tracee_syscall(&d->t, &v, SYS_munmap, at, d->scratch_size + IMAGE_PAGE, 0, 0, 0, 0) : 0;
}

/* A process that is close to RLIMIT_AS gets just what it needs, or -ENOMEM. */
static int grow_scratch(struct deputy *d, uint64_t size)
{
	uint64_t least = (size + IMAGE_PAGE - 1) & ~(IMAGE_PAGE - 1);
	int64_t at = 0;
	bool masked = d->t.masked;
	int r = tracee_mask_all(&d->t);

	if (r == 0)
		r = buffers_drop(d);
	size = size < SCRATCH_MIN ? SCRATCH_MIN : (size + 0xffff) & ~0xffffULL;
	if (r == 0)
		r = map_scratch(d, size, &at);
	if (r == 0 && at == -ENOMEM) {
		size = least;
		r = map_scratch(d, size, &at);
	}
	if (r < 0)
		return r;
	if (at < 0)
		return (int)at;
	d->scratch = (uint64_t)at;
	d->scratch_size = size;
	return masked ? 0 : tracee_unmask(&d->t);
}

int buffers_aside(struct deputy *d, uint64_t *ret)
{
	int r = d->scratch ? 0 : grow_scratch(d, 0);

	*ret = d->scratch + d->scratch_size;
	return r;
}

/* The guest may have unmapped a shared mapping, and have other memory there now. */
static bool is_shared(const struct image_maps *maps, uint64_t start, uint64_t end)
{
	for (size_t i = maps_above(maps->v, maps->n, sizeof(*maps->v), start); i < maps->n && maps->v[i].start < end;
	     i++) {
		if (maps->v[i].flags & VMA_SHARED)
			return true;
	}
	return false;
}

/* Returns false if the deputy may not write there. Its mappings are those that the process had when it left. */
static bool place_at_home(struct deputy *d, const struct sysc_kept *p)
{
	uint64_t guest = d->call.m.args[p->arg], len = kept_bytes(d, p), at = d->call.args[p->arg] - d->scratch;
	uint8_t old[16];

	if (guest && !len) /* A poll() without descriptors still has a restart block that is known by this pointer. */
		d->call.args[p->arg] = guest;
	if (!guest || d->call.args[p->arg] == guest)
		return true;
	if (guest - MAILBOX_AT < mailbox_size(d->s) || is_shared(&d->s->maps, guest, guest + len))
		return false;
	if (p->in && (at > d->image_size || len > d->image_size - at))
		return false;
	absent_fill(guest, len);
	if (!p->in && tracee_read_allowed(&d->t, guest, old, len) < 0)
		return false;
	if (tracee_write_allowed(&d->t, guest, p->in ? d->local + at : old, len) < 0)
		return false;
	d->call.args[p->arg] = guest;
	return true;
}

bool buffers_in_place(const struct deputy *d, uint64_t *start, uint64_t *end)
{
	const struct sysc_kept *p = is_under_way(d) && d->call.in_place ? kept_pointer_of(d) : nullptr;

	if (!p || !d->call.args[p->arg])
		return false;
	*start = d->call.args[p->arg];
	*end = *start + kept_bytes(d, p);
	return true;
}

static int grow_local(struct deputy *d, size_t size)
{
	if (size <= d->local_size)
		return 0;
	free(d->local);
	d->local = malloc(size);
	d->local_size = d->local ? size : 0;
	return d->local ? 0 : -ENOMEM;
}

/* A restart block keeps its pointers for a call that is injected later. */
static bool fits_mailbox(const struct deputy *d, ssize_t size)
{
	return (size_t)size <= MAILBOX_BUFFER_BYTES && sysc_row(d->call.m.nr)->restart != SYSC_RESTART_BLOCK;
}

int buffers_place(struct deputy *d)
{
	struct wire_bytes seg = d->call.m.segments;
	ssize_t size = seg.len ? sysc_scratch_size(seg.data, seg.len) : 0;
	ssize_t image = seg.len ? sysc_image_size(seg.data, seg.len) : 0;
	const struct sysc_kept *kept = kept_pointer_of(d);
	uint8_t *room = nullptr;
	int r = 0;

	memcpy(d->call.args, d->call.m.args, sizeof(d->call.args));
	d->call.nr = d->call.m.nr;
	d->call.had = d->call.sum = 0;
	d->call.undisturbed = false;
	d->call.in_place = d->call.has_run = d->call.not_entered = false;
	if (size <= 0 || image < 0)
		return size < 0 || image < 0 ? -EPROTO : 0;
	if (d->call.by_mail && fits_mailbox(d, size))
		room = mailbox_buffer(d, &d->call.base);
	else if ((uint64_t)size > d->scratch_size)
		r = grow_scratch(d, (uint64_t)size);
	if (!room)
		d->call.base = d->scratch;
	if (r == 0)
		r = grow_local(d, (size_t)image);
	d->image_size = (size_t)image;
	if (r == 0)
		r = sysc_place(seg.data, seg.len, d->call.base, d->local, d->image_size, d->call.args);
	if (r < 0)
		return r;
	memcpy(d->call.placed, d->call.args, sizeof(d->call.placed));
	if (room && image)
		memcpy(room, d->local, d->image_size);
	if (room)
		return 0;
	d->call.in_place = kept && place_at_home(d, kept);
	if (!image || (d->call.in_place && kept->in))
		return 0;
	r = tracee_write(&d->t, d->scratch, d->local, d->image_size);
	/* EFAULT means that the process's control group is full, and that the kernel may kill no process in it. */
	return r == -EFAULT ? -ENOMEM : r;
}

/* Reads a piece of what sysc_place() has laid out, from the place where it really lies. */
static int read_placed(void *ctx, size_t off, void *p, size_t n)
{
	struct deputy *d = ctx;
	const struct sysc_kept *kept = d->call.in_place ? kept_pointer_of(d) : nullptr;
	uint64_t addr = d->call.base + off, at = 0;
	const uint8_t *room = d->place ? mailbox_buffer(d, &at) : nullptr;

	if (room && at == d->call.base && off <= MAILBOX_BUFFER_BYTES && n <= MAILBOX_BUFFER_BYTES - off) {
		memcpy(p, room + off, n);
		return 0;
	}
	if (kept && addr - d->call.placed[kept->arg] < kept_bytes(d, kept))
		addr = d->call.m.args[kept->arg] + (addr - d->call.placed[kept->arg]);
	return tracee_read(&d->t, addr, p, n);
}

int buffers_collect(struct deputy *d, int64_t ret)
{
	struct wire_bytes seg = d->call.m.segments;

	return seg.len ? sysc_collect(seg.data, seg.len, ret, d->call.had, read_placed, d, &d->answer) : 0;
}

bool buffers_peek(const struct deputy *d, unsigned arg, void *p, size_t n)
{
	uint64_t at = d->call.placed[arg] - d->call.base;

	assert(arg < ARRAY_SIZE(d->call.placed));
	if (!d->call.m.args[arg] || !d->call.m.segments.len || at > d->image_size || n > d->image_size - at)
		return false;
	memcpy(p, d->local + at, n);
	return true;
}

const char *buffers_string(const struct deputy *d, unsigned arg)
{
	uint64_t at = d->call.placed[arg] - d->call.base;
	char first;

	if (!buffers_peek(d, arg, &first, 1) || !memchr(d->local + at, '\0', d->image_size - at))
		return nullptr;
	return (const char *)d->local + at;
}

bool buffers_fit(const struct deputy *d)
{
	struct wire_bytes seg = d->call.m.segments;
	ssize_t size = seg.len ? sysc_scratch_size(seg.data, seg.len) : 0;

	return fits_mailbox(d, size) || (uint64_t)size <= d->scratch_size;
}

bool buffers_are_those_of(const struct deputy *d, const uint64_t args[6])
{
	const struct sysc_kept *p = kept_pointer_of(d);

	return !p || args[p->arg] == d->call.args[p->arg];
}
