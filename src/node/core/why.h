/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The planner's reasons as sentences, with the numbers that count. */
#ifndef GODWIT_NODE_WHY_H
#define GODWIT_NODE_WHY_H

#include <stddef.h>
#include "base/say.h"
#include "policy/policy.h"

struct node;

#define CALLS_TAKE "judging by its past, it would wait for calls at least %s times as long as it computes"

void explain_why(const struct node *n, const struct policy_reason *r, char *buf, size_t cap);
/* Returns the factor that CALLS_TAKE needs, for the reason POLICY_WHY_CALL_BOUND. */
struct said say_calls_times(const struct policy_reason *r);

#endif
