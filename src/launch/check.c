/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Which processes a shepherd may be started for, and which users an executor: see check.h.
 */
#include "check.h"

#include <errno.h>
#include <limits.h>
#include <linux/capability.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>
#include "base/cleanup.h"
#include "base/file.h"
#include "base/system_account.h"
#include "base/threads.h"
#include "wire/reasons.h"

#define PF_KTHREAD_FLAG 0x00200000U /* linux/sched.h */

int check_target(int64_t pid, pid_t daemon, struct err *e)
{
	struct proc_stat st;

	if (pid <= 0 || pid > INT_MAX || proc_read_stat((pid_t)pid, &st) < 0 || thread_process((pid_t)pid) != pid)
		return err_reason(e, REASON_NO_SUCH_PROCESS, -ESRCH, "there is no process %lld on this node",
				  (long long)pid);
	if (st.flags & PF_KTHREAD_FLAG)
		return err_reason(e, REASON_KERNEL_THREAD, -EPERM, "process %lld is a kernel thread", (long long)pid);
	/* A helper is known by its parent or session leader too, but its name is what a person would recognise. Anyone
	 * may take such a name; that only keeps his own process at home. */
	if (pid == 1 || pid == getpid() || pid == daemon || st.ppid == getpid() || !strncmp(st.comm, "godwit-", 7) ||
	    !strcmp(st.comm, "godwitd"))
		return err_reason(e, REASON_INIT, -EPERM, "process %lld is init or a part of Godwit", (long long)pid);
	if (proc_has_ended(st.state, st.num_threads))
		return err_reason(e, REASON_ZOMBIE, -ESRCH, "process %lld has already ended", (long long)pid);
	return 0;
}

int check_rights(enum helper_role role, struct err *e)
{
	static const struct {
		int capability;
		const char *name;
		enum helper_role from;
	} needed[] = {
	    {CAP_SYS_PTRACE, "CAP_SYS_PTRACE", ROLE_SHEPHERD}, {CAP_KILL, "CAP_KILL", ROLE_SHEPHERD},
	    {CAP_SETUID, "CAP_SETUID", ROLE_SHEPHERD},         {CAP_SETGID, "CAP_SETGID", ROLE_SHEPHERD},
	    {CAP_SYS_ADMIN, "CAP_SYS_ADMIN", ROLE_AGENT},
	};

	/* A program that root executes gets the bounding set. */
	for (size_t i = 0; geteuid() == 0 && i < ARRAY_SIZE(needed); i++) {
		if (role >= needed[i].from && prctl(PR_CAPBSET_READ, needed[i].capability, 0, 0, 0) == 0)
			return err_set(e, -ENOTSUP,
				       "godwit-launcher lacks %s, which a %s needs; a container has to be given it",
				       needed[i].name, role == ROLE_AGENT ? "host" : "home");
	}
	return 0;
}

int exec_users_find(const char *word, enum exec_users *ret)
{
	static const char *const words[] = {"nobody", "users", "all"};

	static_assert(ARRAY_SIZE(words) == EXEC_USERS__MAX, "each has a word");
	for (size_t i = 0; i < ARRAY_SIZE(words); i++) {
		if (!strcmp(word, words[i])) {
			*ret = (enum exec_users)i;
			return 0;
		}
	}
	return -EINVAL;
}

int check_user(const char *user, uid_t uid, uid_t daemon, enum exec_users who, struct err *e)
{
	struct err why = {};
	int allowed;

	if (!*user || *user == '-' || uid == (uid_t)-1)
		return err_reason(e, REASON_USER, -EPERM, "no user is named");
	if (who == EXEC_NOBODY)
		return err_reason(e, REASON_USER, -EPERM, "this node executes no commands for others");
	/* Unless the daemon is root itself, as in tests, its user is nobody else's. */
	if (uid == daemon && uid != 0)
		return err_reason(e, REASON_USER, -EPERM, "user id %u is that of the node's daemon", uid);
	if (who == EXEC_ALL || (uid != 0 && !is_system_account(uid)))
		return 0;
	allowed = exec_allow_has(user, uid, &why);
	if (allowed)
		return allowed < 0 ? err_reason(e, REASON_USER, -EPERM, "%s", why.text) : 0;
	return err_reason(
	    e, REASON_USER, -EPERM,
	    "this node executes no commands of %s%s, nor serves it files; its administrator allows that by "
	    "adding the name to " EXEC_ALLOW_FILE,
	    uid ? "the system account " : "", user);
}

int check_hook(const char *program, struct err *e)
{
	return check_roots_file(program, e);
}
