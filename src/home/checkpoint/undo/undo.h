/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What home has to undo to be as it was at the checkpoint. */
#ifndef GODWIT_HOME_UNDO_H
#define GODWIT_HOME_UNDO_H

#include <signal.h>

#include "home/core/shepherd.h"

enum effect {
	EFFECT_MESSAGE, /* This is any other message of the host. It is 0, the default of table rows. */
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
	UNDO_STREAM, /* This is a stream, or anything else whose data a read consumes. */
	UNDO_FILE, /* This is a regular file or a directory. */
	UNDO_SINK, /* These are /dev/null and /dev/zero. */
	UNDO_SOURCE, /* These are the random devices. */
	UNDO_TERMINAL,
};

/* A signal that was handed over, after which the host has said nothing. If the host is dead, it can be sent again. */
struct undo_signal {
	pid_t tid;
	siginfo_t info;
};

/* Only the files below src/home/checkpoint write the journal. */
struct undo {
	enum {
		UNDO_IDLE, /* No call is judged. */
		UNDO_WATCHES, /* A checkpoint is wanted, once there has been no effect for a while. */
		UNDO_HOLDS,
	} state;
	enum effect effect; /* This is the last effect that was noticed, or EFFECT_NONE. */
	const char *detail; /* This static string names the effect's call or message. */
	void (*ended)(struct shepherd *s, bool by_effect); /* This is called whenever a checkpoint stops holding. */
	struct {
		uint64_t device, inode;
	} outputs[2]; /* These are the job's own standard output and error, which RUN_REPEAT_OUTPUT lets repeat. */
	bool repeated; /* There has been output that will appear again. */
	bool keeps_closed; /* The shepherd holds a file that the process has closed. */
	uint64_t taken_ns;
	struct link *image; /* The file with the image of the last checkpoint, or nullptr. */
	struct link *next_image; /* The file that is being written, or nullptr. */
	struct undo_descriptor *fds; /* The descriptor's number is the index. */
	size_t fds_n;
	struct image_maps files; /* The image relies on these mappings of the deputy. */
	struct undo_signal signals[4];
	size_t signals_n;
	/* This is nullptr until godwitd sends an inotify instance, or the process writes to a file. */
	struct appends *appends;
	struct inputs *inputs; /* This is nullptr if the process has consulted nothing since the checkpoint. */
};

struct undo_descriptor {
	/* FD_NEW was not open at the checkpoint. FD_OLD was and still is, and FD_CLOSED was. */
	enum { FD_NEW, FD_OLD, FD_CLOSED } state;
	enum undo_kind kind;
	bool own; /* No other process uses the descriptor's position. */
	bool moved, written, consulted;
	bool read_only, cloexec, locked;
	uint64_t device, inode, position;
	int copy; /* The shepherd keeps this copy of a closed or written descriptor; otherwise -1. */
};

struct undo *undo_new(void); /* Returns nullptr if memory is short. */
void undo_watch(struct shepherd *s); /* Enters UNDO_WATCHES from UNDO_IDLE, to which an effect leads back. */
void undo_end(struct shepherd *s); /* Returns to UNDO_IDLE without an effect. */
void undo_drop_images(struct shepherd *s); /* Closes both image files. */
void undo_forget(struct shepherd *s); /* Drops the parent's journal, in the shepherd of a child. */
void undo_set_notifier(struct shepherd *s, int fd); /* Takes over the inotify instance that godwitd has sent. */
void undo_check_mappings(struct shepherd *s); /* Checks the deputy's mappings after they have changed. */
/* Records the signal masks of the deputies, which are stopped with all signals blocked. */
void undo_note_masks(struct shepherd *s);
/* Gives the stopped deputies those masks again, and blocks `besides`. */
[[nodiscard]] int undo_set_masks(struct shepherd *s, uint64_t besides);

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
void undo_note_signal(struct deputy *d, const siginfo_t *info); /* Records a signal that is about to be handed over. */
/* The host has spoken, so the guest handles the signals that it was given. */
void undo_note_guest_lives(struct shepherd *s);
/* Records output that cannot be undone. Returns false if that is an effect. */
bool undo_note_output(struct shepherd *s, int fd, enum effect otherwise);
void undo_note_seek(struct shepherd *s, int fd); /* The descriptor's position is about to move. */
bool undo_before_close(struct shepherd *s, int fd); /* Returns false if closing the descriptor cannot be undone. */
bool undo_may_close_new(struct shepherd *s, int fd); /* Judges a descriptor that was just opened for reading. */
bool undo_is_old(const struct shepherd *s, int fd);
bool undo_is_plain(const struct shepherd *s, int fd); /* Returns true if a read consumes nothing. */
enum undo_kind undo_kind_of(const struct shepherd *s, int fd);
void undo_before_append(struct shepherd *s, int fd, int64_t at); /* Works like effects_before_write(), for a file. */
void undo_after_append(struct shepherd *s, int fd, int64_t at, uint64_t bytes);
/* Returns the kind, device and inode of the process's descriptor. */
struct undo_descriptor undo_describe(const struct shepherd *s, int fd);
/* Frees the journal and returns to UNDO_IDLE, without calling `ended`. */
void undo_release(struct shepherd *s);
/* Reads the deputy's mappings, and numbers their files as in s->maps. */
[[nodiscard]] int undo_read_mappings(const struct shepherd *s, struct image_maps *ret);

#endif
