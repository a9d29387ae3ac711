/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The files of all nodes as one tree, /mfs: docs/files.md.
 * Promise: each node's kernel decides, for a process that is the user who asks; an open() sees what was written there
 * before; a silent node is waited for as a guest's host is, and holds up nobody who does not ask for it. Must not:
 * believe a name or an attribute for longer than it takes to tell it, except as recall.h says.
 */
#ifndef GODWIT_FILES_TREE_H
#define GODWIT_FILES_TREE_H

#include "../base/err.h"
#include "../base/loop.h"
#include "closes.h"
#include "errand.h"
#include "inodes.h"
#include "mount.h"
#include "notice.h"
#include "readers.h"
#include "recall.h"
#include "remote.h"
#include "submounts.h"
#include "told.h"

struct tree_node {
	char name[65];
	fuse_ino_t link; /* its name in the root */
	struct inode *top; /* nullptr: this node itself */
	struct inode *verbatim_top; /* FILES_VERBATIM */
};

struct tree {
	struct loop *loop;
	const char *run; /* of the daemon */
	const char *dir; /* where the tree is mounted */
	struct mount mount;
	struct submounts submounts;
	struct errands errands;
	struct remotes remotes;
	struct notices *notices;
	struct inodes inodes;
	struct told *told;
	struct reopen *reopens;
	struct closes closes;
	struct file *claimed; /* those with FILES_CLAIMED */
	struct reader readers[READERS];
	struct tree_node **nodes;
	size_t n_nodes;
	uint64_t nodes_ns; /* when they were asked for */
	uint64_t named_ns; /* when a request of this node last changed a name */
	bool stores; /* the kernel may be given content that it has not asked for */
	uint32_t heres; /* how often "here" was looked up */
};

/* An open file or directory. */
struct file {
	struct file *next; /* of the same inode */
	struct file *next_claimed;
	struct inode *inode;
	struct remote *remote;
	uint32_t number; /* there; 0: it was closed, and only a notice or a write still needs it */
	uint64_t version; /* of the inode when it was opened; 0: it is not cached */
	unsigned notices;
	bool kept; /* the kernel may keep its content */
	bool wanted; /* FILES_WANTED is yet to be answered */
	bool cached; /* the kernel keeps what it reads through this file, until it is told otherwise */
	bool barred; /* FILES_BARRED */
	bool syncs; /* a write is answered when it is done */
	uint64_t reserved_ns, reserved_to; /* when FILES_RESERVED last came, or 0; and up to which offset that holds */
	uint64_t paused_ns; /* when FILES_PAUSE was last sent */
	struct loop_watch *pause; /* for that, or for deferred_open() */
	unsigned writes; /* that have been answered, and are not done yet */
	int error; /* of a write that had been answered */
	pid_t writer; /* the thread that has made it */
	bool loss_told; /* of that error: loss.h */
	pid_t flocker; /* the thread that has asked for its flock last; 0: none */
	bool flocked; /* it has that lock */
	struct lock_owner *owners; /* who have record locks by it */
	pid_t placeholder_owner; /* the process that has asked for its placeholder; 0: it has none */
	bool may_lock_dir; /* dir_lock.h */
	bool lock_is_lost; /* holders.h */
	uint64_t *slot; /* by which the survivor of holders.h knows of its lock, or nullptr */
	struct closes_bar *bar; /* or nullptr */
	bool awaited; /* its close: closes.h */
	bool is_copy; /* it was opened by a kept answer (recall.h), and its node is not known to have it open */
	bool unopened, opening; /* then its FILES_OPEN has not been sent; has not been answered */
	struct wire_file_entry copied; /* and these are its attributes */
	struct buf content; /* of a small file that is kept; of a directory: entries */
	struct wire_list entries; /* those that were not given out yet */
	uint64_t at; /* behind the last one that was */
	bool end;
	uint64_t listed_ns, came_ns; /* when the entries were asked for, and when they came */
};

/* A request of the kernel that waits for another node. */
struct call {
	struct call *next; /* that waits for the same errand */
	struct tree *tree;
	fuse_req_t req;
	struct remote *remote;
	struct inode *inode, *parent; /* the kernel holds them as long as the request lasts */
	struct file *file;
	struct fuse_file_info fi;
	size_t size;
	uint64_t at;
	unsigned flags;
	struct loop_watch *again; /* a lock is tried again */
	struct wire_files_ask lock;
	struct wire_file_entry entry; /* of a mount point */
	char name[NAME_MAX + 1], new_name[NAME_MAX + 1];
};

/* root.c */
struct inode *tree_inode(fuse_ino_t ino); /* nullptr: the root, or one of its links */
void root_look_up(fuse_req_t req, const char *name);
void root_attributes(fuse_req_t req, fuse_ino_t ino); /* also of a link there, and of the root of a node */
void root_read_link(fuse_req_t req, fuse_ino_t ino);
void root_open(fuse_req_t req, const struct fuse_file_info *fi);
void root_read(fuse_req_t req, size_t size, off_t off);

/* call.c */
/* For a request about a file of another node. nullptr: it was answered with an error. */
[[nodiscard]] struct call *call_new(fuse_req_t req, fuse_ino_t ino);
void call_free(struct call *c);
void call_fail(struct call *c, int error); /* answers, and frees it; error may be -errno; 0: all is well */
void call_ask(struct call *c, struct wire_files_ask *m, remote_fn fn);
/* Answers with what the other node says: an error, or that all is well. */
void call_done(void *arg, const struct wire_files_answer *a);
/* Names the file in m: by an open one, or by its path, for which there is room in path. An errno */
int call_names(const struct call *c, const struct file *f, char path[static PATH_MAX + 1], struct wire_files_ask *m);

/* names.c */
void names_ops(struct fuse_lowlevel_ops *ops);
/* Answers a lookup with i, whose count of lookups includes this one. nullptr stands for a lack of memory. */
void names_give(struct call *c, struct inode *i, const struct wire_file_entry *e);

/* attributes.c */
void attributes_ops(struct fuse_lowlevel_ops *ops);
bool tree_entry(const struct wire_files_answer *a, struct wire_file_entry *ret);
void tree_stat(const struct inode *i, const struct wire_file_entry *e, struct stat *ret);
void tree_lend(struct inode *i, const struct wire_file_entry *e); /* the kernel is about to be told e */
void tree_apply_umask(fuse_req_t req, struct wire_files_ask *m); /* to the mode of what m makes */

/* A request may have changed the file. */
void tree_changed(struct tree *t, const struct inode *i);
void tree_doubt(struct tree *t, const struct inode *i); /* and the kernel cannot know that: it is to ask again */
/* These are the file's attributes, and the kernel is to believe no older ones. */
void tree_is_now(struct tree *t, struct inode *i, const struct wire_file_entry *e);
void tree_changed_name(struct tree *t);

/* data.c: what is done with open files */
void data_ops(struct fuse_lowlevel_ops *ops);
void data_sync(fuse_req_t req, fuse_ino_t ino, int data_only, struct fuse_file_info *fi);
void data_wanted(void *arg, void *file, bool asked); /* for struct remotes */
struct file *file_new(struct remote *r); /* nullptr: out of memory */
struct file *file_of(const struct fuse_file_info *fi);
struct call *file_call(fuse_req_t req, const struct fuse_file_info *fi); /* nullptr: answered */
/* A call that opens a file, whose path is to be named still. nullptr: answered. */
struct call *open_call(fuse_req_t req, fuse_ino_t ino, const struct fuse_file_info *fi, struct wire_files_ask *m);
void ask_open(struct call *c, struct wire_files_ask *m, int error, remote_fn fn); /* with an errno it fails instead */
/* Is the name another thing's by now than the kernel believes? By ESTALE it looks for it once more. */
int stale_if_gone(int error);
bool file_has_lost_lease(const struct file *f); /* the kernel still reads it through its cache */
void file_opened(struct file *f, struct inode *i);
void file_loose(struct file *f); /* frees it if it is closed, and no answer is due */
void file_close(struct tree *t, struct file *f);

/* listing.c */
void listing_open(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi);
void listing_read(fuse_req_t req, fuse_ino_t ino, size_t size, off_t off, struct fuse_file_info *fi);

/* locking.c */
void locking_ops(struct fuse_lowlevel_ops *ops);
void locking_forget_owner(const struct file *f, uint64_t owner); /* its record locks on that inode have ended */
void locking_forget_file(struct file *f);

/* tree.c */
[[nodiscard]] int tree_open(struct tree *t, struct loop *loop, const char *run, const char *dir, struct err *e);
/* Mounts a connection for the tree itself, or for a file system of that node. -errno with e. */
[[nodiscard]] int tree_mount(struct tree *t, struct mount *m, const char *dir, const char *node, struct err *e);
void tree_read_requests(struct tree *t); /* serves those that the kernel has queued, on all connections */
void tree_close(struct tree *t);

#endif
