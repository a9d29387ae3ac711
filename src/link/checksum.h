/* SPDX-License-Identifier: GPL-2.0-or-later */
/* How the ends of a link find out that both have the same bytes, without sending them. */
#ifndef GODWIT_LINK_CHECKSUM_H
#define GODWIT_LINK_CHECKSUM_H

#include <stdint.h>
#include <sys/uio.h>

struct checksum {
	uint8_t key[16], sum[16];
};

/* Of the parts one behind the other, with a new key. False: OpenSSL has failed. */
bool checksum_make(const struct iovec *parts, size_t n, struct checksum *ret);
bool checksum_fits(const struct checksum *c, const uint8_t *bytes, size_t n); /* false also if OpenSSL fails */

#endif
