/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The keys of a cluster and of a node, as texts (PEM) and as files of the state directory.
 * Promise: Ed25519 throughout; certificates are valid from 1970 to 9999, so that no clock decides about membership; a
 * file with a private key has mode 0600 from the moment it exists; private keys are wiped from memory when freed. Must
 * not: speak to anyone, or decide who may join.
 *
 * The cluster's key signs the nodes' certificates; a certificate's common name is the node's name. Every member has the
 * cluster's key, so that any of them can take in a new node.
 */
#ifndef GODWIT_LINK_KEYS_H
#define GODWIT_LINK_KEYS_H

#include <stddef.h>
#include <stdint.h>
#include "../base/err.h"
#include "link.h"

#define KEYS_FINGERPRINT_SIZE 65 /* 64 hexadecimal digits of SHA-256, and the NUL */

/* ---- texts ----------------------------------------------------------------------------------------------- */

/* A certificate and its private key, each a terminated PEM text. */
struct keys_pair {
	char *cert, *key;
};
void keys_pair_release(struct keys_pair *p); /* wipes and frees the texts, not p */

/* A new cluster. -ENOMEM; the caller releases *ret. */
[[nodiscard]] int keys_make_cluster(struct keys_pair *ret, struct err *e);
/* A new node key with a certificate signed by the cluster's. name: 1 to LINK_NAME_MAX visible ASCII characters.
 * -EINVAL: a bad name, or ca is no cluster's pair. */
[[nodiscard]] int keys_make_node(struct keys_pair *ret, const struct keys_pair *ca, const char *name, struct err *e);
/* SHA-256 over the cluster's public key (its SubjectPublicKeyInfo in DER), in hexadecimal. -EINVAL: not a certificate.
 */
[[nodiscard]] int keys_fingerprint_of(const char *ca_cert, char ret[KEYS_FINGERPRINT_SIZE], struct err *e);
bool keys_public_of(const char *cert, uint8_t ret[static LINK_KEY_SIZE]); /* false: it has no Ed25519 key */
/* Tries a link with keys that it makes for that, in some milliseconds. -ENOTSUP: a policy of OpenSSL forbids it. */
[[nodiscard]] int keys_check_library(struct err *e);
/* Fills p with random bytes fit for keys. 0 or -EIO. */
[[nodiscard]] int keys_random(void *p, size_t n, struct err *e);

/* ---- a member's keys, on disk: ca.crt, ca.key, node.crt, node.key ------------------------------------------- */

struct keys;

/* Reads dir. -ENOENT: this node is in no cluster; -EINVAL: the files are damaged. The caller frees *ret. */
[[nodiscard]] int keys_load(struct keys **ret, const char *dir, struct err *e);
/* The same for a process that must not hold a private key: it reads only the certificates. */
[[nodiscard]] int keys_load_public(struct keys **ret, const char *dir, struct link_signer signer, struct err *e);
/* Before keys_load(): completes a keys_renew() that was cut short. */
void keys_recover(const char *dir);
/* Writes private keys anew that another user could read, so that they are the caller's alone. */
[[nodiscard]] int keys_make_private(const char *dir, struct err *e);
/* Replaces the node's pair. After a crash, keys_recover() leaves the old or the new one. */
[[nodiscard]] int keys_renew(const char *dir, const struct keys_pair *node, struct err *e);
/* Makes a new cluster with this node in it, in dir. -EEXIST: there is one. */
[[nodiscard]] int keys_init(const char *dir, const char *name, struct err *e);
/* Makes this node a member of the cluster whose pair was received, in dir. -EEXIST: it is in one; -EINVAL: no such
 * pair. */
[[nodiscard]] int keys_join(const char *dir, const struct keys_pair *ca, const char *name, struct err *e);
/* Removes the four files; those that are not there are no error. */
[[nodiscard]] int keys_forget(const char *dir, struct err *e);
void keys_free(struct keys *k); /* nullptr is legal */

const char *keys_fingerprint(const struct keys *k); /* of the cluster, as keys_fingerprint_of() */
const struct keys_pair *keys_cluster(const struct keys *k); /* after keys_load_public(), its key is nullptr */
/* What this node says under its own key, so that others can pass it on. */
#define KEYS_PUBLIC_SIZE LINK_KEY_SIZE
#define KEYS_SIGNATURE_SIZE LINK_SIGNATURE_SIZE
#define KEYS_MEMBER_STATEMENT "godwit member 1" /* with its NUL, begins what a node signs about a member */
const uint8_t *keys_public(const struct keys *k);
[[nodiscard]] int keys_sign(const struct keys *k, const void *p, size_t n, uint8_t ret[static KEYS_SIGNATURE_SIZE]);
bool keys_verify(const uint8_t public[static KEYS_PUBLIC_SIZE], const void *p, size_t n,
		 const uint8_t signature[static KEYS_SIGNATURE_SIZE]);
const struct link_identity *keys_identity(const struct keys *k); /* for link_new_cert(); lives as long as k */

#endif
