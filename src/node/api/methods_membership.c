/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Methods by which a node becomes a member, says where it is, and removes another: Init, Token, TokenWithdraw,
 * Join, Address, Meet, Forget, RenewKey.
 * Promise: what changes the keys or settings is on disk before it is answered. Must not: hand out a key.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include "node/cluster/address.h"
#include "base/log.h"
#include "node/core/config.h"
#include "node/cluster/conns.h"
#include "node/cluster/join.h"
#include "node/core/json.h"
#include "node/cluster/lookup.h"
#include "node/cluster/members.h"
#include "methods.h"
#include "node/core/node.h"
#include "node/cluster/peers.h"
#include "node/cluster/state.h"
#include "node/cluster/renewal.h"
#include "node/core/key_monitor.h"
#include "link/token_text.h"

#define TOKEN_SECONDS (3 * 60 * 60)
#define TOKEN_SECONDS_MAX (30 * 24 * 60 * 60)
#define TOKEN_USES_MAX 1000

struct own {
	const char *name;
	struct address_wish wish;
	int64_t port;
};

/* An address that a person typed; "": none. False: req has been answered, or will be by `method`, once it is known
 * where a name leads. */
static bool read_wish(struct request *req, const char *typed, void (*method)(struct request *req),
		      struct address_wish *ret)
{
	const struct node *n = req->data;
	struct err e = {0};
	int r;

	*ret = (struct address_wish){.far = false};
	if (!*typed)
		return true;
	r = address_read(typed, lookup_found(req), ret, &e);
	lookup_done(req);
	if (r == -EAGAIN)
		lookup_for(req, ret->given, method);
	else if (r < 0)
		req_refuse(req, REASON_ADDRESS, "%s", e.text);
	else if (*n->cfg.advertise && strcmp(n->cfg.advertise, ret->given) != 0)
		req_refuse(req, REASON_ADDRESS,
			   "the configuration of this node says advertise = %s, which comes before %s: change it there",
			   n->cfg.advertise, ret->given);
	else
		return true;
	return false;
}

/* name, address and port of `method`, Init or Join. False: as read_wish(). */
static bool own_params(struct request *req, void (*method)(struct request *req), struct own *ret)
{
	const char *address = "";

	*ret = (struct own){.name = ""};
	if (req_string(req, "name", false, NODE_NAME_MAX - 1, &ret->name) < 0 ||
	    req_string(req, "address", false, 2 * ADDRESS_MAX, &address) < 0 ||
	    req_int(req, "port", false, 1, 65535, &ret->port) < 0)
		return false;
	if (*ret->name && !config_name_ok(ret->name)) {
		req_invalid(req, "name");
		return false;
	}
	return read_wish(req, address, method, &ret->wish);
}

void method_init(struct request *req)
{
	struct node *n = req->data;
	struct err e = {0};
	struct own own;

	if (!own_params(req, method_init, &own))
		return;
	if (n->keys) {
		req_refuse(req, REASON_BUSY, "this node is in a cluster already; leave it first");
		return;
	}
	state_find_name(n);
	if (*own.name)
		(void)snprintf(n->name, sizeof(n->name), "%s", own.name);
	if (own.port)
		n->port = (uint16_t)own.port;
	address_take(n, &own.wish);
	if (keys_check_library(&e) < 0 ||
	    key_monitor_ask(n, NODE_FRAME(n, keys_init, &(struct wire_keys_init){wire_str(n->name)}), -1, nullptr, &e) <
		0 ||
	    n->hooks->cluster_joined(n, &e) < 0) {
		req_refuse_err(req, &e);
		return;
	}
	log_info("made a new cluster; this node is %s at %s port %u", n->name, n->address, n->port);
	req_reply(req, json_pack("{s:s, s:s, s:i, s:s, s:o}", "name", n->name, "address", n->address, "port", n->port,
				 "fingerprint", keys_fingerprint(n->keys), "warnings", address_warnings(n, &own.wish)));
}

/* godwit-keys writes the reply, as a token would get the daemon the cluster's key. */
void method_token(struct request *req)
{
	struct node *n = req->data;
	int64_t uses = 1, seconds = TOKEN_SECONDS;
	struct wire_keys_token m = {.address = wire_str(n->address), .port = n->port};
	int fd = req_socket(req);
	struct err e = {0};

	if (req_int(req, "uses", false, 1, TOKEN_USES_MAX, &uses) < 0 ||
	    req_int(req, "seconds", false, 1, TOKEN_SECONDS_MAX, &seconds) < 0)
		return;
	m.uses = (uint32_t)uses;
	m.seconds = (uint32_t)seconds;
	if (!n->keys)
		req_refuse(req, REASON_NO_CLUSTER, "this node belongs to no cluster; godwit init makes one");
	else if (fd < 0)
		req_refuse(req, REASON_BUSY, "read the earlier replies before you ask for a token");
	else if (key_monitor_ask(n, NODE_FRAME(n, keys_token, &m), fd, nullptr, &e) < 0)
		req_refuse_err(req, &e);
	else
		req_answered(req);
}

/* text nullptr: all. How many, or -errno with e. */
static int token_withdraw(struct node *n, const char *text, struct err *e)
{
	struct token_text which = {.id = 0};
	int k;

	if (text && token_decode(text, &which, e) < 0)
		return e->code;
	k = (int)key_monitor_ask(n, NODE_FRAME(n, keys_withdraw, (&(struct wire_keys_withdraw){!text, which.id})), -1,
				 nullptr, e);
	if (k == 0 && text)
		return err_reason(
		    e, REASON_NODE_KEY, -ENOENT,
		    "%s does not know the token: it is used up, expired or withdrawn, or another node made it. "
		    "It names the node at %s",
		    n->name, which.addresses[0]);
	return k;
}

void method_token_withdraw(struct request *req)
{
	const char *token = nullptr;
	struct err e = {0};
	int k;

	if (req_string(req, "token", false, 2048, &token) < 0)
		return;
	k = token_withdraw(req->data, token, &e);
	if (k < 0) {
		req_refuse_err(req, &e);
		return;
	}
	log_info("tokens withdrawn: %d", k);
	req_reply(req, json_pack("{s:i}", "withdrawn", k));
}

void method_join(struct request *req)
{
	struct node *n = req->data;
	const char *token = nullptr;
	struct err e = {0};
	struct own own;

	if (req_string(req, "token", true, 2048, &token) < 0 || !own_params(req, method_join, &own))
		return;
	if (n->keys) {
		req_refuse(req, REASON_BUSY, "this node is in a cluster already; leave it first");
		return;
	}
	if (keys_check_library(&e) < 0) {
		req_refuse_err(req, &e);
		return;
	}
	state_find_name(n);
	join_start(n, req, token, own.name, &own.wish, (uint16_t)own.port);
}

/* Without a parameter it only tells. "auto": the one that cluster/address.c finds. */
void method_address(struct request *req)
{
	struct node *n = req->data;
	const char *address = nullptr;
	struct address_wish wish = {.far = false};
	struct err e = {0};

	if (req_string(req, "address", false, 2 * ADDRESS_MAX, &address) < 0)
		return;
	if (!n->keys) {
		req_refuse(req, REASON_NO_CLUSTER,
			   "this node belongs to no cluster; godwit init and godwit join take --address");
		return;
	}
	if (address && !read_wish(req, strcmp(address, "auto") != 0 ? address : "", method_address, &wish))
		return;
	if (address && address_change(n, &wish, &e) < 0)
		req_refuse_err(req, &e);
	else
		req_reply(req, json_pack("{s:s, s:i, s:s, s:o}", "address", n->address, "port", n->port, "given",
					 *n->cfg.advertise ? n->cfg.advertise : n->given, "warnings",
					 address_warnings(n, &wish)));
}

/* Nodes that were apart while all of them got other addresses look for each other where they were. One that is told
 * where any other is now hears of the rest by it. */
void method_meet(struct request *req)
{
	struct node *n = req->data;
	char text[ADDRESS_MAX];
	const char *address = nullptr;
	int64_t port = n->port;

	if (req_string(req, "address", true, ADDRESS_MAX - 1, &address) < 0 ||
	    req_int(req, "port", false, 1, 65535, &port) < 0)
		return;
	(void)snprintf(text, sizeof(text), "%s", address + (*address == '['));
	text[strcspn(text, "]")] = '\0';
	if (!n->keys)
		req_refuse(req, REASON_NO_CLUSTER, "this node belongs to no cluster");
	else
		conn_meet(n, req, text, (uint16_t)port);
}

void method_forget(struct request *req)
{
	struct node *n = req->data;
	struct policy_node_view v;
	const char *name = nullptr;
	struct err e = {0};

	if (req_string(req, "node", true, NODE_NAME_MAX, &name) < 0)
		return;
	if (!n->keys)
		req_refuse(req, REASON_NO_CLUSTER, "this node belongs to no cluster");
	else if (!strcmp(name, n->name))
		req_refuse(req, REASON_BUSY, "%s is this node: godwit leave takes it out", name);
	else if (!members_known(n, name) && !peer_find(n, name) && !policy_node_find(n->policy, name, &v))
		req_refuse(req, REASON_NO_SUCH_NODE, "no node named %s is known", name);
	else if (members_remove(n, name, &e) < 0)
		req_refuse_err(req, &e);
	else
		req_reply(req, json_pack("{s:s, s:o, s:[]}", "node", name, "members", members_names(n), "warnings"));
}

void method_renew_key(struct request *req)
{
	struct node *n = req->data;

	if (!n->keys)
		req_refuse(req, REASON_NO_CLUSTER, "this node belongs to no cluster");
	else if (n->joining || n->leaving || n->renewal)
		req_refuse(req, REASON_BUSY, "this node is joining, leaving or renewing its key already");
	else
		renewal_start(n, req);
}
