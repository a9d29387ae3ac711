/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tokens as text: see token_text.h. Inside the base64url (RFC 4648 5) stands:
 *   u8 count of addresses; each: u8 length, bytes; u16 port; u64 id; secret; 32 bytes fingerprint; i64 expiry; u32
 * check little-endian. The check (FNV-1a over all before it) tells a damaged copy from one that the cluster does not
 * know.
 */
#include "token_text.h"

#include <errno.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <string.h>

#include "../base/clock.h"

#define PREFIX "gw1."
#define BYTES_MAX 512

int64_t token_now(void)
{
	return (int64_t)(clock_real_ns() / NSEC_PER_SEC);
}

static uint32_t fnv_hash(const uint8_t *p, size_t n)
{
	uint32_t h = 2166136261U;

	while (n--)
		h = (h ^ *p++) * 16777619U;
	return h;
}

static uint8_t *put_integer(uint8_t *p, uint64_t v, unsigned bytes)
{
	while (bytes--) {
		*p++ = (uint8_t)v;
		v >>= 8;
	}
	return p;
}

/* Takes an integer off the front; the caller has checked the length. */
static uint64_t take_integer(const uint8_t **p, unsigned bytes)
{
	uint64_t v = 0;
	unsigned i;

	for (i = 0; i < bytes; i++)
		v |= (uint64_t)(*p)[i] << (8 * i);
	*p += bytes;
	return v;
}

/* OpenSSL knows only plain base64, which has two other digits than base64url. */
static void exchange_digits(char *text)
{
	static const char from[] = "+/-_", to[] = "-_+/";

	while ((text = strpbrk(text, from))) {
		*text = to[strchr(from, *text) - from];
		text++;
	}
}

/* Returns the number of bytes, or -1 if the text is no base64url without padding. */
static int from_text(const char *text, size_t len, uint8_t bytes[static TOKEN_TEXT_MAX])
{
	char padded[TOKEN_TEXT_MAX + 4];
	int padding = (int)(-len % 4), n;

	if (memchr(text, '=', len))
		return -1;
	n = snprintf(padded, sizeof(padded), "%.*s%.*s", (int)len, text, padding, "===");
	exchange_digits(padded);
	n = EVP_DecodeBlock(bytes, (const uint8_t *)padded, n);
	explicit_bzero(padded, sizeof(padded));
	return n < padding ? -1 : n - padding;
}

int token_encode(const struct token_text *t, char *buf, size_t cap)
{
	uint8_t bytes[BYTES_MAX], *p = bytes;
	size_t n;
	unsigned i;

	*p++ = (uint8_t)t->n_addresses;
	for (i = 0; i < t->n_addresses; i++) {
		n = strlen(t->addresses[i]);
		*p++ = (uint8_t)n;
		memcpy(p, t->addresses[i], n);
		p += n;
	}
	p = put_integer(p, t->port, 2);
	p = put_integer(p, t->id, 8);
	memcpy(p, t->secret, sizeof(t->secret));
	p += sizeof(t->secret);
	if (strlen(t->fingerprint) != 64 || !OPENSSL_hexstr2buf_ex(p, 32, nullptr, t->fingerprint, '\0'))
		return -EINVAL;
	p = put_integer(p + 32, (uint64_t)t->expires, 8);
	p = put_integer(p, fnv_hash(bytes, (size_t)(p - bytes)), 4);
	n = (size_t)(p - bytes);
	if (cap < sizeof(PREFIX) + (n + 2) / 3 * 4)
		return -ENOBUFS;
	buf = stpcpy(buf, PREFIX);
	(void)EVP_EncodeBlock((uint8_t *)buf, bytes, (int)n);
	buf[strcspn(buf, "=")] = '\0';
	exchange_digits(buf);
	explicit_bzero(bytes, sizeof(bytes));
	return 0;
}

/* Fills ret from the bytes before the check. False: they do not add up. */
static bool parse_token(const uint8_t *p, size_t n, struct token_text *ret)
{
	const uint8_t *end = p + n;
	unsigned i;
	size_t len;

	if (p == end || *p == 0 || *p > TOKEN_ADDRESSES)
		return false;
	ret->n_addresses = *p++;
	for (i = 0; i < ret->n_addresses; i++) {
		if (p == end)
			return false;
		len = *p++;
		if (!len || len >= sizeof(ret->addresses[i]) || len > (size_t)(end - p) || memchr(p, '\0', len))
			return false;
		memcpy(ret->addresses[i], p, len);
		ret->addresses[i][len] = '\0';
		p += len;
	}
	if ((size_t)(end - p) != 2 + 8 + sizeof(ret->secret) + 32 + 8)
		return false;
	ret->port = (uint16_t)take_integer(&p, 2);
	ret->id = take_integer(&p, 8);
	memcpy(ret->secret, p, sizeof(ret->secret));
	p += sizeof(ret->secret);
	for (i = 0; i < 32; i++)
		(void)snprintf(ret->fingerprint + 2 * (size_t)i, 3, "%02x", *p++);
	ret->expires = (int64_t)take_integer(&p, 8);
	return ret->port && ret->id;
}

int token_decode(const char *text, struct token_text *ret, struct err *e)
{
	struct token_text t = {.n_addresses = 0};
	uint8_t bytes[TOKEN_TEXT_MAX];
	const uint8_t *check = bytes;
	size_t len;
	int n;

	text += strspn(text, " \t\r\n");
	len = strcspn(text, " \t\r\n");
	if (strncmp(text, PREFIX, sizeof(PREFIX) - 1) != 0)
		return err_set(e, -EINVAL, "this is no token of Godwit: it does not begin with " PREFIX);
	if (len >= TOKEN_TEXT_MAX || text[len + strspn(text + len, " \t\r\n")])
		return err_set(e, -EINVAL, "the token is damaged: copy it whole, as one line");
	n = from_text(text + strlen(PREFIX), len - strlen(PREFIX), bytes);
	if (n >= 5)
		check += n - 4;
	if (n < 5 || take_integer(&check, 4) != fnv_hash(bytes, (size_t)n - 4) ||
	    !parse_token(bytes, (size_t)n - 4, &t))
		return err_set(e, -EINVAL, "the token is damaged: copy it whole, as one line");
	*ret = t;
	return 0;
}
