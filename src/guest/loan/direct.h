/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Files that the guest reads and writes by the host's kernel: what loans.c needs. */
#ifndef GODWIT_GUEST_LOAN_DIRECT_H
#define GODWIT_GUEST_LOAN_DIRECT_H

#include "guest/core/threads.h"
#include "wire/loan_messages.h"

[[nodiscard]] int direct_take(struct agent *a, const struct loan_grant *m);
[[nodiscard]] int direct_serve(struct guest_thread *g, const struct seccomp_notif *req, struct loan *l);
[[nodiscard]] int direct_recall(struct agent *a, struct loan *l); /* it goes back once no thread is in it */
/* Other threads use these files without us, so a call may have to wait until they have left those that are due. The
 * first sees each call; the second those that no loan has answered, and home then has what it needs. */
[[nodiscard]] int direct_before_call(struct guest_thread *g, const struct seccomp_notif *req);
[[nodiscard]] int direct_before_home(struct guest_thread *g, const struct seccomp_notif *req);
void direct_stopped(struct agent *a); /* a thread stands, and has left the stub */
[[nodiscard]] int direct_give_back(struct agent *a); /* all; every thread stands */
/* Then, once their registers are saved: a file that the guest left behind open would stay busy for its process. */
[[nodiscard]] int direct_close_stale(struct agent *a);
void direct_forget(struct loans *of_maker); /* in the agent of a child */
[[nodiscard]] int direct_content(struct agent *a, const uint8_t *body, size_t n); /* DIRECT_CONTENT */

#endif
