/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The least that a command on another node can take: a client that only connects and waits, and a server that only
 * starts `true` and says how it ended. No user, no directory, no encryption, no stream.
 *
 *   bench-least serve ADDRESS      says "ready" and serves until it is ended
 *   bench-least ADDRESS            one command
 */
#include <arpa/inet.h>
#include <spawn.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#define PORT 4434

static int serve(const struct sockaddr_in *sa)
{
	char name[] = "true", *const command[] = {name, nullptr};
	int on = 1, s = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), c, status;
	pid_t pid;

	if (setsockopt(s, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) < 0 ||
	    bind(s, (const struct sockaddr *)sa, sizeof(*sa)) < 0 || listen(s, 16) < 0)
		return 1;
	(void)puts("ready");
	(void)fflush(stdout);
	while ((c = accept4(s, nullptr, nullptr, SOCK_CLOEXEC)) >= 0) {
		char code = 127;

		if (posix_spawnp(&pid, name, nullptr, nullptr, command, environ) == 0 &&
		    waitpid(pid, &status, 0) == pid)
			code = (char)WEXITSTATUS(status);
		(void)!write(c, &code, 1);
		(void)close(c);
	}
	return 1;
}

int main(int argc, char **argv)
{
	struct sockaddr_in sa = {.sin_family = AF_INET, .sin_port = htons(PORT)};
	int s;
	char code;

	if (argc < 2 || inet_pton(AF_INET, argv[argc - 1], &sa.sin_addr) != 1)
		return 2;
	if (argc == 3)
		return serve(&sa);
	s = socket(AF_INET, SOCK_STREAM, 0);
	if (connect(s, (const struct sockaddr *)&sa, sizeof(sa)) < 0 || read(s, &code, 1) != 1)
		return 1;
	return code;
}
