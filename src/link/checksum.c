/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * GMAC (NIST SP 800-38D), which is several times as fast as SHA-256.
 * Promise: other bytes, up to 1 MiB, have the same sum with a chance below 2^-111, whoever has chosen them. Must not:
 * use a key twice, or let anybody but the two ends see it.
 */
#include "checksum.h"

#include <limits.h>
#include <openssl/evp.h>
#include <openssl/rand.h>
#include <string.h>

static bool compute_sum(const struct iovec *parts, size_t n, struct checksum *c)
{
	static const uint8_t iv[12];
	EVP_CIPHER_CTX *gcm = EVP_CIPHER_CTX_new();
	bool ok = gcm && EVP_EncryptInit_ex(gcm, EVP_aes_128_gcm(), nullptr, c->key, iv) == 1;
	int len;

	for (const struct iovec *p = parts; ok && p < parts + n; p++)
		ok = p->iov_len <= INT_MAX && EVP_EncryptUpdate(gcm, nullptr, &len, p->iov_base, (int)p->iov_len) == 1;
	ok = ok && EVP_EncryptFinal_ex(gcm, c->sum, &len) == 1 &&
	     EVP_CIPHER_CTX_ctrl(gcm, EVP_CTRL_AEAD_GET_TAG, sizeof(c->sum), c->sum) == 1;
	EVP_CIPHER_CTX_free(gcm);
	return ok;
}

bool checksum_make(const struct iovec *parts, size_t n, struct checksum *ret)
{
	return RAND_bytes(ret->key, sizeof(ret->key)) == 1 && compute_sum(parts, n, ret);
}

bool checksum_fits(const struct checksum *c, const uint8_t *bytes, size_t n)
{
	struct checksum ours = *c;

	return compute_sum(&(struct iovec){(void *)bytes, n}, 1, &ours) && !memcmp(ours.sum, c->sum, sizeof(c->sum));
}
