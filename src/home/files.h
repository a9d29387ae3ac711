/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Files of which the host answers calls. */
#ifndef GODWIT_HOME_FILES_H
#define GODWIT_HOME_FILES_H

#include "shepherd.h"

struct files *files_new(void); /* NULL: out of memory */
/* The deputy has made a call with this result, and its REPLY is next: may the host answer for the descriptor from now
 * on? When a write by it has failed that was answered before, that is the result. */
int files_offer(struct deputy *d, int64_t *ret) _must_check_;
void files_broken(struct shepherd *s); /* SIGIO: somebody wants to write one of them */
int files_allow(struct shepherd *s, bool allowed) _must_check_; /* [files] lend; false recalls all */
void files_forget(struct shepherd *s); /* in the shepherd of a child: they are its maker's */
/* The deputy stands, and closes what its guest has closed. */
int files_close(struct deputy *d) _must_check_;
/* Those descriptors, for who has the deputy close them otherwise; and that it has, the first n. */
size_t files_closed(const struct shepherd *s, const int **ret);
void files_were_closed(struct shepherd *s, size_t n);
int files_close_soon(struct shepherd *s) _must_check_; /* the same, by any deputy that is not in a call */

int file_written(struct shepherd *s, const uint8_t *body, size_t n) _must_check_; /* FILE_WRITE */
int file_served(struct shepherd *s, const uint8_t *body, size_t n) _must_check_; /* FILE_SERVED */
int file_closed(struct shepherd *s, const uint8_t *body, size_t n) _must_check_; /* FILE_CLOSED */
int file_asked(struct shepherd *s, const uint8_t *body, size_t n) _must_check_; /* FILE_ASK */
int file_given_back(struct shepherd *s, const uint8_t *body, size_t n) _must_check_; /* FILE_BACK */

#endif
