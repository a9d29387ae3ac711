/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The ways in which the command ends. Promise: each gives a code of exits.def. Must not: know a verb by name. */
#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>
#include "cli.h"
#include "out.h"
#include "reason.h"

/* Most reasons mean CLI_REFUSED. An error without a reason is judged by its errno. */
enum cli_exit cli_exit_of(const struct err *e)
{
	switch (e->reason) {
	case CLI_REASON_NONE:
		break;
	case CLI_REASON_NO_DAEMON:
	case CLI_REASON_NODE_DEAD:
	case CLI_REASON_NODE_UNREACHABLE:
		return CLI_UNREACHABLE;
	case CLI_REASON_TIMEOUT:
		return CLI_TIMEOUT;
	case CLI_REASON_LINK_LOST:
	case CLI_REASON_HOST_KILLED:
		return CLI_LOST;
	case CLI_REASON_INTERNAL:
	case CLI_REASON_PROTOCOL:
	case CLI_REASON_FAULT:
		return CLI_FAILED;
	default:
		return CLI_REFUSED;
	}
	switch (e->code) {
	case -EINVAL:
		return CLI_USAGE;
	case -EPERM:
	case -EACCES:
	case -EEXIST:
		return CLI_REFUSED;
	case -ETIMEDOUT:
		return CLI_TIMEOUT;
	case -ECONNREFUSED:
	case -ENOENT:
		return CLI_UNREACHABLE;
	default:
		return CLI_FAILED;
	}
}

int cli_fail(const struct err *e)
{
	_cleanup_free_ char *safe = out_safe(e->text);

	(void)fflush(stdout);
	(void)fprintf(stderr, "godwit: %s\n", safe ? safe : e->text);
	return cli_exit_of(e);
}

int cli_exec(char **argv)
{
	int code;

	(void)fflush(nullptr);
	(void)execvp(argv[0], argv);
	code = errno == ENOENT || errno == ENOTDIR ? CLI_NOT_FOUND : CLI_NOT_EXECUTABLE;
	(void)fprintf(stderr, "godwit: cannot execute \"%.200s\": %s\n", argv[0], strerror(errno));
	return code;
}

int cli_end_as(int status)
{
	struct rlimit none = {0, 0};

	if (WIFEXITED(status))
		return WEXITSTATUS(status);
	/* Dying of the same signal lets a shell see what has happened. No second core file is written. */
	(void)setrlimit(RLIMIT_CORE, &none);
	(void)prctl(PR_SET_DUMPABLE, 0);
	(void)signal(WTERMSIG(status), SIG_DFL);
	sigset_t set;

	(void)sigemptyset(&set);
	(void)sigaddset(&set, WTERMSIG(status));
	(void)raise(WTERMSIG(status));
	(void)sigprocmask(SIG_UNBLOCK, &set, nullptr);
	return 128 + WTERMSIG(status);
}
