/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What direct.c and direct_check.c share: the files that the host has, and what is known of descriptors and hosts. */
#ifndef GODWIT_HOME_DIRECT_TABLE_H
#define GODWIT_HOME_DIRECT_TABLE_H

#include <limits.h>
#include <sys/stat.h>

#include "direct.h"
#include "lent.h"
#include "temporary.h"

#include "wire/direct.h"

struct direct_file {
	struct loan loan;
	enum direct_kind kind;
	int own; /* our descriptor of the same open file; that of a temporary one has a lease */
	struct temporary_return back;
	int flags;
	struct stat st;
	uint64_t since_ns;
};

/* What is known of a descriptor. */
struct direct_number {
	enum {
		NUMBER_OLD, /* other processes may have the open file */
		NUMBER_SINGLE, /* it was opened while the process was away, and nobody has got it since */
		NUMBER_DOUBLED, /* likewise, but other descriptors of the process may have it */
	} has;
	unsigned uses, enough; /* calls at home; by so many it is looked at. 0: FIRST */
};

/* The present host, or the one that the process is to move to. */
struct direct_host {
	const struct link *link; /* nullptr: it opens no files */
	bool same_kernel;
	struct direct_disk {
		unsigned refused, skip; /* so often in a row it did not find the file; so many are not offered now */
	} disks[16], temporary; /* by device; its own for temporary files */
};

struct direct {
	bool allowed; /* [files] direct */
	char loose[2049]; /* the directories that it names */
	bool fuse_as_nfs; /* for tests on a kernel without NFS */
	bool unwatched; /* for tests on one kernel: host_may_close() */
	struct direct_host hosts[2];
	struct direct_number numbers[SYSC_DIRECT_FDS];
	uint64_t spread_ns; /* when the last call began that may have given descriptors to others */
	unsigned passed; /* writes that might have been ahead, were it not for direct files */
	bool wants_turn; /* the files that are written ahead are on their way back */
};

struct direct_host *direct_find_host(const struct shepherd *s,
				     const struct link *link); /* nullptr: it opens no files */
bool direct_has_number(const struct shepherd *s, int fd);

/* Fills in all that one look at the open file tells. False: it is not for a host. */
bool direct_look_at(struct shepherd *s, int fd, struct direct_file *f);
/* Is the file on a disk that fscrypt or dm-crypt encrypts? A host would keep it as plain text. True if in doubt. */
bool direct_is_encrypted(const struct shepherd *s, int own);
bool direct_is_free(struct shepherd *s, int fd, struct direct_file *f); /* of other users; finds its numbers */
/* False: it has a lease, which the host's open() would break, or a lock that stands for a flush. */
bool direct_read_position(const struct shepherd *s, const struct direct_file *f, uint64_t *ret);
bool direct_read_path(const struct direct_file *f, char ret[static PATH_MAX]);
bool direct_is_named_loose(const struct direct *all, const char *path); /* by [files] direct */

#endif
