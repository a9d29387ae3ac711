/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * godwit-keys: holds the private keys of cluster and node for godwitd, which is at descriptor 0 and starts it as root.
 * Promise: it does only what requests.c lists, and ends with the daemon. Must not: read from the network, or from a
 * user.
 */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <unistd.h>
#include "base/helper_program.h"
#include "base/log.h"
#include "base/prompt.h"
#include "privilege/own_filter.h"
#include "requests.h"

int main(int argc, char **argv)
{
	static struct monitor m;
	struct err e = {0};
	int r;

	log_open("godwit-keys", LOG_INFO_);
	if (argc != 3) {
		(void)fprintf(stderr, "usage: godwit-keys STATE-DIR RUN-DIR (started by godwitd)\n");
		return 2;
	}
	m.state_dir = argv[1];
	m.run_dir = argv[2];
	helper_program_begin();
	(void)signal(SIGCHLD, SIG_IGN);
	prompt_raise_daemon(); /* which waits for it */
	(void)prctl(PR_SET_DUMPABLE, 0);
	if (own_filter_drop_and_enter(OWN_KEYS, &e) < 0) {
		log_error("%s", e.text);
		return 1;
	}
	do
		r = requests_serve(&m, STDIN_FILENO);
	while (r == 0);
	if (r != -EPIPE)
		log_error("godwitd has sent something that is no request");
	requests_end(&m);
	return r != -EPIPE;
}
