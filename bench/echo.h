/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A link between two processes of a benchmark, over TCP on the loopback. Any failure ends the program. */
#ifndef GODWIT_BENCH_ECHO_H
#define GODWIT_BENCH_ECHO_H

#include "../src/link/link.h"

void die(const char *what, const struct err *e) __attribute__((noreturn)); /* e nullptr: errno says why */
void pair(int ret[2]);
struct link *open_link(int fd, bool server);
bool receive(struct link *l); /* waits for a frame; false: the peer has ended the link in order */
void flush(struct link *l, int encoded);
bool fork_helper(void); /* true in the child, which ends with us */

#endif
