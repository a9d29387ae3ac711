/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The clients that follow the calls of a process, for `godwit trace`. */
#ifndef GODWIT_NODE_TRACES_H
#define GODWIT_NODE_TRACES_H

#include "base/err.h"
#include "wire/wire.h"

struct helper;
struct request;

/* From now on, req is answered with each forwarded call, and if `all` is set, also with those that the host serves. An
 * error leaves req to the caller. */
[[nodiscard]] int helper_trace(struct helper *h, struct request *req, bool all, struct err *e);
void traces_report(struct helper *h, const struct wire_helper_trace *m);
/* Gives all clients of the helper this refusal as their final answer. */
void traces_end(struct helper *h, unsigned reason, const char *sentence);

#endif
