/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the host is told ahead about names and directories. */
#ifndef GODWIT_HOME_NAMES_H
#define GODWIT_HOME_NAMES_H

#include "home/core/shepherd.h"

struct names *attributes_new(void); /* NULL: out of memory */
void attributes_forget(struct shepherd *s); /* in the shepherd of a child: all is its maker's */
void attributes_let_go(struct names *n); /* of all directories, which keep their file system busy */
/* The deputy has made a call with this result, and its REPLY is next. */
int attributes_tell(struct deputy *d, int64_t ret) _must_check_;

int attributes_wanted(struct shepherd *s, const uint8_t *body, size_t n) _must_check_; /* NAMES_WANT */
int attributes_done(struct shepherd *s, const uint8_t *body, size_t n) _must_check_; /* FILE_CLOEXEC */

#endif
