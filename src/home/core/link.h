/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The link to the present host. */
#ifndef GODWIT_HOME_LINK_H
#define GODWIT_HOME_LINK_H

#include "shepherd.h"

void shepherd_watch_link(struct shepherd *s);
void shepherd_kill_guest(struct link *link); /* on the host; if that is reached, for a second */
void shepherd_read(struct shepherd *s); /* takes the next message, if it is there */
/* Of a host that has what the process cannot do without. They wait as long as LINK_PATIENCE_NS says, then it is lost;
 * or until somebody ends it. */
int shepherd_send(struct shepherd *s) _must_check_; /* 0 */
void shepherd_send_to(struct shepherd *s, struct link *to);
void shepherd_recv_from(struct shepherd *s, struct link *from, struct wire_header *h, const uint8_t **body);
/* 1: it was handled; 0: it may be a part of the image that is awaited. An error: shepherd_refuse(). */
int shepherd_frame(struct shepherd *s, const struct wire_header *h, const uint8_t *body) _must_check_;
void shepherd_refuse(struct shepherd *s, const struct wire_header *h, int error) __attribute__((noreturn));

#endif
