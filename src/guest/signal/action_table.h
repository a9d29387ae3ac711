/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Actions of signals that a guest asks for, and that a young child of vfork() also resets, without the agent. */
#ifndef GODWIT_GUEST_ACTION_TABLE_H
#define GODWIT_GUEST_ACTION_TABLE_H

#include "guest/task/preexec.h"

/* Before anything else is done about a call or a stop of the guest. Each closes its table; a call may open one. */
void action_table_note_call(struct guest_thread *g, const struct seccomp_notif *req);
void action_table_note_stop(struct guest_thread *g);
/* After action_call(). A question that goes home seldom comes alone, and there is time to prepare for the others. */
void action_table_expect(struct guest_thread *g, const struct seccomp_notif *req);

/* The child waits in an rt_sigaction() that only asks, and for a known action: further ones may find a table. */
void action_table_open(struct guest_young *y, const struct seccomp_notif *req);
/* What it has reset by now counts, and is in y->owed. Before its actions are used, and before its maker goes on. */
void action_table_close(struct guest_young *y);

#endif
