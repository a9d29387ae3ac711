/* SPDX-License-Identifier: GPL-2.0-or-later */
/* An instruction that reads a word of memory, or changes it atomically, and is to be made elsewhere. */
#ifndef GODWIT_IMAGE_ACCESS_H
#define GODWIT_IMAGE_ACCESS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/user.h>

#define ACCESS_CODE_BYTES 10 /* of the longest one */

/* The numbers travel in SEMAPHORE_ACCESS. */
enum access_op {
	ACCESS_LOAD,
	ACCESS_ADD,
	ACCESS_SWAP, /* if the word is as expected */
	ACCESS_OP__MAX
};

struct access {
	enum access_op op;
	uint64_t addr;
	unsigned bytes; /* 4 or 8 */
	uint64_t operand, expected;
	unsigned length; /* of the instruction */
	int target; /* the number of the register that gets the old word; -1: none */
};

/* False: the instruction at the beginning of `code` is none that we know. */
bool access_decode(const uint8_t code[static ACCESS_CODE_BYTES], const struct user_regs_struct *regs,
		   struct access *ret);
bool access_has_failed(const struct access *x, uint64_t old); /* to swap */
/* Puts the registers behind the instruction, which has found `old` in memory. */
void access_complete(const struct access *x, uint64_t old, struct user_regs_struct *regs);

#endif
