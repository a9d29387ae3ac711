/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The events and questions that concern a home's own jobs and processes, wherever those run. policy.h includes this.
 *
 * A job is a family, and is named by the pid of its root. A task is one of this home's processes. The daemon reports
 * each task once a second, whenever it arrives somewhere, and when policy_next_sample() asks for it. After each round
 * of reports it sends MEMORY and PLAN.
 */
#ifndef GODWIT_POLICY_HOME_H
#define GODWIT_POLICY_HOME_H

#include <stdint.h>

#define POLICY_NAME_MAX 64 /* bytes without the NUL, as in src/wire/messages.def */

/* Runs of a program are recognised by hashes, of which the first is the most specific. 0 matches nothing. */
constexpr unsigned POLICY_KEYS = 3;

constexpr uint64_t POLICY_KEEPER_LEAST = 8 << 20; /* A keeper of spilled pages grows by no fewer bytes. */

/* What a process at home has read and written, from which the cost of its calls on a host is estimated. */
struct policy_io {
	uint64_t reads, writes; /* calls */
	uint64_t read_bytes, written_bytes;
	bool reads_others, writes_others; /* not only files: pipes, sockets, devices */
	bool reads_files, writes_files; /* besides those, it has files open for that */
};

enum policy_task_flag {
	POLICY_TASK_SAMPLED = 1 << 0, /* This is the report of the second, with cpu_milli and demand_milli. */
	POLICY_TASK_POLLED = 1 << 1, /* The report has `runnable`. */
	POLICY_TASK_COUNTED = 1 << 2, /* The report has `io`. */
	POLICY_TASK_STOPPED = 1 << 3, /* Job control has stopped the task. */
	POLICY_TASK_PARENT = 1 << 4,
	POLICY_TASK_BEFORE_EXEC = 1 << 5, /* The task still is `godwit run`. */
	POLICY_TASK_ADOPTED = 1 << 6, /* `godwit auto` has taken the task, so only the balancer moves it. */
	POLICY_TASK_ON_DISK = 1 << 7,
	POLICY_TASK_KEPT_ON_DISK = 1 << 8, /* Its user has frozen the task. */
	POLICY_TASK_SPILLS = 1 << 9, /* The task may spill, which only a guest can. */
	POLICY_TASK_LEAVING = 1 << 10, /* A move of the task is under way. */
	POLICY_TASK_PAUSED = 1 << 11, /* This planner or an earlier one has paused the task. */
	POLICY_TASK_UNWANTED = 1 << 12, /* `godwit auto` no longer applies to the task's program or user. */
	POLICY_TASK_SHARES = 1 << 13, /* The task works in shared memory that it may write. */
};

/* Why a task has come to its present place. */
enum policy_arrival {
	POLICY_ARRIVED_OTHERWISE, /* A user, an administrator or a lack of memory has caused the move. */
	POLICY_ARRIVED_FOR_SPEED,
	POLICY_ARRIVED_FOR_EXEC,
	POLICY_ARRIVED_FOR_CALL, /* The task has done something that a host cannot do. */
	POLICY_ARRIVED__MAX
};

struct policy_task {
	int64_t pid;
	uint64_t start_time;
	int64_t job; /* 0: the task moves only by hand */
	uint64_t keys[POLICY_KEYS]; /* of its command line, of its interpreter and script, and of its name in its job */
	uint32_t flags; /* enum policy_task_flag */
	uint32_t treat; /* enum policy_process_flag: PINNED, BUSY, CPU and IO */
	uint32_t confined; /* as in struct policy_process */
	uint32_t cpu_milli, demand_milli;
	uint32_t runnable; /* threads */
	uint64_t cpu_us; /* on all nodes */
	uint64_t rss; /* bytes that a move would carry */
	uint64_t own_bytes; /* that the kernel cannot drop, without those that the task shares with its parent */
	uint64_t deputy_bytes; /* that are at home already, of a task that is not */
	uint64_t lost_us, calls, carried_bytes; /* totals of all its stays on hosts */
	struct policy_io io;
	enum policy_arrival arrival;
	char host[POLICY_NAME_MAX + 1]; /* "": at home or on disk */
};

enum policy_wait {
	POLICY_WAIT_NEVER,
	POLICY_WAIT_TURN, /* for a minute at most, while other jobs leave */
	POLICY_WAIT_ROOM, /* and for a reservation, however long that takes */
	POLICY_WAIT_OVER, /* An earlier planner has started the job. */
	POLICY_WAIT_PAUSED, /* An earlier planner has paused the job. */
	POLICY_WAIT__MAX
};

struct policy_job {
	int64_t pid;
	uint64_t start_time;
	uint32_t uid;
	enum policy_wait wait;
	uint64_t since_ns; /* when it first asked, perhaps an earlier daemon */
	uint64_t keys[POLICY_KEYS]; /* of its directory and command, of two words of that, and of one */
	uint64_t bytes; /* that its user has declared, or 0 */
	uint32_t cpus_milli; /* likewise */
	bool stays; /* Its root is to start at home. */
	int64_t outer; /* the job that has started this one, or 0 */
	uint64_t input_pipe, output_pipe; /* inodes, or 0 */
	char target[POLICY_NAME_MAX + 1]; /* the node that its user has named, or "" */
};

/* What the planner remembers of a program. It is only a hint. */
struct policy_program {
	uint64_t key;
	uint64_t cpu_us; /* that a run has used */
	uint64_t hold_us; /* Moves have failed before a run had used this much CPU time. */
	uint64_t bytes; /* of a whole job */
	uint64_t grow_ns, grow_us; /* time and CPU time until the job had those */
	uint32_t confirmed; /* runs in a row of about that size */
	bool confined; /* The job's largest process could not move. */
};

/* This node's memory at this moment, as the kernel limits it. Limits of the configuration do not count here. */
struct policy_memory {
	uint64_t total, free;
};

/* A host holds memory and processors for a job of another home, until that says otherwise or offer_ms have passed. */
struct policy_reservation {
	char node[POLICY_NAME_MAX + 1]; /* the other end */
	int64_t job;
	uint64_t bytes; /* that the job will take in addition; with no processors either, 0 ends the reservation */
	uint32_t cpus_milli;
	bool asks; /* The host may refuse. Otherwise the job is there already. */
	bool granted; /* in the answer */
	bool barred; /* in the answer: the host's settings or processors exclude the job */
};

enum policy_return_op {
	POLICY_RETURN_CHECK, /* Would the task fit at home? */
	POLICY_RETURN_RESERVE, /* The same, and if so it counts at home until it has arrived. */
	POLICY_RETURN_CANCEL,
	POLICY_RETURN_ELSEWHERE, /* The task does not fit at home: which host is to be tried first? */
	POLICY_RETURN_NEXT, /* That host has refused: which is next? */
	POLICY_RETURN__MAX
};

/* A task has to leave its host or the disk. ADMIT answers the first two requests, and PLACE the last two. */
struct policy_return {
	enum policy_return_op op;
	int64_t pid;
	uint64_t bytes;
	uint64_t group, group_room; /* its memory control group, or 0, and the bytes that are left in it */
	bool outgrew_group; /* The group's limit is meant to stop the task. */
	bool is_needed; /* The task cannot go on elsewhere, so it is refused only while waiting may help. */
};

/* The memory control group of a task that is away. */
struct policy_group {
	int64_t pid;
	uint64_t away_bytes; /* that its tasks have on hosts */
	uint64_t room; /* that is left below its limit at home */
};

/* A task has read files of another node through /mfs. */
struct policy_remote_reads {
	int64_t pid;
	char node[POLICY_NAME_MAX + 1];
	uint64_t bytes, opens;
};

enum policy_size_source { POLICY_SIZE_GUESSED, POLICY_SIZE_LEARNT, POLICY_SIZE_DECLARED };

/* What a job in the queue waits for. */
struct policy_job_status {
	unsigned why; /* enum policy_why */
	enum policy_size_source source;
	uint64_t likely_bytes, bytes; /* The second includes a margin for doubt. */
	uint32_t cpus_milli;
	unsigned ahead, own_ahead; /* jobs of all users, and of the same user */
	bool paused; /* The job has started, and cannot use its reservation. */
	bool is_hopeless; /* No job's end would make room on a node that takes it. */
};

struct policy;

/* Returns the time at which the next round of reports is due, or 0 if that of each second is enough. */
uint64_t policy_plan_deadline(const struct policy *p);
/* Returns the next task to be polled in such a round, or 0. *cursor starts at 0. */
int64_t policy_next_sample(const struct policy *p, unsigned *cursor, bool *ret_count_calls);
/* Walks over the programs that are worth keeping across a restart. *cursor starts at 0. */
const struct policy_program *policy_next_program(const struct policy *p, unsigned *cursor);
uint64_t policy_programs_changes(const struct policy *p); /* rises whenever such a program changes */
bool policy_job_waits(const struct policy *p, int64_t pid, struct policy_job_status *ret);
/* Returns the size that a task is expected to reach, or 0 if it is not expected to grow. */
uint64_t policy_task_bytes(const struct policy *p, int64_t pid);
/* Says whether all tasks on hosts that are smaller than this could come home at once. */
bool policy_small_guests_fit(const struct policy *p, uint64_t below_bytes);
/* Returns the calls that a task at home would forward in a second, as in struct policy_process. */
uint32_t policy_task_calls(const struct policy *p, int64_t pid);
/* Finds the host for a task that spills or for a keeper of its pages, other than `but`. Returns the memory there, or 0
 * if none will do.
 */
uint64_t policy_spill_host(const struct policy *p, const char *but, char ret[POLICY_NAME_MAX + 1]);
/* Returns the room that is left for copies of the pages which forked tasks share, since each guest has its own. */
uint64_t policy_room_for_copies(uint64_t free_bytes, uint64_t copies);
/* Returns the bytes by which a keeper of spilled pages is to grow on the host `ret`, or 0. `placed` of the `stored`
 * bytes are given to keepers already. */
uint64_t policy_keeper_share(const struct policy *p, uint64_t stored, uint64_t placed, const char *but,
			     char ret[POLICY_NAME_MAX + 1]);

#endif
