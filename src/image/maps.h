/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The list of mappings of a process, read from /proc.
 * Promise: ascending, without the kernel's own [vsyscall]; every flag that matters to a move is there.
 * Must not: need the process to be stopped (a list of a running one is only an estimate).
 */
#ifndef GODWIT_IMAGE_MAPS_H
#define GODWIT_IMAGE_MAPS_H

#include "image.h"

#define MAPS_LOWEST 0x10000ULL /* no mapping is put below: the usual vm.mmap_min_addr */

void maps_init(struct image_maps *m);
void maps_release(struct image_maps *m);

/* Reads /proc/PID/smaps (with_flags, walks the page tables: 1 ms for each 100 MB or so) or /proc/PID/maps, where
 * only prot, shared and the special names are known. 0 or -errno. The mappings in m are replaced; the numbers of
 * files that m knows already stay, so that two readings can be compared. */
[[nodiscard]] int maps_read(struct image_maps *m, pid_t pid, bool with_flags, struct err *e);
/* The same bit by bit, for one who has other work meanwhile. */
struct maps_reader {
	int fd;
	char *text; /* nullptr: it is not open */
	size_t len;
};
[[nodiscard]] int maps_open(struct maps_reader *ret, pid_t pid, bool with_flags);
[[nodiscard]] int maps_read_some(struct image_maps *m, struct maps_reader *from); /* appends; 1: there is more */
void maps_close(struct maps_reader *from);
/* The mapping at addr or the next one above, without the list: PROCMAP_QUERY. It has no flag but VMA_SHARED. Its file
 * gets a number in `files`, or none if that is nullptr. -ENOENT: there is no mapping; -ENOTTY: Linux before 6.11. */
[[nodiscard]] int maps_query_open(pid_t pid); /* the descriptor for that, or -errno */
[[nodiscard]] int maps_query(int fd, uint64_t addr, struct image_maps *files, struct image_vma *ret);
bool maps_may_write_shared(pid_t pid); /* false: the kernel knows of no mapping that is shared and writable */
/* For a few such questions on any kernel: before Linux 6.11, the list is read at the first one. */
struct maps_probe {
	pid_t pid;
	int query;
	struct image_maps all;
};
struct maps_probe maps_probe_open(pid_t pid); /* an error shows at the first question */
[[nodiscard]] int maps_probe_at(struct maps_probe *p, uint64_t addr,
				struct image_vma *ret); /* -ENOENT: none holds it */
void maps_probe_anew(struct maps_probe *p); /* the mappings have changed */
void maps_probe_close(struct maps_probe *p);
/* Brings m up to date after the process has mapped a file at addr and changed no other file's range. */
[[nodiscard]] int maps_read_one(struct image_maps *m, pid_t pid, uint64_t addr);
/* Parses one text of either file; for tests and fuzzing. -EPROTO when it is not in the format of proc(5). */
[[nodiscard]] int maps_parse(struct image_maps *m, char *text);

#define MAPS_LINK_SIZE 80
void maps_link(char ret[static MAPS_LINK_SIZE], pid_t pid, const struct image_vma *v); /* in /proc, to its file */
const char *maps_link_name(const char *link, char *buf, size_t cap); /* where it leads, fit to print; "": nowhere */
/* The first n bytes of its file, which is not opened. False: the process cannot read them there. */
bool maps_read_head(pid_t pid, const struct image_vma *v, void *ret, size_t n);

/* Is that the name of shared memory without a file? What it is called in /proc/PID/maps is up to its owner, too. */
bool maps_is_nameless(const char *name);
void maps_mark(const struct image_maps *m, struct image_vma *v); /* a shared mapping gets the flags of its file */

[[nodiscard]] int maps_append(struct image_maps *m, const struct image_vma *v);
[[nodiscard]] int maps_copy(struct image_maps *to, const struct image_maps *from); /* -ENOMEM leaves it empty */
/* Index of the first of n ascending ranges that ends above addr, n: none. Each has `size` bytes and begins with its
 * start and end, as struct image_vma does. */
size_t maps_above(const void *v, size_t n, size_t size, uint64_t addr);
/* The mapping that holds addr, or nullptr. */
const struct image_vma *maps_find(const struct image_maps *m, uint64_t addr);
/* How many mappings from number i on are private memory of no file, side by side, and agree in the flags `same`. Where
 * a process has thousands of them, they are looked at together. 0: number i is none. */
size_t maps_side_by_side(const struct image_maps *m, size_t i, uint32_t same);
/* The same for mappings of any kind that are the process's own: not the vdso, its data, or scratch memory. */
size_t maps_without_gap(const struct image_maps *m, size_t i);
/* Puts *v into the list, in place of all or the parts of what lies there. -ENOMEM: unchanged. */
[[nodiscard]] int maps_replace(struct image_maps *m, const struct image_vma *v);
[[nodiscard]] int maps_remove(struct image_maps *m, uint64_t start, uint64_t end); /* the same, with nothing instead */
/* Nothing of the list lies in [start,end). */
bool maps_free(const struct image_maps *m, uint64_t start, uint64_t end);
/* The number for a file, made if new; 0 when out of memory. */
uint32_t maps_file(struct image_maps *m, uint64_t dev, uint64_t ino);
/* Do both lists have the same ranges of the same files with the same protection? Then the flags of one hold for the
 * other. */
bool maps_same_layout(const struct image_maps *a, const struct image_maps *b);
bool maps_same_one(const struct image_maps *a, const struct image_vma *x, const struct image_maps *b,
		   const struct image_vma *y); /* the same for x of a, and y of b */
/* A gap of `size` bytes at a multiple of 64 KiB, as low as possible from `from`, free in m and (may be nullptr) in
 * other. 0 when there is none. */
uint64_t maps_find_gap(const struct image_maps *m, const struct image_maps *other, uint64_t from, uint64_t size);
/* The highest address from which on `size` bytes are free and end at `limit` or below. 0 when there is none. */
uint64_t maps_find_below(const struct image_maps *m, uint64_t limit, uint64_t size);
/* Does it look like the state of getrandom(3), which nearly every program of a recent C library has? Needs flags. */
bool maps_is_random_state(const struct image_vma *v);

#endif
