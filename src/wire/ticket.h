/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tickets: a guest reads a file of /mfs that lies on its own host. The executor there has that file open, with the
 * user's rights. It gives its descriptor to who shows the ticket, which goes round by home:
 *
 *   executor --FILES_TICKET--> godwit-files --TICKET_IOCTL--> shepherd --LOAN_GRANT--> agent --socket--> executor
 *
 * Promise: only who has the file open gets a ticket, and it is worth nothing once the file is closed.
 */
#ifndef GODWIT_WIRE_TICKET_H
#define GODWIT_WIRE_TICKET_H

#include <stdint.h>
#include <sys/ioctl.h>
#include "../base/err.h"

struct ticket {
	uint64_t socket; /* names the executor's */
	uint64_t file; /* its number there */
	uint64_t secret[2];
};

#define TICKET_IOCTL _IOR(0xd7, 0x71, struct ticket)

/* The executor's socket, or -errno. Each datagram is a ticket and a socket to send the descriptor to. */
[[nodiscard]] int ticket_listen(uint64_t name);
[[nodiscard]] int ticket_redeem(const struct ticket *t, uint64_t deadline_ns); /* the file, or -errno */

#endif
