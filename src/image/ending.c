/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See ending.h. */
#include "ending.h"

#include <errno.h>
#include <signal.h>

#include "../base/file.h"
#include "../base/threads.h"
#include "inspect.h"

bool ending_thread(pid_t tid)
{
	struct proc_stat st;
	int r;

	/* In this order: the kernel takes the signal first, and sets the flag a moment later. */
	if (inspect_pending(tid, SIGKILL))
		return true;
	r = proc_read_stat(tid, &st);
	return r < 0 ? r != -EMFILE && r != -ENFILE && r != -ENOMEM : st.flags & (PROC_EXITING | PROC_SIGNALED);
}

bool ending_process(pid_t pid)
{
	_cleanup_free_ pid_t *tids = nullptr;
	ssize_t n = thread_list(pid, &tids);

	/* The main thread last: one that executes a program takes its id. */
	for (ssize_t i = 1; tids && i < n; i++) {
		if (!ending_thread(tids[i]))
			return false;
	}
	return ending_thread(pid);
}
