/* SPDX-License-Identifier: GPL-2.0-or-later */
/* An image of the guest in a file at home, to which it goes back if its host is lost: docs/checkpoints.md. */
#ifndef GODWIT_HOME_CHECKPOINT_H
#define GODWIT_HOME_CHECKPOINT_H

#include "undo/undo.h"
#include "schedule.h"

/* What the process was when its image was taken. */
struct checkpoint {
	uint64_t rss, cpu_us, cpu_sys_us;
};

/* Only this folder writes it. */
struct checkpoints {
	struct schedule schedule;
	struct checkpoint last; /* it holds as long as undo_holds() */
	uint64_t expected_bytes; /* of the next file; 0: not known */
	struct loop_watch *timer;
	bool due; /* by the schedule */
	bool asks; /* godwitd's planner gives the turns for those */
	uint64_t asked_ns, turn_ns; /* when one was asked for, and given; 0: it was not */
	bool ordered; /* by godwitd, which waits for the answer */
	bool heard; /* godwitd wants HELPER_SAFETY */
	bool untold; /* it has yet to get the last one */
	bool answers; /* that is the answer to its order */
	uint64_t next_ns; /* as it was told, */
	enum effect effect; /* and these */
	bool on_disk;
	char failure[ERR_TEXT_MAX]; /* of the last attempt; "": none */
};

struct checkpoints *checkpoints_new(struct undo *undo); /* nullptr: out of memory */
void checkpoints_begin(struct shepherd *s); /* in a new loop, which may be a child's */
[[nodiscard]] int checkpoints_configure(struct shepherd *s, const uint8_t *body, size_t n); /* HELPER_CHECKPOINTS */
[[nodiscard]] int checkpoint_wanted(struct shepherd *s, const uint8_t *body, size_t n); /* HELPER_CHECKPOINT */
[[nodiscard]] int checkpoint_turn(struct shepherd *s, const uint8_t *body, size_t n); /* HELPER_CHECKPOINT_TURN */
void checkpoints_daemon_gone(struct shepherd *s);
bool checkpoint_is_due(const struct shepherd *s);
[[nodiscard]] int checkpoint_take(struct shepherd *s); /* STEP_CHECKPOINT */
void checkpoints_before_sleep(struct shepherd *s); /* plans the next one, and tells godwitd what has changed */
void checkpoint_drop(struct shepherd *s); /* none holds any more, without an effect */

#endif
