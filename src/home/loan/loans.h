/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Loans: state of the process that its host owns until it returns it. wire/loans.def has the kinds, and docs/loans.md
 * their theory. The rest of the shepherd knows this header, reply.h, and three about what loans ask of the deputy:
 * deferred.h, late_errors.h and signals.h.
 */
#ifndef GODWIT_HOME_LOAN_LOANS_H
#define GODWIT_HOME_LOAN_LOANS_H

#include "home/core/deputy.h"

struct loans *loans_new(void); /* Returns nullptr if memory is short. */
/* Drops all loans and closes the shepherd's copies: at the end, for a rollback, and in the shepherd of a child. */
void loans_forget(struct shepherd *s);
/* Records the boot id of the kernel at the other end of the link. With nullptr, that host gets no direct files. */
void loans_hello(struct shepherd *s, const struct link *link, const char *boot);
/* These two apply `[files] lend` and `[files] direct`, and recall the loans that are no longer allowed. */
[[nodiscard]] int loans_allow(struct shepherd *s, bool allowed);
[[nodiscard]] int loans_allow_direct(struct shepherd *s, bool allowed, struct wire_bytes loose);
/* Returns true if the settings and this machine allow loans, and with them cached answers. */
bool loans_are_allowed(struct shepherd *s);

/* A forwarded call passes these functions in order. */
[[nodiscard]] int loans_note_call(struct deputy *d); /* The CALL has just arrived. */
bool loans_need_stop(const struct shepherd *s); /* Returns true if the next call must be injected. */
void loans_before_call(struct deputy *d); /* The deputy is about to make the call. */
[[nodiscard]] int loans_prepare_deputy(struct deputy *d); /* The stopped deputy repeats what the host has done. */
/* Returns the call's result, or the socket error that a write of the shepherd has consumed in its place. */
int64_t loans_result(struct deputy *d, int64_t ret);
/* Grants new loans ahead of the REPLY. *ret_file is a file that the guest is likely to ask about. */
[[nodiscard]] int loans_offer(struct deputy *d, int64_t ret, struct described *ret_file);

[[nodiscard]] int loans_message(struct shepherd *s, const struct wire_header *h, const uint8_t *body);
[[nodiscard]] int loans_broken(struct shepherd *s); /* Recalls the files whose leases another process waits for. */
/* Returns true if the call has found no space, but may find it at home, where none is reserved. */
bool reserves_may_have_failed(const struct deputy *d, int64_t ret);
void reserves_forget(struct shepherd *s); /* Frees the reserved space when no file is lent any more. */
/* Recalls the loans whose conditions have lapsed. The recalls leave with the next message. */
[[nodiscard]] int loans_review(struct shepherd *s);
[[nodiscard]] int loans_before_event(struct shepherd *s); /* The guest is about to learn something unasked. */
[[nodiscard]] int loans_before_reply(struct shepherd *s); /* The guest is about to get an answer. */
[[nodiscard]] int loans_before_sleep(struct shepherd *s); /* All messages that have arrived are handled. */
void loans_freeze(struct shepherd *s); /* FREEZE is sent next, at which the host drops its watches. */
void loans_say_channels(struct shepherd *s); /* Reports the channels to godwitd, if they have changed. */
void loans_note_new_daemon(struct shepherd *s);
/* After the process was killed, asks the host for the bytes that only it has. */
[[nodiscard]] int loans_recall_at_end(struct shepherd *s);
bool loans_are_awaited(const struct shepherd *s); /* Returns true until those bytes have arrived. */
bool loans_hold_end(const struct shepherd *s); /* Returns true if the guest may still write what others can read. */
void loans_await_end(struct shepherd *s); /* After KILL, waits until the guest has ended or its term is over. */

/* Returns true if no other process uses the file's position, as a checkpoint requires. Processes that only wait are
 * disregarded for as long as loans_sharers_sleep(). Without `may_search`, only what is known already counts. */
bool loans_position_is_own(struct shepherd *s, int fd, bool may_search);
bool loans_sharers_sleep(struct shepherd *s);
void loans_forget_sharers(struct shepherd *s); /* The next checkpoint starts. */

#endif
