/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A growable byte buffer; see buf.h. */
#include "buf.h"

#include <assert.h>
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define BUF_FIRST 4096
#define PAGE 4096U
#define CLOSE_BEHIND 32U
#define SHORT_RUN 2048U /* glibc copies so many bytes by a loop: __x86_rep_movsb_threshold */

void buf_init(struct buf *b, size_t max)
{
	*b = (struct buf){.max = max};
}

void buf_release(struct buf *b)
{
	free(b->data);
	buf_init(b, b->max);
}

uint8_t *buf_reserve(struct buf *b, size_t n)
{
	size_t cap = b->cap ? b->cap : BUF_FIRST;
	uint8_t *p;

	if (n > SIZE_MAX / 4 || (b->max && (n > b->max || b->len > b->max - n)))
		return nullptr;
	if (b->off + b->len + n <= b->cap)
		return b->data + b->off + b->len;
	/* Moving down what is left is cheaper than a copy in new memory, unless it has to be done again and again. */
	if (b->off >= b->len / 2 && b->off && b->len + n <= b->cap) {
		memmove(b->data, b->data + b->off, b->len);
		b->off = 0;
		return b->data + b->len;
	}
	while (cap < b->len + n || cap == b->cap)
		cap *= 2;
	/* realloc() can move the pages of a big block without copying them, if its beginning is still wanted. */
	p = b->off ? malloc(cap) : realloc(b->data, cap);
	if (!p)
		return nullptr;
	if (b->off) {
		memcpy(p, b->data + b->off, b->len);
		free(b->data);
	}
	b->data = p;
	b->cap = cap;
	b->off = 0;
	return p + b->len;
}

void buf_commit(struct buf *b, size_t n)
{
	assert(b->off + b->len + n <= b->cap);
	b->len += n;
}

/* AMD's Zen 3 takes twelve times as long for `rep movsb` if, within a page, the target lies just behind the source:
 * glibc's bug 30995. A message's header puts it there. The kernel copies by the same instruction, so a buffer that it
 * fills from whole pages should be aligned, which a large one of malloc() is not. */
void buf_copy(uint8_t *to, const uint8_t *from, size_t n)
{
	size_t behind = ((uintptr_t)to - (uintptr_t)from) % PAGE;
	size_t run = behind && behind < CLOSE_BEHIND ? SHORT_RUN : n;

	for (size_t at = 0; at < n; at += run)
		memcpy(to + at, from + at, n - at < run ? n - at : run);
}

int buf_append(struct buf *b, const void *p, size_t n)
{
	uint8_t *to;

	if (!n)
		return 0;
	if (b->max && (n > b->max || b->len > b->max - n))
		return -ENOBUFS;
	to = buf_reserve(b, n);
	if (!to)
		return -ENOMEM;
	buf_copy(to, p, n);
	b->len += n;
	return 0;
}

int buf_printf(struct buf *b, const char *fmt, ...)
{
	char *text;
	va_list ap;
	int n, r;

	va_start(ap, fmt);
	n = vasprintf(&text, fmt, ap);
	va_end(ap);
	if (n < 0)
		return -ENOMEM;
	r = buf_append(b, text, (size_t)n);
	free(text);
	return r;
}

void buf_consume(struct buf *b, size_t n)
{
	assert(n <= b->len);
	b->off += n;
	b->len -= n;
	if (!b->len)
		b->off = 0;
}
