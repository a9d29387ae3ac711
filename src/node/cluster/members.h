/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Which keys belong to the cluster, and which no longer do.
 * Promise: once a node was removed by `godwit node forget`, a key counts only when a member has vouched for it, on
 * every node that has heard of that; what one member says of another is signed, so that it may come by way of a third.
 * Must not: open or close connections by itself while it reads what others say.
 *
 * Every member has the cluster's key and could so make certificates of any name. As long as nobody was removed that is
 * how members are known. From the first removal on it is not enough: the list decides, which all nodes keep alike.
 */
#ifndef GODWIT_NODE_MEMBERS_H
#define GODWIT_NODE_MEMBERS_H

#include <jansson.h>
#include <stdint.h>
#include "base/err.h"
#include "link/keys.h"

struct conn;
struct helper;
struct node;
struct peer;
struct tracked;
struct wire_peer_members;

enum member_state { /* what is higher replaces what is lower; the numbers are those on the wire and in members.json */
		    MEMBER_SEEN = 1, /* has shown a certificate of the cluster; counts until somebody was removed */
		    MEMBER_IN = 2, /* a member has vouched for it */
		    MEMBER_LEFT = 3,
		    MEMBER_REMOVED = 4,
};

struct members;

[[nodiscard]] int members_load(struct node *n, struct err *e); /* when it has its keys; -ENOMEM */
void members_free(struct node *n);
void members_forget(struct node *n); /* the file, too */
void members_second(struct node *n);

/* May the holder of this key be a node of that name here? 0; or, with e, -EKEYREJECTED: it was removed,
 * -ENOKEY: nobody has vouched for it. */
[[nodiscard]] int members_admit(struct node *n, const char *name, const uint8_t key[static KEYS_PUBLIC_SIZE],
				struct err *e);
/* It has joined with a token of this node, or is this node with a new key; other keys of that name count no more. */
void members_join(struct node *n, const char *name, const uint8_t key[static KEYS_PUBLIC_SIZE]);
void members_note(struct node *n, const char *name, const uint8_t key[static KEYS_PUBLIC_SIZE],
		  enum member_state state);
/* Every key of that name is worth nothing from now on. -ENOENT: none is known, but the list decides from now on. */
[[nodiscard]] int members_remove(struct node *n, const char *name, struct err *e);
/* Ends the process of a helper whose other node was removed. */
void members_check_helper(struct helper *h);
/* It has reached a host: ends it if that node was removed meanwhile. */
void members_check_process(struct tracked *t);
bool members_joined_within(const struct node *n, const char *name, uint64_t ns); /* by the clock of the day */
bool members_known(const struct node *n, const char *name); /* is there a member of that name? */
json_t *members_names(const struct node *n); /* of those that count; an array */
void members_key_text(const uint8_t key[static KEYS_PUBLIC_SIZE], char ret[static 2 * KEYS_PUBLIC_SIZE + 1]);
bool members_strict(const struct node *n); /* was any node removed? */
bool members_removed(const struct node *n, const char *name); /* is no member of that name left? */

/* Messages of another node, and its greeting. */
void members_greet(struct peer *p);
void members_hash(struct peer *p, uint64_t hash);
bool members_agrees(const struct peer *p); /* has it told that it has the same list? */
void members_asked(struct peer *p);
void members_told(struct peer *p, const struct wire_peer_members *m);

#endif
