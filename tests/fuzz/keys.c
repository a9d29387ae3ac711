/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What a daemon asks of godwit-keys, and what a courier passes on. No courier is started.
 * Input: frames; each request comes with a socket. Must hold: no answer has a private key, nobody but root gets a
 * token, only what the table lists is signed, and a joiner's daemon never sees the cluster's key.
 */
#include <sys/socket.h>
#include <unistd.h>
#include "base/sock.h"
#include "input.h"
#include "keys/carry.h"
#include "keys/requests.h"

static char dir[] = "/tmp/godwit-keys-XXXXXX";
static struct monitor monitor = {.state_dir = dir, .run_dir = dir};
static int pair[2] = {-1};

static void finish(void)
{
	requests_end(&monitor);
	must(keys_forget(dir, nullptr) == 0 && rmdir(dir) == 0);
}

static bool may_be_signed(const struct input *in)
{
	return memmem(in->body, in->h.length, " CertificateVerify", sizeof(" CertificateVerify")) ||
	       memmem(in->body, in->h.length, KEYS_MEMBER_STATEMENT, sizeof(KEYS_MEMBER_STATEMENT));
}

static void ask(const struct input *in)
{
	_cleanup_(buf_release) struct buf frame = {0};
	_cleanup_close_ int fd = -1;
	uint8_t bytes[1024];
	struct wire_msg m;
	ssize_t n;

	must(wire_pass_on(&in->h, in->body, &frame) == 0 &&
	     sock_send_fd(pair[0], buf_head(&frame), frame.len, pair[0]) > 0);
	if (requests_serve(&monitor, pair[1]) < 0)
		return;
	n = sock_recv_fd(pair[0], bytes, sizeof(bytes), &fd);
	must(n > 0 && wire_frame_decode(&m, bytes, (size_t)n) == 0 && m.type == WIRE_KEYS_DONE);
	must(!memmem(bytes, (size_t)n, "PRIVATE", 7) && (m.keys_done.result >= 0 || m.keys_done.sentence.len));
	must(m.keys_done.result < 0 ||
	     (in->h.type != WIRE_KEYS_TOKEN && (in->h.type != WIRE_KEYS_SIGN || may_be_signed(in))));
}

static void pass_to_joiner(const struct input *in)
{
	_cleanup_(buf_release) struct buf out = {0};
	struct wire_msg m;
	char key;

	if (carry_frame(false, pair[0], &in->h, in->body, &out) < 0 || in->h.type != WIRE_JOIN_GRANT) {
		must(recv(pair[1], &key, 1, 0) <= 0); /* an empty key would be taken for the next request */
		return;
	}
	must(wire_frame_decode(&m, buf_head(&out), out.len) == 0 && !m.join_grant.ca_key.len);
	must(recv(pair[1], &key, 1, 0) == 1);
}

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	struct input in = {p, n};

	if (pair[0] < 0)
		must(mkdtemp(dir) && socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK, 0, pair) == 0 &&
		     atexit(finish) == 0);
	if (!monitor.keys)
		must(keys_forget(dir, nullptr) == 0 && keys_init(dir, "me", nullptr) == 0 &&
		     keys_load(&monitor.keys, dir, nullptr) == 0);
	for (int i = 0; i < 8 && input_next(&in); i++)
		(in.h.type >= WIRE_KEYS_LOAD ? ask : pass_to_joiner)(&in);
	input_release(&in);
	return 0;
}
