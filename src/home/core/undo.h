/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What home has to take back, so that it is as it was at the checkpoint. */
#ifndef GODWIT_HOME_UNDO_H
#define GODWIT_HOME_UNDO_H

#include <signal.h>

#include "shepherd.h"

enum effect {
	EFFECT_MESSAGE, /* of the host, without a word of its own; 0, for rows that say nothing */
	EFFECT_NONE,
	EFFECT_CALL,
	EFFECT_INPUT,
	EFFECT_OUTPUT,
	EFFECT_CHANNEL,
	EFFECT_OVERWRITE,
	EFFECT_READER,
	EFFECT_WRITER,
	EFFECT_UNWATCHED,
	EFFECT_WRITE_FAILED,
	EFFECT_POSITION,
	EFFECT_DIRECT,
	EFFECT_SIGNAL,
	EFFECT_UNMAP,
	EFFECT_OBJECT,
	EFFECT_SPILL,
	EFFECT_CHANGED,
	EFFECT_SAMPLE,
	EFFECT_UNTRACKED,
	EFFECT__MAX
};

enum undo_kind {
	UNDO_STREAM, /* or anything else from which a read takes something */
	UNDO_FILE, /* or directory */
	UNDO_SINK, /* /dev/null and /dev/zero */
	UNDO_SOURCE, /* the random devices */
	UNDO_TERMINAL,
};

/* It was handed over, and the host has said nothing since. If the host is dead, it can be given again. */
struct undo_signal {
	pid_t tid;
	siginfo_t info;
};

/* Only undo.c, appends.c and inputs.c write it, but for `outputs`. */
struct undo {
	enum {
		UNDO_IDLE, /* nothing is judged */
		UNDO_WATCHES, /* a checkpoint is wanted, if there is no effect for a while */
		UNDO_HOLDS,
	} state;
	enum effect effect; /* the last one that was noticed; EFFECT_NONE: none yet */
	const char *detail; /* the name of its call or message; static */
	void (*ended)(struct shepherd *s, bool by_effect); /* is called whenever a checkpoint stops holding */
	struct {
		uint64_t device, inode;
	} outputs[2]; /* the job's own standard output and error, which RUN_REPEAT_OUTPUT lets repeat */
	bool repeated; /* there has been output that will appear again */
	bool keeps_closed; /* we hold a file that the process has closed */
	uint64_t taken_ns;
	struct undo_descriptor *fds; /* by their numbers */
	size_t fds_n;
	struct image_maps files; /* the deputy's mappings on which the image relies */
	struct undo_signal signals[4];
	size_t signals_n;
	struct appends *appends; /* NULL: godwitd has sent no inotify instance, and it has written to no file */
	struct inputs *inputs; /* NULL: it has consulted nothing since the checkpoint */
};

struct undo_descriptor {
	enum { FD_NEW, FD_OLD, FD_CLOSED } state; /* at the checkpoint it was not open; it still is; no longer */
	enum undo_kind kind;
	bool own; /* no other process uses its position */
	bool moved, written, consulted;
	bool read_only, cloexec, locked;
	uint64_t device, inode, position;
	int copy; /* ours, if it is closed or written; else -1 */
};

struct undo *undo_new(void); /* NULL: out of memory */
void undo_watch(struct shepherd *s); /* from UNDO_IDLE, to which an effect leads back */
/* All deputies stand, and the host has returned all loans: a checkpoint holds from now on. After an error none does. */
int undo_begin(struct shepherd *s, struct err *e) _must_check_;
void undo_end(struct shepherd *s); /* UNDO_IDLE, without an effect */
void undo_forget(struct shepherd *s); /* in the shepherd of a child */
void undo_look(struct shepherd *s); /* for effects of which no event tells */
void undo_set_notifier(struct shepherd *s, int fd); /* Takes over the inotify instance that godwitd has sent. */
void undo_look_at_mappings(struct shepherd *s); /* the deputy's have changed */
/* The deputies stand, with all signals blocked, and no loan is out. After an error the process cannot go on. */
int undo_take_back(struct shepherd *s, struct err *e) _must_check_;
void undo_note_masks(struct shepherd *s); /* of the deputies, which stand with all signals blocked */
int undo_set_masks(struct shepherd *s, uint64_t besides) _must_check_; /* to those again; they stand */

static inline bool undo_is_idle(const struct shepherd *s)
{
	return s->undo->state == UNDO_IDLE;
}

static inline bool undo_holds(const struct shepherd *s)
{
	return s->undo->state == UNDO_HOLDS;
}

void undo_note_effect(struct shepherd *s, enum effect effect, const char *detail);
void undo_note_repeated(struct shepherd *s);
void undo_note_signal(struct deputy *d, const siginfo_t *info); /* it is about to be handed over */
void undo_note_guest_lives(struct shepherd *s); /* so it handles the signals that it was given */
bool undo_note_output(struct shepherd *s, int fd, enum effect otherwise); /* that stays. False: it is an effect */
void undo_note_seek(struct shepherd *s, int fd); /* its position is about to move */
bool undo_before_close(struct shepherd *s, int fd); /* false: that cannot be taken back */
bool undo_may_close_new(struct shepherd *s, int fd); /* it was just opened for reading */
bool undo_is_old(const struct shepherd *s, int fd);
bool undo_is_plain(const struct shepherd *s, int fd); /* a read takes nothing from it */
enum undo_kind undo_kind_of(const struct shepherd *s, int fd);
void undo_before_append(struct shepherd *s, int fd, int64_t at); /* to a file; as effects_before_write() */
void undo_after_append(struct shepherd *s, int fd, int64_t at, uint64_t bytes);

#endif
