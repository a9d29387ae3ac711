/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Whether the time zone has changed. */
#ifndef GODWIT_GUEST_ZONE_H
#define GODWIT_GUEST_ZONE_H

#include <sys/stat.h>

#include "epoch.h"

#include "syscalls/question.h"

struct zone {
	struct moment moment;
	struct stat attributes;
};

bool zone_is_asked(const struct sysc_question *q, const char *path); /* the others are for such a question */
bool zone_serve(struct agent *a, const struct zone *z, const struct sysc_question *q); /* false: home knows */
void zone_note(const struct agent *a, struct zone *z,
	       const struct buf *answer); /* of the last call: it has succeeded */

#endif
