/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See signal_process.h. */
#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>
#include "base/file.h"
#include "out.h"
#include "signal_process.h"

const char *const signal_names[SIGNAL_NAMES] = {"TERM", "INT", "HUP", "STOP", "CONT", "KILL"};

int signal_process(const char *at, const json_t *process, const char *name, struct err *e)
{
	static const int numbers[SIGNAL_NAMES] = {SIGTERM, SIGINT, SIGHUP, SIGSTOP, SIGCONT, SIGKILL};
	const char *named = getenv("GODWIT_SOCKET"); /* A word without a slash names a node of a sandbox. */
	pid_t pid = (pid_t)out_num(process, "pid");
	_cleanup_close_ int fd = -1;
	struct proc_stat st;
	size_t i = 0;

	while (i < SIGNAL_NAMES && strcmp(signal_names[i], name) != 0)
		i++;
	if (i == SIGNAL_NAMES)
		return err_set(e, -EINVAL, "There is no signal of that name here.");
	if (at)
		return err_set(e, -EXDEV, "Signals can only be sent on the node itself, without --at.");
	if (named && *named && !strchr(named, '/'))
		return err_set(e, -EXDEV, "Signals can only be sent on the node itself, which GODWIT_SOCKET is not.");
	fd = pid > 1 ? (int)syscall(SYS_pidfd_open, pid, 0) : -1;
	if (fd < 0 || proc_read_stat(pid, &st) < 0 || st.start_time != (uint64_t)out_num(process, "start"))
		return err_set(e, -ESRCH, "The process has ended.");
	if (syscall(SYS_pidfd_send_signal, fd, numbers[i], nullptr, 0) < 0)
		return err_set(e, -errno, "%s", strerror(errno));
	return 0;
}
