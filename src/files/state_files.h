/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The files of each node and process: what they say, and what may be written to them. */
#ifndef GODWIT_FILES_STATE_FILES_H
#define GODWIT_FILES_STATE_FILES_H

#include "../base/buf.h"
#include "ask.h"
#include "state.h"

#define ASK_SECONDS 5

enum kind { ROOT, NODES, PROCESSES, SELF, NODE, PROCESS }; /* NODES, PROCESSES and SELF stand in the root */

/* What an inode is: file 0 is the directory of the node or process, else its number for state_file_at(). */
struct place {
	enum kind kind;
	uint32_t which; /* index in state.nodes, or pid */
	unsigned file;
};

/* A file that was opened, or is about to be. */
struct text {
	struct state *state;
	struct place place;
	fuse_req_t req; /* that waits for the daemon */
	struct fuse_file_info fi;
	struct ask *ask;
	struct loop_watch *interrupted;
	size_t written; /* bytes of the request that waits */
	uid_t uid; /* who has opened it */
	uint64_t start;
	struct buf content;
};

struct state_file {
	enum kind kind;
	const char *name;
	mode_t mode;
	const char *method; /* that is asked when it is opened for reading; nullptr: it has nothing to read */
	bool by_pid; /* else its reply has all nodes or processes */
	unsigned seconds;
	void (*say)(struct text *t, const json_t *reply, const char *field);
	const char *field;
	const char *order; /* the method for what is written */
	json_t *(*want)(const struct text *t, const char *word);
	unsigned order_seconds;
};

const struct state_file *state_file_at(unsigned number); /* from 1; nullptr: there is none */
const char *word_in(const json_t *o, const char *name); /* "": it has no such string */
/* What was written has ended so. If that is a refused move, `why` tells this user of it. */
void state_note_outcome(struct text *t, const struct err *e);

#endif
