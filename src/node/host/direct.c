/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See direct.h. Whether the user may have an opener, the launcher decides. */
#include "direct.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "base/cgroup.h"
#include "base/log.h"
#include "node/core/launcher.h"
#include "node/core/node.h"
#include "node/process/sample.h"

static void on_launched(struct node *n, void *arg, pid_t pid, const struct err *e)
{
	if (!pid)
		log_some(LOG_INFO_, "a guest gets no direct files: %s", e->text);
}

/* A thread spins in the kernel if a signal finds it in a call on a direct file that waits for a page from home. Recent
 * kernels, such as Linux 7.3, do not throttle it there, so it would leave the agent no time to bring the page. */
static bool shares_quota_with_guests(pid_t agent)
{
	_cleanup_free_ char *text = cgroup_read(agent);
	struct cgroup g;

	for (bool more = cgroup_find(&g, text, "cpu", CGROUP_ROOT); more; more = cgroup_up(&g)) {
		if (sample_group_cpus(g.dir, g.v1) < 1000 * sysconf(_SC_NPROCESSORS_ONLN))
			return true;
	}
	return false;
}

void direct_start_opener(struct helper *h, const struct wire_helper_opener *m, int fd)
{
	struct err e = {0};

	if (strcmp(h->node->settings.files_direct.text, "no") == 0)
		return;
	h->barred = false;
	if (shares_quota_with_guests(h->os_pid))
		log_some(LOG_INFO_, "a guest gets no direct files: this node's guests have a CPU quota; "
				    "limit them by AllowedCPUs= or CPUWeight= instead");
	else if (!launch_opener(h->node, h->user, m->uid, fd, on_launched, nullptr, &e))
		on_launched(h->node, nullptr, 0, &e);
}

static bool may_have_files(const struct helper *h)
{
	return h->greeted && h->kind == HELPER_AGENT && h->arrived_ns && !h->barred;
}

void direct_second(struct node *n)
{
	struct helper *h = n->helpers;

	while (h && !may_have_files(h))
		h = h->next;
	if (!h || !shares_quota_with_guests(h->os_pid)) /* all agents are in one control group */
		return;
	for (; h; h = h->next) {
		if (may_have_files(h))
			h->barred = helper_send(h, NODE_FRAME(n, helper_no_direct, &(struct wire_helper_no_direct){0}),
						-1) == 0;
	}
}
