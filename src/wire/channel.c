/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See channel.h. A write begins a new page of a pipe unless it fits into the last one, whose rest is then lost:
 * fs/pipe.c. A socket charges each write for its headers, and for an allocation that is rounded up: SKB_TRUESIZE().
 */
#include "channel.h"

#include <stdlib.h>
#include <string.h>

#define HEADERS 1280U
#define ROUNDED 8192U /* at most, besides an eighth of a large write */
/* Linux peeks at TCP from an offset only since 6.9, so each look at a socket copies all that the host has. */
#define SOCKET_AHEAD (256U << 10)

static uint64_t least(uint64_t a, uint64_t b)
{
	return a < b ? a : b;
}

uint64_t channel_room_for(enum channel_type type, uint64_t bytes)
{
	if (type == CHANNEL_PIPE)
		return least(2 * bytes, ((bytes + PIPE_PAGE - 1) / PIPE_PAGE + 1) * PIPE_PAGE);
	return HEADERS + bytes + least(bytes, ROUNDED + bytes / 8);
}

uint64_t channel_write_within(enum channel_type type, uint64_t room)
{
	if (type == CHANNEL_PIPE)
		return room / PIPE_PAGE > 2 ? (room / PIPE_PAGE - 1) * PIPE_PAGE : room / 2;
	room -= least(room, HEADERS);
	return room > 3 * (uint64_t)ROUNDED ? (room - ROUNDED) / 9 * 8 : room / 2;
}

uint64_t channel_ahead_most(enum channel_type type)
{
	return type == CHANNEL_PIPE ? CHANNEL_BYTES_MOST - PIPE_PAGE : SOCKET_AHEAD;
}

void *table_with_fd(void *v, size_t *n, size_t entry_bytes, int fd)
{
	size_t more = 2 * (size_t)fd + 16;

	if ((unsigned)fd >= WATCH_FDS)
		return nullptr;
	if ((size_t)fd < *n)
		return v;
	v = reallocarray(v, more, entry_bytes);
	if (!v)
		return nullptr;
	memset((char *)v + *n * entry_bytes, 0, (more - *n) * entry_bytes);
	*n = more;
	return v;
}

const char *channel_type_name(enum channel_type type)
{
	static const char *const names[CHANNEL_TYPE__MAX] = {"unknown", "pipe", "unix", "tcp"};

	return names[type < CHANNEL_TYPE__MAX ? type : 0];
}
