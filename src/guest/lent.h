/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What files.c, file_reads.c and file_writes.c share: the files that home has lent. */
#ifndef GODWIT_GUEST_LENT_H
#define GODWIT_GUEST_LENT_H

#include <limits.h>

#include "content.h"
#include "files.h"
#include "pace.h"

/* A file of home whose calls are answered here. */
struct guest_file {
	int fd; /* the guest's descriptor */
	uint32_t id; /* home's number for it */
	bool touched; /* home has made calls by the descriptor, which may have locked the file */
	unsigned streak; /* small calls in a row */
	struct {
		uint64_t written, until; /* pages, as in PIPE_ROOM */
		uint64_t most; /* room that it has had */
		uint64_t heard_ns; /* 0: it is no pipe */
	} pipe;
	bool written; /* writes are answered, and nothing else; the rest is of files that are read: */
	uint64_t position, told; /* of the descriptor; as home has it */
	bool window; /* one is open: the guest may be beyond that position */
	uint64_t size;
	int direct; /* the file itself; -1: its content comes from home */
	struct content content;
	_Alignas(struct stat) uint8_t attributes[sizeof(struct stat)]; /* as home said: */
	uint64_t frames, seq, since_ns; /* as long as the agent's own numbers are these */
};

struct files {
	struct guest_file **v;
	size_t n;
	struct loop_watch *timer; /* what was written is sent by then */
	struct guest_file *writes; /* has the window for writing; NULL: none */
	struct loop_watch *look; /* closes those for reading */
	struct pace reading, writing; /* move them, and the one for writing */
	uint64_t direct_bytes; /* read since files_direct_bytes() */
	uint64_t wrote_ns; /* when the agent last answered a write */
	uint64_t served; /* calls that were answered, and home was not told of */
	bool locks; /* closing any descriptor of a file takes the process's locks from it: fcntl_locking(2) */
	uint64_t spread; /* the last CALL that may have given descriptors to others */
	uint64_t home_until, until; /* by home's monotonic clock; by our own since boot */
};

/* A call that reads or writes, and where its arguments are. */
struct transfer {
	unsigned nr;
	bool writes;
	bool vector, at; /* args[1] and [2] are a vector; args[3] is the position */
};

/* Where a read puts what it gets, or a write takes it from. */
struct places {
	struct iovec v[IOV_MAX];
	size_t n;
	uint64_t bytes;
};

struct guest_file *lent_by_fd(const struct agent *a, int fd); /* NULL: there is none */
struct guest_file *lent_by_id(const struct agent *a, uint32_t id);
struct guest_file *lent_new(struct agent *a, uint32_t fd, bool written);
int lent_give_back(struct agent *a, struct guest_file *f) _must_check_; /* frees it */
bool lent_look_soon(struct agent *a); /* at leases and open windows. False: out of memory */
bool lent_get_places(struct agent *a, const __u64 args[6], bool vector, struct places *p); /* false: home's to judge */

/* Those that take a call return as files_call() does. */
void reads_end(struct agent *a, struct guest_file *f); /* closes its window */
int reads_serve(struct guest_thread *g, const struct seccomp_notif *req, struct guest_file *f,
		const struct transfer *t);
int reads_seek(struct guest_thread *g, const struct seccomp_notif *req, struct guest_file *f);
int reads_attributes(struct guest_thread *g, const struct seccomp_notif *req, struct guest_file *f, uint64_t to);
int reads_answer(struct agent *a, const struct seccomp_notif *req, struct guest_file *f, uint64_t at, int64_t ret);
int writes_serve(struct guest_thread *g, const struct seccomp_notif *req, struct guest_file *f,
		 const struct transfer *t);

#endif
