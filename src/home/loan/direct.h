/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Files that the guest reads and writes by its host's kernel. */
#ifndef GODWIT_HOME_DIRECT_H
#define GODWIT_HOME_DIRECT_H

#include "home/core/shepherd.h"

struct direct *direct_new(void); /* NULL: out of memory */
void direct_forget(struct shepherd *s); /* closes our copies: at the end, and in the shepherd of a child */
/* The agent at the other end of this link knows direct files, and runs on that kernel; NULL: it knows none. */
void direct_hello(struct shepherd *s, const struct link *link, const char *boot);
bool direct_is_single(const struct shepherd *s, int fd); /* surely no other descriptor has that open file */
bool direct_is_own(const struct shepherd *s, int fd); /* surely no other process has */
bool direct_needs_stop(const struct shepherd *s); /* the next call is to be injected */
void direct_before(struct deputy *d); /* its call is about to be made */
/* It has made the call with this result, and its REPLY is next. 1: the descriptor is not to be lent in another way. */
int direct_offer(struct deputy *d, int64_t ret) _must_check_;
void direct_broken(struct shepherd *s); /* SIGIO: somebody opens a temporary file */
bool direct_forbids_ahead(const struct shepherd *s); /* a direct file could overtake a write that is ahead */
bool direct_may_follow(struct shepherd *s, int fd); /* is its file of a kind that this host could take? */
bool direct_is_written(const struct shepherd *s); /* may the guest still write what others can read? */
void direct_await_end(struct shepherd *s); /* the guest was sent KILL: until it has ended, or its term has */

int direct_allow(struct shepherd *s, const uint8_t *body, size_t n) _must_check_; /* HELPER_DIRECT */
int direct_content(struct shepherd *s, const uint8_t *body, size_t n) _must_check_; /* DIRECT_CONTENT */
int direct_given_back(struct shepherd *s, const uint8_t *body, size_t n) _must_check_; /* DIRECT_BACK */

#endif
