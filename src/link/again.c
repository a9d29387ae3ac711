/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A link goes on by another connection: the stream of frames does not end with the socket that carried it.
 * Promise: each byte of the stream is handed out once and in its place, or the link ends with a sentence. Must not:
 * take a connection whose other end does not know the secret that both have from the first handshake.
 *
 * What was sent is kept until the other machine's kernel has acknowledged it: then it lies in a socket from which the
 * other end will take it, also after that connection has failed. So nothing has to be said about it while all is well,
 * and no more is kept than is on its way.
 *
 * When a connection has failed, or nothing has been heard by it for SILENT_NS, each end asks its own godwitd where the
 * other one is now (HELPER_AGAIN), and waits there for connections that come. Home connects; the guest's end does so
 * only where that does not help. On the new connection
 *
 *   guest's end (LINK_AGAIN)  ->  home: so many bytes of the stream have come, and the old connection is closed
 *   home (LINK_AGAIN)         ->  guest's end: likewise. From here on the stream goes on, from where the other end is.
 *
 * Home cannot know that its answer has arrived, and forgets nothing before it has heard something.
 *
 * A path may drop large packets without a word, as a tunnel does behind a firewall for ICMP. Then new connections
 * succeed and fail again at once. So a link that needs a second one soon after the first takes small packets.
 */
#include "inner.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/eventfd.h>
#include <sys/param.h>
#include <openssl/crypto.h>
#include <openssl/err.h>

#include "../base/clock.h"
#include "../base/sock.h"

#define SILENT_NS (6 * NSEC_PER_SEC) /* pings come every four seconds */
#define ASK_NS NSEC_PER_SEC /* where the other end is may have changed */
#define TRY_NS NSEC_PER_SEC
#define STEP_NS (100 * NSEC_PER_MSEC)
#define LONG_NS (30 * NSEC_PER_SEC) /* a home may have thousands of links, and the network be away for hours */
#define LONG_TRY_NS (5 * NSEC_PER_SEC)
#define TRIED_NS (5 * NSEC_PER_SEC) /* for one attempt */
#define GUEST_NS (2 * NSEC_PER_SEC) /* then the guest's end connects, too */
/* Attempts that a godwitd has refused, one after the other: it knows of no such link. They count only while ours hears
 * from that node, as a firewall or another machine at its address refuses them, too. */
#define REFUSED_MAX 5
/* Attempts at which nobody listens: everything there was killed. They count only after the reset of a link that worked.
 * After a silence, the address may be another machine's. */
#define UNANSWERED_MAX 12
#define SOON_NS (30 * NSEC_PER_SEC)
#define NARROW_BYTES 1200 /* with all headers, less than the 1280 that any path of IPv6 carries */
#define HEARS_NS (2 * NSEC_PER_SEC)
#define KEPT_SOME ((size_t)32 << 10) /* then it is looked at what has arrived */
#define KEPT_MAX ((size_t)64 << 20)
#define DRAIN_CHUNK ((size_t)16 << 10)
#define MESSAGE_MAX 256

struct again {
	struct link_way way;
	char node[LINK_NAME_MAX + 1];
	uint8_t secret[LINK_PSK_SIZE];

	int quiet; /* takes the place of a connection that fails; made ahead, when descriptors may be had. -1: none */
	struct buf kept; /* the end of the stream, up to link.sent */
	bool unheard; /* nothing has come by this connection yet: what it takes may be lost */
	struct buf late; /* came by an earlier connection, and was not handed out yet */

	uint64_t life, life_ns; /* bytes that have come or arrived, and since when it is that many */
	uint64_t vouched_ns; /* link_vouched_ns() */
	uint64_t stuck_ns; /* since when link_is_stuck(); 0: it is not */
	bool one_way; /* the other end has been heard meanwhile */
	uint64_t mended_ns; /* when the last search succeeded; 0: never */
	/* the search */
	uint64_t since_ns; /* 0: there is none */
	uint64_t asked_ns, tried_ns;
	unsigned refused, unanswered; /* so many of the last attempts */
	bool abrupt; /* it began with a reset, and nobody has listened since */
	bool answers; /* our godwitd hears from the other node, as of its last HELPER_WHERE */
	int daemon; /* -1: not connected */
	char address[LINK_NAME_MAX + 1]; /* "": not known */
	uint16_t port;
	int dial; /* is being connected; -1: none */
	struct link *fresh; /* is shaking hands; nullptr: none */
	bool said; /* LINK_AGAIN, on that one */
};

/* ---- what has been sent ------------------------------------------------------------------------------------------ */

/* How much of the stream's end the other one may lack. A record is longer than what it carries, and is of use only when
 * it is whole. */
static uint64_t unconfirmed(const struct link *l)
{
	uint64_t left;

	if (l->again->unheard || l->state != LINK_OPEN)
		return UINT64_MAX;
	left = link_unacknowledged(l) + l->socket.gathered.len;
	return left ? left + SSL3_RT_MAX_PLAIN_LENGTH : 0;
}

static void keep_only(struct buf *kept, uint64_t n)
{
	buf_consume(kept, kept->len - MIN(kept->len, n));
}

/* Where calls and answers take turns, the last record has always yet to be acknowledged. */
static void shrink_kept(struct link *l)
{
	struct buf *kept = &l->again->kept, small;

	if (kept->cap <= 2 * KEPT_SOME || !socket_bio_is_calm(&l->socket))
		return;
	keep_only(kept, unconfirmed(l));
	buf_init(&small, kept->max);
	if (kept->len > KEPT_SOME || buf_append(&small, buf_head(kept), kept->len) < 0)
		return;
	buf_release(kept);
	*kept = small;
}

void again_keep(struct link *l, const uint8_t *p, size_t n)
{
	struct buf *kept = &l->again->kept;
	uint64_t needed = kept->len + n > KEPT_SOME ? unconfirmed(l) : UINT64_MAX;
	size_t part = MIN(n, needed);

	keep_only(kept, needed - part);
	/* Without it, a connection that fails before all this has arrived ends the link. */
	if (buf_append(kept, p + (n - part), part) < 0)
		buf_release(kept);
	shrink_kept(l);
}

/* ---- what has come ----------------------------------------------------------------------------------------------- */

size_t again_late(struct link *l, uint8_t *p, size_t n)
{
	struct buf *late = &l->again->late;

	n = n < late->len ? n : late->len;
	if (!n)
		return 0;
	memcpy(p, buf_head(late), n);
	buf_consume(late, n);
	if (!late->len)
		buf_release(late);
	return n;
}

bool again_is_late(const struct link *l)
{
	return l->again->late.len;
}

void again_heard(struct link *l)
{
	l->again->unheard = false;
}

/* Takes everything that is there. True: and behind it is the end. */
static bool drain(struct link *l)
{
	struct buf *late = &l->again->late;
	uint8_t *p;
	size_t n;
	int r;

	while ((p = buf_reserve(late, DRAIN_CHUNK)) && (r = SSL_read_ex(l->ssl, p, DRAIN_CHUNK, &n)) == 1) {
		buf_commit(late, n);
		l->received += n;
	}
	if (p && SSL_get_error(l->ssl, r) == SSL_ERROR_ZERO_RETURN)
		err_set(&l->error, -EPIPE, "receiving: the other end closed the connection");
	else if (p && l->socket.ended && !l->socket.error && !l->socket.reset)
		err_set(&l->error, -ECONNRESET, "receiving: the connection ended without a goodbye");
	else
		p = nullptr;
	ERR_clear_error();
	return p;
}

/* The other end is to see a connection that broke, not one that was closed. */
static void reset_at_close(int fd)
{
	static const struct linger hard = {.l_onoff = 1};

	(void)setsockopt(fd, SOL_SOCKET, SO_LINGER, &hard, sizeof(hard));
}

static int make_quiet(void)
{
	return eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
}

/* From now on the kernel acknowledges nothing that would never be read. The number of the descriptor stays, for one in
 * which nothing happens. */
void again_cut(struct link *l)
{
	int fd = l->socket.fd, quiet;

	if (l->state != LINK_OPEN)
		return;
	sock_take_nothing(fd);
	l->state = drain(l) ? LINK_OVER : LINK_CUT;
	reset_at_close(fd);
	quiet = l->again->quiet >= 0 ? take_fd(&l->again->quiet) : make_quiet();
	if (quiet < 0 || dup3(quiet, fd, O_CLOEXEC) < 0) {
		l->state = LINK_OVER;
		(void)err_set(&l->error, -errno, "no other connection can be made: %s", strerror(errno));
	}
	if (quiet >= 0)
		(void)close(quiet);
	l->want_out = false;
	l->writing = 0;
}

/* ---- godwitd says where the other end is, and passes on connections of it ---------------------------------------- */

static void forget_daemon(struct again *g)
{
	if (g->daemon >= 0)
		(void)close(take_fd(&g->daemon));
}

static void ask(struct link *l, uint64_t now)
{
	struct again *g = l->again;
	struct wire_helper_again m = {.link_id = strtoull(l->identity, nullptr, 16), .node = wire_str(g->node)};
	_cleanup_(buf_release) struct buf b = {0};
	char path[200];

	if (!g->way.run_dir || (g->asked_ns && now < g->asked_ns + ASK_NS))
		return;
	g->asked_ns = now;
	(void)snprintf(path, sizeof(path), "%s/helper.sock", g->way.run_dir);
	if (g->daemon < 0)
		g->daemon = sock_connect_unix(path, SOCK_SEQPACKET | SOCK_NONBLOCK, nullptr);
	buf_init(&b, MESSAGE_MAX);
	if (g->daemon < 0 || wire_helper_again_encode(&m, &b) < 0 ||
	    sock_send_fd(g->daemon, buf_head(&b), b.len, -1) < 0)
		forget_daemon(g); /* which may be being started again */
}

static void give_up_attempt(struct again *g)
{
	if (g->dial >= 0)
		(void)close(take_fd(&g->dial));
	if (!g->fresh)
		return;
	reset_at_close(g->fresh->socket.fd);
	g->fresh->ready = false;
	link_release(take_ptr(g->fresh));
}

static void begin_attempt(struct link *l, int fd, bool came)
{
	struct again *g = l->again;

	g->said = false;
	if (link_new_psk(&g->fresh, fd, came, l->identity, g->secret, sizeof(g->secret), nullptr) < 0)
		(void)close(fd);
	else
		link_set_accept(g->fresh, wire_type_from(WIRE_LINK_AGAIN)); /* no other frame is read from it */
}

/* Of two connections that cross, home's is taken. */
static void connection_came(struct link *l, int fd, uint64_t now)
{
	struct again *g = l->again;

	if (!g->way.guest && (g->fresh || (g->dial >= 0 && now < g->tried_ns + TRY_NS))) {
		(void)close(fd);
		return;
	}
	give_up_attempt(g);
	g->tried_ns = now;
	begin_attempt(l, fd, true);
}

void link_take_connection(struct link *l, int fd)
{
	if (fd < 0)
		return;
	if (!l->again) {
		(void)close(fd);
		return;
	}
	/* The other end has given the present one up, which is thus as good as silent. */
	l->again->life = l->received;
	l->again->life_ns = 1;
	connection_came(l, fd, clock_mono_ns());
}

static void take_address(struct again *g, const struct wire_helper_where *m)
{
	g->answers = m->heard;
	if (!g->answers)
		g->refused = 0;
	if (wire_str_equal(m->address, g->address) && m->port == g->port)
		return;
	g->refused = 0;
	if (wire_str_copy(g->address, sizeof(g->address), m->address) < 0)
		g->address[0] = '\0';
	g->port = m->port;
	if (g->dial < 0)
		return;
	(void)close(take_fd(&g->dial)); /* nobody is there any more */
	g->tried_ns = 0;
}

const char *link_found_at(const struct link *l, uint16_t *ret_port)
{
	if (!l->again || !l->again->address[0])
		return nullptr;
	*ret_port = l->again->port;
	return l->again->address;
}

static void hear_daemon(struct link *l, uint64_t now)
{
	struct again *g = l->again;
	struct wire_helper_where where;
	uint8_t msg[MESSAGE_MAX];
	struct wire_header h;
	int fd = -1;
	ssize_t n;

	while (g->daemon >= 0 && (n = sock_recv_fd(g->daemon, msg, sizeof(msg), &fd)) != -EAGAIN) {
		if (n < WIRE_HEADER_SIZE || wire_header_decode(msg, &h) < 0 ||
		    h.length != (size_t)n - WIRE_HEADER_SIZE) {
			forget_daemon(g);
			g->refused++;
		} else if (fd >= 0) {
			connection_came(l, take_fd(&fd), now);
		} else if (h.type == WIRE_HELPER_WHERE &&
			   wire_helper_where_decode(&where, msg + WIRE_HEADER_SIZE, h.length) == 0) {
			take_address(g, &where);
		}
		if (fd >= 0)
			(void)close(take_fd(&fd));
	}
}

/* ---- another connection ------------------------------------------------------------------------------------------ */

/* Starts to connect; what comes of it shows connected(). */
static int connect_to(struct link *l, uint64_t now)
{
	struct again *g = l->again;
	uint64_t pause = now > g->since_ns + LONG_NS ? LONG_TRY_NS : TRY_NS;
	bool fails_soon = g->mended_ns && g->since_ns < g->mended_ns + SOON_NS;
	struct err e;

	if (!*g->address || now < g->tried_ns + pause || (g->way.guest && now < g->since_ns + GUEST_NS))
		return -EAGAIN;
	g->tried_ns = now;
	g->dial = sock_start_narrow(g->address, g->port, fails_soon ? NARROW_BYTES : 0, &e);
	return g->dial < 0 ? g->dial : 0;
}

static int connected(struct link *l)
{
	struct again *g = l->again;
	struct wire_preamble p = {
	    .version = WIRE_PROTOCOL, .kind = WIRE_KIND_LINK, .id = strtoull(l->identity, nullptr, 16)};
	uint8_t bytes[WIRE_PREAMBLE_SIZE];
	int r = sock_wait(g->dial, POLLOUT, 0), error = 0;
	socklen_t len = sizeof(error);

	if (r < 0)
		return r == -ETIMEDOUT ? -EAGAIN : r;
	if (getsockopt(g->dial, SOL_SOCKET, SO_ERROR, &error, &len) < 0 || error)
		return error ? -error : -errno;
	wire_preamble_encode(&p, bytes);
	if (send(g->dial, bytes, sizeof(bytes), MSG_NOSIGNAL) != sizeof(bytes))
		return -ECONNRESET;
	begin_attempt(l, take_fd(&g->dial), false);
	return 0;
}

static int say(struct link *l)
{
	struct again *g = l->again;
	struct wire_link_again m;
	int r;

	again_cut(l);
	m.received = l->received;
	r = wire_link_again_encode(&m, link_out(g->fresh));
	if (r == 0)
		r = link_flush(g->fresh, nullptr);
	g->said = r == 0;
	return r == -EAGAIN ? -ETIMEDOUT : r; /* it is the first message: there is room for it */
}

/* The stream goes on by the new connection, from `has` on, which is what the other end has of it. */
static int go_on(struct link *l, uint64_t has)
{
	struct again *g = l->again;
	struct link *fresh = g->fresh;
	size_t more = fresh->in.len - fresh->given;
	int fd = l->socket.fd;

	if (has > l->sent || l->sent - has > g->kept.len)
		return err_set(&l->error, -ECONNRESET, "the connection failed, and what was on its way is lost");
	keep_only(&g->kept, l->sent - has);
	g->kept.max = 0;
	if (buf_append(&g->kept, buf_head(&l->first), l->first.len) < 0 ||
	    buf_append(&g->late, buf_head(&fresh->in) + fresh->given, more) < 0)
		return err_set(&l->error, -ENOMEM, "out of memory");
	buf_release(&l->first);
	l->first = g->kept;
	buf_init(&g->kept, KEPT_MAX);
	l->received += more;
	l->sent = has;
	g->unheard = !g->way.guest;

	SSL_free(l->ssl);
	l->ssl = take_ptr(fresh->ssl);
	socket_bio_release(&l->socket);
	l->socket = fresh->socket;
	fresh->socket = (struct socket_bio){.fd = fresh->socket.fd};
	l->socket.fd = fd;
	(void)SSL_set_app_data(l->ssl, l);
	BIO_set_data(SSL_get_rbio(l->ssl), &l->socket);
	(void)dup3(fresh->socket.fd, fd, O_CLOEXEC);
	fresh->ready = false;
	link_release(take_ptr(g->fresh));
	g->quiet = make_quiet();

	l->records = 0;
	l->drained = false;
	l->resends = true;
	l->state = LINK_OPEN;
	l->again_ms = 0;
	link_be_patient(l, l->patience_ns);
	return 0;
}

/* 0: the link goes on. -EAGAIN: it takes more time. */
static int shake_hands(struct link *l)
{
	struct again *g = l->again;
	struct wire_link_again m;
	struct wire_header h;
	const uint8_t *body;
	int r = link_handshake(g->fresh, nullptr);

	if (r == 0 && g->way.guest && !g->said)
		r = say(l);
	if (r == 0)
		r = link_recv(g->fresh, &h, &body, nullptr);
	if (r <= 0)
		return r < 0 ? r : -EAGAIN;
	if (h.type != WIRE_LINK_AGAIN || wire_link_again_decode(&m, body, h.length) < 0)
		return -EPROTO;
	if (!g->said)
		r = say(l);
	if (r < 0)
		return r;
	r = l->state == LINK_OVER ? 0 : go_on(l, m.received);
	l->failed = r < 0;
	return 0;
}

static int attempt(struct link *l, uint64_t now)
{
	struct again *g = l->again;
	int r = 0;

	if (!g->fresh && g->dial < 0)
		r = connect_to(l, now);
	if (r == 0 && !g->fresh)
		r = connected(l);
	if (r == 0)
		r = g->fresh ? shake_hands(l) : -ENOMEM;
	return r == -EAGAIN && (g->fresh || g->dial >= 0) && now > g->tried_ns + TRIED_NS ? -ETIMEDOUT : r;
}

static void search_ends(struct again *g)
{
	give_up_attempt(g);
	forget_daemon(g);
	g->since_ns = g->asked_ns = g->tried_ns = 0;
	g->refused = g->unanswered = 0;
	g->answers = false;
}

/* No godwitd will ever help: where it would listen has been removed. */
static bool is_alone(const struct again *g)
{
	return g->daemon < 0 && g->way.run_dir && access(g->way.run_dir, F_OK) < 0;
}

/* r: why an attempt has failed. Its node answers at once, but has nobody who waits for this link? */
static void note_refusal(struct again *g, int r, uint64_t now)
{
	bool refused = (r == -ECONNRESET || r == -EPIPE) && now < g->tried_ns + TRY_NS &&
		       !(g->fresh && g->fresh->ready);

	g->refused = refused && g->answers ? g->refused + 1 : 0;
	/* A godwitd that is being killed may still reset the first one. */
	g->abrupt &= r == -ECONNREFUSED || refused;
	g->unanswered = g->abrupt && r == -ECONNREFUSED ? g->unanswered + 1 : 0;
}

/* An end that has nothing to send never learns that the other machine has started again and forgotten the connection.
 * A keepalive is answered by a reset then, and acknowledged where the other end only stands still. */
static void knock(const struct link *l, int on)
{
	static const int seconds = 1;

	(void)setsockopt(l->socket.fd, IPPROTO_TCP, TCP_KEEPIDLE, &seconds, sizeof(seconds));
	(void)setsockopt(l->socket.fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof(on));
}

static bool is_vouched_for(const struct again *g)
{
	return g->vouched_ns >= g->since_ns;
}

/* Home's godwitd answers, and keeps our new connection for the shepherd. The old one has not been reset. So the
 * shepherd only stands still, and TCP must not give up either, however long it reads nothing. */
static void note_vouching(struct link *l, uint64_t now)
{
	static const int never = 0, probes = 127, seconds = 10; /* the most probes that Linux allows */
	struct again *g = l->again;
	bool first = !is_vouched_for(g);

	if (!g->way.guest || l->state != LINK_OPEN || !g->answers || !g->fresh || now < g->tried_ns + TRY_NS)
		return;
	g->vouched_ns = now;
	if (!first)
		return;
	(void)setsockopt(l->socket.fd, IPPROTO_TCP, TCP_KEEPCNT, &probes, sizeof(probes));
	(void)setsockopt(l->socket.fd, IPPROTO_TCP, TCP_KEEPINTVL, &seconds, sizeof(seconds));
	(void)setsockopt(l->socket.fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &never, sizeof(never));
	knock(l, true);
}

uint64_t link_vouched_ns(const struct link *l)
{
	return l->again ? l->again->vouched_ns : 0;
}

static bool is_gone(struct link *l)
{
	struct again *g = l->again;

	/* An attempt that succeeds cuts the old connection first. */
	if (l->state != LINK_CUT || g->fresh ||
	    (g->refused < REFUSED_MAX && g->unanswered < UNANSWERED_MAX && !is_alone(g)))
		return false;
	if (!l->error.code)
		(void)err_set(&l->error, -ECONNRESET, "its node says that the other end is no more");
	return true;
}

/* Home's kernel also acknowledges for a shepherd that stands still. A search of the guest's end alone changes nothing
 * for one that is well. */
static bool is_silent(struct link *l, uint64_t now)
{
	struct again *g = l->again;
	uint64_t life = l->received + (g->way.guest ? 0 : l->socket.sent - link_unacknowledged(l));

	if (life != g->life || !g->life_ns) {
		g->life = life;
		g->life_ns = now;
	}
	return now > g->life_ns + SILENT_NS;
}

/* False if the connection is silent, or if the other end is heard but what we send does not arrive. */
static bool is_well(struct link *l, uint64_t now)
{
	struct again *g = l->again;
	bool silent = is_silent(l, now), stuck = link_is_stuck(l);

	g->stuck_ns = !stuck ? 0 : g->stuck_ns ? g->stuck_ns : now;
	g->one_way = stuck && (g->one_way || (now > g->stuck_ns + SILENT_NS && now < g->life_ns + HEARS_NS));
	return !silent && !g->one_way;
}

/* The other end finds nothing wrong, and looks for our new connection only when the old one is reset. That cannot be
 * undone, and the old one might recover. So its godwitd must answer, and must have kept the new one for it. */
static void make_other_search(struct link *l, uint64_t now)
{
	const struct again *g = l->again;

	if (g->one_way && g->answers && g->fresh && now > g->tried_ns + TRY_NS)
		again_cut(l);
}

bool again_searches(const struct link *l)
{
	return l->again->since_ns;
}

uint64_t link_search_ns(const struct link *l)
{
	const struct again *g = l->again;

	return !g->fresh && clock_mono_ns() > g->since_ns + LONG_NS ? TRY_NS : STEP_NS;
}

bool again_step(struct link *l)
{
	struct again *g = l->again;
	uint64_t now = clock_mono_ns();
	int r;

	if (l->failed || l->state == LINK_OVER)
		return true;
	shrink_kept(l);
	if (l->state == LINK_OPEN && is_well(l, now)) {
		if (g->since_ns) {
			link_be_patient(l, l->patience_ns);
			search_ends(g);
		}
		return false;
	}
	if (!g->since_ns) {
		g->since_ns = now;
		g->abrupt = l->state == LINK_CUT;
	}
	ask(l, now);
	hear_daemon(l, now);
	r = attempt(l, now);
	if (r == -EAGAIN) {
		note_vouching(l, now);
		make_other_search(l, now);
	}
	if (r < 0 && r != -EAGAIN) {
		note_refusal(g, r, now);
		if (!is_vouched_for(g))
			knock(l, g->refused);
		give_up_attempt(g);
	}
	if (r < 0) {
		l->failed = is_gone(l);
		return l->failed || l->state == LINK_OVER;
	}
	search_ends(g);
	g->life_ns = g->stuck_ns = 0;
	g->one_way = false;
	g->mended_ns = now;
	g->way.anew(g->way.arg);
	return true;
}

/* ---- beginning and end ------------------------------------------------------------------------------------------- */

int link_last(struct link *l, const struct link_way *way, struct err *e)
{
	static const char label[] = "EXPORTER-godwit-link-again";
	struct again *g = l->again ? nullptr : calloc(1, sizeof(*g));

	if (l->again)
		return 0;
	if (!g || SSL_export_keying_material(l->ssl, g->secret, sizeof(g->secret), label, sizeof(label) - 1, nullptr, 0,
					     0) != 1) {
		free(g);
		ERR_clear_error();
		return err_set(e, -ENOMEM, "out of memory");
	}
	g->way = *way;
	(void)snprintf(g->node, sizeof(g->node), "%s", way->node);
	g->way.node = g->node;
	g->daemon = g->dial = -1;
	g->quiet = make_quiet();
	buf_init(&g->kept, KEPT_MAX);
	buf_init(&g->late, 0);
	l->again = g;
	return 0;
}

void again_free(struct link *l)
{
	struct again *g = take_ptr(l->again);

	search_ends(g);
	cleanup_closep(&g->quiet);
	buf_release(&g->kept);
	buf_release(&g->late);
	OPENSSL_cleanse(g->secret, sizeof(g->secret));
	free(g);
	if (l->state != LINK_OPEN)
		l->ready = false; /* there is nobody to whom a goodbye could be said */
}
