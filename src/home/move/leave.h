/* SPDX-License-Identifier: GPL-2.0-or-later */
/* From home to a host. */
#ifndef GODWIT_HOME_LEAVE_H
#define GODWIT_HOME_LEAVE_H

#include "home/core/shepherd.h"

/* 0, or the process goes on at home and e says why. */
[[nodiscard]] int shepherd_leave_home(struct shepherd *s, const struct wire_helper_move *order, struct err *e);
[[nodiscard]] int shepherd_may_leave(struct shepherd *s, bool dry_run, struct err *e); /* fills s->facts */
/* After that: as shepherd_leave_home(), into a link of link_new_file(), which it takes on success. */
[[nodiscard]] int shepherd_leave_for_file(struct shepherd *s, struct link **file, struct err *e);
/* Waits for IMAGE_READY, sends GO on the link, and waits for STARTED; the second without the first. */
[[nodiscard]] int shepherd_start_guest(struct shepherd *s, struct link *link, struct err *e);
[[nodiscard]] int shepherd_go(struct shepherd *s, struct link *link, struct err *e);
void shepherd_note_host(struct shepherd *s, const struct wire_helper_move *order); /* the process is there now */

#endif
