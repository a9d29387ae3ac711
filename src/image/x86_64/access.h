/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The instructions of x86-64 that can be made elsewhere: ../access.h. */
#ifndef GODWIT_IMAGE_X86_64_ACCESS_H
#define GODWIT_IMAGE_X86_64_ACCESS_H

#include <stddef.h>
#include <stdint.h>
#include <sys/user.h>
#include "../access.h"
#include "regs.h"

#define ACCESS_CODE_BYTES 15 /* of the longest one */

/* False: the instruction at the beginning of `code` is none that we know. */
bool access_decode(const uint8_t code[static ACCESS_CODE_BYTES], const struct regs *regs, struct access *ret);
void access_take_vector(struct access *x, const struct user_fpregs_struct *vectors); /* as the operand of a store */
void access_load_vector(const struct access *x, uint64_t old, struct user_fpregs_struct *vectors);
/* Puts the registers behind the instruction, which has found the low bytes of `old` in memory. */
void access_complete(const struct access *x, uint64_t old, struct regs *regs);

#endif
