/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Direct files, as far as they concern the daemon: [files] direct, and openers for agents. */
#ifndef GODWIT_NODE_DIRECT_H
#define GODWIT_NODE_DIRECT_H

#include "node/process/helpers.h"

/* HELPER_OPENER. fd stays the caller's; the agent learns of a refusal when that is closed. */
void direct_start_opener(struct helper *agent, const struct wire_helper_opener *m, int fd);
/* A quota may come while guests have direct files. */
void direct_second(struct node *n);

#endif
