/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What serve.c, serve_names.c and serve_files.c share. */
#ifndef GODWIT_FILES_SERVING_H
#define GODWIT_FILES_SERVING_H

#include <dirent.h>
#include <limits.h>
#include "awake.h"
#include "files.h"
#include "serve.h"

#define LIST_ENTRIES 512

/* What a function gives besides 0 and -errno. */
#define LATER 1
#define SILENT 2

struct opened {
	int fd; /* -1: this number is free */
	DIR *dir; /* has the fd */
	uint64_t dir_at;
	bool appends;
	bool kept; /* a lease: the other node may have its content */
	bool wanted; /* it was told to give that up */
	struct wal_claim *claim;
	uint64_t secret[2]; /* of its ticket; zeros: it has none */
};

struct serve {
	struct loop *loop;
	struct buf *out;
	void (*said)(void *arg);
	void *arg;
	struct opened *files;
	uint32_t cap;
	struct locker *lockers;
	struct wal_claim *claims;
	struct later *later, **last;
	struct loop_watch *again, *synced_watch;
	uint64_t tickets; /* names the socket for them; 0: there is none yet */
	int synced[2]; /* pipe: what threads have brought to the disk */
	struct wire_file_entry entries[LIST_ENTRIES];
	char names[LIST_ENTRIES][NAME_MAX + 1];
	uint8_t data[FILES_XATTR_MAX];
};

/* A question as its function sees it. */
struct asked {
	const struct wire_files_ask *m;
	struct wire_files_answer *a;
	struct opened *f; /* NULL: none was named */
	char path[PATH_MAX + 1], other[PATH_MAX + 1];
};

typedef int serve_fn(struct serve *s, struct asked *q);

/* serve_names.c */
serve_fn serve_look, serve_change, serve_text, serve_make, serve_remove, serve_rename, serve_link, serve_may,
    serve_space, serve_get, serve_get_all, serve_set, serve_unset, serve_list;
int serving_add_entry(struct serve *s, struct asked *q, const char *path); /* that of the file, to the answer */
bool serving_leads_elsewhere(const char *path, bool directory, uint64_t identity); /* or its directory: files.h */
mode_t serving_take_umask(const struct asked *q); /* the caller's becomes ours; returns the mode without it */
int serving_give_data(const struct serve *s, struct asked *q, ssize_t n); /* so many bytes of s->data, or errno */

/* serve_files.c */
serve_fn serve_open, serve_close, serve_read, serve_write, serve_allocate, serve_seek, serve_copy, serve_sync,
    serve_lock, serve_lock_test, serve_unlock, serve_lock_all, serve_ticket;
struct opened *serving_file_at(const struct serve *s, uint32_t number); /* NULL: none is open there */
int serving_take_number(struct serve *s, uint32_t number, struct opened **ret); /* which the caller says is free */
void serving_synced(void *arg, int fd, uint32_t events); /* for the loop: s->synced has news */

#endif
