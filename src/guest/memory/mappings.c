/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The guest's mappings. Only /proc/PID/smaps has their flags, and for it the kernel looks at every page: 9 ms for each
 * GiB. So it is read before the freeze, and the freeze only checks that the mappings are the same.
 * Promise: a flag that a program can depend on is never old. Hints for speed may be: huge pages, KSM, MAP_NORESERVE.
 * Must not: stop the guest.
 *
 * The filter shows us each call that sets such a flag. The call may run long after our answer, so the first one ends
 * the shortcut for good. A mapping loses its flags unseen if it is replaced by its like, so none may have any.
 * The exception is the state of getrandom(), which nearly every program of a recent C library has, and never unmaps.
 */
#include "mappings.h"
#include "access.h"
#include "guest/core/threads.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/mman.h>

#include "base/clock.h"
#include "image/alone.h"

#define BINDING (VMA_DONTFORK | VMA_WIPEONFORK | VMA_DONTDUMP | VMA_LOCKED)

struct mappings {
	struct image_maps ahead;
	struct maps_reader reader; /* open while those are being read */
	bool spoilt; /* the guest has mapped a file meanwhile, perhaps where they show memory */
	bool advised;
	struct sysc_range hidden; /* The agent maps the file `hidden_ino` in this range for its own use. */
	uint64_t hidden_ino;
};

struct mappings *mappings_new(void)
{
	return calloc(1, sizeof(struct mappings));
}

void mappings_note_advice(struct agent *a)
{
	a->mappings->advised = true;
}

bool mappings_may_be_guarded(const struct agent *a)
{
	return a->mappings->advised || a->b.guards.n;
}

bool mappings_is_shared_object(const struct guest_process *proc, uint64_t addr)
{
	const struct image_vma *v = maps_find(proc->maps, addr);

	return v && (v->flags & VMA_AT_HOME);
}

bool mappings_pending_in(const struct guest_process *proc, uint64_t start, uint64_t end)
{
	for (size_t i = 0; i < proc->threads_n; i++) {
		const struct agent_call *c = &proc->threads[i]->call;

		if (call_is_pending_map(c) && start < c->args[0] + c->args[1] && c->args[0] < end)
			return true;
	}
	return false;
}

bool mappings_pending_at(const struct guest_process *proc, uint64_t addr)
{
	return mappings_pending_in(proc, addr, addr + 1);
}

void mappings_hide(struct agent *a, struct sysc_range range, uint64_t ino)
{
	a->mappings->hidden = range;
	a->mappings->hidden_ino = ino;
}

static void drop_hidden(const struct mappings *all, struct image_maps *m)
{
	size_t n = 0;

	for (size_t i = 0; i < m->n; i++) {
		const struct image_vma *v = &m->v[i];
		bool in_range = v->start >= all->hidden.start && v->start < all->hidden.end;

		if (!in_range || !v->file || m->files[v->file - 1].ino != all->hidden_ino)
			m->v[n++] = *v;
	}
	m->n = n;
}

/* The stub has cut vvar's place into pieces; the next host looks for a place for its own. */
static void join_vvar(struct image_maps *m)
{
	size_t n = 0;

	for (size_t i = 0; i < m->n; i++) {
		if (n && (m->v[i].flags & m->v[n - 1].flags & VMA_VVAR) && m->v[n - 1].end == m->v[i].start)
			m->v[n - 1].end = m->v[i].end;
		else
			m->v[n++] = m->v[i];
	}
	m->n = n;
}

/* Turns memfd mappings back into files' ranges, and marks the vdso's copy and what is left of vvar's place. */
static int translate_mappings(struct guest_process *proc, struct image_maps *m, struct err *e)
{
	drop_hidden(proc->a->mappings, m);
	for (size_t i = 0; i < m->n; i++) {
		struct image_vma *v = &m->v[i];
		uint64_t offset = v->offset;

		v->flags &= ~(uint32_t)VMA_MAYWRITE;
		if (v->start >= proc->a->b.head.vdso_start && v->end <= proc->a->b.head.vdso_end) {
			v->flags = VMA_VDSO;
			v->file = 0;
			v->offset = 0;
		} else if (v->file && m->files[v->file - 1].dev == proc->a->memfd_dev &&
			   m->files[v->file - 1].ino == proc->a->memfd_ino) {
			const struct image_vma *had = maps_find(proc->maps, v->start);

			v->file = (uint32_t)(offset >> BUILD_FILE_SHIFT);
			v->offset = offset & ((1ULL << BUILD_FILE_SHIFT) - 1);
			v->flags |= mappings_is_shared_object(proc, v->start) ? VMA_AT_HOME : 0;
			v->flags |= had && had->file == v->file ? had->flags & VMA_SHARED : 0;
			if (!v->file)
				*v = (struct image_vma){v->start, v->end, 0, PROT_READ, VMA_VVAR, 0};
		} else if (v->flags & VMA_NAMELESS) {
			/* As it came: nobody can make any here, nor move it. */
			const struct image_vma *had = maps_find(proc->maps, v->start);

			v->file = 0;
			v->offset = had ? alone_place(had, v->start) : 0;
			v->flags |= had ? had->flags & VMA_FILED : 0;
		} else if (v->file) {
			return err_set(e, -EPROTO, "the guest has a mapping that nobody made");
		}
	}
	join_vvar(m);
	return 0;
}

/* For lack of an inode, /proc says that there is no such process: proc_pid_instantiate() in fs/proc/base.c. */
static bool lacks_memory(int error, pid_t pid)
{
	return error == -ENOMEM || (error == -ENOENT && (kill(pid, 0) == 0 || errno == EPERM));
}

/* Guests at their bound leave us no memory either, until godwitd raises it. To give up would lose the guest, or make
 * its buffers seem bad. */
static int read_mappings(struct guest_process *proc, struct image_maps *m, bool with_flags, struct err *e)
{
	pid_t pid = process_tracee(proc)->pid;
	uint64_t until = 0;
	int r;

	while (lacks_memory(r = maps_read(m, pid, with_flags, e), pid) && agent_wait_for_memory(&until)) {
		if (e)
			*e = (struct err){0};
	}
	return r < 0 ? r : translate_mappings(proc, m, e);
}

int mappings_read(struct guest_process *proc, struct image_maps *m)
{
	return read_mappings(proc, m, false, nullptr);
}

void mappings_note_file(struct agent *a)
{
	a->mappings->spoilt = true;
}

void mappings_forget(struct agent *a)
{
	maps_close(&a->mappings->reader);
	maps_release(&a->mappings->ahead);
	a->mappings->spoilt = false;
}

int mappings_look_ahead(struct agent *a, uint64_t until_ns, const struct image_maps **ret)
{
	struct mappings *m = a->mappings;
	int r = 0;

	if (!m->reader.text) {
		mappings_forget(a);
		r = maps_open(&m->reader, main_tracee(a)->pid, true);
	}
	while (r >= 0 && (r = maps_read_some(&m->ahead, &m->reader)) > 0) {
		if (clock_mono_ns() >= until_ns)
			return -EAGAIN;
	}
	maps_close(&m->reader);
	if (r == 0)
		r = m->spoilt ? read_mappings(&a->guest, &m->ahead, true, nullptr)
			      : translate_mappings(&a->guest, &m->ahead, nullptr);
	if (r < 0)
		maps_release(&m->ahead);
	*ret = &m->ahead;
	return r < 0 ? -EIO : 0;
}

static bool has_binding_flags(const struct image_maps *m)
{
	for (size_t i = 0; i < m->n; i++) {
		if ((m->v[i].flags & BINDING) && !maps_is_random_state(&m->v[i]))
			return true;
	}
	return false;
}

/* Their files have home's numbers, which maps_same_layout() would look up in the wrong list. */
static bool are_same(const struct image_maps *a, const struct image_maps *b)
{
	for (size_t i = 0; a->n == b->n && i < a->n; i++) {
		const struct image_vma *x = &a->v[i], *y = &b->v[i];

		if (x->start != y->start || x->end != y->end || x->prot != y->prot || x->file != y->file ||
		    x->offset != y->offset)
			return false;
	}
	return a->n == b->n;
}

int mappings_read_frozen(struct agent *a, struct image_maps *m, struct err *e)
{
	_cleanup_(maps_release) struct image_maps ahead = a->mappings->ahead;
	/* An image of FREEZE_HELD depends on which mappings are still watched, and nobody looks ahead for FREEZE.
	 * Without tracking, it depends on which were writable for a moment. */
	bool recent = a->track && (a->freeze == FREEZE_POSTCOPY || a->freeze == FREEZE_PRECOPIED);

	maps_init(&a->mappings->ahead);
	if (!recent || !ahead.n || a->mappings->advised || has_binding_flags(&ahead) ||
	    mappings_read(&a->guest, m) < 0 || !are_same(m, &ahead))
		return read_mappings(&a->guest, m, true, e);
	for (size_t i = 0; i < m->n; i++)
		m->v[i].flags = ahead.v[i].flags;
	return 0;
}
