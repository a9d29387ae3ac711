/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The TLS settings of links, and OpenSSL's errors as ours. Only for src/link.
 * Promise: TLS 1.3 with one cipher suite; no tickets, no resumption, no early data, no compression.
 */
#ifndef GODWIT_LINK_TLS_H
#define GODWIT_LINK_TLS_H

#include <openssl/ssl.h>
#include "link.h"

/* That we put into one record. OpenSSL copies each to the same place. With whole pages, an unlucky place would make
 * all those copies slow, not only one in 64: see buf_copy(). */
#define TLS_RECORD_BYTES (SSL3_RT_MAX_PLAIN_LENGTH - 64)

struct link_identity {
	SSL_CTX *ctx;
	char name[LINK_NAME_MAX + 1];
};

/* The node that a certificate names. false, and "": none, or by a name that could mislead a reader. x may be nullptr.
 */
bool tls_cert_name(X509 *x, char ret[static LINK_NAME_MAX + 1]);

/* Its public key; false: it is no Ed25519 key. */
bool tls_cert_key(X509 *x, uint8_t ret[static LINK_KEY_SIZE]);

/* A context with what all links have in common, no keys yet; nullptr: out of memory. */
SSL_CTX *tls_ctx_new(void);

/* Takes everything off OpenSSL's queue. Returns -EKEYREJECTED when the keys of the ends do not fit, else -EPROTO, and
 * stores "what: <reason>". */
int tls_error(struct err *e, const char *what);

/* From terminated PEM texts; the caller frees. nullptr: not valid, and the reason is in OpenSSL's queue. */
X509 *tls_read_cert(const char *pem);
EVP_PKEY *tls_read_key(const char *pem);

/* outside_key.c: the private key of that certificate, for signing only. The caller frees; nullptr: none can be made. */
EVP_PKEY *tls_outside_key(X509 *cert, struct link_signer signer);

#endif
