/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See carry.h. */
#include "carry.h"

#include <errno.h>
#include <poll.h>
#include <unistd.h>
#include "base/sock.h"
#include "link/joining.h"

#define STRANGER_NS (10 * NSEC_PER_SEC) /* for a joiner to prove the token */

int carry_frame(bool member, int keys, const struct wire_header *h, const uint8_t *body, struct buf *out)
{
	uint8_t key[CARRY_KEY_MAX];
	struct wire_join_grant m;
	ssize_t n;

	if (h->type != WIRE_JOIN_GRANT)
		return wire_pass_on(h, body, out);
	if (wire_join_grant_decode(&m, body, h->length) < 0)
		return -EPROTO;
	n = member ? recv(keys, key, sizeof(key), MSG_DONTWAIT) : sock_send_fd(keys, m.ca_key.data, m.ca_key.len, -1);
	if (n <= 0)
		return -ENOKEY;
	m.ca_key = (struct wire_bytes){key, member ? (size_t)n : 0};
	return wire_join_grant_encode(&m, out);
}

/* A joiner's daemon hears of the end only when the member has read all, and so knows the new key. */
static void finish(struct link *l, uint64_t deadline_ns)
{
	if (link_flush_wait(l, deadline_ns, nullptr) == 0 && shutdown(link_fd(l), SHUT_WR) == 0)
		link_linger(l, deadline_ns);
}

/* False: there is no more to pass on. */
static bool pass_frames(bool member, int keys, struct link *from, struct link *to, uint64_t deadline_ns)
{
	struct wire_header h;
	const uint8_t *body;
	int r;

	while ((r = link_recv(from, &h, &body, nullptr)) > 0 &&
	       carry_frame(member, keys, &h, body, link_out(to)) == 0 &&
	       link_flush_wait(to, deadline_ns, nullptr) == 0 && h.type != WIRE_JOIN_KEY)
		;
	if (r != 0)
		finish(to, deadline_ns);
	return r == 0;
}

/* A node of another version answers with a preamble in clear, which the daemon explains to its administrator. */
static void pass_preamble(int outside, int daemon)
{
	uint8_t bytes[WIRE_PREAMBLE_SIZE];
	struct wire_preamble p;

	if (recv(outside, bytes, sizeof(bytes), MSG_DONTWAIT) == sizeof(bytes) &&
	    wire_preamble_decode(bytes, &p) != -EPROTO)
		(void)!sock_send_fd(daemon, bytes, sizeof(bytes), -1);
}

static int open_link(struct link **ret, int *fd, bool member, uint64_t id, const uint8_t *secret, uint64_t deadline_ns)
{
	int r = link_new_joining(ret, *fd, member, id, secret, nullptr);

	if (r < 0)
		return r;
	*fd = -1;
	return link_handshake_wait(*ret, deadline_ns, nullptr);
}

void carry(const struct wire_keys_carry *order, int keys, int outside, int daemon)
{
	_cleanup_close_ int far_fd = outside, near_fd = daemon;
	_cleanup_link_ struct link *far = nullptr, *near = nullptr;
	uint64_t now = clock_mono_ns(), deadline = now + JOINING_NS;
	uint64_t proved = order->member ? now + STRANGER_NS : deadline;
	struct pollfd fds[] = {{.fd = outside, .events = POLLIN}, {.fd = daemon, .events = POLLIN}};

	if (order->secret.len != LINK_PSK_SIZE)
		return;
	if (open_link(&far, &far_fd, order->member, order->id, order->secret.data, proved) < 0) {
		pass_preamble(outside, daemon);
		return;
	}
	if (open_link(&near, &near_fd, !order->member, order->id, nullptr, deadline) < 0)
		return;
	while (clock_mono_ns() < deadline && pass_frames(order->member, keys, far, near, deadline) &&
	       pass_frames(order->member, keys, near, far, deadline))
		(void)poll(fds, ARRAY_SIZE(fds), 1000);
}
