/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The threads of the process: each has a task at home. */
#ifndef GODWIT_HOME_THREADS_H
#define GODWIT_HOME_THREADS_H

#include "home/core/deputy.h"
#include "image/procfs.h"

struct deputy *threads_add(struct shepherd *s, pid_t tid); /* nullptr: out of memory */
void threads_remove(struct deputy *d); /* frees it */
void threads_clear(struct shepherd *s);
/* The deputy stands: it makes a thread, or ends, as its CALL says, and answers it. */
[[nodiscard]] int thread_create(struct deputy *d);
[[nodiscard]] int thread_exit(struct deputy *d, int64_t status);
/* THREAD_BORN: it is on the host; THREAD_END: it did not come to be there. */
[[nodiscard]] int thread_born(struct shepherd *s, const uint8_t *body, size_t n);
[[nodiscard]] int thread_end(struct shepherd *s, const uint8_t *body, size_t n);

/* The file of /proc that a thread's call reads, if it is one that tells of the process. */
struct deputy_view {
	bool moves; /* the read moves the position */
	int fd;
	uint64_t pos;
	struct view of;
};

#endif
