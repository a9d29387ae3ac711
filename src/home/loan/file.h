/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Files of which the host answers calls. */
#ifndef GODWIT_HOME_FILES_H
#define GODWIT_HOME_FILES_H

#include "home/core/shepherd.h"

#define FILE_SILENT_NS (FILE_TERM_NS + 2 * NSEC_PER_SEC) /* by then a silent host has stopped using a file */

struct files *files_new(void); /* NULL: out of memory */
void files_note_call(struct deputy *d); /* it has just come */
/* The deputy has made a call with this result, and its REPLY is next: may the host answer for the descriptor from now
 * on? */
int files_offer(struct deputy *d, int64_t ret) _must_check_;
void files_broken(struct shepherd *s); /* SIGIO: somebody wants to write one of them */
int files_allow(struct shepherd *s, bool allowed) _must_check_; /* [files] lend; false recalls all */
bool files_are_lent(struct shepherd *s); /* that says so, and this machine and the host can do it */
bool files_is_lent(const struct shepherd *s, int fd);
bool files_any_ahead(const struct shepherd *s); /* may the host answer writes by some descriptor? */
uint32_t files_system_of(const struct shepherd *s, int fd); /* as file_systems_type() */
int files_review(struct shepherd *s) _must_check_; /* now and then; recalls go with what is sent next */
int files_recall_ahead(struct shepherd *s) _must_check_; /* before a REPLY: soon it may not */
/* Before the guest hears anything: a file whose position a waiter has moved is recalled. */
int files_check_shared(struct shepherd *s) _must_check_;
void files_end_writes(struct shepherd *s); /* the host's next message is no write */
/* Closes what a write has left to a call that did not come, and tells the room of the pipes that were written. */
int files_before_sleep(struct shepherd *s) _must_check_;
void files_forget(struct shepherd *s); /* closes our copies: at the end, and in the shepherd of a child */

int file_written(struct shepherd *s, const uint8_t *body, size_t n) _must_check_; /* FILE_WRITE */
int file_positioned(struct shepherd *s, const uint8_t *body, size_t n) _must_check_; /* FILE_SEEK */
int pipe_written(struct shepherd *s, const uint8_t *body, size_t n) _must_check_; /* PIPE_WRITE */
int file_served(struct shepherd *s, const uint8_t *body, size_t n) _must_check_; /* FILE_SERVED */
int file_closed(struct shepherd *s, const uint8_t *body, size_t n) _must_check_; /* FILE_CLOSED */
int file_asked(struct shepherd *s, const uint8_t *body, size_t n) _must_check_; /* FILE_ASK */
int file_guessed(struct shepherd *s, const uint8_t *body, size_t n) _must_check_; /* FILE_GUESS */
int file_given_back(struct shepherd *s, const uint8_t *body, size_t n) _must_check_; /* FILE_BACK */
int long_called(struct shepherd *s, const uint8_t *body, size_t n) _must_check_; /* LONG_CALL */
int long_asked(struct shepherd *s, const uint8_t *body, size_t n) _must_check_; /* LONG_ASK */
int long_part(struct shepherd *s, const uint8_t *body, size_t n) _must_check_; /* LONG_PART */

#endif
