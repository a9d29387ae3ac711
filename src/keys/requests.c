/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See requests.h. */
#include "requests.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/un.h>
#include <unistd.h>
#include "base/sock.h"
#include "carry.h"
#include "wire/reasons.h"

#define REQUEST_MAX 16384 /* bytes; the longest is shorter */
#define SPACES "                                " /* 32 */
#define TRANSCRIPT 32 /* bytes of SHA-256, the hash of our one cipher suite */

struct call {
	struct wire_msg in;
	int fd, ret_fd; /* -1: none */
	uint8_t content[KEYS_SIGNATURE_SIZE];
	size_t content_n;
	struct err e;
};

static int64_t do_load(struct monitor *m, struct call *c)
{
	int r;

	keys_free(take_ptr(m->keys));
	keys_recover(m->state_dir);
	r = keys_load(&m->keys, m->state_dir, &c->e);
	return r < 0 ? r : keys_make_private(m->state_dir, &c->e);
}

static int64_t do_init(struct monitor *m, struct call *c)
{
	char name[LINK_NAME_MAX + 1];

	(void)wire_str_copy(name, sizeof(name), c->in.keys_init.name);
	return keys_init(m->state_dir, name, &c->e);
}

void requests_end(struct monitor *m)
{
	keys_free(take_ptr(m->keys));
	keys_pair_release(&m->proposed);
	(void)tokens_drop(&m->tokens);
	for (size_t i = 0; i < COURIERS_MAX; i++)
		courier_forget(&m->couriers.all[i]);
}

static int64_t do_forget(struct monitor *m, struct call *c)
{
	requests_end(m);
	return keys_forget(m->state_dir, &c->e);
}

/* All that the node's key signs: a label with its NUL, and so many bytes. The first two are of RFC 8446, 4.4.3. */
static const struct {
	const char *label;
	size_t least, most;
} signable[] = {
    {SPACES SPACES "TLS 1.3, server CertificateVerify", TRANSCRIPT, TRANSCRIPT},
    {SPACES SPACES "TLS 1.3, client CertificateVerify", TRANSCRIPT, TRANSCRIPT},
    {KEYS_MEMBER_STATEMENT, KEYS_FINGERPRINT_SIZE + KEYS_PUBLIC_SIZE, 256},
};

static int64_t do_sign(struct monitor *m, struct call *c)
{
	struct wire_bytes text = c->in.keys_sign.text;

	for (size_t i = 0; i < ARRAY_SIZE(signable); i++) {
		size_t n = strlen(signable[i].label) + 1;

		if (text.len < n + signable[i].least || text.len > n + signable[i].most ||
		    memcmp(text.data, signable[i].label, n) != 0)
			continue;
		c->content_n = KEYS_SIGNATURE_SIZE;
		return keys_sign(m->keys, text.data, text.len, c->content) < 0
			   ? err_set(&c->e, -EIO, "OpenSSL does not sign")
			   : 0;
	}
	return err_set(&c->e, -EPERM, "the node's key signs no such text");
}

/* Is it the daemon's end of a control connection that our own user has opened? The daemon cannot read what we write
 * there. A socket that it has connected itself would show root as its peer, too, but has not that name. */
static bool leads_to_owner(const struct monitor *m, int fd)
{
	struct sockaddr_un at = {0};
	socklen_t len = sizeof(at) - 1;
	char path[PATH_MAX];
	pid_t pid;
	uid_t uid;
	gid_t gid;

	(void)snprintf(path, sizeof(path), "%s/control.sock", m->run_dir);
	return getsockname(fd, (struct sockaddr *)&at, &len) == 0 && at.sun_family == AF_UNIX &&
	       !strcmp(at.sun_path, path) && sock_peer_cred(fd, &pid, &uid, &gid) == 0 && uid == geteuid();
}

static int tell_token(int fd, const struct token_text *t)
{
	char text[TOKEN_TEXT_MAX], reply[sizeof(text) + 80];
	int n = token_encode(t, text, sizeof(text));

	if (n < 0)
		return n;
	n = snprintf(reply, sizeof(reply), "{\"parameters\":{\"token\":\"%s\",\"expires\":%" PRId64 "}}", text,
		     t->expires) +
	    1;
	return send(fd, reply, (size_t)n, MSG_DONTWAIT | MSG_NOSIGNAL) == n ? 0 : -EPIPE;
}

static int64_t do_token(struct monitor *m, struct call *c)
{
	const struct wire_keys_token *in = &c->in.keys_token;
	struct token_text text = {.n_addresses = 1, .port = in->port, .expires = token_now() + in->seconds};
	struct token *t;
	int r;

	if (!leads_to_owner(m, c->fd))
		return err_reason(&c->e, REASON_NOT_PERMITTED, -EPERM, "only root may do this");
	(void)wire_str_copy(text.addresses[0], sizeof(text.addresses[0]), in->address);
	memcpy(text.fingerprint, keys_fingerprint(m->keys), sizeof(text.fingerprint));
	t = token_make(&m->tokens, &text, in->uses, &c->e);
	if (!t)
		return c->e.code;
	r = tell_token(c->fd, &text);
	if (r == 0)
		return 0;
	token_drop(t);
	return err_set(&c->e, r, "the token cannot be sent: %s", strerror(-r));
}

static int64_t do_withdraw(struct monitor *m, struct call *c)
{
	struct token *t = token_find(&m->tokens, c->in.keys_withdraw.id);

	if (c->in.keys_withdraw.all)
		return tokens_drop(&m->tokens);
	if (t)
		token_drop(t);
	return t != nullptr;
}

static int64_t do_accept(struct monitor *m, struct call *c)
{
	const struct token *t = token_find(&m->tokens, c->in.keys_accept.id);
	struct wire_keys_carry order = {.member = 1, .id = c->in.keys_accept.id};

	if (!t)
		return err_set(&c->e, -EKEYREJECTED, "an unknown token was shown");
	order.secret = (struct wire_bytes){t->secret, sizeof(t->secret)};
	return courier_start(&m->couriers, &order, c->fd, &c->ret_fd, &c->e);
}

static int64_t do_grant(struct monitor *m, struct call *c)
{
	struct courier *courier = courier_find(&m->couriers, c->in.keys_grant.ticket, true);
	struct token *t = courier ? token_find(&m->tokens, courier->token) : nullptr;
	const char *key = keys_cluster(m->keys)->key;
	ssize_t n;

	if (!t)
		return err_reason(&c->e, REASON_NODE_KEY, -EKEYREJECTED,
				  "the token has been used or has expired, or was withdrawn");
	if (!--t->uses)
		token_drop(t);
	n = sock_send_fd(courier->fd, key, strlen(key), -1);
	courier_forget(courier);
	return n < 0 ? err_set(&c->e, (int)n, "godwit-courier has ended") : 0;
}

static int64_t do_dial(struct monitor *m, struct call *c)
{
	const struct wire_keys_carry order = {.id = c->in.keys_dial.id, .secret = c->in.keys_dial.secret};

	return courier_start(&m->couriers, &order, c->fd, &c->ret_fd, &c->e);
}

static int64_t do_join(struct monitor *m, struct call *c)
{
	const struct wire_keys_join *in = &c->in.keys_join;
	struct courier *courier = courier_find(&m->couriers, in->ticket, false);
	_cleanup_(keys_pair_release) struct keys_pair ca = {
	    .cert = strndup((const char *)in->ca_cert.data, in->ca_cert.len), .key = calloc(1, CARRY_KEY_MAX + 1)};
	char name[LINK_NAME_MAX + 1];

	if (!ca.cert || !ca.key)
		return err_set(&c->e, -ENOMEM, "out of memory");
	if (!courier || recv(courier->fd, ca.key, CARRY_KEY_MAX, MSG_DONTWAIT) <= 0)
		return err_set(&c->e, -EPROTO, "the cluster's key has not come");
	courier_forget(courier);
	(void)wire_str_copy(name, sizeof(name), in->name);
	return keys_join(m->state_dir, &ca, name, &c->e);
}

static int64_t do_propose(struct monitor *m, struct call *c)
{
	keys_pair_release(&m->proposed);
	if (keys_make_node(&m->proposed, keys_cluster(m->keys), link_identity_name(keys_identity(m->keys)), &c->e) < 0)
		return c->e.code;
	c->content_n = KEYS_PUBLIC_SIZE;
	return keys_public_of(m->proposed.cert, c->content) ? 0 : err_set(&c->e, -ENOMEM, "out of memory");
}

static int64_t do_renew(struct monitor *m, struct call *c)
{
	int r = m->proposed.key ? keys_renew(m->state_dir, &m->proposed, &c->e)
				: err_set(&c->e, -EINVAL, "no key was proposed");

	keys_pair_release(&m->proposed);
	return r;
}

enum when { ALWAYS, AS_MEMBER, ALONE };

static const struct request {
	unsigned type;
	enum when when;
	bool has_fd;
	int64_t (*run)(struct monitor *m, struct call *c);
} requests[] = {
    {WIRE_KEYS_LOAD, ALWAYS, false, do_load},
    {WIRE_KEYS_FORGET, ALWAYS, false, do_forget},
    {WIRE_KEYS_WITHDRAW, ALWAYS, false, do_withdraw},
    {WIRE_KEYS_INIT, ALONE, false, do_init},
    {WIRE_KEYS_DIAL, ALONE, true, do_dial},
    {WIRE_KEYS_JOIN, ALONE, false, do_join},
    {WIRE_KEYS_SIGN, AS_MEMBER, false, do_sign},
    {WIRE_KEYS_TOKEN, AS_MEMBER, true, do_token},
    {WIRE_KEYS_ACCEPT, AS_MEMBER, true, do_accept},
    {WIRE_KEYS_GRANT, AS_MEMBER, false, do_grant},
    {WIRE_KEYS_PROPOSE, AS_MEMBER, false, do_propose},
    {WIRE_KEYS_RENEW, AS_MEMBER, false, do_renew},
};

static int64_t run(struct monitor *m, const struct request *r, struct call *c)
{
	if (r->when == AS_MEMBER && !m->keys)
		return err_reason(&c->e, REASON_NO_CLUSTER, -ENOENT, "this node belongs to no cluster");
	if (r->when == ALONE && m->keys)
		return err_reason(&c->e, REASON_BUSY, -EEXIST, "this node is in a cluster already; leave it first");
	if (r->has_fd && c->fd < 0)
		return err_set(&c->e, -EMFILE, "godwit-keys has not got the connection");
	return r->run(m, c);
}

static int answer(int daemon, int64_t result, const struct call *c)
{
	const struct wire_keys_done done = {.result = result,
					    .reason = c->e.reason,
					    .sentence = wire_str(c->e.text),
					    .content = {c->content, c->content_n}};
	_cleanup_(buf_release) struct buf b = {0};

	return wire_keys_done_encode(&done, &b) < 0 || sock_send_fd(daemon, buf_head(&b), b.len, c->ret_fd) < 0 ? -EPIPE
														: 0;
}

int requests_serve(struct monitor *m, int daemon)
{
	uint8_t bytes[REQUEST_MAX];
	_cleanup_close_ int fd = -1;
	ssize_t n = sock_recv_fd(daemon, bytes, sizeof(bytes), &fd);
	struct call c = {.fd = fd, .ret_fd = -1};
	int r = -EPROTO;

	if (n <= 0)
		return n == -EINTR ? 0 : -EPIPE;
	if (wire_frame_decode(&c.in, bytes, (size_t)n) < 0)
		return -EPROTO;
	for (size_t i = 0; i < ARRAY_SIZE(requests); i++)
		if (requests[i].type == c.in.type)
			r = answer(daemon, run(m, &requests[i], &c), &c);
	cleanup_closep(&c.ret_fd);
	return r;
}
