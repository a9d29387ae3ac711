/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Questions to godwitd for the user who is behind a request: docs/control-interface.md.
 * Promise: the daemon sees that user on its socket, and judges him as if he had asked himself; each question is
 * answered once, at the latest when its time is over. Must not: wait.
 */
#ifndef GODWIT_FILES_ASK_H
#define GODWIT_FILES_ASK_H

#include <jansson.h>
#include <sys/types.h>
#include "../base/err.h"
#include "../base/loop.h"

struct ask;

/* reply is valid during the call, nullptr with an error: its reason is what the daemon says. */
typedef void (*ask_fn)(void *arg, const json_t *reply, const struct err *e);

/* method without the interface. params is taken over, nullptr: none. nullptr with e: fn is not called. */
[[nodiscard]] struct ask *ask_daemon(struct loop *loop, const char *run, uid_t uid, const char *method, json_t *params,
				     unsigned seconds, ask_fn fn, void *arg, struct err *e);
/* Nobody waits for the answer any more. The daemon finishes what it has begun. nullptr is legal. */
void ask_forget(struct ask *a);

#endif
