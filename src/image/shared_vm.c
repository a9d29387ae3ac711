/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Processes that have one address space; see shared_vm.h. */
#include "shared_vm.h"

#include <linux/kcmp.h>
#include <poll.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "../base/file.h"
#include "../base/threads.h"
#include "inspect.h"

#define LOOKS 30 /* one in a millisecond */

bool shared_vm_with(pid_t pid, pid_t other)
{
	return syscall(SYS_kcmp, pid, other, KCMP_VM, 0UL, 0UL) == 0;
}

/* The maker of a child of vfork() may not have had the processor to begin its wait. */
static bool runs_beside(pid_t pid, pid_t maker, pid_t child)
{
	struct proc_stat st;

	for (int i = 0; shared_vm_with(pid, child); i++) {
		if (i == LOOKS)
			return true;
		if (proc_read_thread_stat(pid, maker, &st) < 0 || st.state == 'D')
			return false;
		if (st.state != 'R')
			return shared_vm_with(pid, child);
		(void)poll(nullptr, 0, 1);
	}
	return false;
}

pid_t shared_vm_child(pid_t pid)
{
	_cleanup_free_ pid_t *threads = nullptr;
	ssize_t n = thread_list(pid, &threads);

	for (ssize_t i = 0; i < n; i++) {
		_cleanup_fclose_ FILE *children = proc_open_children(pid, threads[i]);

		for (pid_t child; (child = proc_next_child(children));) {
			if (runs_beside(pid, threads[i], child))
				return child;
		}
	}
	return 0;
}
