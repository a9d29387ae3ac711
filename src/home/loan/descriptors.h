/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the descriptors of a process stand for, as /proc shows them. */
#ifndef GODWIT_HOME_DESCRIPTORS_H
#define GODWIT_HOME_DESCRIPTORS_H

#include <sys/types.h>

#include "base/cleanup.h"
#include "wire/channel.h"

struct descriptor {
	int fd;
	enum descriptor_kind {
		DESCRIPTOR_OTHER, /* a poll by another process would be wrong, or would take an event away */
		DESCRIPTOR_PLAIN, /* it is ready for all alike */
		DESCRIPTOR_PIPE, /* without a name */
		DESCRIPTOR_SOCKET,
		DESCRIPTOR_SET, /* of epoll */
	} kind;
	ino_t ino; /* of a pipe or a socket */
	mode_t access; /* of those: S_IRUSR, S_IWUSR or both */
};

struct set_entry {
	struct channel_entry entry;
	ino_t ino;
};

/* The pipes, sockets and sets of a process, and what is in the sets. */
struct descriptors {
	struct descriptor *v;
	struct set_entry *entries;
	size_t n, entries_n;
};

/* By its name in an open /proc/PID/fd, without DESCRIPTOR_PLAIN for what has a path. -errno */
[[nodiscard]] int descriptor_at(int links, const char *number, struct descriptor *ret);
struct descriptor descriptor_of(pid_t pid, int fd); /* DESCRIPTOR_OTHER if it is not open */
/* May another process poll the set? Only if each entry is of a descriptor that is neither OTHER nor SET. */
bool descriptor_set_is_plain(pid_t pid, int set);
[[nodiscard]] int descriptors_read(pid_t pid, struct descriptors *ret);
void descriptors_release(struct descriptors *all);

#endif
