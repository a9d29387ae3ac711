/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What is lent to the host: for file.c and the parts that are named below. */
#ifndef GODWIT_HOME_LENT_H
#define GODWIT_HOME_LENT_H

#include <sys/types.h>

#include "file_systems.h"
#include "file.h"
#include "deferred.h"
#include "pipe_writes.h"
#include "sharers.h"

/* A file whose calls the host answers. */
struct shepherd_file {
	uint32_t id;
	int fd; /* the guest's */
	bool written; /* it has no lease: the host answers writes and scans */
	bool only_scanned; /* such a one that is not open for writing */
	bool notes_reading; /* the first read sets its access time */
	bool twin; /* the host is to read its own file, and has not asked for ours yet */
	bool in_memory; /* a written one is on tmpfs */
	enum { POSITION_UNKNOWN, POSITION_OWN, POSITION_SHARED } position; /* of a written one */
	int own; /* ours, with the lease; -1: given up, or a direct file. A written one's is the guest's own */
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

struct files {
	enum { FILES_UNKNOWN, FILES_ABLE, FILES_UNABLE } able;
	bool kept; /* by the node's configuration */
	bool group_is_full; /* its control group has once had no memory for a file on tmpfs */
	struct shepherd_file *v;
	size_t n;
	struct owed_call *owed; /* in their order */
	size_t owed_n;
	bool owed_is_due; /* a write has gone ahead of them */
	uint32_t last;
	uint32_t first_bytes; /* of a file, which the guest is likely to read */
	uint32_t statx_mask; /* with which it last asked about a lent file; 0: it does not */
	bool asks_paths; /* it has read the link of a lent file in /proc, and got what we see */
	struct loop_watch *late;
	struct shepherd_uses *uses; /* by the lowest bits of the descriptor */
	size_t uses_n;
	struct shepherd_wanted wanted[16];
	struct pipe_writes pipes;
	struct pipe_reads *pipe_reads; /* NULL: it reads no pipe that suits */
	bool loan_crossed; /* of that pipe, with another thread's call: the host's refusal is still to come */
	struct long_call *long_call; /* that is under way; NULL: none */
	struct sharers sharers;
	struct file_systems file_systems;
};

/* file.c */
struct shepherd_file *lent_by_id(struct shepherd *s, uint32_t id);
bool lent_add(struct shepherd *s, struct shepherd_file f); /* its id is s->files->last; false: out of memory */
struct shepherd_file *lent_by_fd(const struct shepherd *s, int fd);
void lent_give_up(struct shepherd_file *f);
void lent_remove(struct shepherd *s, struct shepherd_file *f); /* gives it up; another takes its place */
int lent_tell_inode(struct shepherd *s, const struct stat *st, uint64_t position) _must_check_; /* of the last loan */
int lent_recall(struct shepherd *s, struct shepherd_file *f) _must_check_;
int lent_set_position(const struct shepherd *s, int fd, uint64_t position) _must_check_;
mode_t lent_type(const struct shepherd *s, int fd); /* its bits of S_IFMT; 0: not known */
bool lent_is_plain(const struct shepherd *s, int fd); /* as file_system_is_plain(), without touching the file */
void lent_show_attributes(struct shepherd *s, struct stat *st); /* as the guest would see them; else without a mode */
bool lent_used_often(struct shepherd *s, int fd, mode_t *ret_type);
void lent_count_anew(struct shepherd *s, int fd); /* lent_used_often() begins at its first call again */
void lent_note_used(struct shepherd *s, int fd, uint64_t bytes); /* on the host */

/* read.c */
int reads_lend(struct deputy *d, int fd, int copy, uint64_t position) _must_check_; /* copy: of fd, or -1 */
int reads_tell_attributes(struct shepherd *s, int fd) _must_check_; /* if that is lent for reading */
int reads_offer_old(struct deputy *d, int fd, int64_t got) _must_check_; /* one that was not lent at its open() */
int reads_position_told(struct shepherd *s, struct shepherd_file *f, uint64_t position) _must_check_;
bool reads_could_lease(const struct shepherd *s, int fd);
void reads_await_recalled(struct shepherd *s, const struct shepherd_file *f);

/* cache/readahead.c */
int scans_offer_written(struct deputy *d, int fd) _must_check_; /* if it is open for writing. 1: it is offered */
int scans_offer_read(struct deputy *d, int fd, bool own_position) _must_check_; /* one that has got no lease */
bool scans_are_unchanged(struct shepherd *s, const struct shepherd_file *f, uint64_t at, struct wire_bytes read);

/* write.c */
bool writes_have_space(int fd, uint64_t bytes); /* and DIRECT_ROOM besides, on the disk and in the file's quotas */
bool writes_cannot_fail(const struct shepherd *s, int own, struct stat *ret); /* nor differ from the deputy's */
/* Of a file on tmpfs. 1: the process's control group has no memory for them. */
int writes_make_pages(struct shepherd *s, int fd, uint64_t at, uint64_t bytes) _must_check_;
int writes_offer(struct deputy *d, int fd) _must_check_;
int writes_offer_ahead(struct deputy *d, int fd) _must_check_; /* 1: it is offered */
int writes_tell_position(struct deputy *d) _must_check_; /* behind a call that has succeeded */
int writes_offer_new(struct deputy *d, int fd, uint64_t flags) _must_check_; /* at its open() */

/* device.c */
int devices_offer(struct deputy *d, int fd) _must_check_; /* 1: it is offered */

/* long_calls.c */
void long_call_forget(struct shepherd *s);

#endif
