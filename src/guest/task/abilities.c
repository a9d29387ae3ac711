/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What this host's kernel cannot do, and what its seccomp filter forbids.
 * Promise: a guest gets no error from this host that home might not give. Must not: look at its memory.
 */
#include "abilities.h"

#include <errno.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/pidfd.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/utsname.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/fault.h"
#include "syscalls/syscalls.h"

/* futex_wake(2), of Linux 6.7. Two more follow it, and all other native calls are in Linux 6.1. */
#define FUTEX2_FIRST 454U
#define FUTEX2_LAST 456U

static constexpr uint32_t PROBE_MARK = 0x70726f62; /* The sixth argument of a call that must not be made. */
static constexpr int PROBE_TIMEOUT_MS = 5000;

static bool lacks_futex2, may_lose_answers;
static bool *refused;

/* Only a race could show that commit cce436aafc2a is missing, so this lists the releases that have it. Debian names
 * the upstream release in uts.version only. */
static bool has_seccomp_fix(void)
{
	static const unsigned fixed[][3] = {{6, 1, 156}, {6, 6, 112}, {6, 12, 53}, {6, 17, 3}};
	unsigned major, minor, patch = 0;
	struct utsname uts;
	const char *debian;

	if (uname(&uts) < 0 || sscanf(uts.release, "%u.%u.%u", &major, &minor, &patch) < 2)
		return false;
	debian = strstr(uts.version, "Debian ");
	if (debian)
		(void)sscanf(debian, "Debian %*u.%*u.%u", &patch);
	for (size_t i = 0; i < ARRAY_SIZE(fixed); i++) {
		if (major == fixed[i][0] && minor == fixed[i][1])
			return patch >= fixed[i][2];
	}
	return major > 6 || (major == 6 && minor >= 18);
}

/* The kernel keeps the calls of uprobes from all filters, so they would be made. */
static bool is_probed(unsigned nr)
{
	return sysc_row(nr) && strcmp(sysc_name(nr), "uretprobe") != 0 && strcmp(sysc_name(nr), "uprobe") != 0;
}

[[noreturn]] static void try_each_call(void)
{
	for (unsigned nr = 0; nr <= sysc_max(); nr++) {
		refused[nr] = is_probed(nr);
		if (refused[nr])
			(void)syscall(nr, 0L, 0L, 0L, 0L, 0L, (long)PROBE_MARK);
	}
	(void)syscall(SYS_exit_group, 0L, 0L, 0L, 0L, 0L, 0L); /* _exit() might leave the mark in its register. */
	__builtin_unreachable();
}

/* A process cannot read the filters that it has inherited. But their errors outrank a notification, so a call that
 * reaches our listener is one that they allow. Returns 0 or a positive errno. */
static int listen_to_calls(void)
{
	struct sock_filter code[] = {
	    BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, args[5])),
	    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, PROBE_MARK, 0, 1),
	    BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF),
	    BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
	};
	const struct sock_fprog program = {ARRAY_SIZE(code), code};
	int listener = (int)syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, SECCOMP_FILTER_FLAG_NEW_LISTENER, &program);
	pid_t caller = listener < 0 ? -1 : fork();
	struct pollfd p[] = {{listener, POLLIN}, {-1, POLLIN}};
	int status;

	if (caller == 0) {
		(void)close(listener);
		(void)prctl(PR_SET_DUMPABLE, 0);
		try_each_call();
	}
	if (caller < 0 || (p[1].fd = pidfd_open(caller, 0)) < 0)
		return errno;
	while (poll(p, ARRAY_SIZE(p), PROBE_TIMEOUT_MS) > 0 && !p[1].revents) {
		struct seccomp_notif call = {};

		if (!(p[0].revents & POLLIN) || ioctl(listener, SECCOMP_IOCTL_NOTIF_RECV, &call) < 0)
			continue;
		refused[call.data.nr] = false;
		(void)ioctl(listener, SECCOMP_IOCTL_NOTIF_SEND, &(struct seccomp_notif_resp){.id = call.id});
	}
	if (!p[1].revents || waitpid(caller, &status, 0) != caller)
		return ETIMEDOUT;
	return WIFSIGNALED(status) ? EKEYREJECTED : 0;
}

/* A child tries, as a filter cannot be removed. */
static int probe_filter(struct err *e)
{
	int status, error;
	pid_t pid;

	refused = mmap(nullptr, sysc_max() + 1, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	pid = refused == MAP_FAILED ? -1 : fork();
	if (pid == 0)
		_exit(prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0 ? errno : listen_to_calls());
	if (pid < 0 || waitpid(pid, &status, 0) != pid)
		error = errno;
	else
		error = WIFEXITED(status) ? WEXITSTATUS(status) : EKEYREJECTED;
	if (error == EBUSY) /* The kernel allows a process one listener among all its filters. */
		return err_set(e, -EBUSY,
			       "a seccomp listener watches all processes of the host, and a guest needs its own; "
			       "WSL has one with networkingMode=mirrored");
	if (error == EKEYREJECTED)
		return err_set(e, -EPERM,
			       "the host's seccomp filter would kill a guest for a call that its home allows; have the "
			       "filter return an error instead, as with SystemCallErrorNumber=EPERM");
	return error ? err_set(e, -error, "the host's seccomp filter cannot be probed: %s", strerror(error)) : 0;
}

int abilities_probe(struct err *e)
{
	bool fails = syscall(FUTEX2_FIRST, 0L, 0L, 0L, 0L) < 0 && errno != EINVAL; /* a size is needed */

	lacks_futex2 = fails || fault_point(FAULT_GUEST_FUTEX2) < 0;
	may_lose_answers = !has_seccomp_fix();
	return prctl(PR_GET_SECCOMP) > 0 ? probe_filter(e) : 0;
}

unsigned abilities_first_lacking(void)
{
	return lacks_futex2 ? FUTEX2_FIRST : 0;
}

bool abilities_lack(unsigned nr)
{
	return nr >= FUTEX2_FIRST && nr <= FUTEX2_LAST && lacks_futex2;
}

const bool *abilities_refused(void)
{
	return refused;
}

bool abilities_may_lose_answers(void)
{
	return may_lose_answers;
}
