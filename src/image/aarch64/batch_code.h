/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The instructions by which a task that is being built makes a batch of calls; for ../batch.c. */
#ifndef GODWIT_IMAGE_BATCH_CODE_H
#define GODWIT_IMAGE_BATCH_CODE_H

#include "regs.h"

/* For each row of the table at x19, x20 of them: loads number and arguments, calls, stores the result. Then, in x21:
 * 0: udf, which is a stop for the tracer; else the number of a call that sleeps. */
static const uint32_t batch_code[] = {
    0xa9400268, /* ldp x8, x0, [x19] */
    0xa9410a61, /* ldp x1, x2, [x19, 16] */
    0xa9421263, /* ldp x3, x4, [x19, 32] */
    0xf9401a65, /* ldr x5, [x19, 48] */
    0xd4000001, /* svc 0 */
    0xc89ffe60, /* stlr x0, [x19]: who sees the last result sees all */
    0x9100e273, /* add x19, x19, 56 */
    0xf1000694, /* subs x20, x20, 1 */
    0x54ffff01, /* b.ne to the beginning */
    0xb4000115, /* cbz x21, to the end */
    0xaa1503e8, /* mov x8, x21 */
    0xd2800000, /* mov x0, 0 */
    0xd2800001, /* mov x1, 0 */
    0xd2800002, /* mov x2, 0 */
    0xd2800003, /* mov x3, 0 */
    0xd4000001, /* svc 0 */
    0x17fffffa, /* b to the first mov */
    0x00000000, /* udf 0 */
};

static inline void batch_begin(struct regs *regs, uint64_t code, uint64_t table, uint64_t rows, unsigned pause)
{
	regs_set_call(regs, code, 0, (const uint64_t[6]){0});
	regs->x[19] = table;
	regs->x[20] = rows;
	regs->x[21] = pause;
}

#endif
