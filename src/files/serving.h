/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What the files of serve.h share. The function of a question may block, and the loop then goes on in another thread
 * (leader.h). So it may touch only its scratch, its question, and what is marked here as its own.
 */
#ifndef GODWIT_FILES_SERVING_H
#define GODWIT_FILES_SERVING_H

#include <dirent.h>
#include <limits.h>
#include <pthread.h>
#include <stdatomic.h>
#include "awake.h"
#include "files.h"
#include "serve.h"

#define LIST_ENTRIES 512
#define SETTLED_NS (20 * NSEC_PER_MSEC) /* times of files were that coarse before Linux 6.13 */

/* What a function gives besides 0 and -errno. */
#define LATER 1 /* somebody has to give a lease up first */
#define SILENT 2
#define BEHIND 3 /* it waits for earlier questions */

/* The questions about one inode are carried out one at a time, in their order. */
struct lane {
	uint64_t identity; /* files_identity(); 0: of a file that is not open yet */
	unsigned files; /* that use it */
	struct job *holder, *first, *last; /* the one whose turn it is; those that wait for that */
	unsigned unawaited; /* of them all: whose end the program may not be waiting for */
	struct locker *lockers; /* the holder's */
};

enum lease { LEASE_NONE, LEASE_HELD, LEASE_WANTED };

struct opened {
	/* The function's own, while it holds the lane: */
	int fd; /* -1: it is not open */
	uint64_t identity; /* files_identity() */
	DIR *dir; /* has the fd */
	uint64_t dir_at;
	bool hidden; /* a directory that is listed as empty */
	bool appends;
	struct wal_claim *claim;
	struct reserve *reserve;
	unsigned writes;
	pid_t running; /* running.h; 0: none */

	atomic_bool bars_opens; /* FILES_BAR_OPENS */

	/* The loop's: */
	struct lane *lane;
	unsigned jobs;
	bool open; /* fd stays as it is while the file has its number */
	bool closed; /* it has lost its number */
	enum lease lease; /* the other node may keep its content */
	uint64_t secret[2]; /* of its ticket; zeros: it has none */
	struct served_placeholder *placeholder; /* or nullptr */
};

struct serve {
	struct serve_link link;
	struct opened **files; /* by their numbers */
	uint32_t cap;
	void *lanes; /* tsearch(3) */
	uint64_t asked; /* so many questions have come */
	struct job *first, *last; /* to be begun */
	struct job *later, *last_later; /* to be asked again */
	struct job *slow; /* have been begun, and have not been finished */
	struct loop_watch *again;
	uint64_t again_ns;
	uint64_t tickets; /* names the socket for them; 0: there is none yet */
	int done[2]; /* pipe: jobs whose thread has lost the lead */
};

/* Each thread has one. */
struct scratch {
	struct buf out; /* the answer */
	struct wire_file_entry entries[LIST_ENTRIES];
	char names[LIST_ENTRIES][NAME_MAX + 1];
	uint8_t data[FILES_XATTR_MAX];
};

/* A question as its function sees it. */
struct asked {
	const struct wire_files_ask *m;
	struct wire_files_answer *a;
	struct opened *f; /* the open file that was named; nullptr: none */
	struct opened *opens; /* the one that is to be opened */
	int second; /* a duplicate of the other open file that it names; -1: none */
	bool leased; /* f has a lease */
	uint64_t watched; /* what serving_watch() has returned for path, or 0 */
	const uint64_t *behind; /* identities of files to which earlier questions are still writing */
	size_t n_behind;
	char path[PATH_MAX + 1], other[PATH_MAX + 1];
};

typedef int serve_fn(struct scratch *s, struct asked *q);

/* serve_names.c */
serve_fn serve_look, serve_change, serve_make, serve_remove, serve_rename, serve_link, serve_may, serve_space,
    serve_get, serve_get_all, serve_set, serve_unset, serve_list, serve_kill;
int serving_add_entry(struct scratch *s, struct asked *q, const char *path); /* that of the file, to the answer */
bool serving_leads_elsewhere(const char *path, bool directory, uint64_t identity); /* or its directory: files.h */
bool serving_is_behind(const struct asked *q); /* does it concern one of those files? */
mode_t serving_take_umask(const struct asked *q); /* the caller's becomes ours; returns the mode without it */
int serving_give_data(const struct scratch *s, struct asked *q, ssize_t n); /* so many bytes of s->data, or errno */

/* serve_files.c */
serve_fn serve_open, serve_close, serve_read, serve_write, serve_pause, serve_allocate, serve_seek, serve_copy,
    serve_sync, serve_lock, serve_lock_test, serve_unlock, serve_lock_all;

/* serve_numbers.c */
struct opened *serving_file_at(const struct serve *s, uint32_t number); /* nullptr: none has that number */
int serving_take_number(struct serve *s, uint32_t number, struct opened **ret); /* which the caller says is free */
void serving_free_number(struct serve *s, uint32_t number);
void serving_opened(struct serve *s, struct opened *f); /* it gets the lane of its inode */
void serving_loose(struct serve *s, struct opened *f); /* frees it if nothing needs it any more */

/* serve_leases.c; only the first is for a question's function */
bool serving_lease(int fd); /* takes one, if that tells of every change */
int serving_dropped(struct serve *s, struct opened *f, const struct wire_files_ask *m, struct wire_files_answer *a);
int serving_ticket(struct serve *s, struct opened *f, const struct wire_files_ask *m, struct wire_files_answer *a);

/* serve_placeholders.c; these are the loop's */
int serving_placeholder(struct serve *s, struct opened *f, const struct wire_files_ask *m, struct wire_files_answer *a);
void serving_end_placeholder(struct opened *f); /* does nothing if the file has none */

/* serve_watch.c */
serve_fn serve_check;
/* Includes the path in later checks. Returns its state, or 0 if answers about it must not be kept. */
uint64_t serving_watch(const char *path);
bool serving_is_unchanged(const char *path, uint64_t state);

/* serve_tree.c */
void serving_find_trees(const char *run); /* once, before the next */
bool serving_is_tree(uint64_t dev); /* is that the device of this node's own /mfs? */

#endif
