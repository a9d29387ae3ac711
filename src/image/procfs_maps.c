/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The text of maps and smaps for a process that is away; see procfs.h. The format is that of proc(5) and
 * fs/proc/task_mmu.c.
 *
 * The guest's mappings of files are mappings of one memory file (build.h), by whose offset they are known; the deputy
 * has the true file at the same place. Its vdso is a copy, and the stub lies where home's vvar is.
 */
#include "procfs.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "build.h"
#include "maps.h"

#define NAME_AT 72 /* where the kernel begins to write the name of a mapping */

struct entry {
	uint64_t start, end, offset, ino;
	char perms[5];
	const char *dev; /* "fe:00" and the file's number, up to the spaces before the name */
	size_t dev_len;
	const char *name, *line; /* line: nullptr when it has to be written anew */
	char *more, *more_end; /* lines of attributes */
};

struct entries {
	struct entry *v;
	size_t n, cap;
};

static int add_entry(struct entries *list, const struct entry *x)
{
	if (list->n == list->cap) {
		size_t cap = list->cap ? list->cap * 2 : 128;
		void *p = reallocarray(list->v, cap, sizeof(*list->v));

		if (!p)
			return -ENOMEM;
		list->v = p;
		list->cap = cap;
	}
	list->v[list->n++] = *x;
	return 0;
}

static int parse_line(char *line, struct entry *ret)
{
	unsigned major, minor;
	int dev = 0, dev_end = 0;

	*ret = (struct entry){.line = line};
	if (sscanf(line, "%" SCNx64 "-%" SCNx64 " %4s %" SCNx64 " %n%x:%x %" SCNu64 "%n", &ret->start, &ret->end,
		   ret->perms, &ret->offset, &dev, &major, &minor, &ret->ino, &dev_end) < 7 ||
	    !dev_end || ret->start >= ret->end || strlen(ret->perms) != 4)
		return -EPROTO;
	ret->dev = line + dev;
	ret->dev_len = (size_t)(dev_end - dev);
	ret->name = line + dev_end;
	ret->name += strspn(ret->name, " ");
	return 0;
}

/* Cuts the text into lines; they ascend. */
static int parse(struct entries *list, char *text)
{
	char *next;

	for (char *line = text; *line; line = next) {
		struct entry x;
		char *end = strchr(line, '\n');
		int r;

		next = end ? end + 1 : line + strlen(line);
		if (*line >= 'A' && *line <= 'Z') {
			if (!list->n)
				return -EPROTO;
			if (!list->v[list->n - 1].more)
				list->v[list->n - 1].more = line;
			list->v[list->n - 1].more_end = next;
			continue;
		}
		if (end)
			*end = '\0';
		r = parse_line(line, &x);
		if (r == 0 && list->n && x.start < list->v[list->n - 1].end)
			r = -EPROTO;
		if (r == 0)
			r = add_entry(list, &x);
		if (r < 0)
			return r;
	}
	return 0;
}

static bool is_named(const struct entry *x, const char *name)
{
	return strncmp(x->name, name, strlen(name)) == 0;
}

/* Kept by the kernel at home, in another form or not at all on a host. */
static bool is_vvar(const struct entry *x)
{
	return is_named(x, "[vvar");
}

static bool is_kernels(const struct entry *x)
{
	return is_vvar(x) || is_named(x, "[vdso]") || is_named(x, "[vsyscall]");
}

static const struct entry *find(const struct entries *list, uint64_t addr)
{
	size_t lo = 0, hi = list->n;

	while (lo < hi) {
		size_t mid = lo + (hi - lo) / 2;

		if (list->v[mid].end <= addr)
			lo = mid + 1;
		else
			hi = mid;
	}
	return lo < list->n && list->v[lo].start <= addr ? &list->v[lo] : nullptr;
}

static bool is_nameless(const struct entry *x)
{
	return x->perms[3] == 's' && maps_is_nameless(x->name);
}

/* Shared memory without a name has a number and a place in it all the same. */
static int number_nameless(struct entry *x, const struct entries *deputy)
{
	const struct entry *at = find(deputy, x->start);

	if (!at || at->perms[3] != 's' || !at->ino)
		return -EPROTO;
	x->offset = at->offset + (x->start - at->start);
	x->dev = at->dev;
	x->dev_len = at->dev_len;
	x->name = at->name;
	x->line = nullptr;
	return 0;
}

/* What begins with x, a mapping of a file, gets what home knows of it; up to where home's mapping ends. */
static int name_file(struct entry *x, const struct entries *deputy)
{
	const struct entry *at = find(deputy, x->start);

	x->offset &= (1ULL << BUILD_FILE_SHIFT) - 1;
	if (!at || !at->ino || is_kernels(at) || at->offset + (x->start - at->start) != x->offset)
		return -EPROTO;
	if (at->end < x->end)
		x->end = at->end;
	x->perms[3] = at->perms[3];
	if (strncmp(x->perms, "---s", 4) == 0) /* a shared object that has stayed at home */
		memcpy(x->perms, at->perms, sizeof(x->perms));
	x->dev = at->dev;
	x->dev_len = at->dev_len;
	x->name = at->name;
	x->line = nullptr;
	return 0;
}

/* Neighbours that home keeps apart, for what it knows of them, may be one here. Their attributes cannot be parted. */
static int add_file(struct entries *list, const struct entry *x, const struct entries *deputy)
{
	struct entry part = *x;
	int r;

	do {
		r = name_file(&part, deputy);
		if (r == 0 && part.more)
			part.end = x->end;
		if (r == 0)
			r = add_entry(list, &part);
		part.start = part.end;
		part.end = x->end;
		part.offset = x->offset + (part.start - x->start);
	} while (r == 0 && part.start < x->end);
	return r;
}

/* The attributes by which its faults come to the agent are not the process's. */
static void hide_flags(struct entry *x)
{
	static const char *const ours[] = {" um", " uw"};
	char *flags = x->more ? strstr(x->more, "VmFlags:") : nullptr;

	for (size_t i = 0; flags && flags < x->more_end && i < ARRAY_SIZE(ours); i++) {
		char *end = memchr(flags, '\n', (size_t)(x->more_end - flags));
		char *at = end ? memmem(flags, (size_t)(end - flags), ours[i], 3) : nullptr;

		if (!at)
			continue;
		memmove(at, at + 3, (size_t)(x->more_end - at - 3));
		x->more_end -= 3;
	}
}

/* The guest's list as home would have it: in `list`. */
static int translate(const struct entries *guest, const struct entries *deputy, uint64_t vdso_start, uint64_t vdso_end,
		     struct entries *list)
{
	bool vdso = false, vvar = false;
	int r = 0;

	for (size_t i = 0; r == 0 && i < guest->n; i++) {
		struct entry x = guest->v[i];

		if (is_kernels(&x))
			continue;
		if (x.start >= vdso_start && x.end <= vdso_end) {
			vdso = true;
			continue;
		}
		if (is_nameless(&x)) {
			hide_flags(&x);
			r = number_nameless(&x, deputy);
			if (r == 0)
				r = add_entry(list, &x);
			continue;
		}
		if (x.ino && !(x.offset >> BUILD_FILE_SHIFT)) {
			vvar = true;
			continue;
		}
		hide_flags(&x);
		r = x.ino ? add_file(list, &x, deputy) : add_entry(list, &x);
	}
	for (size_t i = 0; r == 0 && i < deputy->n; i++) {
		const struct entry *x = &deputy->v[i];

		if (!is_kernels(x) || (is_vvar(x) && !vvar) || (is_named(x, "[vdso]") && !vdso))
			continue;
		r = add_entry(list, x);
	}
	return r;
}

static int by_address(const void *a, const void *b)
{
	const struct entry *x = a, *y = b;

	return x->start < y->start ? -1 : x->start > y->start;
}

/* What the guest has put over a part of the clocks' place is the guest's. */
static void drop_covered(struct entries *list)
{
	size_t n = 0;

	for (size_t i = 0; i < list->n; i++) {
		const struct entry *x = &list->v[i];
		bool covered = (n && list->v[n - 1].end > x->start) ||
			       (i + 1 < list->n && list->v[i + 1].start < x->end);

		if (!covered || !is_vvar(x))
			list->v[n++] = *x;
	}
	list->n = n;
}

/* As mm/mmap.c counts: vm_stat_account(). */
static void measure(const struct entries *list, struct view_sizes *ret)
{
	memset(ret, 0, sizeof(*ret));
	for (size_t i = 0; i < list->n; i++) {
		const struct entry *x = &list->v[i];
		uint64_t pages = (x->end - x->start) / IMAGE_PAGE;

		if (is_named(x, "[vsyscall]")) /* no mapping of the process */
			continue;
		ret->all += pages;
		if (is_named(x, "[stack]"))
			ret->stack += pages;
		else if (x->perms[2] == 'x' && x->perms[1] != 'w')
			ret->code += pages;
		else if (x->perms[1] == 'w' && x->perms[3] == 'p')
			ret->data += pages;
	}
}

static int write_entry(const struct entry *x, struct buf *out)
{
	size_t before = out->len;
	int r;

	if (x->line) {
		r = buf_append(out, x->line, strlen(x->line));
	} else {
		r = buf_printf(out, "%08" PRIx64 "-%08" PRIx64 " %s %08" PRIx64 " ", x->start, x->end, x->perms,
			       x->offset);
		if (r == 0)
			r = buf_append(out, x->dev, x->dev_len);
		if (r == 0)
			r = buf_printf(out, " ");
		if (r == 0 && *x->name)
			r = buf_printf(out, "%*s",
				       out->len - before < NAME_AT ? (int)(NAME_AT - (out->len - before)) + 1 : 1, "");
		if (r == 0)
			r = buf_append(out, x->name, strlen(x->name));
	}
	if (r == 0)
		r = buf_append(out, "\n", 1);
	return r < 0 || !x->more ? r : buf_append(out, x->more, (size_t)(x->more_end - x->more));
}

int view_maps(char *guest, char *deputy, uint64_t vdso_start, uint64_t vdso_end, struct buf *out,
	      struct view_sizes *ret)
{
	struct entries theirs = {0}, home = {0}, list = {0};
	int r = parse(&theirs, guest);

	if (r == 0)
		r = parse(&home, deputy);
	if (r == 0)
		r = translate(&theirs, &home, vdso_start, vdso_end, &list);
	if (r == 0 && !list.n)
		r = -EPROTO;
	if (r == 0) {
		qsort(list.v, list.n, sizeof(*list.v), by_address);
		drop_covered(&list);
		measure(&list, ret);
	}
	/* Home's names may be much longer than what the host says. */
	for (size_t i = 0; r == 0 && out && i < list.n; i++)
		r = out->len > VIEW_TEXT_MAX ? -E2BIG : write_entry(&list.v[i], out);
	free(theirs.v);
	free(home.v);
	free(list.v);
	return r;
}
