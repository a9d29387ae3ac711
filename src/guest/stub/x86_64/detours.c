/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Puts detours into the guest's code and takes them out again: src/image/x86_64/detour.h. They lead to the windows.
 * Promise: no image, and no frame of a signal, shows anything of them. Must not: change code that the program may
 * write itself, or that is not of an ELF file.
 *
 * A trampoline lies in the unused rest of the last page of the code. musl's libc.so has no room there, which only the
 * host's log reports. After a detour, the copy of the flags in r11 may lack AC, ID, NT and TF.
 */
#include "guest/stub/detours.h"
#include "guest/memory/mappings.h"
#include "guest/memory/access.h"
#include "guest/stub/windows.h"
#include "guest/core/family.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/log.h"
#include "image/elf_file.h"
#include "image/x86_64/detour.h"
#include "image/x86_64/direct.h"
#include "image/x86_64/flags.h"

struct detours {
	struct detour v[16]; /* one without a trampoline is a site that cannot have one */
	size_t n;
};

/* That of direct files, which goes on to that of the windows. */
static uint64_t stub_of(const struct agent *a)
{
	return a->b.copy.stub + DIRECT_STUB_AT;
}

uint64_t detours_direct_ip(const struct agent *a)
{
	return stub_of(a) + direct_stub_marks.made;
}

static bool write_stubs(const struct agent *a)
{
	return pwrite(a->memfd, flags_code, flags_code_marks.end, FLAGS_CODE_AT) == flags_code_marks.end &&
	       pwrite(a->memfd, direct_stub, direct_stub_marks.end, DIRECT_STUB_AT) == direct_stub_marks.end &&
	       pwrite(a->memfd, window_stub, window_stub_marks.end, WINDOW_STUB_AT) == window_stub_marks.end;
}

/* False: it is in neither. */
static bool leave_stubs(struct guest_process *proc, struct regs *regs, struct window *table, short_call_fn repeats)
{
	struct direct_saved saved = {0};

	/* Only a thread whose memory has gone, and that never runs again, finds nothing there. */
	if (direct_has_saved(REG_IP(regs), stub_of(proc->a)))
		(void)!tracee_read(process_tracee(proc), REG_SP(regs) - DIRECT_SAVED_BELOW, &saved, sizeof(saved));
	/* A young child has no direct files. */
	if (!process_is_young(proc) && direct_has_result(regs, stub_of(proc->a)) &&
	    repeats(proc->a, (unsigned)saved.nr,
		    (const uint64_t[6]){REG_ARG0(regs), saved.args[0], saved.args[1], REG_ARG3(regs)},
		    REG_RESULT(regs)))
		REG_RESULT(regs) = (uint64_t)-EAGAIN;
	return direct_leave_stub(regs, stub_of(proc->a), &saved) ||
	       detour_leave_stub(regs, proc->a->b.copy.stub + WINDOW_STUB_AT, table);
}

static bool leave_code(struct guest_process *proc, struct regs *regs, struct window *table, short_call_fn repeats)
{
	if (!leave_stubs(proc, regs, table, repeats) && !flags_leave_code(regs, proc->a->b.copy.stub + FLAGS_CODE_AT))
		return false;
	flags_put_back(regs);
	return true;
}

/* The guest may have unloaded the library. */
static bool is_there(struct guest_process *proc, const struct patch *p)
{
	uint8_t now[sizeof(p->now)];

	return p->n && agent_has_page(proc, p->at) && tracee_read(process_tracee(proc), p->at, now, p->n) == 0 &&
	       memcmp(now, p->now, p->n) == 0;
}

static const struct detour *detour_at(struct guest_process *proc, uint64_t ip)
{
	for (size_t i = 0; i < proc->a->detours->n; i++) {
		const struct detour *d = &proc->a->detours->v[i];

		if (detour_has(d, ip) && is_there(proc, &d->trampoline))
			return d;
	}
	return nullptr;
}

static bool read_mapped(const struct elf_file *f, uint64_t offset, void *ret, size_t n)
{
	return agent_mem_read(f->arg, f->base + offset, ret, n) == 0;
}

/* Does the segment that v maps end before this address? The rest of its last page is nobody's. */
static bool is_behind_code(struct agent *a, const struct image_maps *m, const struct image_vma *v, uint64_t at)
{
	uint64_t offset = v->offset + (at - v->start);
	const struct image_vma *first = v;

	while (first > m->v && first->offset && first[-1].file == v->file)
		first--;
	return !first->offset && elf_code_ends_before(&(struct elf_file){read_mapped, &a->guest, first->start}, offset);
}

static bool plan_in(struct agent *a, const struct image_maps *m, struct detour *d, uint32_t nr)
{
	const struct image_vma *v = maps_find(m, d->call);
	uint64_t from = d->call - DETOUR_AROUND, to = d->call + DETOUR_AROUND;
	struct patch *t = &d->trampoline;
	uint8_t code[2 * DETOUR_AROUND];

	if (!v || !v->file || v->prot != (PROT_READ | PROT_EXEC))
		return false;
	t->at = v->end - DETOUR_TRAMPOLINE;
	for (size_t i = 0; i < a->detours->n; i++)
		t->at -= a->detours->v[i].trampoline.at == t->at ? DETOUR_TRAMPOLINE : 0;
	from = from > v->start ? from : v->start;
	to = to < t->at ? to : t->at;
	return from < to && is_behind_code(a, m, v, t->at) &&
	       agent_mem_read(&a->guest, t->at, t->was, DETOUR_TRAMPOLINE) == 0 &&
	       agent_mem_read(&a->guest, from, code, to - from) == 0 &&
	       detour_plan(d, code, from, to - from, a->b.copy.stub + FLAGS_CODE_AT, nr);
}

static bool plan_detour(struct agent *a, struct detour *d, uint32_t nr)
{
	struct image_maps m;
	bool found;

	maps_init(&m);
	found = mappings_read(&a->guest, &m) == 0 && plan_in(a, &m, d, nr);
	maps_release(&m);
	return found;
}

/* Other threads may run, and must not see half of each instruction. One that meets the trap is put right at its stop.
 */
static int write_site(struct agent *a, const struct patch *p, const uint8_t *bytes)
{
	int r = tracee_write(main_tracee(a), p->at, &(uint8_t){DETOUR_TRAP}, 1);

	if (r < 0)
		return r;
	r = tracee_write(main_tracee(a), p->at + 1, bytes + 1, p->n - 1U);
	return r < 0 ? r : tracee_write(main_tracee(a), p->at, bytes, 1);
}

static int install_detour(struct agent *a, const struct detour *d)
{
	int r = tracee_write(main_tracee(a), d->trampoline.at, d->trampoline.now, d->trampoline.n);

	for (size_t i = 0; r == 0 && i < DETOUR_HOPS; i++)
		r = tracee_write(main_tracee(a), d->hop[i].at, d->hop[i].now, d->hop[i].n);
	return r < 0 ? r : write_site(a, &d->site, d->site.now);
}

bool detour_add(struct agent *a, uint64_t ip, uint32_t nr)
{
	const struct detour none = {.call = ip - SYSCALL_SIZE};
	struct detour d = none;

	if (!a->detours && write_stubs(a))
		a->detours = calloc(1, sizeof(*a->detours));
	if (!a->detours)
		return false;
	for (size_t i = 0; i < a->detours->n; i++) {
		if (a->detours->v[i].call == d.call || detour_has(&a->detours->v[i], ip))
			return a->detours->v[i].trampoline.n;
	}
	if (a->detours->n == ARRAY_SIZE(a->detours->v))
		return false;
	if (!plan_detour(a, &d, nr)) {
		log_info("guest %d has no room in its code for a detour: the agent answers each such call",
			 a->guest.home_pid);
		a->detours->v[a->detours->n++] = none;
		return false;
	}
	a->detours->v[a->detours->n++] = d;
	return install_detour(a, &d) == 0;
}

bool detour_returns_to(const struct agent *a, uint64_t ip)
{
	for (size_t i = 0; a->detours && i < a->detours->n; i++) {
		if (detour_has(&a->detours->v[i], ip))
			return true;
	}
	return false;
}

int detours_stopped(struct guest_thread *g, short_call_fn repeats)
{
	bool failed = g->t.stop == TRACEE_SIGNAL || g->t.stop == TRACEE_STEP;
	struct regs regs;
	struct agent *a = g->a;

	/* With a fault that is still to be told it stops once more, in the same place. */
	if (!a->detours || (!failed && (g->t.stop != TRACEE_EVENT || tracee_fault_waits(&g->t))) ||
	    tracee_get_regs(&g->t, &regs) < 0)
		return 0;
	if (!leave_code(&a->guest, &regs, windows_table(a), repeats)) {
		const struct detour *d = detour_at(&a->guest, REG_IP(&regs));

		if (!d)
			return 0;
		REG_IP(&regs) = detour_to_call(d, REG_IP(&regs));
	}
	g->t.stop = TRACEE_EVENT;
	return tracee_set_regs(&g->t, &regs);
}

void detours_hide(struct guest_process *proc, struct regs *regs, short_call_fn repeats)
{
	const struct detour *d;

	if (!proc->a->detours)
		return;
	(void)leave_code(proc, regs, nullptr, repeats); /* a young process gets its agent wherever it stands */
	d = detour_at(proc, REG_IP(regs));
	if (d)
		detour_hide(d, regs);
}

static int restore_patch(struct agent *a, const struct patch *p)
{
	return is_there(&a->guest, p) ? tracee_write(main_tracee(a), p->at, p->was, p->n) : 0;
}

static int uninstall_detour(struct agent *a, const struct detour *d)
{
	int r;

	if (!is_there(&a->guest, &d->trampoline))
		return 0;
	r = is_there(&a->guest, &d->site) ? write_site(a, &d->site, d->site.was) : 0;
	if (a->family->shares) /* threads of its maker may be on the rest of the way */
		return r;
	for (size_t i = 0; r == 0 && i < DETOUR_HOPS; i++)
		r = restore_patch(a, &d->hop[i]);
	return r < 0 ? r : restore_patch(a, &d->trampoline);
}

int detours_remove(struct agent *a)
{
	_cleanup_free_ struct detours *all = take_ptr(a->detours);
	int r = 0;

	for (size_t i = 0; all && r == 0 && i < all->n; i++)
		r = uninstall_detour(a, &all->v[i]);
	return r;
}
