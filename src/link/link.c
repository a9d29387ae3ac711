/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Frames over TLS; see link.h. */
#include "link.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/ssl.h>

#include "../base/clock.h"
#include "../base/sock.h"
#include "inner.h"
#include "path.h"
#include "tls.h"

#define READ_CHUNK (16U << 10) /* one TLS record: what one SSL_read() can give at most */
#ifndef TCP_RTO_MAX_MS
#define TCP_RTO_MAX_MS 44 /* linux/tcp.h, since Linux 6.15 */
#endif
#define KEEP_BUFFER (4U << 20) /* a receive buffer that grew beyond is given back when it is empty */
/* Bytes that the kernel takes before it can send them: else it takes MBs on a busy machine, and again.c keeps as many,
 * where a guest that leaves a host short of memory needs them. */
#define UNSENT_MAX (512 << 10)
#define REKEY_RECORDS (1ULL << 23) /* AES-GCM: at most 2^24.5 records under one key, RFC 8446 5.5 */

#define SILENT_NS (5 * NSEC_PER_SEC) /* then a link that waits for the network is looked at */
#define CUT_OUT_MAX ((size_t)1 << 20)
#define AGAIN_MS 1000
#define SELDOM_MS 120000 /* the most that Linux takes */

/* ---- errors -------------------------------------------------------------------------------------------- */

/* SSL_get_error() needs an empty queue. To look is cheaper than to clear each of its places. */
static void forget_errors(void)
{
	if (ERR_peek_error())
		ERR_clear_error();
}

static int fail(struct link *l, struct err *e)
{
	l->failed = true;
	if (e)
		*e = l->error;
	return l->error.code;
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
		return fail(l, e);
	again_cut(l);
	return -EAGAIN;
}

/* Judges the result r <= 0 of an SSL function: -EAGAIN, or the error that ends the link. */
static int ssl_result(struct link *l, int r, const char *what, struct err *e)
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
	return fail(l, e);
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
	return NULL;
}

static int use_psk(SSL *ssl, const EVP_MD *md, const unsigned char **id, size_t *id_len, SSL_SESSION **sess)
{
	struct link *l = of_ssl(ssl);

	*sess = NULL;
	if (md && EVP_MD_get_type(md) != NID_sha256)
		return 0;
	*sess = psk_session(ssl);
	*id = (const unsigned char *)l->identity;
	*id_len = strlen(l->identity);
	return *sess != NULL;
}

static int find_psk(SSL *ssl, const unsigned char *id, size_t id_len, SSL_SESSION **sess)
{
	struct link *l = of_ssl(ssl);

	*sess = NULL;
	if (id_len != strlen(l->identity) || memcmp(id, l->identity, id_len) != 0)
		return 1; /* not known; the handshake then fails, for there is no certificate */
	*sess = psk_session(ssl);
	return *sess != NULL;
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
	l->ssl = bio ? SSL_new(ctx) : NULL;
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
		SSL_CTX_set_alpn_select_cb(ctx, compress_accept, NULL);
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
	if (l->ready && !l->failed && !l->writing)
		(void)SSL_shutdown(l->ssl);
	ERR_clear_error();
	SSL_free(l->ssl);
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
		return fail(l, e);
	if (l->ready)
		return 0;
	ERR_clear_error();
	r = SSL_do_handshake(l->ssl);
	if (r != 1)
		return ssl_result(l, r, "handshake", e);
	l->want_out = false;
	if (check_peer(l) < 0)
		return fail(l, e);
	compress_settle(l);
	l->ready = true;
	return 0;
}

/* Waits until the socket is as link_events() asks. */
static int wait_ready(struct link *l, short events, uint64_t deadline_ns, const char *what, struct err *e)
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
	_cleanup_link_ struct link *server = NULL, *client = NULL;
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
		r = wait_ready(l, l->want_out ? POLLOUT : POLLIN, deadline_ns, "handshake", e);
		if (r < 0)
			return r;
	}
}

/* ---- sending --------------------------------------------------------------------------------------------- */

/* The other end has gone. What it sent before may decide everything (a whole image is a process), so that whoever reads
 * finds the end, behind that; this is no worse than what was sent and never read. */
static int discard_out(struct link *l)
{
	l->want_out = false;
	buf_clear(&l->first);
	buf_clear(&l->out);
	l->plain = 0;
	if (l->compression)
		l->compression->left = 0;
	return 0;
}

static int not_ready(struct link *l, struct err *e)
{
	return l->failed ? fail(l, e) : err_set(e, -ENOTCONN, "the link has not finished its handshake");
}

uint64_t link_unacknowledged(const struct link *l)
{
	int n;

	return ioctl(l->socket.fd, SIOCOUTQ, &n) < 0 || n < 0 ? l->socket.sent : (uint64_t)n;
}

static size_t unsent(const struct link *l)
{
	return l->first.len + l->out.len;
}

static bool can_send(const struct link *l)
{
	return l->state == LINK_OPEN && (!l->socket.cut || l->again);
}

/* Sends n bytes from the head of `from`, or fewer if the connection fails. */
static int send_records(struct link *l, struct buf *from, size_t n, struct err *e)
{
	while (n) {
		size_t done;
		int r;

		/* Never in the middle of a record: OpenSSL finishes that one first. */
		if (!l->writing && l->records >= l->rekey) {
			if (!SSL_key_update(l->ssl, SSL_KEY_UPDATE_NOT_REQUESTED))
				return ssl_result(l, 0, "sending", e);
			l->records = 0;
		}
		/* Given more, OpenSSL would finish a record that had to wait and begin the next in one call. Then we
		 * would know neither which record is the last, nor how much the other end may have. */
		if (!l->writing)
			l->writing = MIN(n, SSL3_RT_MAX_PLAIN_LENGTH);
		forget_errors();
		l->socket.more = n > l->writing;
		r = SSL_write_ex(l->ssl, buf_head(from), l->writing, &done);
		l->socket.more = false;
		if (r != 1) {
			r = can_send(l) ? ssl_result(l, r, "sending", e) : 0;
			return can_send(l) ? r : 0;
		}
		l->writing = 0;
		l->want_out = false;
		l->records++;
		l->sent += done;
		buf_consume(from, done);
		n -= done;
	}
	return 0;
}

static int send_and_keep(struct link *l, struct buf *from, size_t n, struct err *e)
{
	const uint8_t *head = buf_head(from); /* what is consumed stays in its place */
	uint64_t before = l->sent;
	int r = send_records(l, from, n, e);

	if (l->again && l->sent > before)
		again_keep(l, head, l->sent - before);
	return r;
}

static int send_next(struct link *l, struct err *e)
{
	size_t before = l->out.len;
	int r;

	if (l->first.len)
		return send_and_keep(l, &l->first, l->first.len, e);
	if (!l->compression)
		return send_and_keep(l, &l->out, l->out.len, e);
	if (!l->plain)
		return compress_next(l) < 0 ? fail(l, e) : 0;
	r = send_and_keep(l, &l->out, l->plain, e);
	l->plain -= before - l->out.len;
	return r;
}

int link_flush(struct link *l, struct err *e)
{
	if (l->failed || !l->ready)
		return not_ready(l, e);
	while (unsent(l)) {
		int r;

		if (l->state == LINK_CUT) /* as much may wait as a socket would take */
			return unsent(l) > CUT_OUT_MAX ? -EAGAIN : 0;
		if (!can_send(l))
			return discard_out(l);
		r = send_next(l, e);
		if (r < 0)
			return r;
	}
	l->resends = false;
	return 0;
}

int link_flush_wait(struct link *l, uint64_t deadline_ns, struct err *e)
{
	for (;;) {
		int r = link_flush(l, e);
		short events = POLLIN;

		if (r != -EAGAIN)
			return r;
		if (l->want_out) /* the other end may be waiting here, too */
			events = socket_bio_take_in(&l->socket, LINK_OUT_MAX) ? POLLIN | POLLOUT : POLLOUT;
		r = wait_ready(l, events, deadline_ns, "sending", e);
		if (r < 0)
			return r;
	}
}

/* ---- receiving ------------------------------------------------------------------------------------------- */

static int read_header(struct link *l, const uint8_t *p, struct wire_header *ret, bool may_be_part, struct err *e)
{
	if (wire_header_decode(p, ret) < 0) {
		err_set(&l->error, -EPROTO, "receiving: what came is no message");
		return fail(l, e);
	}
	if (ret->type == WIRE_LINK_PART ? !may_be_part : !(wire_type_from(ret->type) & l->accept)) {
		err_set(&l->error, -EPROTO, "receiving: the other end may not send %s", wire_type_name(ret->type));
		return fail(l, e);
	}
	return 0;
}

/* Looks at the head of `in`: 1 a whole frame, 0 *ret_missing bytes are missing at least, or an error. */
static int look(struct link *l, size_t *ret_missing, struct err *e)
{
	size_t total;

	if (l->in.len < WIRE_HEADER_SIZE) {
		*ret_missing = WIRE_HEADER_SIZE - l->in.len;
		return 0;
	}
	if (!l->head_known && read_header(l, buf_head(&l->in), &l->head, l->compression, e) < 0)
		return l->error.code;
	l->head_known = true;
	total = WIRE_HEADER_SIZE + (size_t)l->head.length;
	if (l->in.len >= total)
		return 1;
	*ret_missing = total - l->in.len;
	return 0;
}

static bool awaits_part(const struct link *l)
{
	return l->compression && l->compression->frame.len;
}

static int misfit(struct link *l, struct err *e)
{
	err_set(&l->error, -EPROTO, "receiving: the parts of a message do not add up");
	return fail(l, e);
}

/* The frame at the head of `in` is whole. 1: it is a message, or the last part of one; 0: more parts are to come. */
static int take_frame(struct link *l, struct wire_header *h, const uint8_t **body, struct err *e)
{
	const uint8_t *p = buf_head(&l->in) + WIRE_HEADER_SIZE;
	struct buf *frame;

	l->given = WIRE_HEADER_SIZE + (size_t)l->head.length;
	if (l->head.type != WIRE_LINK_PART) {
		*h = l->head;
		*body = p;
		return awaits_part(l) ? misfit(l, e) : 1;
	}
	frame = &l->compression->frame;
	if (compress_take_part(l, p, l->head.length) < 0)
		return fail(l, e);
	if (frame->len < WIRE_HEADER_SIZE)
		return misfit(l, e);
	if (read_header(l, buf_head(frame), h, false, e) < 0)
		return l->error.code;
	if (frame->len - WIRE_HEADER_SIZE != h->length)
		return frame->len - WIRE_HEADER_SIZE < h->length ? 0 : misfit(l, e);
	*body = buf_head(frame) + WIRE_HEADER_SIZE;
	l->compression->given = true;
	return 1;
}

static void drop_given(struct link *l)
{
	if (!l->given)
		return;
	buf_consume(&l->in, l->given);
	l->given = 0;
	l->head_known = false;
	if (l->compression && l->compression->given) {
		buf_clear(&l->compression->frame);
		l->compression->given = false;
	}
}

/* Brings at least one byte into `in`: 1, -EAGAIN, or an error. Decrypts where the frame will be handed out. */
static int read_more(struct link *l, size_t missing, struct err *e)
{
	size_t want = missing > READ_CHUNK ? missing : READ_CHUNK, n;
	uint8_t *p = buf_reserve(&l->in, want);
	int r;

	if (!p) {
		err_set(&l->error, -ENOMEM, "receiving: out of memory");
		return fail(l, e);
	}
	n = l->again ? again_late(l, p, want) : 0;
	if (n) {
		buf_commit(&l->in, n);
		return 1;
	}
	if (l->state != LINK_OPEN)
		return l->state == LINK_CUT ? -EAGAIN : fail(l, e);
	forget_errors();
	r = SSL_read_ex(l->ssl, p, want, &n);
	if (r == 1) {
		buf_commit(&l->in, n);
		l->received += n;
		if (l->again)
			again_heard(l);
		return 1;
	}
	r = ssl_result(l, r, "receiving", e);
	if (r == -EPIPE && (l->in.len || awaits_part(l))) {
		err_set(&l->error, -ECONNRESET, "receiving: the connection ended in the middle of a message");
		return fail(l, e);
	}
	return r;
}

int link_recv(struct link *l, struct wire_header *h, const uint8_t **body, struct err *e)
{
	if (l->failed || !l->ready)
		return not_ready(l, e);
	drop_given(l);
	l->drained = false;
	if (!l->in.len && l->in.cap > KEEP_BUFFER)
		buf_release(&l->in);
	for (;;) {
		size_t missing = 0;
		int r = look(l, &missing, e);

		if (r > 0) {
			r = take_frame(l, h, body, e);
			if (r)
				return r;
			drop_given(l);
			continue;
		}
		if (r == 0)
			r = read_more(l, missing, e);
		if (r < 0) {
			l->drained = true;
			return r == -EAGAIN ? 0 : r;
		}
	}
}

int link_recv_wait(struct link *l, uint64_t deadline_ns, struct wire_header *h, const uint8_t **body, struct err *e)
{
	for (;;) {
		/* The question may have been lost with the old connection. An error shows again below. */
		bool both = l->resends && link_flush(l, NULL) == -EAGAIN && l->state == LINK_OPEN;
		int r = link_recv(l, h, body, e);

		if (r)
			return r;
		r = wait_ready(l,
			       (short)(both          ? POLLIN | POLLOUT
				       : l->want_out ? POLLOUT
						     : POLLIN),
			       deadline_ns, "receiving", e);
		if (r < 0)
			return r;
	}
}

/* ---- the rest -------------------------------------------------------------------------------------------- */

bool link_pending(const struct link *l)
{
	if (l->again && (l->failed || l->state == LINK_OVER || again_is_late(l))) /* no event of the fd tells */
		return true;
	if (!l->ready || l->failed)
		return false;
	return l->socket.early.len || (!l->drained && (l->in.len > l->given || SSL_has_pending(l->ssl)));
}

uint32_t link_events(const struct link *l)
{
	if (!l->ready)
		return l->want_out ? EPOLLOUT : EPOLLIN;
	return EPOLLIN | (l->want_out || unsent(l) ? EPOLLOUT : 0);
}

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
