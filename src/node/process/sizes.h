/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * How large programs have grown the last times that they ran.
 * Promise: no memory but the table's own; a program may take another's place in it. Must not: read a clock.
 *
 * A program is known by its user and its command line. One that has not run with just these words is taken to be like
 * those that began with the same two words, or the same first one, in the last ten minutes.
 */
#ifndef GODWIT_NODE_SIZES_H
#define GODWIT_NODE_SIZES_H

#include <stdint.h>
#include <sys/types.h>

enum size_source { SIZE_OWN, SIZE_TWO_WORDS, SIZE_ONE_WORD, SIZE_UNKNOWN };

struct size_keys {
	uint64_t of[SIZE_UNKNOWN];
};

struct size {
	uint64_t bytes; /* of its largest process */
	uint64_t grows_ns, grows_us; /* time from its start until it had them, and CPU time */
	uint64_t cpu_us; /* that it has used in all */
};

struct sizes {
	struct size_entry {
		uint64_t of, noted_ns;
		struct size size;
	} table[4096];
};

struct size_keys size_keys_of(uid_t uid, const char *command); /* its words, with a blank between two */
/* ended: it grows no further, so that earlier runs which were larger count less from now on. */
void sizes_note(struct sizes *s, const struct size_keys *keys, struct size size, bool ended, uint64_t now_ns);
enum size_source sizes_expect(const struct sizes *s, const struct size_keys *keys, uint64_t now_ns, struct size *ret);

#endif
