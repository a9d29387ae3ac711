/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A link's connection, handshake and errors; see link.h. send.c and receive.c carry the frames. */
#include "link.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/param.h>
#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/ssl.h>

#include "../base/clock.h"
#include "../base/sock.h"
#include "inner.h"
#include "path.h"
#include "tls.h"

#define JUMBO_BYTES 9216U /* the largest packets of Ethernet switches */
#define NAME_BYTES 100
#define STUCK_RESENT 2
#ifndef TCP_RTO_MAX_MS
#define TCP_RTO_MAX_MS 44 /* linux/tcp.h, since Linux 6.15 */
#endif
/* Bytes that the kernel takes before it can send them: else it takes MBs on a busy machine, and again.c keeps as many,
 * where a guest that leaves a host short of memory needs them. */
#define UNSENT_MAX (512 << 10)
#define REKEY_RECORDS (1ULL << 23) /* AES-GCM: at most 2^24.5 records under one key, RFC 8446 5.5 */

#define IMPATIENT_MS 6000
#define SILENT_NS (5 * NSEC_PER_SEC) /* then a link that waits for the network is looked at */
#define AGAIN_MS 1000
#define SELDOM_MS 120000 /* the most that Linux takes */

/* ---- errors -------------------------------------------------------------------------------------------- */

/* SSL_get_error() needs an empty queue. To look is cheaper than to clear each of its places. */
void link_forget_errors(void)
{
	if (ERR_peek_error())
		ERR_clear_error();
}

int link_fail(struct link *l, struct err *e)
{
	l->failed = true;
	if (e)
		*e = l->error;
	return l->error.code;
}

int link_not_ready(struct link *l, struct err *e)
{
	return l->failed ? link_fail(l, e) : err_set(e, -ENOTCONN, "the link has not finished its handshake");
}

static int socket_error(struct link *l, const char *what)
{
	/* -EPIPE is kept for the end in order. */
	int code = l->socket.error == EPIPE ? ECONNRESET : l->socket.error;

	return err_set(&l->error, -code, "%s: %s", what, strerror(code));
}

/* The connection has failed; a link that can go on by another one only waits for that: -EAGAIN. */
static int broken(struct link *l, struct err *e)
{
	ERR_clear_error();
	if (!l->again)
		return link_fail(l, e);
	again_cut(l);
	return -EAGAIN;
}

/* Judges the result r <= 0 of an SSL function: -EAGAIN, or the error that ends the link. */
int link_ssl_result(struct link *l, int r, const char *what, struct err *e)
{
	switch (SSL_get_error(l->ssl, r)) {
	case SSL_ERROR_WANT_READ:
		l->want_out = false;
		return -EAGAIN;
	case SSL_ERROR_WANT_WRITE:
		if (!l->socket.cut) {
			l->want_out = true;
			return -EAGAIN;
		}
		err_set(&l->error, -ECONNRESET, "%s: the other end takes nothing any more", what);
		return broken(l, e);
	case SSL_ERROR_ZERO_RETURN:
		err_set(&l->error, -EPIPE, "%s: the other end closed the connection", what);
		break;
	default:
		if (l->socket.ended && l->socket.reset) /* the kernel has told an earlier call */
			l->socket.error = ECONNRESET;
		if (l->socket.error) {
			socket_error(l, what);
			return broken(l, e);
		}
		if (l->socket.ended)
			err_set(&l->error, -ECONNRESET, "%s: the connection ended without a goodbye", what);
		else
			tls_error(&l->error, what);
	}
	ERR_clear_error();
	return link_fail(l, e);
}

/* ---- making and freeing ---------------------------------------------------------------------------------- */

static struct link *of_ssl(SSL *ssl)
{
	return SSL_get_app_data(ssl);
}

/* The pre-shared key in the clothes of a session, as OpenSSL wants it. */
static SSL_SESSION *psk_session(SSL *ssl)
{
	static const unsigned char suite[2] = {0x13, 0x01}; /* TLS_AES_128_GCM_SHA256 */
	const SSL_CIPHER *cipher = SSL_CIPHER_find(ssl, suite);
	struct link *l = of_ssl(ssl);
	SSL_SESSION *s = SSL_SESSION_new();

	if (s && cipher && l->psk_len && SSL_SESSION_set1_master_key(s, l->psk, l->psk_len) &&
	    SSL_SESSION_set_cipher(s, cipher) && SSL_SESSION_set_protocol_version(s, TLS1_3_VERSION))
		return s;
	SSL_SESSION_free(s);
	return nullptr;
}

static int use_psk(SSL *ssl, const EVP_MD *md, const unsigned char **id, size_t *id_len, SSL_SESSION **sess)
{
	struct link *l = of_ssl(ssl);

	*sess = nullptr;
	if (md && EVP_MD_get_type(md) != NID_sha256)
		return 0;
	*sess = psk_session(ssl);
	*id = (const unsigned char *)l->identity;
	*id_len = strlen(l->identity);
	return *sess != nullptr;
}

static int find_psk(SSL *ssl, const unsigned char *id, size_t id_len, SSL_SESSION **sess)
{
	struct link *l = of_ssl(ssl);

	*sess = nullptr;
	if (id_len != strlen(l->identity) || memcmp(id, l->identity, id_len) != 0)
		return 1; /* not known; the handshake then fails, for there is no certificate */
	*sess = psk_session(ssl);
	return *sess != nullptr;
}

static int prepare_fd(int fd, struct err *e)
{
	int one = 1, unsent = UNSENT_MAX, flags = fcntl(fd, F_GETFL);

	if (flags < 0 || fcntl(fd, F_SETFL, flags | O_NONBLOCK) < 0)
		return err_set(e, -errno, "cannot use the connection: %s", strerror(errno));
	/* Both fail on Unix sockets, which need them not. */
	(void)setsockopt(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &unsent, sizeof(unsent));
	(void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof(one));
	return 0;
}

static void try_again_after(struct link *l, unsigned ms)
{
	if (ms != l->again_ms)
		(void)setsockopt(l->socket.fd, IPPROTO_TCP, TCP_RTO_MAX_MS, &ms, sizeof(ms));
	l->again_ms = ms;
}

void link_be_patient(struct link *l, uint64_t ns)
{
	unsigned longer_ms = (unsigned)(2 * ns / NSEC_PER_MSEC);
	int fd = l->socket.fd, off = 0;

	l->patience_ns = ns;
	/* Our own messages tell whether the other end is there. A Unix socket needs and knows none of this. */
	(void)setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &off, sizeof(off));
	(void)setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &longer_ms, sizeof(longer_ms));
	try_again_after(l, AGAIN_MS);
}

void link_be_impatient(struct link *l, bool on)
{
	static const int one = 1, ms = IMPATIENT_MS;
	int fd = l->socket.fd;

	if (!on) {
		link_be_patient(l, l->patience_ns);
		return;
	}
	/* Keepalives ask while nothing is on its way. TCP_USER_TIMEOUT takes the place of their count: tcp(7). */
	(void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &one, sizeof(one));
	(void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &one, sizeof(one));
	(void)setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &one, sizeof(one));
	(void)setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &ms, sizeof(ms));
}

/* A machine that has lost its address, which NetworkManager takes away with the carrier, can send nothing, so that
 * nothing is on its way. Then Linux gives up after tcp_retries2 attempts (15), whatever TCP_USER_TIMEOUT says:
 * tcp_probe_timer(). So these must be far apart. When the address is back, the next message goes at once. */
bool link_look(struct link *l)
{
	uint64_t now = clock_mono_ns();
	struct tcp_info info = {.tcpi_unacked = 1};
	socklen_t len = sizeof(info);

	if (l->compression)
		compress_look(l, now);
	if (l->again && again_step(l))
		return true;
	if (!l->again_ms || l->state != LINK_OPEN)
		return false;
	if (l->received != l->heard || !l->heard_ns) {
		l->heard = l->received;
		l->heard_ns = now;
	}
	if (now > l->heard_ns + SILENT_NS)
		(void)getsockopt(l->socket.fd, IPPROTO_TCP, TCP_INFO, &info, &len);
	try_again_after(l, info.tcpi_unacked ? AGAIN_MS : SELDOM_MS);
	return false;
}

bool link_searches(const struct link *l)
{
	return l->again && again_searches(l);
}

static int link_new(struct link **ret, SSL_CTX *ctx, int fd, bool server, struct err *e)
{
	struct link *l = calloc(1, sizeof(*l));
	BIO *bio;
	int r = prepare_fd(fd, e);

	if (!l || r < 0) {
		free(l);
		return r < 0 ? r : err_set(e, -ENOMEM, "out of memory");
	}
	l->socket.fd = fd;
	l->rekey = REKEY_RECORDS;
	buf_init(&l->in, 0); /* bounded by the length of one frame, which wire_header_decode() checks */
	buf_init(&l->out, LINK_OUT_MAX);
	bio = socket_bio_new(&l->socket);
	l->ssl = bio ? SSL_new(ctx) : nullptr;
	if (!l->ssl || !SSL_set_app_data(l->ssl, l)) {
		BIO_free(bio);
		SSL_free(l->ssl);
		free(l);
		ERR_clear_error();
		return err_set(e, -ENOMEM, "out of memory");
	}
	SSL_set_bio(l->ssl, bio, bio);
	if (server)
		SSL_set_accept_state(l->ssl);
	else
		SSL_set_connect_state(l->ssl);
	*ret = l;
	return 0;
}

/* One for all links of the process: it holds no key, and to make one takes 0.2 ms. */
static SSL_CTX *psk_ctx(void)
{
	static SSL_CTX *ctx;

	if (!ctx && (ctx = tls_ctx_new()))
		SSL_CTX_set_alpn_select_cb(ctx, compress_accept, nullptr);
	return ctx;
}

int link_new_psk(struct link **ret, int fd, bool server, const char *identity, const uint8_t *psk, size_t psk_len,
		 struct err *e)
{
	size_t n = strlen(identity);
	SSL_CTX *ctx;
	int r;

	if (!n || n > LINK_IDENTITY_MAX || psk_len < LINK_PSK_MIN || psk_len > LINK_PSK_MAX)
		return err_set(e, -EINVAL, "the key of the link is of an impossible length");
	ctx = psk_ctx();
	if (!ctx)
		return err_set(e, -ENOMEM, "out of memory");
	r = link_new(ret, ctx, fd, server, e);
	if (r < 0)
		return r;
	/* NOLINTNEXTLINE(clang-analyzer-core.NonNullParamChecker): link_new() has made it */
	memcpy((*ret)->identity, identity, n);
	memcpy((*ret)->psk, psk, psk_len);
	(*ret)->psk_len = psk_len;
	if (server) {
		/* OpenSSL takes the key for a session, and a server that verifies peers wants its sessions named. */
		(void)SSL_set_session_id_context((*ret)->ssl, (const unsigned char *)"godwit", 6);
		SSL_set_psk_find_session_callback((*ret)->ssl, find_psk);
	} else {
		SSL_set_psk_use_session_callback((*ret)->ssl, use_psk);
	}
	return 0;
}

int link_new_cert(struct link **ret, int fd, bool server, const struct link_identity *id, struct err *e)
{
	return link_new(ret, id->ctx, fd, server, e);
}

/* The greeting offers protocols that nobody knows, which every version ignores: RFC 7301. */
void link_greet_at_length(struct link *l)
{
	uint8_t names[JUMBO_BYTES + NAME_BYTES];
	unsigned bytes = MIN(path_of(l->socket.fd).segment, JUMBO_BYTES);

	memset(names, NAME_BYTES - 1, sizeof(names)); /* the length of each, and its letters */
	(void)SSL_set_alpn_protos(l->ssl, names, (bytes / NAME_BYTES + 1) * NAME_BYTES);
}

bool link_is_stuck(const struct link *l)
{
	return path_of(l->socket.fd).resent >= STUCK_RESENT;
}

void link_free(struct link *l)
{
	if (l && l->again)
		again_free(l);
	link_release(l);
}

void link_forget(struct link *l)
{
	l->ready = false;
	link_free(l);
}

void link_release(struct link *l)
{
	if (!l)
		return;
	/* In the middle of a record a goodbye cannot be sent; the peer then sees, rightly, a broken connection. */
	if (l->ssl && l->ready && !l->failed && !l->writing)
		(void)SSL_shutdown(l->ssl);
	ERR_clear_error();
	SSL_free(l->ssl);
	if (l->file)
		file_release(l);
	else
		(void)close(l->socket.fd);
	buf_release(&l->in);
	buf_release(&l->out);
	buf_release(&l->first);
	compress_free(l);
	socket_bio_release(&l->socket);
	OPENSSL_cleanse(l->psk, sizeof(l->psk));
	free(l);
}

/* ---- handshake ------------------------------------------------------------------------------------------- */

/* The name in the peer's certificate, which has been verified. */
static int learn_peer(struct link *l)
{
	X509 *x = SSL_get1_peer_certificate(l->ssl);
	bool ok = SSL_get_verify_result(l->ssl) == X509_V_OK && tls_cert_name(x, l->peer) &&
		  tls_cert_key(x, l->peer_key);

	X509_free(x);
	return ok ? 0 : err_set(&l->error, -EKEYREJECTED, "handshake: the other end's certificate names no node");
}

/* What OpenSSL should have seen to is looked at once more: these are the promises the rest of the project builds on. */
static int check_peer(struct link *l)
{
	if (SSL_version(l->ssl) != TLS1_3_VERSION)
		return err_set(&l->error, -EPROTO, "handshake: not TLS 1.3");
	if (!l->psk_len)
		return learn_peer(l);
	OPENSSL_cleanse(l->psk, sizeof(l->psk));
	l->psk_len = 0;
	/* The pre-shared key counts as a session that was resumed. */
	if (!SSL_session_reused(l->ssl))
		return err_set(&l->error, -EKEYREJECTED, "handshake: the other end does not know the key");
	return 0;
}

int link_handshake(struct link *l, struct err *e)
{
	int r;

	if (l->failed)
		return link_fail(l, e);
	if (l->ready)
		return 0;
	ERR_clear_error();
	r = SSL_do_handshake(l->ssl);
	if (r != 1)
		return link_ssl_result(l, r, "handshake", e);
	l->want_out = false;
	if (check_peer(l) < 0)
		return link_fail(l, e);
	compress_settle(l);
	l->ready = true;
	return 0;
}

/* Waits until the socket is as link_events() asks. */
int link_wait_ready(struct link *l, short events, uint64_t deadline_ns, const char *what, struct err *e)
{
	uint64_t look;
	int r;

	do {
		look = clock_mono_ns() + (link_searches(l) ? link_search_ns(l) : SILENT_NS);
		r = sock_wait(l->socket.fd, events, look < deadline_ns ? look : deadline_ns);
		if (link_look(l))
			return 0;
	} while (r == -ETIMEDOUT && look < deadline_ns);
	if (r == -ETIMEDOUT)
		return err_set(e, r, "%s: the other end did not go on in time", what);
	return r < 0 ? err_set(e, r, "%s: %s", what, strerror(-r)) : 0;
}

void link_warm(void)
{
	static const uint8_t psk[LINK_PSK_SIZE] = {1}; /* of no use to anybody */
	_cleanup_link_ struct link *server = nullptr, *client = nullptr;
	struct err e = {0};
	int pair[2], i;

	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) < 0)
		return;
	if (link_new_psk(&server, pair[0], true, "warm", psk, sizeof(psk), &e) < 0)
		(void)close(pair[0]);
	if (link_new_psk(&client, pair[1], false, "warm", psk, sizeof(psk), &e) < 0)
		(void)close(pair[1]);
	for (i = 0; i < 4 && server && client; i++) /* hello, hello and finished, finished, done */
		(void)!link_handshake(i % 2 ? server : client, &e);
}

int link_handshake_wait(struct link *l, uint64_t deadline_ns, struct err *e)
{
	for (;;) {
		int r = link_handshake(l, e);

		if (r != -EAGAIN)
			return r;
		r = link_wait_ready(l, l->want_out ? POLLOUT : POLLIN, deadline_ns, "handshake", e);
		if (r < 0)
			return r;
	}
}

/* ---- the rest -------------------------------------------------------------------------------------------- */

int link_fd(const struct link *l)
{
	return l->socket.fd;
}

struct buf *link_out(struct link *l)
{
	return &l->out;
}

const char *link_peer_name(const struct link *l)
{
	return l->peer;
}

const uint8_t *link_peer_key(const struct link *l)
{
	return l->peer_key;
}

void link_set_accept(struct link *l, unsigned from)
{
	l->accept = from;
}

uint64_t link_trip_ns(const struct link *l)
{
	return path_of(l->socket.fd).trip_ns;
}

uint64_t link_bytes_sent(const struct link *l)
{
	return l->sent;
}

uint64_t link_bytes_received(const struct link *l)
{
	return l->received;
}

void link_set_rekey(struct link *l, uint64_t n)
{
	l->rekey = n ? n : REKEY_RECORDS;
}
