/* SPDX-License-Identifier: GPL-2.0-or-later */
/* An instruction that reads a word of memory, writes it or changes it, and is to be made elsewhere. */
#ifndef GODWIT_IMAGE_ACCESS_H
#define GODWIT_IMAGE_ACCESS_H

#include <stdint.h>

/* The numbers travel in OBJECT_ACCESS. */
enum access_op {
	ACCESS_LOAD,
	ACCESS_ADD,
	ACCESS_SWAP, /* if the word is as expected */
	ACCESS_STORE,
	ACCESS_OP__MAX
};

struct access {
	enum access_op op;
	uint64_t addr;
	unsigned bytes; /* 1, 2, 4 or 8 */
	uint64_t operand, expected;
	unsigned length; /* of the instruction */
	int target; /* the number of the register that gets the old word; -1: none */
	unsigned target_bytes; /* of that, which are written */
	bool extends_sign;
	enum { FLAGS_KEPT, FLAGS_OF_SUM, FLAGS_OF_DIFFERENCE } flags; /* of the old word and the operand */
	int vector; /* the number of the vector register that is loaded or stored; -1: none */
};

static inline bool access_has_failed(const struct access *x, uint64_t old) /* to swap */
{
	return x->op == ACCESS_SWAP && old != x->expected;
}

#endif
