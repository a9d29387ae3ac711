/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The inode at the other end of a connected socket, and which end has called, by sock_diag(7).
 * Promise: a peer on this machine is never taken for one elsewhere, unless address translation hides it.
 */
#ifndef GODWIT_BASE_SOCK_DIAG_H
#define GODWIT_BASE_SOCK_DIAG_H

#include <sys/types.h>

#include "cleanup.h"

/* Both return -EAGAIN if nobody has accepted the connection yet or it is closed, and another error if Linux does not
 * say. A TCP peer on another machine has the inode 0. */
[[nodiscard]] int sock_diag_unix_peer(ino_t own, ino_t *ret);
[[nodiscard]] int sock_diag_tcp_peer(int fd, ino_t ino, ino_t *ret);
/* Tells whether the socket's holder has made the connection as a client. Returns false in doubt. */
bool sock_diag_is_outgoing(int fd, ino_t ino);

#endif
