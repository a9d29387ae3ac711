/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Whether this machine's OpenSSL allows what links need; see keys.h. Its refusals look like damaged or foreign keys.
 * Must not: touch the node's own keys, or the network.
 */
#include "keys.h"

#include <errno.h>
#include <sys/socket.h>
#include <unistd.h>
#include <openssl/err.h>

#define FLIGHTS 8 /* more than a handshake of TLS 1.3 has */

static int shake_hands(struct link *const ends[static 2], struct err *e)
{
	int r[2] = {-EAGAIN, -EAGAIN};

	for (int i = 0; i < FLIGHTS && (r[0] || r[1]); i++) {
		r[i % 2] = link_handshake(ends[i % 2], e);
		if (r[i % 2] < 0 && r[i % 2] != -EAGAIN)
			return r[i % 2];
	}
	return r[0] || r[1] ? err_set(e, -EPROTO, "a handshake does not end") : 0;
}

static int try_link(const struct link_identity *id, int pair[static 2], struct err *e)
{
	_cleanup_link_ struct link *client = nullptr, *server = nullptr;
	int r = link_new_cert(&client, pair[0], false, id, e);

	if (r < 0)
		return r;
	pair[0] = -1;
	r = link_new_cert(&server, pair[1], true, id, e);
	if (r < 0)
		return r;
	pair[1] = -1;
	return shake_hands((struct link *[]){client, server}, e);
}

static bool works(int pair[static 2], struct err *e)
{
	_cleanup_(keys_pair_release) struct keys_pair cluster = {0}, node = {0};
	struct link_identity *id = nullptr;
	bool ok = keys_make_cluster(&cluster, e) == 0 && keys_make_node(&node, &cluster, "trial", e) == 0 &&
		  link_identity_new(&id, cluster.cert, node.cert, node.key, e) == 0 && try_link(id, pair, e) == 0;

	link_identity_free(id);
	ERR_clear_error();
	return ok;
}

int keys_check_library(struct err *e)
{
	static bool ok; /* OpenSSL reads its configuration once */
	struct err failure = {0};
	int pair[2];

	if (ok || socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) < 0)
		return 0;
	ok = works(pair, &failure);
	cleanup_closep(&pair[0]);
	cleanup_closep(&pair[1]);
	if (ok)
		return 0;
	return err_set(e, -ENOTSUP,
		       "OpenSSL on this machine does not allow TLS 1.3 with Ed25519 keys: see its openssl.cnf (%s)",
		       failure.text);
}
