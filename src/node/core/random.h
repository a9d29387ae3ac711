/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Secrets and ids. */
#ifndef GODWIT_NODE_RANDOM_H
#define GODWIT_NODE_RANDOM_H

#include <stddef.h>
#include <stdint.h>

void random_bytes(void *p, size_t n); /* Uses getrandom(2), which never fails on a booted machine. */
uint64_t random_id(void); /* Never returns 0. */

#endif
