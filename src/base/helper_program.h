/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Starts one of Godwit's programs that serves the caller through a socket, and ends when that is closed. */
#ifndef GODWIT_BASE_HELPER_PROGRAM_H
#define GODWIT_BASE_HELPER_PROGRAM_H

#include "err.h"

/* argv[0] is found by file_find_program(). The program's descriptor 0 is one end of a SOCK_SEQPACKET pair, and its
 * descriptor 1 is `second`, unless that is -1. Returns the other end, or -errno with e. The caller must ignore SIGCHLD.
 */
[[nodiscard]] int helper_program_start(const char *const argv[], int second, struct err *e);
/* Closes that end, and waits a moment for the program to end. */
void helper_program_stop(int fd);
/* In the program: signals to its whole group or unit are meant for the caller, whose end is its own. */
void helper_program_begin(void);

#endif
