/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Makes namespaces, memfd, userfaultfd and the child; needs privilege, which is dropped at its end. */
#ifndef GODWIT_GUEST_PREPARE_H
#define GODWIT_GUEST_PREPARE_H

#include "guest/core/agent.h"

/* ret_drawback is set if guests can run here, but not as well as elsewhere. */
[[nodiscard]] int agent_prepare(struct agent *a, struct err *ret_drawback, struct err *e);

#endif
