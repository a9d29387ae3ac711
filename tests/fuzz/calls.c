/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Forwarded calls: what a hostile host asks of home, and what a guest's arguments and memory come to.
 *
 * Input: u16 number of the call, six u64 arguments, then the segments of the host ("H") or the guest's memory ("G"),
 * after that letter. Must hold: of a call that home would make, the kernel finds all memory within the scratch memory;
 * what the agent makes of a guest's call, home takes; and the answer never ends the guest.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include "syscalls/segment.h"

#define BASE 0x200014000000ULL /* one that is no small number by its lower half alone */
#define HEAD 51 /* bytes before the segments or the memory */

struct room {
	uint8_t *p;
	size_t n;
};

static void must(bool holds)
{
	if (!holds)
		abort();
}

static uint8_t *inside(const struct room *r, uint64_t at, uint64_t n)
{
	must(at >= BASE && at - BASE <= r->n && n <= r->n - (at - BASE));
	return r->p + (at - BASE);
}

/* ---- what the kernel reads and writes --------------------------------------------------------------------------- */

static void use_buffers(const struct room *r, uint64_t at, uint64_t count)
{
	if (count > 1024) /* EINVAL */
		return;
	for (uint64_t i = 0; i < count; i++) {
		const uint8_t *v = inside(r, at + 16 * i, 16);

		if (seg_get64(v) && seg_get64(v + 8))
			(void)inside(r, seg_get64(v), seg_get64(v + 8));
	}
}

static void use_message(const struct room *r, uint64_t at)
{
	const uint8_t *h = inside(r, at, 56);
	uint32_t name = seg_get32(h + 8);

	if (seg_get64(h) && name)
		(void)inside(r, seg_get64(h), name < 128 ? name : 128);
	if (seg_get64(h + 16))
		use_buffers(r, seg_get64(h + 16), seg_get64(h + 24));
	if (seg_get64(h + 32))
		(void)inside(r, seg_get64(h + 32), seg_get64(h + 40));
}

static void use_strings(const struct room *r, uint64_t at)
{
	for (uint64_t one; (one = seg_get64(inside(r, at, 8))); at += 8)
		must(memchr(inside(r, one, 1), 0, r->n - (one - BASE)));
}

static void use_bytes(const struct room *r, const struct sysc_arg *a, const uint64_t args[6], const uint64_t placed[6],
		      uint64_t at)
{
	uint64_t n = 0;

	if (a->len_kind != LEN_POINTED)
		n = sysc_arg_length(a, args);
	else if (placed[a->len_arg])
		n = seg_get32(inside(r, placed[a->len_arg], 4));
	if (a->len_kind == LEN_POINTED && (int32_t)n < 0) /* EINVAL */
		n = 0;
	if (a->len_kind == LEN_POINTED && a->add && n > a->add)
		n = a->add;
	(void)inside(r, at, n);
}

static void use(const struct room *r, const struct sysc_arg *a, const uint64_t args[6], const uint64_t placed[6],
		uint64_t at)
{
	uint64_t count;

	switch (a->kind) {
	case ARG_STR:
	case ARG_PATH:
		must(memchr(inside(r, at, 1), 0, r->n - (at - BASE)));
		break;
	case ARG_STR16:
		must(r->n - (at - BASE) >= 16 || memchr(inside(r, at, 1), 0, r->n - (at - BASE)));
		break;
	case ARG_IOV_IN:
	case ARG_IOV_OUT:
		use_buffers(r, at, sysc_arg_length(a, args));
		break;
	case ARG_MSG_IN:
	case ARG_MSG_OUT:
		use_message(r, at);
		break;
	case ARG_MMSG_IN:
		count = sysc_arg_length(a, args);
		for (uint64_t i = 0; i < count && i < 1024; i++)
			use_message(r, at + 64 * i);
		break;
	case ARG_SIGPACK:
		if (seg_get64(inside(r, at, 16)))
			(void)inside(r, seg_get64(inside(r, at, 8)), 8);
		break;
	case ARG_IFCONF:
		if (seg_get64(inside(r, at, IFCONF_SIZE) + IFCONF_BUF))
			(void)inside(r, seg_get64(inside(r, at + IFCONF_BUF, 8)), seg_get32(inside(r, at, 4)));
		break;
	case ARG_ETHTOOL:
		at = seg_get64(inside(r, at, IFREQ_SIZE) + IFREQ_DATA);
		must(seg_get32(inside(r, at, ETHTOOL_CMD_SIZE)) == ETHTOOL_CMD_GSET);
		break;
	case ARG_CAPS:
		(void)inside(r, at, 12);
		break;
	case ARG_STRINGS:
		use_strings(r, at);
		break;
	default:
		use_bytes(r, a, args, placed, at);
	}
}

static void make_call(const struct room *r, unsigned nr, const uint64_t args[6], const uint64_t placed[6])
{
	const struct sysc_row *row = sysc_row(nr);
	const struct sysc_case *c;

	(void)sysc_decide(row, args, &c);
	for (unsigned i = 0; i < row->detail->nargs; i++) {
		const struct sysc_arg *a = sysc_arg_of(row, c, i);

		if (sysc_arg_is_memory(a) && placed[i])
			use(r, a, args, placed, placed[i]);
	}
}

/* ---- home ---------------------------------------------------------------------------------------------------------
 */

static int read_room(void *ctx, size_t off, void *p, size_t n)
{
	memcpy(p, inside(ctx, BASE + off, n), n);
	return 0;
}

/* Returns whether home makes the call. Its answer is then in ans. */
static bool at_home(unsigned nr, const uint64_t args[6], const uint8_t *segments, size_t n, int64_t ret,
		    struct buf *ans)
{
	bool made = sysc_permitted(nr, args) == 0 && sysc_covered(nr, args, segments, n) == 0;
	ssize_t size = sysc_scratch_size(segments, n), image = sysc_image_size(segments, n);
	uint64_t placed[6];
	struct room r;

	must(image <= size && (size < 0) == (image < 0) && (size >= 0 || !made));
	if (size < 0)
		return false;
	r = (struct room){calloc(1, (size_t)size + 1), (size_t)size};
	must(r.p);
	memcpy(placed, args, sizeof(placed));
	must(sysc_place(segments, n, BASE, r.p, (size_t)image, placed) == 0);
	if (made)
		make_call(&r, nr, args, placed);
	must(sysc_collect(segments, n, ret, 0, read_room, &r, ans) == 0);
	free(r.p);
	return made;
}

/* ---- the guest ------------------------------------------------------------------------------------------------------
 */

/* Its memory is what the input has, over and over, up to the last address that a process can have. */
static int read_guest(void *ctx, uint64_t addr, void *p, size_t n)
{
	const struct room *r = ctx;

	if (!r->n || addr < 4096 || addr > 0x7ffffffff000 || n > 0x7ffffffff000 - addr)
		return -EFAULT;
	for (size_t done = 0, part; done < n; done += part) {
		size_t from = (addr + done) % r->n;

		part = r->n - from < n - done ? r->n - from : n - done;
		memcpy((uint8_t *)p + done, r->p + from, part);
	}
	return 0;
}

static int write_guest(void *ctx, uint64_t addr, const void *p, size_t n)
{
	return addr < 4096 || addr > 0x7ffffffff000 || n > 0x7ffffffff000 - addr ? -EFAULT : 0;
}

static void from_guest(unsigned nr, const uint64_t args[6], struct room memory, int64_t ret)
{
	const struct sysc_memory mem = {read_guest, write_guest, &memory};
	struct buf segments, ans;
	int r;

	buf_init(&segments, 0);
	buf_init(&ans, 0);
	if (sysc_request(nr, args, &mem, &segments) == SYSC_FORWARD) {
		must(at_home(nr, args, buf_head(&segments), segments.len, ret, &ans));
		r = sysc_apply(buf_head(&ans), ans.len, &mem);
		must(r == 0 || r == -EFAULT);
	}
	buf_release(&segments);
	buf_release(&ans);
}

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n);
int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	const struct sysc_memory mem = {read_guest, write_guest, &(struct room){0}};
	uint64_t args[6];
	struct buf ans;
	unsigned nr;

	if (n < HEAD)
		return 0;
	nr = seg_get16(p);
	for (unsigned i = 0; i < 6; i++)
		args[i] = seg_get64(p + 2 + 8 * (size_t)i);
	if (p[HEAD - 1] == 'G') {
		from_guest(nr, args, (struct room){(uint8_t *)(uintptr_t)p + HEAD, n - HEAD}, (int64_t)(n % 40) - 8);
		return 0;
	}
	buf_init(&ans, 0);
	(void)at_home(nr, args, p + HEAD, n - HEAD, (int64_t)(n % 40) - 8, &ans);
	must(sysc_apply(buf_head(&ans), ans.len, &mem) != -EPROTO);
	(void)!sysc_apply(p + HEAD, n - HEAD, &mem); /* the same bytes as the answer of a hostile home */
	buf_release(&ans);
	return 0;
}
