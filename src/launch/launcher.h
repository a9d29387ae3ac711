/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The state of godwit-launcher, which main.c, requests.c and children.c share.
 */
#ifndef GODWIT_LAUNCH_LAUNCHER_H
#define GODWIT_LAUNCH_LAUNCHER_H

#include <sys/types.h>
#include "base/loop.h"
#include "check.h"
#include "group.h"
#include "patience.h"
#include "spawn.h"

struct client {
	struct launcher *launcher;
	struct client *next;
	struct loop_watch *watch;
	int fd;
	pid_t pid; /* of the daemon */
};

struct launcher {
	struct loop *loop;
	struct client *clients;
	struct child *children;
	unsigned n_clients, n_children;
	struct zygote shepherds, agents;
	char run[256];
	struct group memory; /* of the guests */
	struct group commands; /* of users of other nodes */
	struct group jobs; /* of guests that have a limit at home */
	struct patience patience; /* with those who wait for memory in it */
	struct loop_watch *sweep; /* timer: groups are to be removed */
	const char *tree; /* where the files of all nodes are to be; nullptr: nowhere, and no godwit-files */
	pid_t files; /* godwit-files, which is started again when it has ended */
	pid_t gate; /* godwit-gate, which is started again when it has been killed */
	unsigned sweeps; /* how often that is tried yet */
	uid_t user; /* the daemon's */
	enum exec_users who; /* may have executors */
	int fd;
};

#endif
