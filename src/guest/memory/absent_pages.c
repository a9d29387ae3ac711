/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See absent_pages.h. */
#include "absent_pages.h"
#include "access.h"
#include "guest/core/threads.h"

#include <linux/userfaultfd.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>

#include "base/file.h"

struct poison { /* struct uffdio_poison, Linux 6.6 */
	struct uffdio_range range;
	uint64_t mode;
	int64_t updated;
};
#define POISON_ _IOWR(UFFDIO, 0x08, struct poison)

void absent_note_fault(struct guest_process *proc, pid_t tid, uint64_t page)
{
	struct guest_thread *g = thread_of_tid(proc, tid);

	if (g)
		g->fault_page = page;
}

/* One that sleeps in the fault of an instruction has the call -1: proc_pid_syscall(5). */
static bool is_in_call(const struct guest_thread *g)
{
	char text[200];

	return g->t.stop == TRACEE_RUNNING && file_read_small(proc_path(g->t.pid, "syscall"), text, sizeof(text)) > 0 &&
	       *text != '-';
}

/* An instruction would get a SIGBUS for broken memory, which the kernel logs. */
void absent_fail_calls(struct guest_process *proc, uint64_t page)
{
	struct poison p = {.range = {page, IMAGE_PAGE}};
	bool any = false;
	uint64_t *v;

	for (size_t i = 0; i < proc->threads_n; i++)
		any |= proc->threads[i]->fault_page == page && is_in_call(proc->threads[i]);
	v = any ? reallocarray(proc->poisoned, proc->poisoned_n + 1, sizeof(*v)) : nullptr;
	if (!v)
		return;
	proc->poisoned = v;
	if (ioctl(proc->uffd, POISON_, &p) == 0)
		v[proc->poisoned_n++] = page;
}

/* The guest has run on, and may have put other memory there, which we could read. */
static bool is_still_poisoned(struct agent *a, uint64_t page)
{
	uint8_t byte;

	return agent_check_file_ranges(&a->guest) == 0 && agent_in_file_range(&a->guest, page, 1) &&
	       tracee_read_present(main_tracee(a), page, &byte, 1) < 0;
}

int absent_clear(struct agent *a)
{
	struct tracee *t = main_tracee(a);
	uint64_t ip = t->syscall_ip;
	int64_t v;
	int r = 0;

	t->syscall_ip = agent_own_call(a);
	while (r == 0 && a->guest.poisoned_n) {
		uint64_t page = a->guest.poisoned[--a->guest.poisoned_n];

		if (is_still_poisoned(a, page))
			r = tracee_syscall(t, &v, SYS_madvise, page, IMAGE_PAGE, DONTNEED_LOCKED, 0, 0, 0);
	}
	t->syscall_ip = ip;
	return r;
}
