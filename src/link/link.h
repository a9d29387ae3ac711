/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A link: frames of src/wire over TLS 1.3 on a stream socket that never blocks.
 * Promise: no byte reaches the frame parser before the handshake has authenticated the peer; a frame is handed out
 * whole or not at all; no call blocks unless it is named _wait, and those have a deadline; SIGPIPE is never raised.
 * Must not: know what a message means, log, use threads, or be shared by them.
 *
 * Errors are -errno and a sentence. The first one that is not -EAGAIN, -ETIMEDOUT or -ENOTCONN (the handshake is not
 * done) ends the link: every later call gives it again. -EKEYREJECTED: the peer has other keys (wrong pre-shared key,
 * foreign cluster); -EPROTO: it does not keep to the protocol; -EPIPE: it ended the link in order (only from
 * link_recv); -ECONNRESET: the connection broke.
 *
 * After a fork the child must not call link_free(), which speaks to the peer, but link_forget().
 */
#ifndef GODWIT_LINK_LINK_H
#define GODWIT_LINK_LINK_H

#include <stddef.h>
#include <stdint.h>
#include "../base/buf.h"
#include "../base/err.h"
#include "../wire/wire.h"

#define LINK_NAME_MAX 64 /* bytes of a node's name in its certificate */
#define LINK_KEY_SIZE 32 /* Ed25519: RFC 8032 */
#define LINK_PSK_MIN 16
#define LINK_PSK_MAX 64
#define LINK_PSK_SIZE 32 /* what to use for new keys */
#define LINK_COMPRESS_FILE "compress" /* in godwitd's run directory; empty: no */
#define LINK_OUT_MAX (64U << 20) /* bytes that may wait in link_out(); then wire_*_encode() says -ENOBUFS */

struct link;
struct link_identity; /* a node's certificate and key and the cluster's certificate; serves any number of links */

/* From files in PEM. -errno of the files, -EINVAL when they are no keys or do not belong together. */
[[nodiscard]] int link_identity_load(struct link_identity **ret, const char *ca_path, const char *cert_path,
				     const char *key_path, struct err *e);
/* The same from terminated texts. */
[[nodiscard]] int link_identity_new(struct link_identity **ret, const char *ca_pem, const char *cert_pem,
				    const char *key_pem, struct err *e);
/* Signs n bytes with a private key that another process holds. 0 or -errno. */
#define LINK_SIGNATURE_SIZE 64
struct link_signer {
	int (*sign)(void *arg, const void *p, size_t n, uint8_t ret[static LINK_SIGNATURE_SIZE]);
	void *arg;
};
[[nodiscard]] int link_identity_new_outside(struct link_identity **ret, const char *ca_pem, const char *cert_pem,
					    struct link_signer signer, struct err *e);
const char *link_identity_name(const struct link_identity *id); /* of the node, as its certificate says it */
void link_identity_free(struct link_identity *id); /* nullptr is legal; links made with it go on */

/*
 * Makes a link on a connected stream socket. Nothing is sent yet. The fd becomes the link's on success and stays the
 * caller's on failure; it is made non-blocking and, if TCP, sends small frames at once.
 * psk: a one-time key that both ends know by `identity` (1 to 128 bytes); copied, and wiped after the handshake.
 * TLS 1.3 external pre-shared key with ephemeral Diffie-Hellman (RFC 8446 2.2, psk_dhe_ke); nothing else is accepted.
 * cert: both ends show a certificate that the cluster's key has signed; names of hosts play no part.
 */
[[nodiscard]] int link_new_psk(struct link **ret, int fd, bool server, const char *identity, const uint8_t *psk,
			       size_t psk_len, struct err *e);
[[nodiscard]] int link_new_cert(struct link **ret, int fd, bool server, const struct link_identity *id, struct err *e);

struct disk_file;
/* A link into a file, which it takes over on success. It records what is sent. From link_replay() on it drops that, and
 * what it has recorded is received, from the beginning. It never waits, and nothing is ever pending. */
[[nodiscard]] int link_new_file(struct link **ret, struct disk_file *file);
bool link_file_fits(const struct link *l); /* disk_file_fits() */
bool link_file_is_intact(const struct link *l); /* Reads and authenticates the whole file. */
void link_replay(struct link *l);

/* Before the handshake of a client with a certificate: its greeting is to fill a whole packet. */
void link_greet_at_length(struct link *l);
bool link_is_stuck(const struct link *l); /* the same packet has been lost several times */

/* Before the handshake, with a psk. If both ends call this and LINK_COMPRESS_FILE allows it, each compresses large
 * frames while the network is too slow for them. A file that cannot be looked at allows nothing. */
void link_offer_compression(struct link *l, const char *run_dir);
bool link_has_compressed(const struct link *l); /* anything yet, in either direction? */
bool link_is_slow(const struct link *l); /* has either end found the network that slow in the last seconds? */

/* Has the kernel keep the connection for longer than that although nothing arrives, and send again within a second when
 * the network is back; before Linux 6.15 that may take as long as it was away, but two minutes at most. tcp(7). */
void link_be_patient(struct link *l, uint64_t ns);
/* While on, the link ends with -ETIMEDOUT if the other machine acknowledges nothing for six seconds, or has no room for
 * what waits. Off restores what link_be_patient() has set. For a link whose end loses nothing. */
void link_be_impatient(struct link *l, bool on);
/* Has it last that long also when the machine's own address is gone, for a quarter of an hour at most. To be called
 * every ten seconds or more often, after link_search_ns() while link_searches(), unless one of the functions that wait
 * is. True: the link goes on by another connection, or has ended. */
bool link_look(struct link *l);

/*
 * A link that outlives its connection, which may have gone with the address of either end or been forgotten by a router
 * between them: again.c. When nothing has come for a while, or the connection breaks, both ends look for a new one with
 * the help of their godwitd; each frame arrives once. Meanwhile sending and receiving wait, as for a silent peer. The
 * link ends as before when the other end closes it, and when that end's node says that it is no more.
 *
 * Both ends call this after the handshake, at any time before the connection fails. link_fd() stays the same number,
 * but anew() must have it watched again: that may be called by each function that takes the link. No certificates.
 */
struct link_way {
	const char *run_dir; /* where godwitd listens; must outlive the link. nullptr: see link_take_connection() */
	const char *node; /* where the other end is */
	bool guest; /* this is the end of the guest; the other is its home's */
	void (*anew)(void *arg);
	void *arg;
};
[[nodiscard]] int link_last(struct link *l, const struct link_way *way, struct err *e);
/* For an end that may not ask its godwitd, and so never connects: that has passed on a connection for this link. The fd
 * is taken over, and may be -1. link_look() goes on with it. */
void link_take_connection(struct link *l, int fd);
/* Where the other end was said to be when a connection was looked for. nullptr: nobody has said that. */
const char *link_found_at(const struct link *l, uint16_t *ret_port);
bool link_searches(const struct link *l); /* is another connection looked for? */
/* At the guest's end: when home's godwitd last let us see that a shepherd which is silent still exists; 0: never. */
uint64_t link_vouched_ns(const struct link *l);
uint64_t link_search_ns(const struct link *l); /* then: when that wants link_look() again */

/* Lets OpenSSL set up in this process what the first link would, so that it need not be done in each that is forked. */
void link_warm(void);

/* Says goodbye if that is possible without waiting, closes the fd, frees. nullptr is legal. What was not flushed is
 * lost.
 */
void link_free(struct link *l);
void link_forget(struct link *l); /* the same without a word, in a process that has only inherited it */
static inline void link_freep(struct link **l)
{
	link_free(*l);
}
#define _cleanup_link_ _cleanup_(link_freep)

/* One step of the handshake: 0 done, -EAGAIN (wait for link_events()), or an error. With certificates the client is
 * done before the server has judged it: a refusal then comes from its first link_recv(). */
[[nodiscard]] int link_handshake(struct link *l, struct err *e);
[[nodiscard]] int link_handshake_wait(struct link *l, uint64_t deadline_ns, struct err *e); /* or -ETIMEDOUT */
const char *link_peer_name(const struct link *l); /* of its certificate; "" before the handshake and with a psk */
const uint8_t *link_peer_key(const struct link *l); /* likewise: its public key, LINK_KEY_SIZE bytes; else zeros */

int link_fd(const struct link *l); /* for epoll; stays the link's */
/* EPOLLIN and EPOLLOUT bits that the link waits for now; ask again after each call. Level-triggered. */
uint32_t link_events(const struct link *l);

/* Where wire_*_encode() appends frames. They are sent by link_flush(); more may be appended at any time. */
struct buf *link_out(struct link *l);
/* Sends what waits: 0 all is sent, -EAGAIN the rest waits for EPOLLOUT, or an error. To a peer that has gone everything
 * is "sent": link_recv() gives what came from it, and then the error. */
[[nodiscard]] int link_flush(struct link *l, struct err *e);
/* The same with waiting: 0, -ETIMEDOUT (the rest still waits), or an error. Up to LINK_OUT_MAX bytes that
 * come meanwhile are kept for link_recv(), so two ends may wait here at once; ask link_pending() afterwards. The frame
 * that link_recv() gave last stays valid. */
[[nodiscard]] int link_flush_wait(struct link *l, uint64_t deadline_ns, struct err *e);
bool link_is_backed_up(const struct link *l); /* something has yet to leave this machine */
/* Sends what waits, and discards what comes, until the other end closes the connection. Whoever closes it first has
 * its kernel answer the next packet with a reset, and drop what it has yet to send. The link is of no use afterwards.
 */
void link_linger(struct link *l, uint64_t deadline_ns);

/*
 * The next frame: 1 with *h and *body (h->length bytes, unaligned, valid until the next link_recv or link_free), 0 when
 * no whole frame is there yet, or an error. Call until 0 before waiting on the fd: what has left the socket raises no
 * event there any more.
 */
[[nodiscard]] int link_recv(struct link *l, struct wire_header *h, const uint8_t **body, struct err *e);
/* The same with waiting: 1, -ETIMEDOUT, or an error; never 0. */
[[nodiscard]] int link_recv_wait(struct link *l, uint64_t deadline_ns, struct wire_header *h, const uint8_t **body,
				 struct err *e);
/* Was something taken off the socket that link_recv() has not given out yet? Then do not sleep on the fd. */
bool link_pending(const struct link *l);

/* Who the peer is, as WIRE_FROM_* bits: a frame that none of them may send ends the link with -EPROTO. Nobody at first,
 * so this must be called before the first link_recv(). */
void link_set_accept(struct link *l, unsigned from);

uint64_t link_trip_ns(const struct link *l); /* the shortest round trip of the last minutes; 0: not known */

/* Bytes of frames as they travel, headers included, since the beginning. */
uint64_t link_bytes_sent(const struct link *l);
uint64_t link_bytes_received(const struct link *l);

/* Changes the sending key after each n records (0: the default, which stays below RFC 8446 5.5). */
void link_set_rekey(struct link *l, uint64_t n);

#endif
