/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The link to the present host. */
#ifndef GODWIT_HOME_LINK_H
#define GODWIT_HOME_LINK_H

#include "shepherd.h"

void shepherd_watch_link(struct shepherd *s);
void shepherd_kill_guest(struct link *link); /* on the host; if that is reached, for a second */
bool shepherd_receive(struct shepherd *s, struct wire_header *h, const uint8_t **body); /* false: none has come */
/* Of a host that has what the process cannot do without. They wait as long as LINK_PATIENCE_NS says, then it is lost;
 * or until somebody ends it. */
int shepherd_send(struct shepherd *s) _must_check_; /* 0 */
void shepherd_send_to(struct shepherd *s, struct link *to);
void shepherd_recv_from(struct shepherd *s, struct link *from, struct wire_header *h, const uint8_t **body);

#endif
