/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The agent's end of the conversation with godwit-opener. */
#ifndef GODWIT_GUEST_OPENER_H
#define GODWIT_GUEST_OPENER_H

#include "guest/core/agent.h"

/* Returns the connection to a new opener for that user, or -errno. One that is refused shows at its first use. */
[[nodiscard]] int opener_start(struct agent *a, uint32_t uid);
/* The file, or -errno. This opener will give none any more after -ECONNRESET, or -ETIMEDOUT if it is only slow. */
[[nodiscard]] int opener_open(int opener, const struct wire_direct_open *m);

#endif
