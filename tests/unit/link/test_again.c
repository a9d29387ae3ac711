/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A link whose connection breaks at random moments: each message arrives once, and in its order. */
#include "pair.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
#include <linux/tcp.h>
#include <netinet/in.h>
#include <sys/resource.h>
#include <sys/socket.h>

#include "../../../src/base/sock.h"
#include "../../../src/link/inner.h"

#define CUTS 40
#define SOCKET_ROOM 40000
#define ROOM_MAX 150000 /* the largest message, which takes several records, or several parts */

/* What both daemons do for the two ends: one asks where the other is, and that one gets the connection. */
struct yard {
	char dir[64], path[80];
	int helpers, port_fd; /* listening */
	uint16_t port;
	int asks[2]; /* [1]: of the guest's end */
	bool refuses, keeps;
	int kept; /* with `keeps`: a copy of the guest's end of the last connection */
};

struct end {
	struct link *link;
	uint64_t sent, got; /* messages */
	unsigned anew;
	uint8_t *body;
};

static void count(void *arg)
{
	((struct end *)arg)->anew++;
}

static void yard_open(struct yard *y)
{
	struct sockaddr_in sa = {0};
	socklen_t len = sizeof(sa);
	struct err e;

	*y = (struct yard){.asks = {-1, -1}, .kept = -1};
	(void)snprintf(y->dir, sizeof(y->dir), "/tmp/again-XXXXXX");
	assert_non_null(mkdtemp(y->dir));
	(void)snprintf(y->path, sizeof(y->path), "%s/helper.sock", y->dir);
	y->helpers = sock_listen_unix(y->path, SOCK_SEQPACKET, 0600, &e);
	y->port_fd = sock_listen_tcp("127.0.0.1", 0, &e);
	assert_true(y->helpers >= 0 && y->port_fd >= 0);
	assert_int_equal(getsockname(y->port_fd, (struct sockaddr *)&sa, &len), 0);
	y->port = ntohs(sa.sin_port);
}

static void yard_close(struct yard *y)
{
	(void)close(y->helpers);
	(void)close(y->port_fd);
	for (int i = 0; i < 2; i++) {
		if (y->asks[i] >= 0)
			(void)close(y->asks[i]);
	}
	(void)unlink(y->path);
	(void)rmdir(y->dir);
}

static void answer(struct yard *y, int fd)
{
	struct wire_helper_where where = {.heard = true, .address = wire_str("127.0.0.1"), .port = y->port};
	struct wire_helper_again m;
	struct buf b;
	uint8_t msg[200];
	ssize_t n = recv(fd, msg, sizeof(msg), 0);
	int guest;

	assert_true(n > WIRE_HEADER_SIZE);
	assert_int_equal(wire_helper_again_decode(&m, msg + WIRE_HEADER_SIZE, (size_t)n - WIRE_HEADER_SIZE), 0);
	assert_int_equal(m.link_id, 0x17);
	guest = wire_str_equal(m.node, "home");
	if (y->asks[guest] >= 0)
		(void)close(y->asks[guest]);
	y->asks[guest] = fd;
	buf_init(&b, 0);
	assert_int_equal(wire_helper_where_encode(&where, &b), 0);
	if (!guest)
		assert_int_equal(sock_send_fd(fd, buf_head(&b), b.len, -1), b.len);
	buf_release(&b);
}

static void yard_step(struct yard *y)
{
	struct wire_helper_link m = {.link_id = 0x17};
	uint8_t preamble[WIRE_PREAMBLE_SIZE];
	struct buf b;
	int fd = accept4(y->helpers, nullptr, nullptr, SOCK_CLOEXEC);

	if (fd >= 0)
		answer(y, fd);
	if (y->asks[1] >= 0 && recv(y->asks[1], preamble, 1, MSG_PEEK | MSG_DONTWAIT) == 0)
		(void)close(take_fd(&y->asks[1])); /* it has what it wanted */
	if (y->asks[1] < 0 && !y->refuses)
		return;
	fd = accept4(y->port_fd, nullptr, nullptr, SOCK_CLOEXEC);
	if (fd < 0)
		return;
	if (y->refuses) {
		(void)close(fd);
		return;
	}
	assert_int_equal(recv(fd, preamble, sizeof(preamble), MSG_WAITALL), sizeof(preamble));
	buf_init(&b, 0);
	assert_int_equal(wire_helper_link_encode(&m, &b), 0);
	(void)!sock_send_fd(y->asks[1], buf_head(&b), b.len, fd);
	buf_release(&b);
	if (y->keeps)
		y->kept = fd;
	else
		(void)close(fd);
}

static void begin(struct yard *y, struct end ends[2], bool compress)
{
	struct err e = {0};
	int client, server;

	yard_open(y);
	client = sock_connect_tcp("127.0.0.1", y->port, clock_mono_ns() + TEST_NS, &e);
	server = accept4(y->port_fd, nullptr, nullptr, SOCK_CLOEXEC);
	assert_true(client >= 0 && server >= 0);
	memset(ends, 0, 2 * sizeof(*ends));
	assert_int_equal(link_new_psk(&ends[0].link, client, false, "0000000000000017", test_psk, 32, &e), 0);
	assert_int_equal(link_new_psk(&ends[1].link, server, true, "0000000000000017", test_psk, 32, &e), 0);
	for (int i = 0; i < 2; i++)
		offer_compression(ends[i].link, compress);
	for (int i = 0; i < 10000 && (link_handshake(ends[0].link, &e) | link_handshake(ends[1].link, &e)); i++)
		;
	for (int i = 0; i < 2; i++) {
		const struct link_way way = {
		    .run_dir = y->dir, .node = i ? "home" : "host", .guest = i, .anew = count, .arg = &ends[i]};

		link_set_accept(ends[i].link, WIRE_FROM_SHEPHERD | WIRE_FROM_AGENT);
		link_be_patient(ends[i].link, TEST_NS);
		if (link_last(ends[i].link, &way, &e) < 0)
			fail_msg("%s", e.text);
		seem_slow(ends[i].link);
		ends[i].body = malloc(ROOM_MAX);
		for (uint32_t k = 0, x = 1; k < ROOM_MAX; k++, x = x * 69069 + 1)
			ends[i].body[k] = (uint8_t)(x >> 28);
	}
}

static void finish(struct yard *y, struct end ends[2])
{
	for (int i = 0; i < 2; i++) {
		link_free(ends[i].link);
		free(ends[i].body);
	}
	yard_close(y);
}

static void say(struct end *e, size_t most)
{
	size_t n = sizeof(uint64_t) + (random() % 4 ? 0 : (size_t)random() % (most - sizeof(uint64_t)));
	struct wire_page_reply m = {.addr = e->sent++, .data = {e->body, n}};

	assert_int_equal(wire_page_reply_encode(&m, link_out(e->link)), 0);
}

static void hear(struct end *e)
{
	struct wire_page_reply m;
	struct wire_header h;
	const uint8_t *body;
	struct err err = {0};
	int r;

	while ((r = link_recv(e->link, &h, &body, &err)) > 0) {
		assert_int_equal(h.type, WIRE_PAGE_REPLY);
		assert_int_equal(wire_page_reply_decode(&m, body, h.length), 0);
		assert_int_equal(m.addr, e->got++);
		assert_int_equal(memcmp(m.data.data, e->body, m.data.len), 0);
	}
	if (r < 0)
		fail_msg("after %llu messages: %s", (unsigned long long)e->got, err.text);
}

/* Sockets hold little and are not always read, so that connections break in the midst of records. */
static void step(struct yard *y, struct end *e)
{
	int room = SOCKET_ROOM;

	(void)setsockopt(link_fd(e->link), SOL_SOCKET, SO_SNDBUF, &room, sizeof(room));
	(void)!link_flush(e->link, nullptr);
	if (random() % 3)
		hear(e);
	(void)link_look(e->link);
	yard_step(y);
}

static void cut_often(bool compress)
{
	uint64_t deadline = clock_mono_ns() + 2 * TEST_NS;
	unsigned seed = getenv("GODWIT_SEED") ? (unsigned)atoi(getenv("GODWIT_SEED")) : (unsigned)clock_mono_ns(),
		 cuts = 0;
	struct end ends[2];
	struct yard y;

	print_message("GODWIT_SEED=%u\n", seed);
	srandom(seed);
	begin(&y, ends, compress);
	while (cuts < CUTS || ends[0].got < ends[1].sent || ends[1].got < ends[0].sent) {
		bool calm = !link_searches(ends[0].link) && !link_searches(ends[1].link);

		for (int i = 0; i < 2; i++) {
			for (long n = cuts < CUTS ? random() % 8 : 0; n && link_out(ends[i].link)->len < 1U << 20; n--)
				say(&ends[i], ROOM_MAX);
			step(&y, &ends[i]);
		}
		if (cuts < CUTS && calm && random() % 50 == 0) {
			again_cut(ends[random() % 2].link);
			cuts++;
			deadline = clock_mono_ns() + 2 * TEST_NS;
		}
		if (clock_mono_ns() > deadline)
			fail_msg("%u cuts; sent %llu and %llu, got %llu and %llu", cuts,
				 (unsigned long long)ends[0].sent, (unsigned long long)ends[1].sent,
				 (unsigned long long)ends[1].got, (unsigned long long)ends[0].got);
	}
	assert_true(ends[0].anew >= CUTS / 4 && ends[1].anew >= CUTS / 4);
	finish(&y, ends);
}

static void each_message_once(void **state)
{
	cut_often(false);
}

static void each_compressed_message_once(void **state)
{
	cut_often(true);
}

static uint64_t bytes_sent(int fd)
{
	struct tcp_info info = {0};
	socklen_t len = sizeof(info);

	(void)getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &len);
	return info.tcpi_bytes_sent;
}

/* The guest's end has said LINK_AGAIN and closed its old connection. Then the new one is reset, and home's answer is
 * the call to which the kernel says so. */
static void reset_before_the_answer(void **state)
{
	uint64_t deadline = clock_mono_ns() + TEST_NS;
	const struct sockaddr nowhere = {.sa_family = AF_UNSPEC};
	struct end ends[2];
	struct yard y;

	begin(&y, ends, false);
	y.keeps = true;
	again_cut(ends[0].link);
	hear(&ends[1]);
	for (int sent = 0; sent < 2;) { /* its part of the handshake, and LINK_AGAIN */
		uint64_t before;

		(void)link_look(ends[0].link);
		yard_step(&y);
		before = bytes_sent(y.kept);
		(void)link_look(ends[1].link);
		sent += bytes_sent(y.kept) > before;
		assert_true(clock_mono_ns() < deadline);
	}
	assert_int_equal(connect(y.kept, &nowhere, sizeof(nowhere)), 0);
	(void)close(y.kept);
	y.keeps = false;
	(void)link_look(ends[0].link);
	assert_int_equal(ends[0].anew, 1);
	hear(&ends[0]);
	say(&ends[0], SOCKET_ROOM);
	while (!ends[1].got) {
		step(&y, &ends[0]);
		step(&y, &ends[1]);
		assert_true(clock_mono_ns() < deadline);
	}
	finish(&y, ends);
}

static void cut_without_descriptors(void **state)
{
	struct rlimit files;
	struct end ends[2];
	struct yard y;

	begin(&y, ends, false);
	assert_int_equal(getrlimit(RLIMIT_NOFILE, &files), 0);
	assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){(rlim_t)link_fd(ends[1].link) + 1, files.rlim_max}),
			 0);
	again_cut(ends[1].link);
	assert_int_equal(setrlimit(RLIMIT_NOFILE, &files), 0);
	assert_int_equal(ends[1].link->state, LINK_CUT);
	finish(&y, ends);
}

/* The end that is left finds out by the other's node, and not before it has read what came. */
static void other_end_is_no_more(void **state)
{
	uint64_t deadline = clock_mono_ns() + TEST_NS;
	struct wire_header h;
	const uint8_t *body;
	struct end ends[2];
	struct err e = {0};
	struct yard y;
	int r, got = 0;

	begin(&y, ends, false);
	say(&ends[1], SOCKET_ROOM);
	assert_int_equal(link_flush(ends[1].link, nullptr), 0);
	again_cut(ends[1].link);
	link_free(take_ptr(ends[1].link));
	y.refuses = true;
	while ((r = link_recv(ends[0].link, &h, &body, &e)) >= 0) {
		got += r;
		(void)link_look(ends[0].link);
		yard_step(&y);
		assert_true(clock_mono_ns() < deadline);
	}
	assert_int_equal(got, 1);
	assert_int_equal(r, -ECONNRESET);
	assert_true(link_pending(ends[0].link));
	finish(&y, ends);
}

/* One that is closed in order ends at once. */
static void closed_in_order(void **state)
{
	struct wire_header h;
	const uint8_t *body;
	struct end ends[2];
	struct err e = {0};
	struct yard y;

	begin(&y, ends, false);
	say(&ends[1], SOCKET_ROOM);
	assert_int_equal(link_flush(ends[1].link, nullptr), 0);
	link_free(take_ptr(ends[1].link));
	assert_int_equal(link_recv_wait(ends[0].link, clock_mono_ns() + TEST_NS, &h, &body, &e), 1);
	assert_int_equal(link_recv_wait(ends[0].link, clock_mono_ns() + TEST_NS, &h, &body, &e), -EPIPE);
	finish(&y, ends);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(each_message_once),       cmocka_unit_test(each_compressed_message_once),
	    cmocka_unit_test(reset_before_the_answer), cmocka_unit_test(cut_without_descriptors),
	    cmocka_unit_test(other_end_is_no_more),    cmocka_unit_test(closed_in_order),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
