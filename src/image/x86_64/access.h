/* SPDX-License-Identifier: GPL-2.0-or-later */
/* An instruction that reads a word of memory, writes it or changes it, and is to be made elsewhere. */
#ifndef GODWIT_IMAGE_ACCESS_H
#define GODWIT_IMAGE_ACCESS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/user.h>

#define ACCESS_CODE_BYTES 15 /* of the longest one */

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
	int vector; /* the number of the XMM register that is loaded or stored; -1: none */
};

/* False: the instruction at the beginning of `code` is none that we know. */
bool access_decode(const uint8_t code[static ACCESS_CODE_BYTES], const struct user_regs_struct *regs,
		   struct access *ret);
void access_take_vector(struct access *x, const struct user_fpregs_struct *vectors); /* as the operand of a store */
void access_load_vector(const struct access *x, uint64_t old, struct user_fpregs_struct *vectors);
bool access_has_failed(const struct access *x, uint64_t old); /* to swap */
/* Puts the registers behind the instruction, which has found the low bytes of `old` in memory. */
void access_complete(const struct access *x, uint64_t old, struct user_regs_struct *regs);

#endif
