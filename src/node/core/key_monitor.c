/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See key_monitor.h. */
#include "key_monitor.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>
#include "base/helper_program.h"
#include "base/log.h"
#include "base/sock.h"

#define WAIT_SECONDS 30 /* The seconds are counted one by one, as the whole node may have been stopped. */

static int lose(struct node *n, const char *what, struct err *e)
{
	if (n->keys_fd >= 0) {
		log_error("godwit-keys %s, so the daemon ends", what);
		loop_remove(take_ptr(n->keys_watch));
		cleanup_closep(&n->keys_fd);
		n->keys_fd = -1;
	}
	loop_stop(n->loop, -EPIPE);
	return err_set(e, -EPIPE, "godwit-keys %s", what);
}

static void on_end(void *arg, int fd, uint32_t events)
{
	(void)lose(arg, "has ended", nullptr);
}

int key_monitor_start(struct node *n, struct err *e)
{
	n->keys_fd = helper_program_start((const char *[]){"godwit-keys", n->cfg.state_dir, n->cfg.run_dir, nullptr},
					  -1, e);
	if (n->keys_fd < 0)
		return n->keys_fd;
	n->keys_watch = loop_add_fd(n->loop, n->keys_fd, EPOLLRDHUP, on_end, n);
	return n->keys_watch ? 0 : err_set(e, -ENOMEM, "out of memory");
}

void key_monitor_stop(struct node *n)
{
	loop_remove(take_ptr(n->keys_watch));
	helper_program_stop(take_fd(&n->keys_fd));
}

static bool has_answered(int fd)
{
	for (int i = 0; i < WAIT_SECONDS; i++)
		if (sock_wait(fd, POLLIN, clock_mono_ns() + NSEC_PER_SEC) > 0)
			return true;
	return false;
}

int64_t key_monitor_ask(struct node *n, const struct buf *frame, int fd, struct key_answer *ret, struct err *e)
{
	const struct wire_keys_done *done;
	_cleanup_close_ int passed = -1;
	uint8_t bytes[1024];
	struct wire_msg m;
	ssize_t k = frame ? sock_send_fd(n->keys_fd, buf_head(frame), frame->len, fd) : -EMSGSIZE;

	if (k < 0)
		return err_set(e, (int)k, "godwit-keys cannot be asked: %s", strerror((int)-k));
	if (!has_answered(n->keys_fd))
		return lose(n, "does not answer", e);
	k = sock_recv_fd(n->keys_fd, bytes, sizeof(bytes), &passed);
	if (k <= 0 || wire_frame_decode(&m, bytes, (size_t)k) < 0 || m.type != WIRE_KEYS_DONE)
		return lose(n, "has ended", e);
	done = &m.keys_done;
	if (done->result < 0)
		return err_reason(e, done->reason, wire_errno(done->result), "%.*s", (int)done->sentence.len,
				  (const char *)done->sentence.data);
	if (ret) {
		*ret = (struct key_answer){.fd = take_fd(&passed)};
		memcpy(ret->content, done->content.data, done->content.len);
	}
	return done->result;
}

/* This does not use NODE_FRAME(), since TLS may want a signature while that buffer is being sent. */
static int sign(void *arg, const void *p, size_t len, uint8_t ret[static LINK_SIGNATURE_SIZE])
{
	_cleanup_(buf_release) struct buf frame = {0};
	struct key_answer answer;
	struct err e = {0};
	int r = wire_keys_sign_encode(&(struct wire_keys_sign){{p, len}}, &frame);

	if (key_monitor_ask(arg, r < 0 ? nullptr : &frame, -1, &answer, &e) < 0) {
		log_some(LOG_ERROR_, "%s", e.text);
		return e.code;
	}
	memcpy(ret, answer.content, LINK_SIGNATURE_SIZE);
	return 0;
}

/* Without godwit-keys, as for --check-config, nothing can be signed. */
int key_monitor_load(struct node *n, struct err *e)
{
	struct keys *keys = nullptr;
	int r = 0;

	if (n->keys_fd >= 0)
		r = (int)key_monitor_ask(n, NODE_FRAME(n, keys_load, &(struct wire_keys_load){0}), -1, nullptr, e);
	if (r == 0)
		r = keys_load_public(&keys, n->cfg.state_dir, (struct link_signer){sign, n}, e);
	if (r < 0)
		return r;
	keys_free(n->keys);
	n->keys = keys;
	return 0;
}

int key_monitor_forget(struct node *n, struct err *e)
{
	return (int)key_monitor_ask(n, NODE_FRAME(n, keys_forget, &(struct wire_keys_forget){0}), -1, nullptr, e);
}
