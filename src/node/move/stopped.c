/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A shepherd runs as its process's user, so `pkill -STOP -u USER` stops it, too. A SIGCONT for the process alone then
 * stays pending, as only the shepherd can let it act.
 * Promise: such a shepherd is continued within a second. Must not: continue one whose process is meant to stay stopped.
 */
#include "stopped.h"

#include <signal.h>
#include <stdlib.h>
#include "base/file.h"
#include "node/process/helpers.h"
#include "node/core/launcher.h"
#include "node/core/node.h"

static bool is_continued(pid_t pid)
{
	char pending[24];

	return proc_read_status(pid, "ShdPnd", pending, sizeof(pending)) == 0 &&
	       (strtoull(pending, nullptr, 16) >> (SIGCONT - 1) & 1);
}

void stopped_second(struct node *n)
{
	for (const struct helper *h = n->helpers; h; h = h->next) {
		struct wire_launch_continue m = {.pid = h->os_pid};
		struct proc_stat st;

		if (h->kind != HELPER_SHEPHERD || !h->pid || proc_read_stat(h->os_pid, &st) < 0)
			continue;
		if (st.state == 'T' && is_continued((pid_t)h->pid))
			launcher_tell(n, NODE_FRAME(n, launch_continue, &m));
	}
}
