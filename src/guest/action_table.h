/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Actions of signals that a young child of vfork() asks for and resets without its agent. */
#ifndef GODWIT_GUEST_ACTION_TABLE_H
#define GODWIT_GUEST_ACTION_TABLE_H

#include "young.h"

/* It waits in an rt_sigaction() that only asks, and for a known action: further ones may find a table. */
void action_table_open(struct guest_young *y, const struct seccomp_notif *req);
/* What it has reset by now counts, and is in y->owed. Before its actions are used, and before its maker goes on. */
void action_table_close(struct guest_young *y);

#endif
