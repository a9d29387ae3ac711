/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The planner's state for the jobs and tasks of its own node. Only internal.h includes this. */
#ifndef GODWIT_POLICY_PLANNER_H
#define GODWIT_POLICY_PLANNER_H

#include "policy.h"

struct table { /* chained hash over slots; the chains run through next[] */
	uint32_t *bucket, *next;
	uint32_t mask, free, high, count, max; /* high: slots ever used */
};

struct shunned {
	uint64_t nodes, until; /* by slot_bit() */
};

constexpr uint64_t MIB = 1 << 20;
constexpr uint64_t SMALL_BYTES = 16 * MIB; /* A difference of this size is not worth a wait. */
constexpr unsigned USERS_MAX = 256; /* Further users of a queue share the last place. */

/* ---- programs ---- */

struct program {
	struct policy_program known;
	uint64_t noted_ns;
	bool is_fleeting; /* The key matches many programs, or only one job, so the entry soon expires. */
};

/* ---- tasks ---- */

/* Totals of a task at the start of a period, and the idle time of its home until then. */
struct totals {
	uint64_t ns, cpu_us, lost_us, calls, carried_bytes, idle_us;
};

/* A stay on a host is an experiment, which stays.c judges. */
struct stay {
	struct totals judged; /* The gains below are those until this point. */
	bool is_chosen; /* A planner has ordered the move for the sake of speed. */
	bool is_fixed; /* The task is there for its data, which the gain does not reflect. */
	uint64_t since_ns;
	int64_t price_us; /* of the move there */
	int64_t gain_us; /* CPU time that the job would not have got without the move */
	int64_t best_gain_us; /* the same if home had had other work all the time */
	int64_t last_gain_us; /* in the last period */
	uint32_t loss_milli; /* in that period, for each unit of CPU time */
	unsigned bad_periods; /* in a row */
	uint64_t stream_bytes; /* carried in a second of CPU time: the lower of the last two periods */
	uint64_t last_stream_bytes;
};

/* What a task has read of another node's files since the totals were taken. */
struct remote_reads {
	uint32_t slot;
	uint64_t heard_ns, not_before_ns, bytes, opens;
	uint64_t cpu_us; /* 0: there are no totals yet */
	struct policy_io io;
};

struct task {
	bool used;
	struct policy_task last; /* Its keys, io and sampled figures are those of the last report that had any. */
	uint32_t job; /* slot, or NONE */
	uint32_t host; /* slot, or NONE */
	uint64_t seen_ns, arrived_ns; /* The second is 0 if the task may leave at once. */
	uint32_t demand_milli; /* at home, at this moment */
	uint32_t served_milli; /* the CPU time that it has got lately, for each unit of time */
	uint32_t sampled_milli; /* the part of this node's last sample */
	bool is_steady; /* The task has computed since the last poll without growing. */
	/* Its present program: */
	uint64_t program_ns, program_us; /* the time and its CPU time at the start of that */
	uint64_t counted_us, counted_rss; /* at the last count of its calls; 0: there has been none */
	bool is_counted, is_loading;
	uint64_t trips, stream_bytes; /* that it would cause in a second of CPU time */
	uint64_t hold_us; /* It stays at home until its program has used this much CPU time. */
	uint32_t loss_milli; /* of the stay that has caused that */
	bool has_gained, has_failed, shares_memory;
	/* Its moves: */
	bool is_left_to_balancer;
	unsigned refusals;
	unsigned named_moves; /* that are left for following the user's choice of a node */
	uint64_t named_ns; /* since when such a move is due; 0: none is */
	enum policy_motive order; /* that is under way, or 0 */
	uint32_t order_slot;
	uint64_t order_ns, not_before_ns, planned_ns;
	int64_t relieves; /* the task that is to come home when this one has left, or 0 */
	struct shunned refused;
	struct stay stay;
	struct remote_reads reads;
	/* Its memory: */
	uint64_t return_bytes, return_group, return_until_ns; /* a reservation at home */
	uint64_t awaited_bytes, awaited_until_ns; /* room at home that it waits for, and that no new job may take */
	uint64_t awaited_since_ns;
	bool was_crowded_out; /* The task was frozen to relieve its home. */
	bool is_needed; /* It was thawed because nothing else computed. */
	bool is_paused, is_to_be_polled, is_to_be_counted;
	uint64_t recall_ns; /* It is not called home again before this time. */
	uint64_t busy_ns, busy_us; /* when an adopted task had last computed for a while, and its CPU time then */
	uint64_t checkpoint_wanted_ns, checkpoint_granted_ns; /* 0: it is not */
};

/* ---- jobs ---- */

enum job_state {
	JOB_WAITING,
	JOB_ASKING, /* A host has been asked for a reservation. */
	JOB_GROWING, /* The job has started, and its size says nothing yet. */
	JOB_RUNNING,
	JOB_UNCOUNTED, /* The job has no reservation: it has asked for none, or its root has ended. */
};

/* Whether a job that has started can be expected to end. */
enum activity {
	ACTIVITY_COMPUTES,
	ACTIVITY_RESTS,
	ACTIVITY_BLOCKED, /* It may be waiting for a job in the queue. */
	ACTIVITY_STOPPED,
	ACTIVITIES
};

struct need {
	enum policy_size_source source;
	uint64_t likely, bytes; /* The second includes a margin for doubt. */
};

/* A job's reservation as its host has last been told. */
struct lease {
	uint32_t host; /* slot, or NONE if there is no lease */
	uint32_t cpus_milli;
	uint64_t bytes, first_ns, ns, incarnation;
};

struct job {
	bool used;
	struct policy_job asked;
	enum job_state state;
	uint32_t tasks;
	/* In the queue: */
	uint32_t earlier, later, next_of_user;
	int64_t upstream, downstream; /* the jobs at the other ends of its pipes, or 0 */
	bool is_stopped, is_paused, is_awaited, is_blocked;
	bool lends_memory; /* to a job that it has started, or to a later stage of its pipeline */
	uint64_t lent_at_bytes; /* its size when another job borrowed its unused memory; 0: it has lent none */
	enum policy_why why;
	unsigned ahead, own_ahead;
	uint64_t hopeless_ns; /* since when no job's end could make room for it */
	struct shunned barred;
	/* Its reservation: */
	uint32_t host; /* slot, or NONE for home */
	bool has_memory_at_home, is_short_at_home; /* The second says that home could not give it now. */
	bool is_confined, has_moved; /* Both concern its largest process. */
	uint64_t most_bytes; /* Less than it needs is all that the cluster has; 0: there is no such limit. */
	struct lease lease;
	/* What its tasks have: */
	uint32_t largest; /* slot, or NONE */
	uint64_t bytes, home_bytes, cpu_us;
	uint64_t started_ns, peak, grown_ns, grown_us; /* The last two say when the peak last rose by much. */
	uint64_t busy_ns, busy_us;
	bool is_runnable, is_learnt;
	/* Its experiments: */
	int64_t balance_us; /* gains less losses of its finished stays */
	int64_t open_us; /* the same of those that are under way */
	int64_t forgiven_us; /* the loss of its first experiment, which is not in the balance */
	uint64_t first_failure_ns;
	uint64_t launched_ns; /* when it started, or a task of it last left or ended on a host */
};

struct user {
	uint32_t uid;
	uint64_t served_ns; /* when a job of this user last started */
	uint32_t first, last; /* of the user's waiting jobs */
	unsigned passed;
};

/* ---- the ledger ---- */

/* One node as this home sees it. Home's own row is exact, and the others only say whom to ask. */
struct row {
	bool takes; /* jobs of this home */
	int64_t margin, most; /* bytes that stay free, and that one job can get at best */
	int64_t room, doubt; /* bytes beyond all reservations, and of the reservations those that are only a margin */
	int64_t held[ACTIVITIES], unused[ACTIVITIES]; /* bytes of our jobs: used or reserved, and only reserved */
	int64_t slots, threads; /* processors, in thousandths */
	int64_t foreign, cpus[ACTIVITIES]; /* that others keep busy or have reserved, and that our jobs have */
	uint32_t own_guests; /* our tasks on that host */
	int64_t kept_bytes, kept_cpus; /* for the first job in the queue */
	/* These outlast a pass. */
	int64_t reserved_lately;
	uint64_t reserved_until_ns, refused_ns;
};

/* A reservation that this node has granted to another home. */
struct grant {
	bool used;
	uint64_t hash, bytes, since_ns;
	uint32_t cpus_milli;
};

/* ---- guests ---- */

constexpr unsigned WAITING_GUESTS_MAX = POLICY_ACTIONS_MAX - 1;

/* What the GUEST events since the last SHORTAGE have shown. A pid of 0 means that there is no such guest. */
struct guest_survey {
	struct policy_guest fastest, largest; /* The second is not leaving. */
	uint64_t leaving_bytes;
	struct policy_guest waiting[WAITING_GUESTS_MAX];
	unsigned n_waiting;
};

struct planner {
	struct table tasks, jobs, grants;
	struct task *task;
	struct job *job;
	struct grant *grant;
	struct program *program;
	uint32_t program_mask;
	uint64_t program_changes;
	struct row *row; /* by slot; home's is the last */
	struct user user[USERS_MAX];
	unsigned users;
	uint32_t first_waiting, last_waiting, waiting;
	struct policy_memory memory;
	uint64_t reserved_bytes; /* that this home's jobs and returning tasks will take here */
	uint64_t granted_bytes, granted_milli;
	uint64_t deadline_ns, planned_ns, started_ns; /* The last says when a job last started. */
	bool has_growing_job, has_missing_nodes;
	uint64_t move_us; /* the measured price of moving a small process; 0: there has been no move */
	uint64_t demand_milli, sampled_milli; /* sums over the tasks at home */
	uint64_t others_before_milli; /* the load of other processes in the last sample but one */
	uint64_t crowded_ns; /* since when tasks have waited for a processor here, or 0 */
	uint64_t idle_us, idle_until_ns; /* processor time that this node has left unused until then */
	unsigned away, about_to_leave;
	struct guest_survey guests;
};

/* programs.c */
const struct program *program_find(const struct policy *p, uint64_t key); /* nullptr: nothing is known */
struct program *program_note(struct policy *p, uint64_t key, bool is_fleeting); /* nullptr if the key is 0 */
int program_load(struct policy *p, const struct policy_program *known);

/* tasks.c */
struct task *task_find(const struct policy *p, int64_t pid);
struct job *task_job(const struct policy *p, const struct task *t); /* nullptr: it has none */
bool task_is_home(const struct task *t);
bool task_is_free(const struct policy *p, const struct task *t); /* Nothing forbids a move of it. */
uint64_t task_age_us(const struct task *t); /* CPU time of its present program */
bool task_count_is_due(const struct policy *p, const struct task *t, uint64_t ns);
uint64_t task_remaining_us(const struct policy *p, const struct task *t);
struct policy_io io_since(const struct policy_io *before, const struct policy_io *now);
bool task_fits_at_home(const struct policy *p, const struct task *t); /* with the size that it is expected to reach */
uint64_t task_return_bytes(const struct policy *p, const struct task *t); /* that are reserved for it at home */
int task_update(struct policy *p, const struct policy_task *e);
bool task_gone(struct policy *p, const struct policy_id *id); /* false: it is not known */
/* Orders a move to a host, or for the slot NONE home or to disk. Returns false if there is no room for the order. */
bool task_order(struct policy *p, struct task *t, uint32_t slot, enum policy_motive motive, struct policy_actions *ret);
void task_note_order(struct policy *p, struct task *t, uint32_t slot, enum policy_motive motive);
int task_move_done(struct policy *p, const struct policy_move *m); /* -ENOENT: task_order() has not ordered it */
void task_shun(struct policy *p, struct task *t, uint32_t slot, uint64_t ns);
#define FOR_EACH_TASK(p, t)                                                                   \
	for (struct task *t = (p)->plan.task; t < (p)->plan.task + (p)->plan.tasks.high; t++) \
		if (t->used)

/* stays.c */
void stay_begin(struct policy *p, struct task *t);
void stay_update(struct policy *p, struct task *t);
void stay_end(struct policy *p, struct task *t, bool returned);
void stay_not_begun(struct policy *p, const struct task *t);
int64_t stay_open_us(const struct policy *p, const struct task *t, const struct job *j); /* its part of open_us */
void stays_learn_program(struct policy *p, const struct task *t); /* Its program ends. */
enum policy_why stays_check(const struct policy *p,
			    const struct task *t); /* what its experiments have against another */
int64_t stays_least_gain_us(const struct policy *p, const struct task *t); /* that a move must be expected to exceed */
void stays_plan(struct policy *p, struct policy_actions *ret);

/* launch.c */
uint64_t launch_load(const struct policy *p); /* runnable thousandths at this moment */
void launch_note_load(struct policy *p); /* before anything changes that */
void launch_note_sample(struct policy *p); /* before a sample replaces the last one */
bool launch_is_congested(const struct policy *p); /* No further task can leave now. */
/* Returns the pause until the next poll, or 0. polling_ns is the CPU time of the last one. */
uint64_t launch_plan(struct policy *p, uint64_t polling_ns, struct policy_actions *ret);

/* exchange.c, locality.c */
void exchange_plan(struct policy *p, struct policy_actions *ret);
int locality_note(struct policy *p, const struct policy_remote_reads *r);
void locality_counted(struct policy *p, const struct policy_task *e, struct policy_actions *ret);

/* jobs.c */
struct job *job_by_pid(const struct policy *p, int64_t pid);
struct job *job_get(struct policy *p, int64_t pid); /* A new job has no reservation. nullptr: the table is full. */
int job_register(struct policy *p, const struct policy_job *asked);
bool job_is_queued(const struct job *j);
bool job_has_reservation(const struct job *j);
struct need job_need(const struct policy *p, const struct job *j);
uint64_t job_unused_bytes(const struct policy *p, const struct job *j);
bool job_was_confined(const struct policy *p, const struct job *j); /* in an earlier run */
enum activity job_activity(const struct policy *p, const struct job *j);
bool job_will_end(const struct policy *p, const struct job *j); /* as far as that can be told */
void job_start(struct policy *p, struct job *j);
void job_requeue(struct policy *p, struct job *j); /* It is paused until home has room. */
void job_root_gone(struct policy *p, struct job *j);
void jobs_tally(struct policy *p);
#define FOR_EACH_JOB(p, j)                                                                \
	for (struct job *j = (p)->plan.job; j < (p)->plan.job + (p)->plan.jobs.high; j++) \
		if (j->used)

/* ledger.c */
struct row *ledger_row(const struct policy *p, uint32_t slot); /* NONE: home's */
void ledger_build(struct policy *p); /* after jobs_tally() */
bool ledger_may_send(const struct policy *p, uint32_t slot); /* That host would get this home's jobs at present. */
void ledger_add(struct policy *p, const struct job *j);
int64_t ledger_free_cpus(const struct row *r);
int64_t ledger_cpus_of(const struct job *j, const struct row *r);
uint64_t ledger_takeoff_bytes(uint64_t bytes);
int64_t ledger_room_for_return(const struct policy *p, uint64_t own_bytes); /* own: what is reserved for it already */
uint32_t ledger_roomiest(const struct policy *p, uint64_t bytes, uint64_t shunned, uint32_t but); /* a slot, or NONE */
void ledger_follow_jobs(struct policy *p, struct policy_actions *ret);
bool ledger_drives_out(const struct policy *p, const struct job *j); /* Home has no room for what it will take. */

/* grants.c */
int grant_request(struct policy *p, const struct policy_reservation *r, struct policy_actions *ret);
const struct grant *grant_find(const struct policy *p, const char *home, int64_t job);
void grants_expire(struct policy *p);

/* host_memory.c */
int host_note_guest(struct policy *p, const struct policy_guest *reported);
void host_relieve(struct policy *p, const struct policy_host *host, struct policy_actions *ret);

/* queue.c */
/* Considers either the urgent jobs, which are paused or which others wait for, or the rest. */
void queue_admit(struct policy *p, bool urgent, struct policy_actions *ret);
int queue_answered(struct policy *p, const struct policy_reservation *r, struct policy_actions *ret);
bool queue_keep_room(struct policy *p, uint64_t bytes); /* for a frozen task; false: no job's end would make enough */

/* relief.c */
int relief_return(struct policy *p, const struct policy_return *r, struct policy_actions *ret);
void relief_plan(struct policy *p, struct policy_actions *ret);

/* recalls.c */
int recalls_note_group(struct policy *p, const struct policy_group *g, struct policy_actions *ret);
void recalls_plan(struct policy *p, struct policy_actions *ret);

/* checkpoints.c */
int checkpoints_note(struct policy *p, int64_t pid, bool is_wanted);
void checkpoints_plan(struct policy *p, struct policy_actions *ret);

/* plan.c */
void plan(struct policy *p, uint64_t polling_ns, struct policy_actions *ret);
void plan_soon(struct policy *p);

#endif
