/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The connection to the host's godwitd. orders.c opens it and handles what arrives, and any part may send on it. */
#ifndef GODWIT_GUEST_DAEMON_H
#define GODWIT_GUEST_DAEMON_H

#include "agent.h"

constexpr size_t DAEMON_MESSAGE_MAX = 65536;

struct daemon_connection {
	int fd; /* This is -1 while godwitd is away. */
	bool link_only; /* The agent has sent no greeting, and uses the connection only to get its first link. */
	char node[65]; /* godwitd gives this node's name with its order. */
	bool unwanted; /* A user of this node has signalled the guest or the agent. */
	uint64_t call_us; /* A non-blocking call took this long when the guest last made some. */
};

/* Returns the socket, or -1 while godwitd is away. */
static inline int daemon_socket(const struct agent *a)
{
	return a->daemon->fd;
}

/* Returns null if memory is short. */
struct daemon_connection *daemon_new(void);
/* Closes the maker's connection in the agent of a child. */
void daemon_forget(struct agent *a);
/* Sends the encoded message and releases the buffer. Returns 0 or -errno. */
[[nodiscard]] int daemon_send(struct agent *a, struct buf *message);
/* Reports the link's speed in MiB/s. A failure is ignored. */
void daemon_report_speed(struct agent *a, uint32_t mib);

#endif
