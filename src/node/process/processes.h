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

struct protection { /* `godwit run` has chosen this for a family. */
	bool has_share; /* Otherwise the node's setting holds. */
	uint8_t percent;
	uint8_t options; /* enum run_option */
	uint64_t outputs[4]; /* st_dev and st_ino of the root's standard output, and of its standard error */
};

struct json_t;
void protection_set_outputs(struct protection *p, const struct json_t *list); /* What the list lacks becomes 0. */

/* Only move/pause.c writes this. */
struct pause_order {
	uint64_t until_ns; /* 0: there is no order */
	uint64_t launched_ns; /* A shepherd was requested then; 0: none is awaited. */
	bool may_relaunch; /* A shepherd that ends is replaced at once, but only once for each pause_begin(). */
};

struct homecoming { /* move/homecoming.c keeps this for a process's present stay. */
	uint64_t left_bytes; /* The process had this size at its last offer. */
	bool is_expected; /* The planner has reserved the process's memory at home. */
	bool is_judged; /* The planner is being asked about the process. */
	bool is_needed; /* The guest cannot go on until home has memory for it. */
	bool refused; /* The shepherd was told that home lacks the memory. */
	bool awaited; /* The shepherd waits for the end of a move to another node. */
	uint64_t no_disk_ns; /* The process could not be frozen to disk then. */
	char no_disk[160]; /* This says why not. */
	bool told; /* The owner has heard that no node has memory for the process. */
};

struct charged { /* report/accounts.c keeps this for a process. */
	uint64_t home_us; /* So much of the CPU time at home is in the account. */
	char host[NODE_NAME_MAX + 1]; /* This was the last host, whose final figures come after the process. */
};

enum frozen_until { UNTIL_ROOM, UNTIL_MOVED = 2 }; /* families.json has these numbers */

/* This is the record of a process of this home that is in a family, or was touched by hand. It lives as long as the
 * process. */
struct tracked {
	struct tracked *next;
	pid_t pid;
	uint64_t start_time;
	pid_t family; /* This is the root's pid; 0: the process moves only by hand. */
	struct automatic automatic;
	uint64_t registered; /* The process became a root then, in the ticks of start_time; 0: it is none. */
	bool shares_group; /* A root of another family is in the process group that this one leads. */
	uid_t ruid, suid;
	char comm[16];
	enum process_treat treat;
	uint32_t patience; /* seconds; 0: as the node's setting */
	struct protection protection;
	pid_t keeps_for; /* The process holds spilled pages of that one; 0: it is no keeper. */
	uint64_t paid_ns; /* Checkpoints have cost so much, as the last shepherd has said. */
	uint64_t repeated_us; /* The process repeated so much when it last went back to a checkpoint. */
	enum frozen_until frozen_until; /* This holds while the process is on disk. */
	char host[NODE_NAME_MAX + 1]; /* The process computes there; "": at home; HOST_DISK: nowhere. */
	struct helper *shepherd; /* nullptr: none */
	struct move *move; /* nullptr: none under way */
	uint64_t arrived_ns; /* The process came to its present place then. */
	unsigned there_reason; /* The process came there for this reason, as of there_ns. */
	uint64_t there_ns;
	unsigned moves;
	/* Automatic moves that fail wait longer and longer. */
	unsigned failures;
	uint64_t not_before_ns;
	unsigned confined; /* A shepherd gave this reason to the balancer, which waits until not_before_ns; 0: none. */
	unsigned seen_confined; /* The last move or dry run found this reason, at seen_ns. */
	uint64_t seen_ns;
	unsigned last_home_reason;
	struct call_counts call_counts;
	unsigned stuck; /* The last attempt to bring the process home failed for this reason; 0: it did not. */
	struct homecoming homecoming;
	struct pause_order pause;
	struct charged charged;
	struct usage usage; /* This covers the time since the last exec that was seen. */
	struct measured measured;
	uint64_t away_cpu_us, away_cpu_sys_us; /* The shepherds have reported this CPU time on hosts. */
	struct job job; /* move/job_limits.c keeps this while the process is away. */
	uint64_t job_checked_ns;
	struct { /* The host was last told this limit for the job's guests. */
		uint32_t cpu_milli;
		uint64_t ns;
	} job_told;
	struct policy_job request; /* `godwit run` has asked for this, if the process is a root. */
	struct turn *turn; /* This is the process's call in the start queue; nullptr: it has none. */
	bool was_warned; /* `godwit run` has said that the named node cannot be had. */
	bool is_paused; /* The planner has ordered a pause. */
	uint32_t offer_milli; /* The planner wants this load in the next offer; 0: this node's own. */
	char *say; /* tty_notice.c: lines that wait; nullptr: none */
	uint64_t say_asked_ns;
	struct node *node;
};

struct proc_stat;

struct processes *processes_new(void); /* nullptr: out of memory */
struct tracked *tracked_find(const struct node *n, pid_t pid);
/* Returns the process's record, and makes one if need be. Returns nullptr with e if there is no such process, or no
 * memory. */
struct tracked *tracked_get(struct node *n, pid_t pid, struct err *e);
/* Reads the stat of a process that a user has named. The id of a thread is refused. */
[[nodiscard]] int process_read_named(const struct node *n, pid_t pid, struct proc_stat *ret, struct err *e);
/* Calls fn for each record. fn may free the record that it is given. */
void tracked_each(struct node *n, void (*fn)(struct node *n, struct tracked *t, void *arg), void *arg);
void families_step(struct node *n); /* Finds new descendants and ended processes, after each sample. */
void families_register(struct tracked *t, enum process_treat treat); /* Makes the process the root of a family. */
void family_leave(struct tracked *t); /* The process is at home, and moves only by hand from now on. */
uint64_t family_mark_of(const struct tracked *root); /* base/family_mark.h */
/* If the root's parent leads their process group, it joins the family, so that orphans are found by that group. */
void family_take_leader(struct tracked *root);
void family_find(
    /* Lets a process without a family join that of an ancestor now, instead of at the next sample. */
    struct tracked *t);
pid_t family_above(const struct tracked *t); /* Returns the family of the nearest ancestor that has one, or 0. */
/* Adds the child to the family. Returns nullptr if it has ended, or memory is short. */
struct tracked *family_child(struct tracked *above, pid_t pid);
/* Reads the present name; t->comm is that of the last sample. */
void tracked_comm(const struct tracked *t, char ret[static 16]);
/* Returns true if the process has come and gone since the last sample. */
bool tracked_ended_unseen(const struct tracked *t);
/* Notes what a move or a dry run has found; 0: nothing. */
void tracked_note_confined(struct tracked *t, unsigned reason);
unsigned tracked_confined(const struct tracked *t); /* Returns the reason to show, or 0 if none was found lately. */
const char *treat_word(enum process_treat treat);
[[nodiscard]] int treat_find(const char *word, enum process_treat *ret); /* -ENOENT */
/* Returns how a host is to treat the process. One that moves only by hand is left alone. */
enum process_treat tracked_treat(const struct tracked *t);
void tracked_read_user(struct tracked *t); /* Reads the user again, which may have changed. */
void tracked_other_program(struct tracked *t); /* Forgets what is known of the program, after an exec. */
void families_load(struct node *n); /* Loads the families after a restart. */
void families_tell_planner(struct node *n); /* Tells a new planner of the jobs that have started. */
void families_save(struct node *n); /* Saves the families if they have changed, but not too often. */
/* Saves with the next sample: a root or a pin could not be found again by its parent. */
void families_save_soon(struct node *n);
void families_save_now(struct node *n); /* Saves changes at once, however lately that was done. */
void families_free(struct node *n);
bool tracked_on_disk(const struct tracked *t);
bool tracked_has_host(const struct tracked *t); /* Returns true if the process is neither at home nor on disk. */
/* Returns the name of the node where the process computes. */
const char *tracked_place(const struct node *n, const struct tracked *t);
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
