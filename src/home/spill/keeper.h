/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A keeper is a process that holds copies of spilled pages. It is an ordinary one of the same user, so godwitd moves it
 * to a node with room as it moves any other, and that node admits, counts and evicts it as any guest.
 */
#ifndef GODWIT_HOME_KEEPER_H
#define GODWIT_HOME_KEEPER_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/cleanup.h"

#define KEEPER_ARGUMENT "--keep-pages" /* of the shepherd's own program */
#define KEEPER_COMM "spilled-pages" /* a program whose name begins with godwit- never moves */
#define KEEPER_SEGMENT (4ULL << 20) /* it has such pieces of the store whole, or not at all */

[[noreturn]] void keeper_main(void);

/* The shepherd's side. A range lies within one segment. After an error the keeper is of no use; it ends with its
 * socket. */
[[nodiscard]] int keeper_start(pid_t *ret_pid); /* returns the socket */
[[nodiscard]] int keeper_put(int sock, uint64_t at, const void *p, size_t n);
[[nodiscard]] int keeper_get(int sock, uint64_t at, void *p, size_t n);
[[nodiscard]] int keeper_drop(int sock, uint64_t at); /* that segment */

#endif
