/* SPDX-License-Identifier: GPL-2.0-or-later */
/* How many processors a user can get: see processors.c. */
#ifndef GODWIT_NODE_PROCESSORS_H
#define GODWIT_NODE_PROCESSORS_H

#include <jansson.h>
#include "base/err.h"

struct node;

/* The question "admits" of another daemon, {home, user, cpu}: an empty object, or nullptr with why not in e. */
json_t *processors_admits(struct node *n, const json_t *params, struct err *e);

#endif
