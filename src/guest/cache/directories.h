/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The guest's descriptors of directories. */
#ifndef GODWIT_GUEST_DIRECTORIES_H
#define GODWIT_GUEST_DIRECTORIES_H

#include "listing.h"
#include "syscalls/question.h"
#include "wire/wire.h"

/* What home has said about a directory that the guest's call has opened or read. */
struct directory_news {
	bool opened; /* with these flags: */
	uint32_t flags;
	bool ended; /* behind what was read there is nothing */
	struct buf entries; /* all, read ahead by the new descriptor; empty: none were */
};

struct directories *directories_new(void); /* NULL: out of memory */
/* A call that is no question. True: it is done, with *ret. Else it is somebody else's, and what it may change is
 * forgotten. alone: the process has one thread. */
bool directories_call(struct directories *t, unsigned nr, const uint64_t args[6], bool alone, int64_t *ret);
/* What getdents64() gives, if home's last word still holds. NULL: not known. */
const struct buf *directories_entries(struct directories *t, const struct sysc_question *q);
void directories_read(struct directories *t, int fd); /* the guest has got those */
bool directories_are_read(const struct directories *t); /* the guest tends to read those that it opens */
bool directories_is_allowed(const struct directories *t, int fd); /* the number is known to lie below the limit */
void directories_opening(struct directories *t); /* an open() is somebody else's */
void directories_missed(struct directories *t); /* another descriptor may have been closed */

/* Home's answers. up: the path was "..". */
void directories_opened(struct directories *t, const struct sysc_question *q, bool up, int64_t ret,
			struct directory_news *news, bool alone);
void directories_listed(struct directories *t, int fd, const uint8_t *entries, size_t n, bool ended);
void directories_replied(struct directories *t, unsigned nr, const uint64_t args[6], int64_t ret, bool alone);

/* Home's last word is over: what was read ahead in vain is to be read again. */
void directories_expire(struct directories *t);
/* Appends NAMES_DONE, if anything was done here. now: no CALL follows. -ENOMEM */
int directories_tell(struct directories *t, bool now, struct buf *out) _must_check_;

/* The same for all descriptors of one open directory, and for no other descriptor. */
int64_t directories_key(const struct directories *t, int fd);
struct listing *directories_listing(struct directories *t, int fd); /* NULL: there is none */
int directories_above(const struct directories *t, int fd); /* a descriptor by which it was opened; -1 */

#endif
