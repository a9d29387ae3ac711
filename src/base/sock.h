/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Unix and TCP sockets with the options that the project always wants (CLOEXEC, NODELAY, deadlines).
 * Promise: every fd returned is CLOEXEC; every wait has a deadline. Must not: know what is sent.
 */
#ifndef GODWIT_BASE_SOCK_H
#define GODWIT_BASE_SOCK_H

#include <stdint.h>
#include <stddef.h>
#include <sys/types.h>
#include <sys/socket.h>
#include "err.h"

/* type: SOCK_STREAM or SOCK_SEQPACKET, may be or-ed with SOCK_NONBLOCK. A stale socket file is replaced, one at
 * which a program listens is not (-EADDRINUSE); mode is the file's. Returns the listening fd (non-blocking) or -errno.
 */
[[nodiscard]] int sock_listen_unix(const char *path, int type, unsigned mode, struct err *e);
[[nodiscard]] int sock_connect_unix(const char *path, int type, struct err *e);

/* host: numeric IPv4/IPv6 address or name; "" or "*" to listen on all. Non-blocking, NODELAY, KEEPALIVE. */
[[nodiscard]] int sock_listen_tcp(const char *host, uint16_t port, struct err *e);
/* Waits for the connection until the deadline (CLOCK_MONOTONIC ns); returns a non-blocking fd or -errno. */
[[nodiscard]] int sock_connect_tcp(const char *host, uint16_t port, uint64_t deadline_ns, struct err *e);
/* Starts a connection and returns a non-blocking fd; writable means decided (SO_ERROR). It waits only for a name
 * server, where host is a name. */
[[nodiscard]] int sock_start_tcp(const char *host, uint16_t port, struct err *e);
/* The same with packets that carry at most `segment` bytes, in both directions; 0: no such limit. */
[[nodiscard]] int sock_start_narrow(const char *host, uint16_t port, int segment, struct err *e);
/* sock_start_tcp() without waiting: found is what getaddrinfo(3) has made of host and port. */
struct addrinfo;
[[nodiscard]] int sock_start_found(const struct addrinfo *found, const char *host, uint16_t port, struct err *e);
/* Before connect(2) of IPv6: not from an address that is soon given up for the sake of privacy (RFC 5014). */
void sock_prefer_lasting(int fd);
void sock_take_nothing(int fd); /* TCP drops what comes from now on, and acknowledges none of it */

/* One message (SEQPACKET) or bytes (STREAM), with at most one fd (-1: none). Bytes sent or -errno: -EAGAIN when the
 * other end has not read for long. It does not wait for that, or a daemon that hangs would hold up every process. */
[[nodiscard]] ssize_t sock_send_fd(int sock, const void *p, size_t n, int fd);
/* Receives; *ret_fd is an owned CLOEXEC fd or -1. 0 = end. A cut (MSG_TRUNC) message is -EMSGSIZE. */
[[nodiscard]] ssize_t sock_recv_fd(int sock, void *p, size_t n, int *ret_fd);

[[nodiscard]] int sock_peer_cred(int sock, pid_t *ret_pid, uid_t *ret_uid, gid_t *ret_gid);
bool sock_has_timeout(int sock); /* for receiving or sending; true also if that cannot be found out */
/* poll() one fd for events until the deadline; revents > 0, -ETIMEDOUT, -errno. */
[[nodiscard]] int sock_wait(int fd, short events, uint64_t deadline_ns);
bool sock_has_input(int fd); /* or has ended */
/* So many bytes of its buffer for sending are free, as the kernel counts them, or half of it. False for -1. */
bool sock_has_room(int fd, int bytes);

/* Tells systemd that this program serves now: sd_notify(3), where $NOTIFY_SOCKET says so. */
void sock_tell_ready(void);

#endif
