/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What LOAN_GRANT, LOAN_SYNC and LOAN_RETURN carry.
 */
#ifndef GODWIT_WIRE_LOAN_MESSAGES_H
#define GODWIT_WIRE_LOAN_MESSAGES_H

#include "loan_table.h"
#include "wire.h"

#define LOAN_CONTENT_MOST (128U << 10) /* the bound of an attribute's data in messages.def */
#define FILE_JUMP_COST (8U << 10) /* of credit: a write at a new place may begin and end in a new block */

/* Each has a value, or data where that is said. */
enum loan_tag {
	LOAN_TAG_POSITION = 1,
	LOAN_TAG_SIZE,
	LOAN_TAG_CONTENT, /* data: from the position on */
	LOAN_TAG_COPY, /* see struct loan */
	LOAN_TAG_SHARED, /* waiting processes share the position: LOAN_SYNC tells it before each CALL, and within 10 ms
			  */
	LOAN_TAG_NOTES_READ, /* the first read sets the access time of the inode with this number */
	LOAN_TAG_DEVICE, /* and */
	LOAN_TAG_INODE, /* which file it is: the host may send FILE_GUESS */
	LOAN_TAG_PATH, /* data: of a direct file; or as in TWIN, with */
	LOAN_TAG_DIGEST, /* data */
	LOAN_TAG_TICKET, /* data: struct ticket, for a file of /mfs that lies on the host */
	LOAN_TAG_TRIAL, /* the call has opened the file, and nothing was written to it yet */
	LOAN_TAG_TAKES, /* writes to the device succeed, and have no effect */
	LOAN_TAG_GIVES, /* enum device_gives */
	LOAN_TAG_SIGNALS, /* that are lent; bit n - 1 is signal n */
	LOAN_TAG_MASK, /* of the guest */
	LOAN_TAG_CHANGES, /* of mask and actions, that the host has answered */
	LOAN_TAG_ACTIONS, /* data: struct loan_action of each that has changed */
	LOAN_TAG_SHARING, /* enum direct_kind */
	LOAN_TAG_UID,
	LOAN_TAG_FLAGS, /* as F_GETFL gives them */
	LOAN_TAG_DESCRIPTORS, /* data: int32_t of each further one */
	LOAN_TAG_STAT, /* data: struct stat */
	LOAN_TAG_IDENTITY, /* data: struct direct_id */
	LOAN_TAG_ERROR, /* of flushing the file; -errno */
	LOAN_TAG_CHANNEL, /* enum channel_type */
	LOAN_TAG_ENTRIES, /* data: struct channel_entry of each */
	LOAN_TAG_SERVED, /* calls that the host has answered by it */
	LOAN_TAG_CREDIT, /* as in FILE_CREDIT. It shrinks only when no write is on its way */
	LOAN_TAG__MAX
};

/* LOAN_RETURN */
enum loan_how {
	LOAN_USED,
	LOAN_CLOSED, /* the guest has closed its only descriptor, which home is to do before it makes another call */
	LOAN_NOT_NOW, /* it was refused: another thread is at it, or there is no room */
	LOAN_NOT_THERE, /* the host cannot open the file, or finds another */
	LOAN_NEVER, /* it takes none of this kind */
	LOAN_HOW__MAX
};

/* LOAN_SYNC */
enum loan_sync {
	LOAN_SYNC_POSITION = 1, /* the sender has it there; from home, no other descriptor shares it */
	LOAN_SYNC_CLOEXEC, /* the guest has set FD_CLOEXEC, which home is to do before it makes another call */
};

struct loan_action {
	uint64_t signo, handler, flags, restorer, mask;
};

/* The attributes of one message. What it lacks is 0. Data are not owned. */
struct loan_tags {
	uint64_t has;
	uint64_t value[LOAN_TAG__MAX];
	struct wire_bytes data[LOAN_TAG__MAX];
};

/* LOAN_GRANT, decoded. */
struct loan_grant {
	uint64_t seq; /* of the CALL that it follows from */
	struct loan loan;
	struct loan_tags tags;
};

static inline bool loan_has(const struct loan_tags *t, enum loan_tag tag)
{
	return t->has >> tag & 1;
}

void loan_set(struct loan_tags *t, enum loan_tag tag, uint64_t value);
void loan_set_data(struct loan_tags *t, enum loan_tag tag, const void *data, size_t bytes);
void loan_tags_read(struct loan_tags *ret, struct wire_list attributes);

/* Each appends its message. -ENOMEM */
[[nodiscard]] int loan_put_grant(struct buf *out, uint64_t seq, const struct loan *l, const struct loan_tags *t);
[[nodiscard]] int loan_put_return(struct buf *out, uint32_t id, enum loan_how how,
				  const struct loan_tags *t); /* or nullptr */
/* The kind may be one that loans.def lacks. -EPROTO */
[[nodiscard]] int loan_grant_read(struct loan_grant *ret, const uint8_t *body, size_t n);

#endif
