/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Read leases on files, fcntl(2), that no other program can fail on.
 *
 * A plain lease refuses an open() for writing with O_NONBLOCK, and misses O_RDONLY | O_TRUNC. So each lease is first
 * registered with godwit-gate (launch/gate.c), which makes those openers wait like any other writer.
 * Promise: without a gate there is no lease. All functions are thread-safe. Must not: wait long for the gate.
 */
#ifndef GODWIT_BASE_LEASES_H
#define GODWIT_BASE_LEASES_H

#include <stdint.h>
#include "cleanup.h"

#define GATE_SOCKET "gate.sock" /* in the run directory */
#define LEASES_LEAST_SECONDS 20 /* a silent host must have stopped using a file before its lease is taken away */

enum gate_type : int32_t {
	GATE_HOLD, /* The holder is about to take a lease on its descriptor `value`. */
	GATE_BAR, /* As GATE_HOLD, but without a lease, and all openers are to wait. */
	GATE_HELD, /* The gate answers these two with 0 or -errno. */
	GATE_WANTED, /* An opener waits for the lease on descriptor `value`. SIGIO follows. */
	GATE_DROP, /* The lease on descriptor `value` has ended. */
	GATE_FORKED, /* A child of the holder passes the other end of its own connection. */
};

struct gate_message {
	enum gate_type type;
	int32_t value;
};

bool leases_suffice(void); /* Do the kernel's settings allow leases that last long enough? */

/* Connects this process to the gate, if there is one. Only root may. */
void lease_gate_connect(const char *run_dir);
/* Gives a forked child a connection of its own, without privilege. The parent keeps its leases. */
void lease_gate_forked(void);

/* fanotify opens a file for its listener, and refuses the opener if that fails. So no server may have a say in it. */
bool lease_is_local(int fd);
/* Takes a read lease on fd. -EAGAIN: the file is open for writing. -ENOLCK: there is no gate, or the file is not on a
 * local file system. Or another -errno. */
[[nodiscard]] int lease_take(int fd);
/* Makes every open() of the file by another process wait until lease_drop(). Errors are those of lease_take(). */
[[nodiscard]] int lease_bar_opens(int fd);
/* Does a writer wait for the lease, or has it ended? SIGIO tells when to ask. */
bool lease_is_broken(int fd);
/* Ends the lease on fd, if it has one. The holder must call this before it closes fd. */
void lease_drop(int fd);
/* Drops a lease that this process has taken, and closes fd. One that was inherited stays with the parent. */
void lease_close(int fd);

#endif
