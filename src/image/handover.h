/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A traced task gets another tracer: a process that we fork for it, because a helper looks after one process only.
 * Promise: in between the task only does what its registers say, and we give it nothing to do; if anything fails, or
 * both of us are killed in that moment, it is killed, or sleeps with all its signals blocked. Must not: leave a child
 * of ours behind that we would have to wait for.
 */
#ifndef GODWIT_IMAGE_HANDOVER_H
#define GODWIT_IMAGE_HANDOVER_H

#include "tracee.h"

/* So long a young process waits for its host's daemon to restart, and so often it is looked whether that is back. */
#define HANDOVER_DAEMON_NS (60 * NSEC_PER_SEC)
#define HANDOVER_LOOK_NS (100 * NSEC_PER_MSEC)
/* Bytes of the connection to the daemon that are kept for the news of an end. With fewer, a young process waits for
 * that daemon too. */
#define HANDOVER_ROOM (16 << 10)

struct handover {
	pid_t helper; /* the new process; as seen by the old one */
	int fd; /* SEQPACKET between the two; owned by the caller */
	int daemon; /* the new process's connection to godwitd, in the old one godwitd's end of it; owned by the caller
		     */
	bool new_process; /* we are it: the task is ours, stopped, and killed when we end */
};

/* t is stopped, all its signals are blocked, and its registers lead into a call that lasts. Returns twice. -EAGAIN: no
 * process could be made, and t is as it was; on any other failure it is killed. Only the old process hears of it. */
[[nodiscard]] int handover_fork(struct tracee *t, struct handover *ret, struct err *e);
/* In the new process: lets handover_fork() return in the old one. If that has gone, we end, and the task with us. */
void handover_confirm(const struct handover *h);

bool handover_may_introduce(int connection); /* which may be -1 */
/* In the old process: godwitd gets that end from us, whom it knows (HELPER_FORKED on our connection), and it is closed.
 * If godwitd does not take it, the new process finds its connection ended, and makes one as after a restart.
 * guest, link_id: of an agent, else 0. */
void handover_introduce(struct handover *h, int connection, pid_t guest, uint64_t link_id);

#endif
