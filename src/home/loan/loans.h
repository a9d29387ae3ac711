/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Loans: state of the process that its host owns until it returns it. wire/loans.def has the kinds, and docs/loans.md
 * their theory. The rest of the shepherd knows this header, reply.h, and three about what loans ask of the deputy:
 * deferred.h, late_errors.h and signals.h.
 */
#ifndef GODWIT_HOME_LOAN_LOANS_H
#define GODWIT_HOME_LOAN_LOANS_H

#include "home/core/deputy.h"

struct loans *loans_new(void); /* nullptr: out of memory */
void loans_forget(struct shepherd *s); /* closes our copies: at the end, and in the shepherd of a child */
/* The agent at the other end of this link runs on that kernel; nullptr: it is to get no direct files. */
void loans_hello(struct shepherd *s, const struct link *link, const char *boot);
[[nodiscard]] int loans_allow(struct shepherd *s, bool allowed); /* [files] lend; false recalls all */
[[nodiscard]] int loans_allow_direct(struct shepherd *s, bool allowed, struct wire_bytes loose); /* [files] direct */
bool loans_are_allowed(struct shepherd *s); /* by that and by this machine; so are cached answers */

[[nodiscard]] int loans_note_call(struct deputy *d); /* it has just come */
bool loans_need_stop(const struct shepherd *s); /* the next call is to be injected */
void loans_before_call(struct deputy *d); /* it is about to be made */
[[nodiscard]] int loans_prepare_deputy(struct deputy *d); /* it stands, and catches up with what the host has done */
int64_t loans_result(struct deputy *d, int64_t ret); /* of that call, with an error that a write of ours has taken */
/* The deputy has made its call with this result, and the REPLY is next: may the host answer for anything from now on?
 * *ret_file: one that the guest is likely to ask about. */
[[nodiscard]] int loans_offer(struct deputy *d, int64_t ret, struct described *ret_file);

[[nodiscard]] int loans_message(struct shepherd *s, const struct wire_header *h, const uint8_t *body);
void loans_broken(struct shepherd *s); /* SIGIO: somebody wants a file that is lent */
/* The call has found no space, and may find it at home, where none is reserved. */
bool reserves_may_have_failed(const struct deputy *d, int64_t ret);
void reserves_forget(struct shepherd *s); /* No file is lent any more. */
[[nodiscard]] int loans_review(struct shepherd *s); /* now and then; recalls go with what is sent next */
[[nodiscard]] int
loans_before_event(struct shepherd *s); /* before the guest hears anything that it has not asked for */
[[nodiscard]] int loans_before_reply(struct shepherd *s); /* or anything that it has */
[[nodiscard]] int loans_before_sleep(struct shepherd *s); /* all messages that have come are handled */
void loans_freeze(struct shepherd *s); /* FREEZE is next, at which the host forgets what is quiet */
void loans_say_channels(struct shepherd *s); /* to godwitd, if they have changed */
void loans_note_new_daemon(struct shepherd *s);
/* The process has been killed. Its host may have bytes of channels that nobody else has, until they are back. */
[[nodiscard]] int loans_recall_at_end(struct shepherd *s);
bool loans_are_awaited(const struct shepherd *s);
bool loans_hold_end(const struct shepherd *s); /* may the guest still write what others can read? */
void loans_await_end(struct shepherd *s); /* it was sent KILL: until it has ended, or its term has */

/* For a checkpoint: does no other process use the position of that file? Those that only wait count as long as
 * loans_sharers_sleep(). Without may_search, only what is known counts. */
bool loans_position_is_own(struct shepherd *s, int fd, bool may_search);
bool loans_sharers_sleep(struct shepherd *s);
void loans_forget_sharers(struct shepherd *s); /* the next checkpoint begins */

#endif
