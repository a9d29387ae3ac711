/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Sends to and receives from a host that has the process. */
#ifndef GODWIT_HOME_LINK_H
#define GODWIT_HOME_LINK_H

#include "home/core/shepherd.h"

void shepherd_kill_guest(struct link *link); /* Sends KILL, and waits a second at most for the host to take it. */
/* Returns 1 with a message, and 0 if none has arrived. An error here and below means that a fate is pending. */
[[nodiscard]] int shepherd_receive(struct shepherd *s, struct wire_header *h, const uint8_t **body);
/* These three are for a host that has something the process cannot do without. They wait until the patience runs out
 * and the host is lost, or until a signal ends the process. */
[[nodiscard]] int shepherd_send(struct shepherd *s);
[[nodiscard]] int shepherd_send_to(struct shepherd *s, struct link *to);
[[nodiscard]] int shepherd_recv_from(struct shepherd *s, struct link *from, struct wire_header *h,
				     const uint8_t **body);
/* Gives up the process, because an earlier host that still had some of its memory is lost. */
[[nodiscard]] int postcopy_lost(struct shepherd *s, const char *why);

#endif
