/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The guest's question how many processors there are. */
#ifndef GODWIT_GUEST_CPU_LIST_H
#define GODWIT_GUEST_CPU_LIST_H

#include "syscalls/question.h"
#include "epoch.h"

struct cpu_list {
	enum {
		CPU_LIST_NONE,
		CPU_LIST_OPENING, /* at home */
		CPU_LIST_OPENED,
		CPU_LIST_READ, /* the descriptor stands behind the text, for the guest as at home */
		CPU_LIST_CLOSED, /* but not at home */
		CPU_LIST_REOPENED, /* the guest is at the beginning, home is not */
	} state;
	uint64_t id; /* of the notification of the open() */
	int fd;
	struct moment moment; /* any other call ends it */
	size_t bytes;
	char text[64];
};

bool cpu_list_is_opened(const struct sysc_question *q, const char *path);
/* Any call of the guest; opens: as above. True: it is done, with *ret. */
bool cpu_list_serve(struct agent *a, struct cpu_list *l, const struct seccomp_notif *req, bool opens, int64_t *ret);
static inline void cpu_list_missed(struct cpu_list *l) /* a call was none of these */
{
	l->moment.news = 0;
}
/* Before any CALL or image: appends NAMES_DONE, if home has to catch up. now: as there. -ENOMEM */
int cpu_list_settle(struct cpu_list *l, bool now, struct buf *out) _must_check_;
void cpu_list_replied(const struct guest_thread *g, struct cpu_list *l, int64_t ret, const struct buf *answer);

#endif
