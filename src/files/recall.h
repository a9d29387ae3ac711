/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Answers about another node's system files, kept for remote commands. A compiler names the same headers and libraries
 * hundreds of times. The executor watches the paths of kept answers, and one FILES_CHECK confirms or voids them all.
 * Promise: a command sees each change that was complete before its start, and a later one within RECALL_NS. Each link
 * has its own answers, so each user's rights count. Must not: be used outside of the view of FILES_VERBATIM.
 */
#ifndef GODWIT_FILES_RECALL_H
#define GODWIT_FILES_RECALL_H

#include "../base/clock.h"
#include "mount.h"
#include "remote.h"

constexpr uint64_t RECALL_NS = NSEC_PER_SEC;

struct call;
struct file;
struct inode;
struct recall;
struct tree;

/* recall.c */
/* Serves access(2) on the root of a verbatim view, by which a command announces its start. */
void recall_renew(fuse_req_t req, fuse_ino_t top);
/* Like remote_ask_for() with c as the argument, but calls fn at once if the answer is kept. Returns 0 or an errno. */
[[nodiscard]] int recall_ask(struct call *c, struct wire_files_ask *m, remote_fn fn);
void recall_free(struct recall *k); /* nullptr is legal */

/* deferred.c: a small file that was opened by a kept answer is read from its copy. It is opened on its node only if it
 * stays open for RECALL_NS, or if a request needs more than the copy. */
void deferred_begin(struct tree *t, struct file *f, const struct wire_file_entry *e);
void deferred_open(struct file *f); /* does nothing for any other file */
/* Returns the attributes that this user's copy of the inode has, or nullptr. */
const struct wire_file_entry *deferred_entry(const struct inode *i, uid_t uid);

#endif
