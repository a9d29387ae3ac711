/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The link to an agent that does not have the process yet. */
#ifndef GODWIT_HOME_CONNECT_H
#define GODWIT_HOME_CONNECT_H

#include "home/core/shepherd.h"

/* Waits for the agent's next frame. A dead link is only an error here, not the loss of the process. */
[[nodiscard]] int shepherd_recv(struct link *link, struct wire_header *h, const uint8_t **body, uint64_t deadline_ns,
				struct err *e);
[[nodiscard]] int shepherd_open_link(struct shepherd *s, const struct wire_helper_move *order, struct link **ret,
				     struct err *e);
/* Checks an answer of the agent that builds the guest. Returns 0 if it has the wanted type. IMAGE_FAIL becomes the
 * error. */
[[nodiscard]] int shepherd_judge_built(const struct wire_header *h, const uint8_t *body, unsigned wanted,
				       struct err *e);
/* Returns the deadline for the new agent's next answer. */
uint64_t shepherd_answer_deadline(const struct shepherd *s);
/* Fails if the process has mapped code that may not run on the new host: memory/per_cpu.c. */
[[nodiscard]] int shepherd_check_host(struct shepherd *s, struct err *e);

#endif
