/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Large frames cross a slow network in parts (LINK_PART), each of which is compressed by itself if that is worth it.
 * Promise: the other end hands out the same frames in the same order. Must not: compress two frames together, as the
 * length would then tell what they have in common.
 *
 * Level 1, because LZ4 and the negative levels save a fifth of the text and tables of bench/files.py, and this half.
 */
#include "inner.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <zstd.h>

#include "../base/clock.h"

#define LEVEL 1
#define LARGE (8U << 10)
#define PART WIRE_LINK_PART_DATA_MAX /* the network carries one while the next is compressed */
#define SHRUNK_MAX ZSTD_COMPRESSBOUND(PART)
#define IDLE_NS (2 * NSEC_PER_SEC) /* a home may have thousands of links, and the contexts take 400 KB */

static const uint8_t protocol[] = "\x0bgodwit-zstd"; /* a list of ALPN, RFC 7301 */

/* ---- agreeing ---------------------------------------------------------------------------------------------------- */

void link_offer_compression(struct link *l, const char *run_dir)
{
	char path[300];
	struct stat st;

	(void)snprintf(path, sizeof(path), "%s/" LINK_COMPRESS_FILE, run_dir);
	l->compression = stat(path, &st) == 0 && st.st_size ? calloc(1, sizeof(*l->compression)) : nullptr;
	if (l->compression && !SSL_is_server(l->ssl))
		(void)SSL_set_alpn_protos(l->ssl, protocol, sizeof(protocol) - 1);
}

int compress_accept(SSL *ssl, const uint8_t **ret, uint8_t *ret_len, const uint8_t *offer, unsigned len, void *arg)
{
	const struct link *l = SSL_get_app_data(ssl);

	for (unsigned at = 0; l->compression && at + sizeof(protocol) - 1 <= len; at += 1 + offer[at]) {
		if (memcmp(offer + at, protocol, sizeof(protocol) - 1) != 0)
			continue;
		*ret = protocol + 1;
		*ret_len = protocol[0];
		return SSL_TLSEXT_ERR_OK;
	}
	return SSL_TLSEXT_ERR_NOACK;
}

void compress_settle(struct link *l)
{
	const uint8_t *name;
	unsigned len;

	SSL_get0_alpn_selected(l->ssl, &name, &len);
	if (!len)
		compress_free(l);
}

bool link_has_compressed(const struct link *l)
{
	return l->compression && l->compression->shrunk;
}

bool link_is_slow(const struct link *l)
{
	return l->compression && l->compression->used_ns && clock_mono_ns() < l->compression->used_ns + IDLE_NS;
}

/* ---- sending ----------------------------------------------------------------------------------------------------- */

/* Of the frame that begins so far into `out`. */
static size_t frame_size(const struct link *l, size_t at)
{
	struct wire_header h;
	size_t rest = l->out.len - at;

	if (rest < WIRE_HEADER_SIZE || wire_header_decode(buf_head(&l->out) + at, &h) < 0)
		return rest;
	return MIN(rest, WIRE_HEADER_SIZE + (size_t)h.length);
}

/* Replaces the part's data by what it writes to `shrunk`, if that is less. */
static void try_compressing(struct compression *c, struct wire_link_part *m, uint8_t shrunk[static SHRUNK_MAX])
{
	uint64_t begun = clock_mono_ns();
	size_t n;

	if (!c->compressor && !(c->compressor = ZSTD_createCCtx()))
		return;
	n = ZSTD_compressCCtx(c->compressor, shrunk, SHRUNK_MAX, m->data.data, m->data.len, LEVEL);
	n = ZSTD_isError(n) ? m->data.len : n;
	worth_learn(&c->worth, m->data.len, n, clock_mono_ns() - begun);
	if (n < m->data.len)
		*m = (struct wire_link_part){.zstd = 1, .data = {shrunk, n}};
}

static int next_part(struct link *l)
{
	struct compression *c = l->compression;
	size_t n = MIN(c->left, PART);
	struct wire_link_part m = {.data = {buf_head(&l->out), n}};
	uint8_t shrunk[SHRUNK_MAX];

	if (n >= LARGE && worth_compressing(&c->worth, n, link_unacknowledged(l)))
		try_compressing(c, &m, shrunk);
	if (wire_link_part_encode(&m, &l->first) < 0)
		return err_set(&l->error, -ENOMEM, "sending: out of memory");
	buf_consume(&l->out, n);
	c->left -= n;
	c->shrunk |= m.zstd;
	c->used_ns = clock_mono_ns();
	return 0;
}

int compress_next(struct link *l)
{
	struct compression *c = l->compression;
	size_t n = 0;

	if (l->out.len >= LARGE)
		worth_look(&c->worth, l->socket.fd);
	if (c->left)
		return next_part(l);
	if (l->out.len < LARGE || !worth_is_slow(&c->worth)) {
		l->plain = l->out.len;
		return 0;
	}
	while (l->plain < l->out.len && (n = frame_size(l, l->plain)) < LARGE)
		l->plain += n;
	c->left = l->plain ? 0 : n;
	return 0;
}

/* ---- receiving --------------------------------------------------------------------------------------------------- */

int compress_take_part(struct link *l, const uint8_t *body, size_t len)
{
	struct compression *c = l->compression;
	uint8_t *to = buf_reserve(&c->frame, PART);
	struct wire_link_part m;
	size_t n;

	if (wire_link_part_decode(&m, body, len) < 0 || m.zstd > 1 || !m.data.len)
		return err_set(&l->error, -EPROTO, "receiving: what came is no part of a message");
	if (!to || (m.zstd && !c->expander && !(c->expander = ZSTD_createDCtx())))
		return err_set(&l->error, -ENOMEM, "receiving: out of memory");
	n = m.data.len;
	if (!m.zstd)
		buf_copy(to, m.data.data, n);
	else if (ZSTD_isError(n = ZSTD_decompressDCtx(c->expander, to, PART, m.data.data, n)) || !n)
		return err_set(&l->error, -EPROTO, "receiving: what came cannot be decompressed");
	buf_commit(&c->frame, n);
	c->shrunk |= m.zstd;
	c->used_ns = clock_mono_ns();
	return 0;
}

/* ---- memory ------------------------------------------------------------------------------------------------------ */

void compress_look(struct link *l, uint64_t now_ns)
{
	struct compression *c = l->compression;

	if (c->left || c->frame.len || now_ns < c->used_ns + IDLE_NS)
		return;
	(void)ZSTD_freeCCtx(take_ptr(c->compressor));
	(void)ZSTD_freeDCtx(take_ptr(c->expander));
	buf_release(&c->frame);
	if (!l->first.len)
		buf_release(&l->first);
}

void compress_free(struct link *l)
{
	struct compression *c = take_ptr(l->compression);

	if (!c)
		return;
	(void)ZSTD_freeCCtx(c->compressor);
	(void)ZSTD_freeDCtx(c->expander);
	buf_release(&c->frame);
	free(c);
}
