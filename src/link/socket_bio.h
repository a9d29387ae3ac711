/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The socket under TLS, as an OpenSSL BIO of our own: OpenSSL's raises SIGPIPE, and a library may not change
 * the signals of its program.
 * Promise: sends with MSG_NOSIGNAL, never waits, keeps the errno of the last failure. A preamble of the protocol in the
 * place of TLS is an error (EPROTONOSUPPORT) and stays unread. A peer that takes nothing any more makes OpenSSL wait to
 * write and not give up: what that peer has sent before can still be read. Must not: close the fd.
 */
#ifndef GODWIT_LINK_SOCKET_BIO_H
#define GODWIT_LINK_SOCKET_BIO_H

#include <stdint.h>
#include <openssl/bio.h>
#include "../base/buf.h"

struct socket_bio { /* lives in the link, longer than the BIO */
	int fd;
	int error; /* errno of the last read or write that failed for good, else 0 */
	bool ended; /* the peer has closed its side */
	bool cut; /* nothing can be sent any more */
	bool reset; /* because the peer, or who speaks for it, knows of no such connection */
	bool more; /* another record follows at once */
	struct buf gathered; /* such records wait here, so that one send(2) takes many */
	uint64_t streamed_ns; /* when several records last went together */
	struct buf early; /* taken off the socket, and not yet by OpenSSL */
	bool begun; /* something was read */
	uint64_t sent; /* bytes that the kernel has taken */
};

/* No stream of records goes through it, which would need its buffers again at once. */
bool socket_bio_is_calm(const struct socket_bio *s);

/* The BIO belongs to the caller; nullptr: out of memory. */
BIO *socket_bio_new(struct socket_bio *s);
void socket_bio_release(struct socket_bio *s); /* its buffers */

/* Makes room in the socket: what has come waits in `early`, up to `most` bytes. False: no more can be taken. */
bool socket_bio_take_in(struct socket_bio *s, size_t most);

#endif
