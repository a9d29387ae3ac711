/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See kills.h. */
#include "kills.h"

#include <dirent.h>
#include <errno.h>
#include <linux/audit.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <signal.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>
#include <unistd.h>
#include "../base/file.h"
#include "../files/files.h"
#include "init.h"
#include "machine.h"

/* The filter passes only this part of all pids, as the caller's node goes on counting. */
constexpr pid_t PASSED_PART = 64;

void kills_find_used_pids(struct used_pids *ret)
{
	_cleanup_closedir_ DIR *all = opendir("/proc");
	const struct dirent *entry;

	*ret = (struct used_pids){};
	while (all && (entry = readdir(all))) {
		size_t block = strtoul(entry->d_name, nullptr, 10) % KILLS_PID_LIMIT / KILLS_BLOCK;

		ret->blocks[block / 8] |= (uint8_t)(1U << block % 8);
	}
}

static bool is_used(const struct used_pids *used, pid_t pid)
{
	pid_t block = pid % KILLS_PID_LIMIT / KILLS_BLOCK;

	return used->blocks[block / 8] >> block % 8 & 1;
}

static pid_t end_of_unused(const struct used_pids *used, pid_t first, pid_t pid_max)
{
	pid_t end = first;

	while (end < first + pid_max / PASSED_PART && !is_used(used, end))
		end += KILLS_BLOCK - end % KILLS_BLOCK;
	return end;
}

int kills_filter(const struct used_pids *callers, pid_t first, pid_t pid_max)
{
	constexpr unsigned flags = SECCOMP_FILTER_FLAG_NEW_LISTENER | SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV |
				   SECCOMP_FILTER_FLAG_SPEC_ALLOW;
	/* The long jumps all lead to the last instruction. A negative pid names a process group. */
	struct sock_filter code[] = {
	    BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, arch)),
	    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, MACHINE_AUDIT_ARCH, 0, 12),
	    BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
	    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_kill, 2, 0),
	    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_rt_sigqueueinfo, 1, 0),
	    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_pidfd_open, 0, 8),
	    BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, args[0])),
	    BPF_JUMP(BPF_JMP | BPF_JGT | BPF_K, INT32_MAX, 0, 1),
	    BPF_STMT(BPF_ALU | BPF_NEG, 0),
	    BPF_JUMP(BPF_JMP | BPF_JGE | BPF_K, INIT_FIRST_FREE, 0, 4),
	    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, (uint32_t)getpid(), 3, 0),
	    BPF_JUMP(BPF_JMP | BPF_JGE | BPF_K, (uint32_t)first, 0, 1),
	    BPF_JUMP(BPF_JMP | BPF_JGE | BPF_K, (uint32_t)end_of_unused(callers, first, pid_max), 0, 1),
	    BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF),
	    BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
	};
	long listener = syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, flags,
				&(struct sock_fprog){ARRAY_SIZE(code), code});

	return listener < 0 ? -errno : (int)listener;
}

static bool is_own(struct own_pids own, pid_t target)
{
	long pid = labs(target);
	bool was_given = own.first <= own.last + 1 ? pid >= own.first && pid <= own.last
						   : pid >= own.first || pid <= own.last;

	return was_given || kill(target, 0) == 0 || errno != ESRCH;
}

/* Such a thread means the pids of that namespace. Each of its own pids follows a tab. */
static bool has_further_namespace(pid_t thread)
{
	char pids[64];

	return proc_read_status(thread, "NSpid", pids, sizeof(pids)) < 0 || strrchr(pids, '\t') != pids;
}

/* A command of root may have become another user. */
static bool is_other_user(pid_t thread)
{
	uid_t uids[4];
	gid_t gids[4];

	return proc_read_uids(thread, uids, gids) < 0 || (uids[0] != getuid() && uids[1] != getuid());
}

/* Returns 0 or -errno. */
static int kill_on_callers_node(int far, pid_t target, int signo)
{
	_cleanup_close_ int root = files_open_root(far);

	return root < 0 || ioctl(root, FILES_KILL_IOCTL, &(struct files_kill){target, signo}) < 0 ? -errno : 0;
}

static bool is_result_of_kill(int r)
{
	return r == 0 || r == -ESRCH || r == -EPERM || r == -EINVAL;
}

/* No descriptor can refer to another node's process. After ENOSYS, programs use kill() as on an older kernel.
 * The value of sigqueue() is not passed on, so that call may only probe.
 * Returns 0 or -errno: -ENOTCONN if the node cannot be asked. */
static int result_of(const struct seccomp_notif *call, int far)
{
	bool has_value = call->data.nr == SYS_rt_sigqueueinfo && (int)call->data.args[1] != 0;
	bool is_forbidden = has_value || is_other_user((pid_t)call->pid);
	int refusal = call->data.nr == SYS_pidfd_open ? -ENOSYS : is_forbidden ? -EPERM : 0;
	int r = kill_on_callers_node(far, (pid_t)call->data.args[0], refusal ? 0 : (int)call->data.args[1]);

	if (!is_result_of_kill(r))
		return -ENOTCONN;
	return refusal && r != -ESRCH ? refusal : r;
}

bool kills_answer(int listener, struct own_pids own, int far)
{
	struct seccomp_notif call = {};
	struct seccomp_notif_resp answer = {};

	if (ioctl(listener, SECCOMP_IOCTL_NOTIF_RECV, &call) < 0)
		return true;
	answer.id = call.id;
	if (is_own(own, (pid_t)call.data.args[0]) || has_further_namespace((pid_t)call.pid))
		answer.flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE;
	else
		answer.error = result_of(&call, far);
	if (answer.error == -ENOTCONN && ioctl(listener, SECCOMP_IOCTL_NOTIF_ID_VALID, &call.id) == 0)
		return false;
	(void)ioctl(listener, SECCOMP_IOCTL_NOTIF_SEND, &answer);
	return true;
}
