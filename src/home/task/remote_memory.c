/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Calls that work on the memory of another process, which may be away.
 * Promise: a guest that came home for such a call finds the other one at home, too, or as it is after a deadline. Must
 * not: keep it there.
 *
 * A reader at home cannot be made to wait: userfaultfd covers neither private file mappings nor /proc/PID/mem.
 */
#include "remote_memory.h"
#include "home/core/idmap.h"

#include <linux/capability.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"

#define COME_NS (20 * NSEC_PER_SEC)
#define LEAVING_COMM "godwit-leaving"

pid_t remote_memory_shepherd_of(pid_t pid)
{
	char text[24];
	struct proc_stat st;
	pid_t tracer = proc_read_status(pid, "TracerPid", text, sizeof(text)) < 0 ? 0
										  : (pid_t)strtol(text, nullptr, 10);

	return tracer && tracer != getpid() && proc_read_stat(tracer, &st) == 0 && strcmp(st.comm, SHEPHERD_COMM) == 0
		   ? tracer
		   : 0;
}

bool remote_memory_is_waiting(pid_t shepherd)
{
	struct proc_stat st;

	return proc_read_stat(shepherd, &st) == 0 && strcmp(st.comm, LEAVING_COMM) == 0;
}

/* False only if the kernel is sure to refuse the call. In another user namespace it may allow it, as the maker of that
 * has all capabilities there. */
static bool may_reach(pid_t caller, pid_t other)
{
	char rights[24];
	uid_t uids[4];
	gid_t gids[4];

	return !getuid() || proc_read_uids(other, uids, gids) < 0 || uids[0] == getuid() || !idmap_are_ours(other) ||
	       proc_read_status(caller, "CapEff", rights, sizeof(rights)) < 0 ||
	       ((strtoull(rights, nullptr, 16) & 1ULL << CAP_SYS_PTRACE) && idmap_are_ours(caller));
}

void remote_memory_needed(pid_t caller, const struct regs *regs)
{
	uint64_t deadline = clock_mono_ns() + COME_NS;
	pid_t pid, shepherd, asked = 0;

	if (!image_is_restart((int64_t)REG_RESULT(regs)) ||
	    (REG_CALL(regs) != SYS_process_vm_readv && REG_CALL(regs) != SYS_process_vm_writev &&
	     REG_CALL(regs) != SYS_ptrace))
		return;
	pid = (pid_t)(REG_CALL(regs) == SYS_ptrace ? REG_ARG1(regs) : REG_ARG0(regs));
	if (pid <= 1 || !may_reach(caller, pid))
		return;
	/* Ours is at home. The other's shepherd may wait for it in the same way, and goes by our name. */
	(void)prctl(PR_SET_NAME, LEAVING_COMM);
	/* One that has just been made is looked after by its maker's, and then by another. */
	while ((shepherd = remote_memory_shepherd_of(pid)) && clock_mono_ns() < deadline) {
		if (shepherd != asked && kill(shepherd, SIGTERM) < 0)
			break;
		asked = shepherd;
		(void)poll(nullptr, 0, 1);
	}
	(void)prctl(PR_SET_NAME, SHEPHERD_COMM);
	if (remote_memory_shepherd_of(pid))
		log_warn("process %d is needed at home, and does not come", pid);
}
