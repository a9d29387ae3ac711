/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Between remote.c and remote_open.c, which gets a remote its link. */
#ifndef GODWIT_FILES_REMOTE_OPEN_H
#define GODWIT_FILES_REMOTE_OPEN_H

#include "remote.h"

constexpr uint64_t REMOTE_GRACE_NS = 5 * NSEC_PER_SEC; /* A daemon needs a moment to restart, or to see the network. */

/* One attempt. It ends with remote_opened(), with remote_lost(), or in REMOTE_WAITING for the next one. */
void remote_open(struct remote *r);
void remote_opened(struct remote *r, struct link *link);
void remote_lost(struct remote *r, int error, const char *why); /* error: the errno of all its questions */

#endif
