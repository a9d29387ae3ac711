/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What another program prints when it is asked something.
 * Promise: bounded in time and size, and the program is gone afterwards. Must not: use a shell, or let it read our
 * input.
 */
#ifndef GODWIT_BASE_OUTPUT_H
#define GODWIT_BASE_OUTPUT_H

#include <stddef.h>
#include <stdint.h>
#include "cleanup.h"

/* Runs argv, by PATH, and puts its standard output into text, with a NUL. Its exit status is not looked at. 0, or
 * -errno; -ETIMEDOUT after ns; -EFBIG: text has only the beginning. */
[[nodiscard]] int output_of(const char *const argv[], uint64_t ns, char *text, size_t cap);

#endif
