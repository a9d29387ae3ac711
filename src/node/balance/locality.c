/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * godwit-files tells how much a process reads of /mfs/NODE, and the launcher how much it reads and writes in all. When
 * the policy finds that it pays, the process moves to that node, where it reads those files directly.
 * Promise: it does not wait for the next second, in which a search may be over. Must not: move what the balancer would
 * have to leave alone.
 *
 * The move is priced at bandwidth_mib, or at the link's measured speed for a process at home.
 */
#include "locality.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include "node/host/admission.h"
#include "base/file.h"
#include "node/process/call_rate.h"
#include "node/move/helpers.h"
#include "node/api/methods.h"
#include "node/move/moves.h"
#include "node/core/node.h"
#include "node/process/processes.h"

#define PAUSE_NS (5 * NSEC_PER_SEC) /* without news: the stretch is over */
#define AGAIN_NS (30 * NSEC_PER_SEC) /* lest we and a host that sends it away take turns */
#define TRIPS_PER_FILE 4 /* to find it, to open it, for its ticket, and to close it */

static bool may_be_drawn(const struct tracked *t, const char *node)
{
	return t->family && (t->treat == TREAT_AUTO || t->treat == TREAT_CPU) && !t->confined && !t->move &&
	       strcmp(t->host, node) != 0 && clock_mono_ns() >= MAX(t->locality.not_before_ns, t->not_before_ns) &&
	       !admission_keeps(t->node, t->comm);
}

static void note_reads(struct tracked *t, const char *node, uint64_t bytes, uint64_t opens)
{
	struct locality *l = &t->locality;
	uint64_t now = clock_mono_ns();

	if (now > l->heard_ns + PAUSE_NS) {
		*l = (struct locality){0};
		(void)snprintf(l->node, sizeof(l->node), "%s", node);
	}
	if (strcmp(l->node, node) != 0)
		return;
	l->heard_ns = now;
	l->bytes += bytes;
	l->opens += opens;
	call_rate_ask_one(t);
}

void method_reads(struct request *req)
{
	int64_t thread = 0, bytes = 0, opens = 0;
	const char *node = NULL;
	struct tracked *t;
	char pid[16] = "";

	if (req_int(req, "pid", true, 1, INT32_MAX, &thread) < 0 ||
	    req_string(req, "node", true, NODE_NAME_MAX, &node) < 0 ||
	    req_int(req, "bytes", true, 0, INT32_MAX, &bytes) < 0 ||
	    req_int(req, "opens", true, 0, INT32_MAX, &opens) < 0)
		return;
	(void)!proc_read_status((pid_t)thread, "Tgid", pid, sizeof(pid));
	t = tracked_find(req->data, (pid_t)strtol(pid, NULL, 10));
	if (t && may_be_drawn(t, node))
		note_reads(t, node, (uint64_t)bytes, (uint64_t)opens);
	req_reply(req, json_object());
}

static void weigh_reads(struct tracked *t, const struct policy_io *io, uint64_t cpu_us, uint64_t rss)
{
	struct locality *l = &t->locality;
	uint64_t read = io->read_bytes - l->io.read_bytes;
	struct policy_io writes = *io;
	struct policy_reads r = {.bytes = l->bytes, .cpu_us = cpu_us - l->cpu_us, .rss = rss};
	struct err e = {0};

	r.other_bytes = (read > l->bytes ? read - l->bytes : 0) + io->written_bytes - l->io.written_bytes;
	if (r.other_bytes >= r.bytes) {
		l->heard_ns = 0; /* another node may have more */
		return;
	}
	writes.reads = writes.read_bytes = 0;
	r.trips = l->opens * TRIPS_PER_FILE + call_rate_since(t->node, &l->io, &writes);
	if (!policy_drawn(t->node->policy, tracked_place(t->node, t), l->node, &r))
		return;
	l->not_before_ns = clock_mono_ns() + AGAIN_NS;
	(void)move_start(t->node, t, l->node, false, MOVE_DATA, NULL, NULL, &e);
}

void locality_counted(struct tracked *t, const struct policy_io *io)
{
	struct locality *l = &t->locality;
	struct proc_stat st;
	uint64_t cpu_us;

	if (!l->bytes || clock_mono_ns() > l->heard_ns + PAUSE_NS || !may_be_drawn(t, l->node) ||
	    proc_read_stat(t->pid, &st) < 0)
		return;
	cpu_us = (st.utime + st.stime) * 1000000 / (uint64_t)sysconf(_SC_CLK_TCK) + t->away_cpu_us;
	if (l->begun) {
		weigh_reads(t, io, cpu_us,
			    t->host[0] && t->shepherd ? t->shepherd->rss
						      : (uint64_t)st.rss_pages * (uint64_t)getpagesize());
		return;
	}
	l->begun = true;
	l->bytes = l->opens = 0;
	l->io = *io;
	l->cpu_us = cpu_us;
}
