/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Files of home whose calls are answered here. */
#ifndef GODWIT_GUEST_FILES_H
#define GODWIT_GUEST_FILES_H

#include "guest/cache/epoch.h"

struct files *files_new(void); /* NULL: out of memory */
/* 1: the call is answered, or waits for content; 0: it is home's. */
int files_call(struct guest_thread *g, const struct seccomp_notif *req) _must_check_;
bool files_is_kept(const struct agent *a, int fd); /* it is read here, and home lets nobody write it */
/* This call is next for home, which then has its descriptors as the guest sees them. */
int files_settle(struct agent *a, unsigned nr, const uint64_t args[6]) _must_check_;
/* What the guest has written into its window goes home before whatever is said next. */
int files_flush(struct agent *a) _must_check_;
void reads_note_reply(struct agent *a); /* a trip has ended */
void scans_close_window(struct agent *a); /* before each call, by which the guest may learn or do something */
/* That may tell the guest that a direct file was written, or one that it scans. */
void files_before_message(struct agent *a);
bool files_are_undisturbed(const struct agent *a, const struct moment *m); /* nothing was said or written since */
uint64_t files_direct_bytes(struct agent *a); /* read of direct files since this was asked last */
/* A signal has come, or the reply to an earlier call than the last. It may tell of a pipe's other end. */
int files_end_pipes(struct agent *a) _must_check_;
int files_give_back(struct agent *a) _must_check_; /* all */
int files_tell_served(struct agent *a) _must_check_; /* goes with what is sent next */
/* Takes up what has waited: content is there, or the guest is to leave. */
void files_go_on(struct agent *a);
void files_heard(struct agent *a, uint64_t home_mono_ns); /* home said then that it is there */
bool files_in_term(const struct agent *a); /* lately enough */
void files_log_term(struct agent *a); /* once, when it is over */
/* A call went home at that time of ours, and was answered at that time of home's. */
void files_answered(struct agent *a, uint64_t asked_boot_ns, uint64_t home_mono_ns);

int file_kept(struct agent *a, const uint8_t *body, size_t n) _must_check_; /* FILE_KEPT */
int file_direct(struct agent *a, const uint8_t *body, size_t n) _must_check_; /* FILE_DIRECT */
int file_twin(struct agent *a, const uint8_t *body, size_t n) _must_check_; /* FILE_TWIN */
int file_scan(struct agent *a, const uint8_t *body, size_t n) _must_check_; /* FILE_SCAN */
int file_ahead(struct agent *a, const uint8_t *body, size_t n) _must_check_; /* FILE_AHEAD */
int file_new(struct agent *a, const uint8_t *body, size_t n) _must_check_; /* FILE_NEW */
int file_path(struct agent *a, const uint8_t *body, size_t n) _must_check_; /* FILE_PATH */
int file_attributes(struct agent *a, const uint8_t *body, size_t n) _must_check_; /* FILE_ATTRIBUTES */
int file_copy(struct agent *a, const uint8_t *body, size_t n) _must_check_; /* FILE_COPY */
int file_statx(struct agent *a, const uint8_t *body, size_t n) _must_check_; /* FILE_STATX */
int file_device(struct agent *a, const uint8_t *body, size_t n) _must_check_; /* FILE_DEVICE */
int file_position(struct agent *a, const uint8_t *body, size_t n) _must_check_; /* FILE_POSITION */
int file_shared(struct agent *a, const uint8_t *body, size_t n) _must_check_; /* FILE_SHARED */
int file_content(struct agent *a, const uint8_t *body, size_t n) _must_check_; /* FILE_CONTENT */
int file_inode(struct agent *a, const uint8_t *body, size_t n) _must_check_; /* FILE_INODE */
int file_same(struct agent *a, const uint8_t *body, size_t n) _must_check_; /* FILE_SAME */
int pipe_content(struct agent *a, const uint8_t *body, size_t n) _must_check_; /* PIPE_CONTENT */
int pipe_room(struct agent *a, const uint8_t *body, size_t n) _must_check_; /* PIPE_ROOM */
int file_recalled(struct agent *a, const uint8_t *body, size_t n) _must_check_; /* FILE_RECALL */

#endif
