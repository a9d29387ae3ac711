/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The daemon's records of shepherds and agents. */
#ifndef GODWIT_NODE_HELPERS_H
#define GODWIT_NODE_HELPERS_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>
#include "base/err.h"
#include "wire/wire.h"
#include "node/core/config.h"
#include "node/core/settings.h"
#include "measure.h"
#include "tty_notice.h"

struct eviction;
struct loop_watch;
struct node;
struct proc_stat;
struct request;
struct trace;

struct job_share { /* A guest's job may use this share of the processors at home. */
	char name[17]; /* "": there is no such limit */
	uint32_t cpu_milli;
};

/* A shepherd may have these links; 0 stands for none. */
struct relink_links {
	bool known; /* If this is false, the shepherd may have any link. */
	uint64_t ordered; /* This link is for a move that the shepherd has not answered yet. */
	uint64_t present, previous; /* Pages may still come from the previous host. */
};

struct safety { /* This is the state of a shepherd's checkpoints. */
	char told[SETTINGS_TEXT_MAX + 60]; /* The shepherd has got these settings. */
	bool has_notifier;
	int notifier; /* All shepherds of `user` share this inotify instance. */
	uid_t user;
	bool known; /* The shepherd has reported. */
	bool safe;
	uint64_t taken_ns, bytes, next_ns; /* as in HELPER_SAFETY */
	char why[ERR_TEXT_MAX];
	struct request *waits; /* This client waits for a checkpoint; nullptr: none does. */
	struct loop_watch *deadline;
};

struct spilling { /* A shepherd has reported this in HELPER_SPILL. */
	uint64_t heard_ns; /* 0: the process does not spill */
	uint64_t absent, stored;
	uint64_t travelled, travelled_ns, per_s;
	struct wire_keeper_state *keepers; /* owned */
	size_t keepers_n;
	uint64_t not_before_ns; /* No keeper gets more pages before this time. */
};

struct helper_count {
	uint16_t nr;
	uint64_t forwarded, brought_home;
};

struct helper {
	struct helper *next;
	struct node *node;
	struct loop_watch *watch, *deadline;
	int fd;
	pid_t os_pid;
	bool greeted;
	enum helper_kind kind;
	unsigned state; /* enum helper_state */
	int64_t pid; /* The process has this pid at home; 0: a shepherd's process has gone. */
	pid_t gone; /* The process that has gone had this pid. */
	struct say_address terminal; /* A shepherd's process had this terminal at the greeting. */
	uint64_t start_time;
	char home[NODE_NAME_MAX + 1], host[NODE_NAME_MAX + 1];
	char comm[16], user[65]; /* These names of a guest come from its offer. */
	uint64_t mig, link_id;
	struct relink_links links; /* Only a shepherd has this field and the next two. */
	struct safety safety;
	struct spilling spilling;
	uint64_t arrived_ns;
	uint64_t left_ns; /* The guest left then for another host, which still fetches memory here; 0: it has not. */
	/* The helper has reported the following figures. */
	uint64_t cpu_us, rss, calls, bytes_in, bytes_out;
	uint32_t cpu_milli, calls_per_s;
	uint64_t cost_us; /* Calls have taken so much from a shepherd's guest (SERVED). */
	struct away_totals totals; /* measure_away() has had these totals of a shepherd. */
	uint32_t call_us; /* An agent's calls take so long if they do not sleep. */
	uint32_t crowding; /* An agent was last told this crowding. */
	uint64_t figures_spun_us; /* An agent has sent this as spin_us in HELPER_STATUS. */
	uint32_t spin_milli; /* The guest spins for this share of its time. */
	uint32_t demand_milli; /* The guest's load in the last sample includes its wait for a CPU. */
	uint32_t waits_milli; /* The guest was runnable without a CPU for this share of its time. */
	bool waits_known;
	bool metered; /* A shepherd's counts so far are in the metrics. */
	uint64_t metered_data, metered_other, metered_home;
	uint64_t silent_since_ns; /* when a shepherd's link fell silent, or 0 while it answers */
	uint64_t figures_ns, figures_cpu_us, figures_calls;
	struct helper_count *counts;
	size_t n_counts;
	struct wire_served_count *served;
	size_t n_served;
	struct json_t *channels; /* A shepherd has lent these, as the method Why lists them; nullptr: not known. */
	struct trace *traces; /* report/traces.c */
	pid_t guest; /* A forked agent has this guest, which is not its child; 0: any other helper. */
	uid_t guest_uid; /* host/bounds.c; 0: not looked up */
	struct job_share job; /* Only an agent has this field. */
	bool is_job_known;
	uint64_t had; /* An agent's guest had so much memory some seconds ago; 0: not known. */
	bool chosen; /* A planner has sent an agent's guest here for speed. */
	bool barred; /* An agent has had HELPER_NO_DIRECT since it asked for an opener. */
	bool forked; /* The helper waits for a link that no offer knows of. */
	bool waits; /* On this extra connection, a helper waits for the other end of its link: move/relink.c. */
	bool reset; /* One ECONNRESET has been skipped. */
	bool stopped; /* Job control has stopped the process. */
	unsigned home_reason; /* A shepherd's process comes or stays home for this reason; 0: not known. */
	unsigned fate; /* The helper has reported this HELPER_END_* at its own end; 0: nothing yet. */
	uint8_t treat; /* This is the enum process_treat of an agent's guest. */
	struct buf settings; /* A shepherd was last sent this HELPER_SETTINGS. */
	uint32_t patience; /* A shepherd waits so many seconds for a silent host. */
	bool evicting; /* The guest's home was asked to take it away. */
	char evict_to[NODE_NAME_MAX + 1];
	uint64_t evict_ns;
	unsigned stuck; /* The last eviction failed for this reason. */
	char no_place[160]; /* If no node had the memory, the home has said this; else it is "". */
	struct eviction *eviction; /* An administrator waits for this eviction; nullptr: none does. */
	uint64_t relieve_ns; /* The guest was sent home then, for want of memory or for a bound; 0: never. */
};

struct helper *helper_find_agent(const struct node *n, const char *home, int64_t pid);
struct helper *helper_find_guest(const struct node *n, pid_t pid, pid_t ppid); /* Returns the agent of this process. */
/* Returns the agent of a guest that has arrived, by the pid that top shows here. */
struct helper *helper_find_guest_here(const struct node *n, pid_t pid);
/* Returns the forked agent that waits for this link. */
struct helper *helper_find_forked(const struct node *n, uint64_t link_id);
struct helper *helper_find_mig(const struct node *n, enum helper_kind kind, uint64_t mig);
struct helper *helper_find_pid(const struct node *n, enum helper_kind kind, pid_t os_pid);
/* Sends one frame, with fd unless that is -1; fd stays the caller's. Returns -EMSGSIZE if frame is nullptr. After any
 * other error the helper is lost, which its connection will report. */
[[nodiscard]] int helper_send(struct helper *h, const struct buf *frame, int fd);
void helpers_tell_agents(struct node *n, const struct buf *frame);
unsigned helpers_guests(const struct node *n); /* Counts the guests that run here. */
bool helper_is_agent_of(const struct helper *h, pid_t pid, pid_t ppid);
/* Returns true for an agent whose guest has arrived. */
bool helper_has_guest(const struct helper *h);
/* Returns the pid and the stat of the agent's guest, or 0 if it has none. */
pid_t helper_read_guest(const struct helper *h, struct proc_stat *ret);
/* Returns the memory that the guest has now, or if that cannot be read, what its agent last reported. */
uint64_t helper_guest_bytes(const struct helper *h);
/* Returns the free memory, less what post-copy is still bringing for the guests that have arrived within that time. */
uint64_t helpers_free_memory(const struct node *n, uint64_t within_ns);

#endif
