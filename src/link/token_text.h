/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The text with which a node joins: "gw1." and base64url without padding.
 * Promise: whatever text is decoded, the result is complete and bounded, or an error with a sentence. Must not: decide
 * whether it is still good.
 */
#ifndef GODWIT_LINK_TOKEN_TEXT_H
#define GODWIT_LINK_TOKEN_TEXT_H

#include <stdint.h>
#include "../base/err.h"
#include "keys.h"
#include "link.h"

#define TOKEN_ADDRESSES 4
#define TOKEN_TEXT_MAX 1024

struct token_text {
	char addresses[TOKEN_ADDRESSES][65];
	unsigned n_addresses;
	uint16_t port;
	uint64_t id;
	uint8_t secret[LINK_PSK_SIZE];
	char fingerprint[KEYS_FINGERPRINT_SIZE]; /* of the cluster */
	int64_t expires; /* seconds since 1970 */
};

int64_t token_now(void); /* seconds since 1970, as tokens expire */
[[nodiscard]] int token_encode(const struct token_text *t, char *buf, size_t cap); /* 0 or -ENOBUFS */
[[nodiscard]] int token_decode(const char *text, struct token_text *ret, struct err *e); /* 0 or -EINVAL */

#endif
