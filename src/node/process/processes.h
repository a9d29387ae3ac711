/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The processes of this home that Godwit looks after, and their families. */
#ifndef GODWIT_NODE_PROCESSES_H
#define GODWIT_NODE_PROCESSES_H

#include <stdint.h>
#include <sys/types.h>
#include "base/err.h"
#include "policy/policy.h"
#include "wire/wire.h"
#include "node/core/config.h"
#include "automatic.h"
#include "call_counts.h"
#include "job.h"
#include "measure.h"
#include "usage.h"

struct helper;
struct loop_watch;
struct move;
struct node;

struct protection { /* what `godwit run` has chosen for a family */
	bool has_share; /* else the node's setting holds */
	uint8_t percent;
	uint8_t options; /* enum run_option */
	uint64_t outputs[4]; /* st_dev and st_ino of the root's standard output, and of its standard error */
};

struct json_t;
void protection_set_outputs(struct protection *p, const struct json_t *list); /* What the list lacks becomes 0. */

/* Only move/pause.c writes it. */
struct pause_order {
	uint64_t until_ns; /* 0: there is no order */
	uint64_t launched_ns; /* when a shepherd was requested for it; 0: none is awaited */
	bool may_relaunch; /* A shepherd that ends is replaced at once, but only once for each pause_begin(). */
};

struct homecoming { /* of one process, for its present stay */
	uint64_t left_bytes; /* its size at its last offer */
	bool is_expected; /* the planner has reserved its memory at home */
	bool is_judged; /* the planner is being asked about it */
	bool is_needed; /* the guest waits for room at home, and cannot do without */
	bool refused; /* its shepherd was told that there is no room */
	bool awaited; /* its shepherd waits for the end of a move to another node */
	uint64_t no_disk_ns; /* when it could not be frozen, */
	char no_disk[160]; /* and why */
	bool told; /* its owner has heard that it has no place */
};

struct charged { /* of one process */
	uint64_t home_us; /* so much of its CPU time at home is in the account */
	char host[NODE_NAME_MAX + 1]; /* its last one, whose last figures come after the process */
};

enum frozen_until { UNTIL_ROOM, UNTIL_MOVED = 2 }; /* families.json has these numbers */

/* A process at home that Godwit cares for: of a family, or touched by hand. Lives until the process has gone. */
struct tracked {
	struct tracked *next;
	pid_t pid;
	uint64_t start_time;
	pid_t family; /* pid of the root; 0: moved by hand only */
	struct automatic automatic;
	uint64_t registered; /* as a root, in the ticks of start_time; 0: it was not */
	bool shares_group; /* a root of another family is in the process group that it leads */
	uid_t ruid, suid;
	char comm[16];
	enum process_treat treat;
	uint32_t patience; /* seconds; 0: as the node's setting */
	struct protection protection;
	pid_t keeps_for; /* it holds spilled pages of that process; 0: it is no keeper */
	uint64_t paid_ns; /* for its checkpoints, as its last shepherd has said */
	uint64_t repeated_us; /* when it last went back to one */
	enum frozen_until frozen_until; /* while it is on disk */
	char host[NODE_NAME_MAX + 1]; /* where it computes; "": at home; HOST_DISK: nowhere */
	struct helper *shepherd; /* nullptr: none */
	struct move *move; /* nullptr: none under way */
	uint64_t arrived_ns; /* at its present place */
	unsigned there_reason; /* why it came there; as of: */
	uint64_t there_ns;
	unsigned moves;
	/* automatic moves that fail wait longer and longer */
	unsigned failures;
	uint64_t not_before_ns;
	unsigned confined; /* reason that a shepherd gave to the balancer, which waits until not_before_ns; 0: none */
	unsigned seen_confined; /* the same at the last look, whoever has asked for that; as of: */
	uint64_t seen_ns;
	unsigned last_home_reason;
	struct call_counts call_counts;
	unsigned stuck; /* why it could not be brought home when that was tried last, 0: it was not */
	struct homecoming homecoming;
	struct pause_order pause;
	struct charged charged;
	struct usage usage; /* lately; since the last exec that was seen */
	struct measured measured;
	uint64_t away_cpu_us, away_cpu_sys_us; /* CPU time used on hosts, as the shepherds said */
	struct job job; /* while it is away: job_limits.c */
	uint64_t job_checked_ns;
	struct { /* to its host, of what the job's guests may use there */
		uint32_t cpu_milli;
		uint64_t ns;
	} job_told;
	struct policy_job request; /* of a root: what `godwit run` has asked for */
	struct turn *turn; /* its call in the start queue; nullptr: it has none */
	bool was_warned; /* `godwit run` has said that the named node cannot be had */
	bool is_paused; /* by the planner's order */
	uint32_t offer_milli; /* the load that the planner wants in its next offer; 0: this node's own */
	char *say; /* tty_notice.c: lines that wait; nullptr: none */
	uint64_t say_asked_ns;
	struct node *node;
};

struct proc_stat;

struct processes *processes_new(void); /* nullptr: out of memory */
struct tracked *tracked_find(const struct node *n, pid_t pid);
/* The process's record; made when there is none. nullptr with e: no such process, or no memory. */
struct tracked *tracked_get(struct node *n, pid_t pid, struct err *e);
/* The stat of a process that a user has named: the id of a thread is refused. */
[[nodiscard]] int process_read_named(const struct node *n, pid_t pid, struct proc_stat *ret, struct err *e);
/* Calls fn for each; fn may free the one that it is given. */
void tracked_each(struct node *n, void (*fn)(struct node *n, struct tracked *t, void *arg), void *arg);
void families_step(struct node *n); /* after each sample: descendants, ended processes, events for the policy */
void families_register(struct tracked *t, enum process_treat treat); /* it becomes the root of a family */
void family_leave(struct tracked *t); /* it is at home, and moves only by hand from now on */
uint64_t family_mark_of(const struct tracked *root); /* base/family_mark.h */
/* If the root's parent leads their process group, it joins the family, so that orphans are found by that group. */
void family_take_leader(struct tracked *root);
void family_find(
    struct tracked *t); /* it joins that of an ancestor now, if it has none, instead of at the next sample */
pid_t family_above(const struct tracked *t); /* that of its nearest ancestor with one; 0: there is none */
struct tracked *family_child(struct tracked *above,
			     pid_t pid); /* joins the family; nullptr: it has ended, or no memory */
void tracked_comm(const struct tracked *t, char ret[static 16]); /* as it is now; t->comm is that of the last sample */
bool tracked_ended_unseen(const struct tracked *t); /* it has come and gone since the last sample */
void tracked_note_confined(struct tracked *t, unsigned reason); /* what a move or a dry run has found; 0: nothing */
unsigned tracked_confined(const struct tracked *t); /* the reason to show; 0: none was found lately */
const char *treat_word(enum process_treat treat);
[[nodiscard]] int treat_find(const char *word, enum process_treat *ret); /* -ENOENT */
/* How its host is to treat it: one that moves by hand only is left alone. */
enum process_treat tracked_treat(const struct tracked *t);
void tracked_read_user(struct tracked *t); /* anew: it may have changed */
void tracked_other_program(struct tracked *t); /* it has executed one: nothing is known of that yet */
void families_load(struct node *n); /* after a restart */
void families_tell_planner(struct node *n); /* a new one, of the jobs that have started */
void families_save(struct node *n); /* when dirty */
void families_save_soon(struct node *n); /* with the next sample: for a root or a pin, of which no parent would tell */
void families_save_now(struct node *n); /* however lately that was done */
void families_free(struct node *n);
bool tracked_on_disk(const struct tracked *t);
bool tracked_has_host(const struct tracked *t); /* it is neither at home nor on disk */
const char *tracked_place(const struct node *n, const struct tracked *t); /* node name where it computes */
/* Returns true while an order stands, also that of an earlier daemon. The process may run all the same: for a signal
 * that asks it to end, or because a debugger traces it. */
bool pause_is_on(const struct tracked *t);
/* Returns true if the configuration keeps programs of this name from being moved automatically. */
bool program_must_stay(const struct node *n, const char *comm);

void policy_process_id(const struct node *n, const struct tracked *t, struct policy_id *ret);
/* Has the planner forget the process, until it is reported again. */
void policy_process_gone(struct tracked *t);
/* Reports t->request as POLICY_EV_JOB. */
int policy_register(struct tracked *t, enum policy_wait wait);

#endif
