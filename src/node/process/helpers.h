/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Shepherds and agents, as the daemon knows them. */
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

struct job_share { /* of the processors that a guest's job may use at home */
	char name[17]; /* "": there is no such limit */
	uint32_t cpu_milli;
};

/* The links that a shepherd may have; 0: none. */
struct relink_links {
	bool known; /* false: it may have any */
	uint64_t ordered; /* of a move that it has not answered yet */
	uint64_t present, previous; /* pages may still come from the previous host */
};

struct safety { /* a shepherd's */
	char told[SETTINGS_TEXT_MAX + 60]; /* the settings that it has got */
	bool has_notifier;
	int notifier; /* an inotify instance, which all shepherds of that user share */
	uid_t user;
	bool known; /* else it has yet to speak */
	bool safe;
	uint64_t taken_ns, bytes, next_ns; /* as in HELPER_SAFETY */
	char why[ERR_TEXT_MAX];
	struct request *waits; /* for a checkpoint; nullptr: nobody does */
	struct loop_watch *deadline;
};

struct spilling { /* a shepherd's, as in HELPER_SPILL */
	uint64_t heard_ns; /* 0: its process does not spill */
	uint64_t absent, stored;
	uint64_t travelled, travelled_ns, per_s;
	struct wire_keeper_state *keepers; /* owned */
	size_t keepers_n;
	uint64_t not_before_ns; /* no keeper gets more earlier */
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
	int64_t pid; /* at home; 0: of a shepherd whose process has gone */
	pid_t gone; /* its number then */
	struct say_address terminal; /* of a shepherd's process, as of its greeting */
	uint64_t start_time;
	char home[NODE_NAME_MAX + 1], host[NODE_NAME_MAX + 1];
	char comm[16], user[65]; /* of a guest, from its offer */
	uint64_t mig, link_id;
	struct relink_links links; /* a shepherd's */
	struct safety safety; /* a shepherd's */
	struct spilling spilling; /* a shepherd's */
	uint64_t arrived_ns;
	uint64_t left_ns; /* when its guest went to another host, which still fetches memory here; 0: it has not */
	/* figures */
	uint64_t cpu_us, rss, calls, bytes_in, bytes_out;
	uint32_t cpu_milli, calls_per_s;
	uint64_t cost_us; /* a shepherd's: what calls have taken from its guest (SERVED) */
	struct away_totals totals; /* a shepherd's, as measure_away() has had them */
	uint32_t call_us; /* agent's: how long one takes that does not sleep */
	uint32_t crowding; /* agent's: what it was told last */
	uint64_t figures_spun_us; /* agent's: spin_us of HELPER_STATUS, */
	uint32_t spin_milli; /* and as a share of its guest's time */
	uint32_t demand_milli; /* a guest's, over the last sample: also the time that it waited for a CPU */
	uint32_t waits_milli; /* a guest's: share of its time in which it was ready but had no CPU */
	bool waits_known;
	bool metered; /* a shepherd's: its counts so far are in the metrics */
	uint64_t metered_data, metered_other, metered_home;
	uint64_t silent_since_ns; /* a shepherd's link; 0: it is not silent */
	uint64_t figures_ns, figures_cpu_us, figures_calls;
	struct helper_count *counts;
	size_t n_counts;
	struct wire_served_count *served;
	size_t n_served;
	struct json_t *channels; /* a shepherd's that are lent, as in the method Why; nullptr: not told */
	struct trace *traces; /* clients that look on */
	pid_t guest; /* of an agent that was forked: the guest, which is not its child; else 0 */
	uid_t guest_uid; /* host/bounds.c; 0: not looked up */
	struct job_share job; /* an agent's */
	bool is_job_known;
	uint64_t had; /* an agent's: the memory of its guest some seconds ago; 0: not known */
	bool chosen; /* an agent's: a policy has sent its guest for its speed */
	bool barred; /* an agent's: it has had HELPER_NO_DIRECT since it asked for an opener */
	bool forked; /* it waits for a link that no offer knows of */
	bool waits; /* not a helper's own connection, but one on which it waits for the other end of its link: relink.c
		     */
	bool reset; /* one ECONNRESET has been passed over */
	bool stopped; /* by job control */
	unsigned home_reason; /* a shepherd's: why its process comes home, or stays there; 0: it has not said */
	unsigned fate; /* what it has said of its process at its own end, HELPER_END_*; 0: nothing yet */
	uint8_t treat; /* agent's: enum process_treat of its guest */
	struct buf settings; /* a shepherd's: the last HELPER_SETTINGS that it was sent */
	uint32_t patience; /* a shepherd's: seconds that it was told, or waits by itself */
	bool evicting; /* its home was asked to take it away */
	char evict_to[NODE_NAME_MAX + 1];
	uint64_t evict_ns;
	unsigned stuck; /* why it was not taken away then */
	char no_place[160]; /* what its home has said then, if no node has the memory; else "" */
	struct eviction *eviction; /* an administrator waits for that; nullptr: none */
	uint64_t relieve_ns; /* it was sent home for want of memory, or for a bound; 0: never */
};

struct helper *helper_find_agent(const struct node *n, const char *home, int64_t pid);
struct helper *helper_find_guest(const struct node *n, pid_t pid, pid_t ppid); /* the agent of this process */
struct helper *helper_find_guest_here(const struct node *n, pid_t pid); /* the same for a number that top shows */
struct helper *helper_find_forked(const struct node *n, uint64_t link_id); /* whose link this is */
struct helper *helper_find_mig(const struct node *n, enum helper_kind kind, uint64_t mig);
struct helper *helper_find_pid(const struct node *n, enum helper_kind kind, pid_t os_pid);
/* Sends one frame (nullptr: -EMSGSIZE), with fd when >= 0, which stays the caller's. -errno; the helper is then lost,
 * which its connection will tell. */
[[nodiscard]] int helper_send(struct helper *h, const struct buf *frame, int fd);
void helpers_tell_agents(struct node *n, const struct buf *frame);
unsigned helpers_guests(const struct node *n); /* guests that run here */
bool helper_is_agent_of(const struct helper *h, pid_t pid, pid_t ppid);
/* Returns true for an agent whose guest has arrived. */
bool helper_has_guest(const struct helper *h);
/* Returns the pid and the stat of the agent's guest, or 0 if it has none. */
pid_t helper_read_guest(const struct helper *h, struct proc_stat *ret);
uint64_t helper_guest_bytes(const struct helper *h);
uint64_t helpers_free_memory(const struct node *n, uint64_t within_ns);

#endif
