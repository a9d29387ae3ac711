/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * System calls of a task that is being built: one by one, or many with one stop.
 * Promise: each call's result is looked at, and an error names what was tried. Must not: be used but by the builder,
 * which has build.h's builder_call(), builder_run() and builder_data() from here.
 */
#ifndef GODWIT_IMAGE_BATCH_H
#define GODWIT_IMAGE_BATCH_H

#include "build.h"

#define BATCH_STUB_SIZE 0x20000ULL /* bytes of the stub */
#define BATCH_HINT "advising the kernel" /* what calls are that may fail */

/* Makes one call at once. *ret (or nullptr): its result. -errno with e when it is an error, too. */
[[nodiscard]] int batch_inject(struct builder *b, struct err *e, const char *what, int64_t *ret, unsigned nr,
			       uint64_t a0, uint64_t a1, uint64_t a2, uint64_t a3, uint64_t a4, uint64_t a5);
/* For the stub: the lowest that is free both now and in the image, and that the kernel allows. 0: there is none. */
uint64_t batch_find_place(const struct builder *b);
/* Writes the code that makes a batch into the stub at this address. */
[[nodiscard]] int batch_install(struct tracee *t, uint64_t stub);
/* A deputy has the stub, at b->stub, from its first batch on: it goes. */
[[nodiscard]] int batch_leave(struct builder *b, struct err *e);

#endif
