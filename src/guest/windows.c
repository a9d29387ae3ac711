/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Windows: a call that the agent answers costs two switches between processes, which is far more than a small read()
 * at home. So the agent puts what comes next of a file into memory that it shares with the guest, and a stub in the
 * guest copies from there (detours.c). Writes go the other way. files.c says when a window may be open.
 * Promise: closing one is a single atomic step and waits for no thread: each call is before it, whole, or goes to the
 * agent. Must not: believe what the guest has written into the table; open one while another process has the memory.
 */
#include "windows.h"
#include "calls.h"
#include "detours.h"
#include "start.h"
#include "family.h"
#include "clock.h"
#include "stops.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "../base/log.h"
#include "../image/x86_64/detour.h"

#define NAME "godwit-windows"
#define GUEST_AT 0x1fff00000000ULL /* far from where a kernel puts mappings */
#define GUEST_FD 15 /* the last that a guest may have: prepare.c */
#define SIZE (IMAGE_PAGE + (uint64_t)WINDOWS * WINDOW_BYTES) /* the table, and the bytes of each */

struct windows {
	enum { WINDOWS_NONE, WINDOWS_MAPPED, WINDOWS_IMPOSSIBLE } state;
	struct window *table; /* our mapping of it all */
	uint64_t ino;
	struct {
		bool open;
		size_t bytes;
	} of[WINDOWS];
};

static uint64_t offset_of(unsigned i)
{
	return IMAGE_PAGE + (uint64_t)i * WINDOW_BYTES;
}

static bool has_memory_alone(const struct agent *a)
{
	return !a->young && !a->family->held && !a->family->shares;
}

struct window *windows_table(const struct agent *a)
{
	return a->windows && a->windows->state == WINDOWS_MAPPED ? a->windows->table : NULL;
}

/* The memory, with a descriptor for the thread that waits in call `id`; and the stub. */
static int make_memory(struct agent *a, uint64_t id)
{
	_cleanup_close_ int fd = memfd_create(NAME, MFD_CLOEXEC);
	struct seccomp_notif_addfd add = {
	    .id = id, .flags = SECCOMP_ADDFD_FLAG_SETFD, .srcfd = (uint32_t)fd, .newfd = GUEST_FD};
	struct stat st;

	if (fd < 0 || ftruncate(fd, SIZE) < 0 || fstat(fd, &st) < 0 ||
	    pwrite(a->memfd, window_stub, window_stub_marks.end, WINDOW_STUB_AT) < 0 ||
	    ioctl(a->notify, SECCOMP_IOCTL_NOTIF_ADDFD, &add) < 0)
		return -errno;
	a->windows->ino = st.st_ino;
	a->windows->table = mmap(NULL, SIZE, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	return a->windows->table == MAP_FAILED ? -errno : 0;
}

static int map_in_guest(struct guest_thread *g)
{
	struct agent *a = g->a;
	int64_t v;
	int r = tracee_syscall(&g->t, &v, SYS_mmap, GUEST_AT, SIZE, PROT_READ | PROT_WRITE,
			       MAP_SHARED | MAP_FIXED_NOREPLACE, GUEST_FD, 0);

	if (r < 0 || v < 0)
		return r;
	a->kept[a->kept_n++] = (struct sysc_range){GUEST_AT, GUEST_AT + SIZE};
	r = tracee_syscall(&g->t, &v, SYS_madvise, GUEST_AT, SIZE, MADV_DONTFORK, 0, 0, 0);
	if (r < 0 || v < 0)
		return r;
	a->windows->state = WINDOWS_MAPPED;
	a->clock->page->windows = GUEST_AT;
	return 0;
}

/* Afterwards the thread stands before its own call. */
static int map_before_call(struct guest_thread *g, uint64_t id)
{
	struct user_regs_struct regs;
	int r = agent_take_out(g, id);

	if (r < 0 || (r = tracee_get_regs(&g->t, &regs)) < 0)
		return r;
	g->t.syscall_ip = agent_own_call(g->a);
	r = map_in_guest(g);
	g->t.syscall_ip = 0;
	REG_NEXT(&regs) = REG_CALL(&regs);
	REG_IP(&regs) -= SYSCALL_SIZE;
	REG_CALL(&regs) = REG_NO_CALL;
	return r < 0 ? r : tracee_set_regs(&g->t, &regs);
}

int windows_prepare(struct guest_thread *g, const struct seccomp_notif *req)
{
	struct agent *a = g->a;
	int r;

	if (!a->windows)
		a->windows = calloc(1, sizeof(*a->windows));
	if (!a->windows || a->windows->state != WINDOWS_NONE || !has_memory_alone(a) || a->birth)
		return 0;
	a->windows->state = WINDOWS_IMPOSSIBLE;
	/* The mapping would count against the program's limit. */
	r = a->b.head.limit_as != RLIM_INFINITY   ? -ENOMEM
	    : a->clock->page && agent_own_call(a) ? make_memory(a, req->id)
						  : -ENOTSUP;
	if (r < 0) {
		log_info("guest %d gets no windows, the agent answers each read and write: %s", a->home_pid,
			 strerror(-r));
		return 0;
	}
	r = map_before_call(g, req->id);
	if (r < 0 && g->t.stop != TRACEE_ENDED)
		return r;
	a->news = a->news || a->threads_n > 1;
	agent_note_stop(g);
	return 1;
}

uint8_t *window_take(struct agent *a, const struct seccomp_notif *req)
{
	unsigned i = req->data.args[0] % WINDOWS;
	struct window *table = windows_table(a);

	if (!table || a->windows->of[i].open || !has_memory_alone(a) || !detour_add(a, req->data.instruction_pointer) ||
	    __atomic_exchange_n(&table[i].busy, 1, __ATOMIC_ACQUIRE))
		return NULL;
	return (uint8_t *)table + offset_of(i);
}

void window_open(struct agent *a, const struct seccomp_notif *req, size_t bytes)
{
	unsigned i = req->data.args[0] % WINDOWS;
	struct window *w = &a->windows->table[i];

	a->windows->of[i].open = true;
	a->windows->of[i].bytes = bytes;
	w->fd = (int32_t)req->data.args[0];
	w->nr = req->data.nr;
	w->end = GUEST_AT + offset_of(i) + bytes;
	w->at = (int64_t)(GUEST_AT + offset_of(i));
	__atomic_store_n(&w->busy, 0, __ATOMIC_RELEASE);
}

struct wire_bytes window_close(struct agent *a, int fd)
{
	struct windows *all = a->windows;
	unsigned i = (unsigned)fd % WINDOWS;
	uint64_t at = (uint64_t)__atomic_exchange_n(&all->table[i].at, WINDOW_CLOSED, __ATOMIC_ACQ_REL);
	uint64_t used = at - GUEST_AT - offset_of(i);

	all->of[i].open = false;
	return (struct wire_bytes){(uint8_t *)all->table + offset_of(i), used <= all->of[i].bytes ? used : 0};
}

void windows_forget(struct agent *a)
{
	if (!windows_table(a))
		return;
	(void)munmap(a->windows->table, SIZE);
	*a->windows = (struct windows){.ino = a->windows->ino}; /* a child of vfork() has the mapping, too */
	a->kept_n--;
	if (a->clock->page)
		a->clock->page->windows = 0;
}

void windows_hide(const struct agent *a, struct image_maps *m)
{
	size_t n = 0;

	if (!a->windows)
		return;
	for (size_t i = 0; i < m->n; i++) {
		const struct image_vma *v = &m->v[i];

		if (v->start - GUEST_AT >= SIZE || !v->file || m->files[v->file - 1].ino != a->windows->ino)
			m->v[n++] = *v;
	}
	m->n = n;
}

size_t windows_hide_text(char *text, size_t n)
{
	char *from = memmem(text, n, "/memfd:" NAME, sizeof("/memfd:" NAME) - 1), *to = from, *end = text + n;

	if (!from)
		return n;
	while (from > text && from[-1] != '\n')
		from--;
	while (to < end && (to[-1] != '\n' || isupper((unsigned char)*to))) /* its attributes begin with a capital */
		to++;
	memmove(from, to, (size_t)(end - to));
	return n - (size_t)(to - from);
}
