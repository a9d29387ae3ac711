/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The actions of further signals, which go to the host with the answer about one. */
#ifndef GODWIT_HOME_ACTIONS_H
#define GODWIT_HOME_ACTIONS_H

#include "home/core/deputy.h"
#include "home/core/mailbox_code.h"

bool actions_are_wanted(const struct deputy *d); /* with the answer to its call */
/* What the deputy asks in the i-th row of its mailbox behind such a call. */
struct mailbox_row actions_question(const struct deputy *d, unsigned i);
/* The deputy has made all that was posted, and the REPLY is next. */
[[nodiscard]] int actions_tell(struct deputy *d);

#endif
