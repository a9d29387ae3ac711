/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The table of the notifications that core/hooks.h describes. */
#ifndef GODWIT_NODE_TOP_HOOKS_H
#define GODWIT_NODE_TOP_HOOKS_H

#include "node/core/hooks.h"

extern const struct node_hooks daemon_hooks;

#endif
