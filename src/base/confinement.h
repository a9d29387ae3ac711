/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Whether a process is confined, as a hardened service or a sandboxed application is. A command on another node and a
 * path through /mfs would not be, so such a process gets neither.
 * Promise: a process that cannot be examined counts as confined. Must not: need a privilege, or ask a name service.
 */
#ifndef GODWIT_BASE_CONFINEMENT_H
#define GODWIT_BASE_CONFINEMENT_H

#include <stdint.h>
#include <sys/types.h>
#include "err.h"

/* The source of a tmpfs that marks a view (exec/view.h), whose mounts and no_new_privs are Godwit's own doing. */
constexpr char CONFINEMENT_VIEW[] = "godwit-view";

/* May the thread or process use other nodes? It may if it is no more confined than `node`, a process with the rights of
 * a login, or if it is root's or EXEC_ALLOW_FILE names its user. Returns 0, or with e -EPERM, or -ESRCH if /proc hides
 * one of the two. */
[[nodiscard]] int confinement_check(pid_t pid, pid_t node, struct err *e);
/* The same for a stream of requests: a thread that has passed is not examined again for 20 ms. The node is
 * this process's parent. */
[[nodiscard]] int confinement_check_often(pid_t pid, struct err *e);
/* The same for the process that has connected a Unix socket, or listens on it. */
[[nodiscard]] int confinement_check_peer(int socket, pid_t node, struct err *e);
/* The same for a program without the launcher's pid: the peer may be as confined as pid 1, or as the program itself. */
[[nodiscard]] int confinement_check_neighbour(int socket, struct err *e);

#endif
