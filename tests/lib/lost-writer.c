/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Writes a line, and ends as a lost process does, without a cluster. It first waits until the process that its
 * argument names is asleep, so that this reader has finished setting up its descriptors.
 */
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/file.h"
#include "base/readers.h"

constexpr int DEADLINE_SECONDS = 60;

int main(int argc, char **argv)
{
	pid_t reader = argc > 1 ? (pid_t)strtol(argv[1], nullptr, 10) : getppid();
	struct proc_stat st;

	(void)alarm(DEADLINE_SECONDS);
	if (write(STDOUT_FILENO, "part\n", 5) < 0)
		return EXIT_FAILURE;
	while (proc_read_stat(reader, &st) == 0 && st.state != 'S')
		(void)poll(nullptr, 0, 1);
	(void)readers_kill_with(&(pid_t){getpid()}, 1);
	return raise(SIGKILL);
}
