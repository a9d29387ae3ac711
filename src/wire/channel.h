/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What both ends of a link know of channels, which are lent pipes and stream sockets: docs/channels.md. */
#ifndef GODWIT_WIRE_CHANNEL_H
#define GODWIT_WIRE_CHANNEL_H

#include <stddef.h>
#include <stdint.h>

#define CHANNELS_MOST 256 /* of one guest; home needs up to three descriptors for each */
#define CHANNEL_ENTRIES 4 /* that one has in epoll sets */
#define CHANNEL_BYTES_MOST (1U << 20) /* that a host has of one, in each direction */
#define WATCHES_MOST 1024 /* descriptors of one guest, and of one wait */
#define WATCH_FDS 65536 /* higher numbers are left to home */
#define PIPE_PAGE 4096U

/* The numbers of these three enums travel. */
enum channel_type { CHANNEL_PIPE = 1, CHANNEL_UNIX, CHANNEL_TCP, CHANNEL_TYPE__MAX };

/* What follows the bytes that home has sent. */
enum channel_behind {
	BEHIND_NOTHING, /* and home says so before the guest can learn otherwise */
	BEHIND_UNKNOWN, /* the host has to ask */
	BEHIND_HOME, /* something that only home can tell: the end, a packet, a descriptor */
	BEHIND__MAX
};

enum watch_state {
	WATCH_NONE, /* home knows nothing of the descriptor, which may be another file by now */
	WATCH_STIRRED, /* it may be ready */
	WATCH_QUIET,
	WATCH_NEVER, /* only the deputy can wait for it */
	WATCH_STATE__MAX
};

/* A channel's entry in an epoll set. The host keeps it during the loan. */
struct channel_entry {
	int32_t set, fd;
	uint32_t events, zero;
	uint64_t data;
};

/* The room that a write may take in home's kernel. Several writes that come as one take no more than their sum. */
uint64_t channel_room_for(enum channel_type type, uint64_t bytes);
uint64_t channel_write_within(enum channel_type type, uint64_t room); /* a write that takes no more */
uint64_t channel_ahead_most(enum channel_type type); /* bytes that home sends beyond what was read */
/* Grows a table of *n entries, by zeros, until it has one for the descriptor. nullptr: it is as it was. */
void *table_with_fd(void *v, size_t *n, size_t entry_bytes, int fd);
const char *channel_type_name(enum channel_type type); /* "pipe", "unix", "tcp" or "unknown" */

#endif
