/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The guest creates and ends threads. */
#ifndef GODWIT_GUEST_CLONE_H
#define GODWIT_GUEST_CLONE_H

#include "guest/core/threads.h"

/* The agent sends this request to init of the guest's pid namespace, which returns it with the result. */
struct next_id {
	uint64_t asked_ns; /* The time tells this request from an earlier one whose agent has given up. */
	pid_t tid;
	int result;
};

/* Serves the calls that create or end a task, and set_tid_address(2). Returns as described in answer/answer.h. */
[[nodiscard]] int thread_call(struct guest_thread *g, const struct seccomp_notif *req);
/* Lets the queued threads create their thread or process, until one of them is cloning. */
[[nodiscard]] int threads_next_clone(struct agent *a);
/* Home has created the task `tid`, or has ended the thread. These functions make the guest do the same. */
[[nodiscard]] int thread_made(struct guest_thread *g, int64_t tid);
[[nodiscard]] int thread_ended_at_home(struct guest_thread *g);
/* Handles the stop in which the thread reports that it has created another. */
[[nodiscard]] int thread_cloned(struct guest_thread *g);
/* If the thread was to create another and has not done so, tells home to end the new deputy thread. */
[[nodiscard]] int thread_not_made(struct guest_thread *g);
/* Makes `tid` the id of the next task in the guest's pid namespace. */
[[nodiscard]] int thread_next_id(struct agent *a, pid_t tid);
/* Clones the main thread into the other threads of an image. */
[[nodiscard]] int threads_build(struct agent *a, struct err *e);

#endif
