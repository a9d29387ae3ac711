/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the files of this folder share. */
#ifndef GODWIT_HOME_LENT_H
#define GODWIT_HOME_LENT_H

#include "loans.h"
#include "wire/loan_messages.h"
#include <sys/types.h>

#include "file_systems.h"
#include "lent.h"
#include "deferred.h"
#include "sharers.h"

#define LOANS_FILES (LOANS_OF(LOAN_READ) | LOANS_OF(LOAN_WRITE) | LOANS_OF(LOAN_SCAN))
#define FILE_SILENT_NS (FILE_TERM_NS + 2 * NSEC_PER_SEC) /* by then a silent host has stopped using a file */

/* The occasions on which home checks whether it still gives a loan's guarantee. */
enum loan_check {
	LOAN_CHECK_LEASE = 1 << 0, /* Another process may be waiting for a lease. */
	LOAN_CHECK_POSITION = 1 << 1, /* The guest is about to learn something, and a shared position may have moved. */
	LOAN_CHECK_REVIEW = 1 << 2, /* A ping is due, or a call may have used up free space. */
};

/* What a file's blocks are charged to. Without quotas, only the device counts. */
struct account {
	dev_t dev;
	uint32_t uid, gid, project;
};

struct reserve {
	struct reserve *next;
	struct account account;
	int fd;
	uint64_t bytes;
	unsigned files; /* that are lent on it */
};

struct reserves {
	struct reserve *first;
	uint32_t credit; /* of the host */
	uint64_t told; /* `arrived` in the last FILE_CREDIT */
	struct loop_watch *idle;
	uint64_t closed_ns; /* when the last one was freed */
};

/* A loan of LOANS_FILES. A "written" one is any without a lease. */
struct shepherd_file {
	struct loan loan;
	bool notes_reading; /* the first read sets its access time */
	bool twin; /* the host is to read its own file, and has not asked for ours yet */
	bool in_memory; /* a written one is on tmpfs */
	enum { POSITION_UNKNOWN, POSITION_OWN, POSITION_SHARED } position; /* of a written one */
	int own; /* ours, with the lease; -1: given up, or a direct file. A written one's is the guest's own */
	struct reserve *reserve; /* of LOAN_WRITE */
	unsigned writes; /* that have arrived */
	uint64_t lent_ns;
	uint64_t recalled_ns; /* 0: it has not been */
	uint64_t bytes; /* written since the room was looked at */
	uint64_t begun_at; /* the position of one that is read, when it was lent */
	struct waiters waiters; /* that share the position of one that is read */
	uint64_t told; /* with waiters: the position that the host told last, or began at */
};

/* Calls that read or write by a descriptor, one after the other. */
struct shepherd_uses {
	int fd;
	unsigned n, enough; /* by which it is looked what it stands for; 0: as at first */
	uint64_t unpaid; /* bytes that the host has yet to read or write by it, for a loan to be worth it */
};

/* A file that somebody has wanted to write while it was lent. */
struct shepherd_wanted {
	dev_t dev;
	ino_t ino;
	struct timespec changed; /* by then */
	uint64_t until_ns;
};

struct loans {
	struct loan_table table;
	uint32_t last; /* id */
	struct direct *direct;
	struct described described; /* by the call at hand */
	enum { FILES_UNKNOWN, FILES_ABLE, FILES_UNABLE } able;
	bool sets_positions; /* we are known to get copies of its descriptors */
	bool kept; /* by the node's configuration */
	bool group_is_full; /* its control group has once had no memory for a file on tmpfs */
	struct owed_call *owed; /* in their order */
	size_t owed_n;
	bool owed_is_due; /* a write has gone ahead of them */
	uint32_t first_bytes; /* of a file, which the guest is likely to read */
	struct loop_watch *late;
	struct shepherd_uses *uses; /* by the lowest bits of the descriptor */
	size_t uses_n;
	struct shepherd_wanted wanted[16];
	struct channels *channels;
	struct long_call *long_call; /* that is under way; nullptr: none */
	struct reserves reserves;
	struct sharers sharers;
	struct file_systems file_systems;
};

static inline struct shepherd_file *file_of(struct loan *l) /* or nullptr */
{
	return (struct shepherd_file *)l;
}

static inline struct shepherd_file *lent_by_id(const struct shepherd *s, uint32_t id)
{
	return file_of(loan_by_id(&s->loans->table, LOANS_FILES, id));
}

static inline struct shepherd_file *lent_by_fd(const struct shepherd *s, int fd)
{
	return file_of(loan_by_fd(&s->loans->table, LOANS_FILES, fd));
}

static inline struct shepherd_file *lent_next(const struct shepherd *s, unsigned kinds,
					      size_t *cursor) /* loan_next() */
{
	return file_of(loan_next(&s->loans->table, kinds, cursor));
}

/* loans.c */
bool loan_enter(struct shepherd *s, struct loan *l); /* gives it its id. False: it has no place in the table */
[[nodiscard]] int loan_grant(struct deputy *d, const struct loan *l, const struct loan_tags *t); /* before the REPLY */
[[nodiscard]] int loan_recall(struct shepherd *s, struct loan *l); /* once; goes with what is sent next */
[[nodiscard]] int loans_recall(struct shepherd *s, unsigned kinds);
[[nodiscard]] int loans_check_positions(struct shepherd *s); /* Recalls the loans that fail LOAN_CHECK_POSITION. */

/* file.c */
struct shepherd_file *lent_add(struct shepherd *s, struct shepherd_file f); /* nullptr: it cannot be lent */
bool files_is_lent(const struct shepherd *s, int fd); /* the deputy's position or descriptor may be out of date */
uint32_t files_system_of(const struct shepherd *s, int fd); /* as file_systems_type() */
[[nodiscard]] int files_offer(struct deputy *d, int64_t ret);
[[nodiscard]] int files_returned(struct shepherd *s, struct loan *l, enum loan_how how, const struct loan_tags *t);
[[nodiscard]] int files_synced(struct shepherd *s, struct loan *l, const struct wire_loan_sync *m);
void files_recalled(struct shepherd *s, struct loan *l);
void files_release(struct shepherd *s, struct loan *l);
[[nodiscard]] int file_served(struct shepherd *s, const uint8_t *body, size_t n); /* FILE_SERVED */
void files_forget(struct shepherd *s);
void lent_give_up(struct shepherd_file *f);
void lent_remove(struct shepherd *s, struct shepherd_file *f); /* gives it up, and frees it */
void lent_tag_inode(struct loan_tags *t, const struct stat *st); /* so that the host may cache its content */
[[nodiscard]] int lent_set_position(struct shepherd *s, int fd, uint64_t position);
mode_t lent_type(const struct shepherd *s, int fd); /* its bits of S_IFMT; 0: not known */
bool lent_is_plain(const struct shepherd *s, int fd); /* as file_system_is_plain(), without touching the file */
bool lent_used_often(struct shepherd *s, int fd, mode_t *ret_type);
void lent_count_anew(struct shepherd *s, int fd); /* lent_used_often() begins at its first call again */
void lent_note_used(struct shepherd *s, int fd, uint64_t bytes); /* on the host */

/* read.c */
/* `like` has the descriptor, its copy, begun_at and the waiters. 1: it is lent. */
[[nodiscard]] int reads_lend(struct deputy *d, struct shepherd_file like);
void reads_describe(struct shepherd *s, int fd); /* if that is lent for reading */
[[nodiscard]] int reads_offer_old(struct deputy *d, int fd); /* one that was not lent at its open() */
[[nodiscard]] int reads_position_told(struct shepherd *s, struct shepherd_file *f, uint64_t position);
bool reads_could_lease(const struct shepherd *s, int fd);
bool reads_must_end(struct shepherd *s, struct loan *l, enum loan_check check);
void reads_recalled(struct shepherd *s, struct loan *l);
[[nodiscard]] int file_asked(struct shepherd *s, const uint8_t *body, size_t n); /* FILE_ASK */
[[nodiscard]] int file_guessed(struct shepherd *s, const uint8_t *body, size_t n); /* FILE_GUESS */

/* readahead.c */
[[nodiscard]] int scans_offer_written(struct deputy *d, int fd); /* if it is open for writing. 1: it is offered */
[[nodiscard]] int scans_offer_read(struct deputy *d, int fd, bool own_position); /* one that has got no lease */
bool scans_must_end(struct shepherd *s, struct loan *l, enum loan_check check);
bool scans_are_unchanged(struct shepherd *s, const struct shepherd_file *f, uint64_t at, struct wire_bytes read);

/* write.c */
bool writes_have_space(int fd, uint64_t bytes); /* and DIRECT_ROOM besides, on the disk and in the file's quotas */
bool writes_cannot_fail(const struct shepherd *s, int own, struct stat *ret); /* nor differ from the deputy's */
/* Of a file on tmpfs. 1: the process's control group has no memory for them. */
[[nodiscard]] int writes_make_pages(struct shepherd *s, int fd, uint64_t at, uint64_t bytes);
[[nodiscard]] int writes_offer(struct deputy *d, int fd);
[[nodiscard]] int writes_offer_ahead(struct deputy *d, int fd); /* 1: it is offered */
[[nodiscard]] int writes_tell_position(struct deputy *d); /* behind a call that has succeeded */
[[nodiscard]] int writes_offer_new(struct deputy *d, int fd, uint64_t flags); /* at its open() */
[[nodiscard]] int writes_position_told(struct shepherd *s, struct shepherd_file *f, uint64_t position);
bool writes_must_end(struct shepherd *s, struct loan *l, enum loan_check check);
bool files_any_ahead(const struct shepherd *s); /* may the host answer writes by some descriptor? */
[[nodiscard]] int files_recall_ahead(struct shepherd *s); /* before a REPLY: soon it may not */
[[nodiscard]] int file_written(struct shepherd *s, const uint8_t *body, size_t n); /* FILE_WRITE */
[[nodiscard]] int writes_close_first(struct shepherd *s); /* before one that others may notice */

/* reserve.c */
struct reserve *reserve_take(struct shepherd *s, int own); /* for one more file. nullptr: no space can be reserved */
void reserve_release(struct shepherd *s, struct reserve *r); /* r may be nullptr */
bool reserve_spend(struct reserve *r, uint64_t bytes); /* Frees that much on the disk. False: nothing is left. */
/* A FILE_WRITE with that cost has been made. */
[[nodiscard]] int reserves_note_arrival(struct shepherd *s, struct shepherd_file *f, uint64_t cost);
[[nodiscard]] int reserves_note_trip(struct shepherd *s); /* A write to a lent file has not fitted the credit. */

[[nodiscard]] int signal_loan_returned(struct shepherd *s, struct loan *l, enum loan_how how,
				       const struct loan_tags *t);

/* device.c */
[[nodiscard]] int devices_offer(struct deputy *d, int fd); /* 1: it is offered */

/* long_calls.c */
void long_call_forget(struct shepherd *s);
[[nodiscard]] int long_called(struct shepherd *s, const uint8_t *body, size_t n); /* LONG_CALL */
[[nodiscard]] int long_asked(struct shepherd *s, const uint8_t *body, size_t n); /* LONG_ASK */
[[nodiscard]] int long_part(struct shepherd *s, const uint8_t *body, size_t n); /* LONG_PART */

#endif
