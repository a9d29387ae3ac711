/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The policy: what a node knows of the others (gossip), how loaded it is, and which process should move where.
 * Promise: policy_step() is a function of state and event and of nothing else, so that the daemon, a simulator
 * and a replay reach the same decisions. Time and luck come in with the events; memory is taken in policy_new()
 * only; all arithmetic is on integers. Any event is bad input at worst, never a crash.
 * Must not: read a clock, make a system call, log, or use random().
 *
 * Units. A load is in thousandths and normalised: 1000 = one runnable process for each CPU of a standard machine
 * (speed 10000); load = runnable / (CPUs * speed / 10000). cpus_milli: 1000 = one CPU. Times are CLOCK_MONOTONIC
 * nanoseconds of this node unless a name says otherwise. Names are NUL-terminated and not empty unless said.
 *
 * The daemon, once a second: SAMPLE, one PROCESS for each guest, the reports of home.h, TICK; each entry of each gossip
 * message at once as ENTRY; to a message that asks, it answers with policy_window() of policy_window_size(). Where
 * something moves: MOVE_STARTED (by hand only), MOVE_DONE; on the receiving side GUEST_OFFER, GUEST_DONE. After each
 * step it carries out the actions.
 */
#ifndef GODWIT_POLICY_POLICY_H
#define GODWIT_POLICY_POLICY_H

#include <stddef.h>
#include <stdint.h>
#include "../base/cleanup.h"
#include "home.h"
#include "host_memory.h"

#define POLICY_VERSION_MAX 32
#define POLICY_WINDOW_MAX 256
#define POLICY_ACTIONS_MAX 48
#define POLICY_ASKS_MAX 4 /* nodes asked in one step */
/* Nodes that a program which begins is offered to, one after the other as they refuse it; then it stays at home. */
#define POLICY_PLACES 5
#define POLICY_SPEED_STANDARD 10000
#define POLICY_LOAD_MAX 100000000 /* normalised milli; what a node claims beyond this counts as this */

/* Bits of policy_node.state; the numbers are those on the wire. */
enum policy_state {
	POLICY_UP = 1,
	POLICY_STAY = 2, /* moves none of its processes away */
	POLICY_BLOCK = 4, /* takes no guests */
	POLICY_LEAVING = 8, /* takes no guests and sends those it has away */
	POLICY_ACCUSED =
	    16, /* who passes the entry on has asked the node and not been answered: a hint to ask it oneself */
	POLICY_FREED = 32, /* it has free CPUs since just now: whoever hears it from the node itself looks at once */
	POLICY_CUT = 128, /* never on the wire: this node can open no connection to it, and so send it nothing */
	/* 512 and 1024 are used by src/node on the wire */
	POLICY_FOREIGN = 2048, /* never on the wire: a machine of another kind, which cannot run our programs */
};

#define POLICY_TAKES_NONE (POLICY_BLOCK | POLICY_LEAVING | POLICY_CUT | POLICY_FOREIGN) /* of this node's processes */

/* ---- parameters ------------------------------------------------------------------------------------------ */

struct policy_params {
#define POLICY_PARAM(name, def, min, max, unit, help) uint32_t name;
#include "policy_params.def"
#undef POLICY_PARAM
};

struct policy_param_info {
	const char *name, *unit, *help;
	uint32_t def, min, max;
	size_t offset; /* of the uint32_t in struct policy_params */
};

void policy_params_init(struct policy_params *ret); /* the defaults */
/* Row i of the table, nullptr behind the last: for `--help`, documents and completion. */
const struct policy_param_info *policy_param_at(size_t i);
/* Sets one by name from decimal digits. -ENOENT: no such name; -EINVAL: not a number; -ERANGE: outside its
 * bounds. Nothing is changed on an error. */
[[nodiscard]] int policy_param_set(struct policy_params *p, const char *name, const char *value);

/* ---- nodes and processes --------------------------------------------------------------------------------- */

/* What a node says of itself; field for field the node_entry of the wire. */
struct policy_node {
	char name[POLICY_NAME_MAX + 1];
	char address[POLICY_NAME_MAX + 1];
	uint16_t port;
	uint64_t incarnation; /* the newer run of the daemon wins */
	uint64_t seq; /* within it the higher */
	uint64_t age_us; /* since the node itself said this */
	uint32_t state; /* enum policy_state */
	uint32_t cpus_milli; /* A core's further hardware threads count as fractions. */
	uint32_t logical_milli; /* They count as whole processors here; 0: there are none. */
	uint32_t speed;
	uint32_t load_milli; /* rises slowly, falls at once: own decisions */
	uint32_t export_milli; /* rises at once, falls slowly: what others decide by; promised places included */
	uint64_t mem_total, mem_free; /* bytes */
	uint32_t guests;
	char version[POLICY_VERSION_MAX + 1];
};

/* A process by its home and its pid and start there. home "" means this node (its own name is taken as ""). */
struct policy_id {
	char home[POLICY_NAME_MAX + 1];
	int64_t pid;
	uint64_t start_time; /* clock ticks after boot; a host that does not know it passes 0, always */
};

enum policy_process_flag {
	POLICY_PROC_FAMILY = 1, /* started under godwit: only these move without being asked */
	POLICY_PROC_PINNED = 2, /* its user wants it to stay */
	POLICY_PROC_BUSY = 4, /* the daemon is moving it already */
	POLICY_PROC_CPU = 8, /* it is to be treated as one that only computes: its calls do not count */
	POLICY_PROC_IO = 16, /* its place is at home, unless memory is short there */
	POLICY_PROC_STARTING = 32, /* the same for now: its program is known to make many calls at this age */
	POLICY_PROC_CHOSEN = 64, /* a guest that a policy has sent here for its speed, not a person or a shortage */
	POLICY_PROC_STREAMS = 128, /* at home: policy_streams(), so others leave first */
	POLICY_PROC_LOST = 256, /* a move of it, of a sibling or of an earlier run has failed to pay */
	POLICY_PROC_REGRET = 512, /* its job has lost as much by moves as it may */
};

/* What the daemon measured of one process that runs on this node, over the last second. */
struct policy_process {
	uint32_t flags; /* enum policy_process_flag */
	uint32_t confined; /* 0, or the daemon's reason number why it cannot move: opaque here */
	uint32_t cpu_milli; /* share of one CPU that it used */
	uint32_t demand_milli; /* share of the time that it ran or waited for a CPU */
	uint64_t cpu_age_us; /* CPU time since exec, on all nodes together */
	uint64_t rss; /* bytes */
	uint64_t arrived_ns; /* when it came to this node; 0: long ago, or it was started here */
	/* A second: for a guest those forwarded, at home those that would be; 0: not known. One that takes n times
	 * as long as expected counts for n: a guest's by call_us, others by policy_call_us(). */
	uint32_t calls;
	struct policy_id id; /* last: a decision looks at the figures of all processes, and at the name of one */
};

/* ---- events ---------------------------------------------------------------------------------------------- */

enum policy_event_type {
	POLICY_EV_CONFIG = 1, /* config: new parameters or facts of this node */
	POLICY_EV_SAMPLE, /* sample */
	POLICY_EV_PROCESS, /* process: new or known */
	POLICY_EV_PROCESS_GONE, /* id: ended, or no longer on this node */
	POLICY_EV_ENTRY, /* entry: heard of a node, from itself or another */
	POLICY_EV_TICK, /* decide and gossip */
	POLICY_EV_MOVE_STARTED, /* move: one that was not ordered here (by hand); others may be announced again */
	POLICY_EV_MOVE_DONE, /* move: it has gone, or could not */
	POLICY_EV_GUEST_OFFER, /* offer: another node wants to send a process -> ADMIT */
	POLICY_EV_GUEST_DONE, /* guest: an admitted guest has come (ok); or will not, or has gone again */
	POLICY_EV_ADMIN, /* admin */
	POLICY_EV_PEER_FAILED, /* name: it could not be reached; holds until it is heard of again */
	POLICY_EV_PEER_LEFT, /* name: it said that it leaves; holds until a new incarnation */
	POLICY_EV_PLACE, /* place: where to start something -> PLACE */
	POLICY_EV_LEAVE, /* this node leaves: guests are expelled; bringing its own home is the daemon's work */
	POLICY_EV_PLACED, /* occurs only in recordings of version 3, and is refused */
	POLICY_EV_HELD, /* held: before a sample, if there is any such memory */
	POLICY_EV_SPEED, /* speed: of memory on its way between this node and another */
	POLICY_EV_MISFIT, /* misfit: the node's Linux, Godwit or CPUs do not suit this process */
	POLICY_EV_BARRED, /* misfit: the node's settings keep this process out, but not all */
	POLICY_EV_TRIP, /* trip: the network's round trip to that node */
	POLICY_EV_FLOW, /* flow: after PROCESS, of one that streams */
	POLICY_EV_BEGIN, /* likewise only in those recordings */
	POLICY_EV_TASK, /* task; PROCESS_GONE tells of its end */
	POLICY_EV_JOB, /* job: `godwit run` has asked -> START or REFUSE, now or later */
	POLICY_EV_MEMORY, /* memory: before PLAN, RESERVE and RETURN */
	POLICY_EV_PLAN, /* plan: decide about this home's jobs */
	POLICY_EV_RESERVE, /* reservation: of another home -> ADMIT if it asks */
	POLICY_EV_RESERVED, /* reservation: a host's answer */
	POLICY_EV_RETURN, /* ret */
	POLICY_EV_READS, /* reads */
	POLICY_EV_PROGRAM, /* program: as an earlier daemon has stored it */
	POLICY_EV_MOVE_TIME, /* move_time: a move from home to that host has succeeded */
	POLICY_EV_CHECKPOINT, /* checkpoint */
	POLICY_EV_GROUP, /* group */
	POLICY_EV_GUEST, /* resident: each guest, before SHORTAGE */
	POLICY_EV_SHORTAGE, /* host: its memory is running out -> EVICT */
	POLICY_EV__MAX
};

/* What a node is; given at the start and changed by CONFIG. */
struct policy_config {
	struct policy_params params;
	char name[POLICY_NAME_MAX + 1]; /* cannot be changed later */
	char address[POLICY_NAME_MAX + 1];
	char version[POLICY_VERSION_MAX + 1];
	uint16_t port;
	uint64_t incarnation; /* at the start only */
	uint64_t seed; /* of the luck; at the start only */
	uint32_t cpus_milli, logical_milli, speed;
	uint64_t mem_total;
	uint64_t mem_free; /* at the start only */
};

struct policy_sample {
	uint64_t dt_ns; /* what the averages are over; the sample ends now */
	uint32_t runnable_milli; /* average number of tasks that ran or waited for a CPU; not normalised */
	uint64_t mem_free; /* bytes: MemAvailable */
	uint32_t stalled_milli; /* of the time some task waited for memory to be made free or read back; 0 where nobody
				   says */
	uint32_t faults; /* major ones, per second */
};

struct policy_move {
	struct policy_id id;
	char to[POLICY_NAME_MAX + 1]; /* "" or own name = this node */
	bool ok; /* MOVE_DONE */
	bool target_fault; /* MOVE_DONE, not ok: the target refused or failed (it is left alone for a while); otherwise
			    * the process is to blame and is itself left alone */
	bool is_transient; /* MOVE_DONE, not ok: another try may succeed at once */
	uint32_t reason; /* opaque, kept for policy_why() */
};

struct policy_offer {
	uint64_t mig; /* names the offer until GUEST_DONE */
	char from[POLICY_NAME_MAX + 1]; /* node where the process runs now */
	uint32_t from_load_milli; /* exported load of that node as it says itself; 0: as gossip has it */
	uint64_t bytes; /* memory that it will need here */
	char home[POLICY_NAME_MAX + 1]; /* with the next field, names a reservation that it may use */
	int64_t job; /* Of a process that returns, this is its own pid. */
	uint32_t demand_milli; /* CPU it wants; 0: not known, one CPU */
	bool features_ok; /* this node's CPU and kernel can run it */
	bool automatic; /* the other node's policy decided, not a person: refused also when it would not pay */
	bool returning; /* this node is the process's home: refused only for memory, and only if automatic */
};

enum policy_admin_op {
	POLICY_ADMIN_STAY = 1,
	POLICY_ADMIN_NOSTAY,
	POLICY_ADMIN_BLOCK,
	POLICY_ADMIN_UNBLOCK,
	POLICY_ADMIN_EXPEL, /* all guests go, no guest comes until they have gone */
	POLICY_ADMIN_PIN, /* id */
	POLICY_ADMIN_UNPIN, /* id */
	POLICY_ADMIN__MAX
};

/* Holds no pointer: a recorded event may be replayed byte for byte. */
struct policy_event {
	enum policy_event_type type;
	bool direct; /* ENTRY: the node itself said it, on a connection of its own; false: hearsay, or not known */
	uint64_t now_ns; /* never goes back; an earlier time counts as the last one */
	union {
		struct policy_config config;
		struct policy_sample sample;
		struct policy_process process;
		struct policy_id id;
		struct policy_node entry;
		struct policy_move move;
		struct policy_offer offer;
		struct {
			uint64_t mig;
			bool ok;
		} guest;
		struct {
			enum policy_admin_op op;
			struct policy_id id;
		} admin;
		struct {
			char name[POLICY_NAME_MAX + 1];
		} peer;
		struct {
			uint64_t token; /* given back in the action */
			uint64_t bytes;
			bool not_here; /* leave this node out */
		} place;
		struct {
			char name[POLICY_NAME_MAX + 1];
			uint32_t mib; /* per second */
		} speed;
		struct {
			struct policy_id id;
			char name[POLICY_NAME_MAX + 1];
		} misfit;
		struct {
			char name[POLICY_NAME_MAX + 1];
			uint32_t us;
		} trip;
		struct {
			struct policy_id id;
			uint32_t kib; /* read and written in a second of its CPU time */
		} flow;
		struct policy_task task;
		struct policy_job job;
		struct policy_memory memory;
		struct {
			uint64_t polling_ns; /* CPU time that the reports of this round have taken */
			bool has_missing_nodes; /* A member of the cluster has not been heard from. */
		} plan;
		struct policy_reservation reservation;
		struct policy_return ret;
		struct policy_group group;
		struct policy_guest resident;
		struct policy_host host;
		struct policy_remote_reads reads;
		struct policy_program program;
		struct {
			char name[POLICY_NAME_MAX + 1];
			uint64_t us, bytes;
		} move_time;
		struct {
			int64_t pid;
			bool is_wanted; /* false: it has been taken, or is no longer due */
		} checkpoint;
		uint64_t held; /* bytes of processes that have left, which are freed when they have followed them */
	};
};

/* ---- actions --------------------------------------------------------------------------------------------- */

enum policy_action_type {
	POLICY_DO_GOSSIP = 1, /* ask 0: send window[] of the actions to node; else see there */
	POLICY_DO_MOVE, /* move; answer with MOVE_DONE */
	POLICY_DO_ADMIT, /* admit: the answer to GUEST_OFFER */
	POLICY_DO_PLACE, /* place: the answer to PLACE */
	POLICY_DO_NODE_ALIVE, /* node: new, or heard of again */
	POLICY_DO_NODE_SUSPECT, /* node: unheard of for a while */
	POLICY_DO_NODE_DEAD, /* node: gone by hearsay or failure. Hearsay: a link that works proves the contrary */
	POLICY_DO_NODE_FORGOTTEN, /* node: no longer known */
	POLICY_DO_EXPELLED, /* no guest is left after EXPEL or LEAVE */
	POLICY_DO_START, /* job */
	POLICY_DO_REFUSE, /* job: with the reason, and the most that a node has */
	POLICY_DO_RESERVE, /* reservation: tell that host; if it asks, answer with RESERVED */
	POLICY_DO_PAUSE, /* job: of one task at home, which is to pause if the value is 1, and to go on if it is 0 */
	POLICY_DO_CHECKPOINT, /* job: of one task, whose checkpoint may travel now */
	POLICY_DO_RELEASE, /* job: of one task at home, which `godwit auto` is to let go */
	POLICY_DO_EVICT, /* job: of one guest, which is to stop at once and leave; the value is its size */
	POLICY_DO__MAX
};

enum policy_motive {
	POLICY_BALANCE = 1,
	POLICY_GO_HOME, /* of a guest, for its speed */
	POLICY_MEMORY,
	POLICY_EXPEL,
	POLICY_LAUNCH, /* of a new program, for its speed */
	POLICY_NAMED, /* to the node that its user has named */
	POLICY_ROOM, /* to the host that has the memory which home lacks */
	POLICY_UNDO, /* home, because its job gets more done there */
	POLICY_DATA, /* to the node whose files it reads */
	POLICY_STAND_IN, /* to the host of a task that streams, */
	POLICY_STREAMS, /* which then comes home */
	POLICY_FREEZE,
	POLICY_THAW,
	POLICY_LIMIT, /* home, where the kernel enforces the limit of its control group */
	POLICY_LET_GO, /* home, because `godwit auto` lets it go */
	POLICY_MOTIVE__MAX
};

struct policy_action {
	enum policy_action_type type;
	union {
		struct {
			char name[POLICY_NAME_MAX + 1], address[POLICY_NAME_MAX + 1];
			uint16_t port;
			uint16_t ask; /* GOSSIP: send window[0] and asked[ask - 1], and want an answer */
		} node; /* also of GOSSIP */
		struct {
			struct policy_id id;
			char to[POLICY_NAME_MAX + 1]; /* the node's name; the home's name for a guest that goes home */
			bool home; /* to is its home */
			enum policy_motive motive;
			uint32_t gain_percent; /* expected: how much faster */
			int64_t saved_us; /* expected: time that the process saves, cost of the move deducted */
			uint32_t offer_milli; /* as in place; 0: policy_offer_load() holds */
		} move;
		struct {
			int64_t pid;
			unsigned why; /* enum policy_why */
			int64_t value;
		} job;
		struct policy_reservation reservation;
		struct {
			uint64_t mig;
			bool accept;
			unsigned why; /* enum policy_why when refused */
			int64_t value, threshold;
		} admit;
		struct {
			uint64_t token;
			char to[POLICY_NAME_MAX + 1]; /* own name when this node is best, "" when none will do */
			uint32_t offer_milli; /* as policy_offer_load(): with more there, others are better */
		} place;
	};
};

struct policy_actions {
	unsigned n;
	struct policy_action a[POLICY_ACTIONS_MAX];
	unsigned n_window;
	const struct policy_node *window[POLICY_WINDOW_MAX]; /* owned by the policy, valid until the next call */
	unsigned n_asked;
	const struct policy_node
	    *asked[POLICY_ASKS_MAX]; /* what is known of the nodes asked, so that they can correct it */
};

/* ---- the policy ------------------------------------------------------------------------------------------ */

struct policy_limits {
	uint32_t nodes; /* other nodes that may be known, 1 to 100000; about 450 bytes each */
	uint32_t processes; /* local processes watched, 1 to 100000; about 2 kB for each that is used */
};

struct policy;

/* Makes a policy for the node that config describes. Takes all the memory it will ever use. -EINVAL for a
 * config outside the bounds, -ENOMEM. */
[[nodiscard]] int policy_new(const struct policy_limits *limits, const struct policy_config *config, uint64_t now_ns,
			     struct policy **ret);
void policy_free(struct policy *p); /* nullptr is legal */

/* Takes one event, fills *ret (whatever was there) with what should be done. 0; -EINVAL: malformed event;
 * -ENOENT: unknown process, node or guest; -ENOBUFS: a table is full. After an error the state is as before and
 * ret empty. An ENTRY that is no news is no error. */
[[nodiscard]] int policy_step(struct policy *p, const struct policy_event *ev, struct policy_actions *ret);

/* When a TICK is next of use (gossip); the daemon may send more. */
uint64_t policy_deadline(const struct policy *p);

/* ---- questions ------------------------------------------------------------------------------------------- */

enum policy_health { POLICY_SELF = 1, POLICY_ALIVE, POLICY_SUSPECT, POLICY_DEAD };

struct policy_node_view {
	const struct policy_node *node; /* valid until the next step; age_us inside is stale, use the one below */
	enum policy_health health;
	bool left; /* it said so; it counts as dead, and is kept only so that old news of it is not taken for new */
	uint64_t age_us; /* at the last step */
	int64_t said_ns; /* when another node said this, which may be before our clock began */
	uint32_t expected_milli; /* exported load and processes on their way there */
};

/* Returns the processors of a node as its users count them. */
static inline uint32_t policy_logical_milli(const struct policy_node *node)
{
	return node->logical_milli ? node->logical_milli : node->cpus_milli;
}

/* Walks over this node (first) and all known ones: *cursor starts at 0. False behind the last. */
bool policy_node_next(const struct policy *p, unsigned *cursor, struct policy_node_view *ret);
bool policy_node_find(const struct policy *p, const char *name, struct policy_node_view *ret);
const struct policy_node *policy_self(const struct policy *p); /* own entry as it would be sent now */
/* This node's load for the offer of a process that runs here: what the receiver compares its own with. */
uint32_t policy_offer_load(const struct policy *p);
const struct policy_params *policy_params(const struct policy *p);
uint64_t policy_tick_ns(const struct policy *p); /* from tick to tick: a second, less for who gossips more often */
/* So many trips to home, each of call_us, that would be. The host answers reads and writes of files itself: then one
 * costs file_us, and each MiB a trip. Opens are not counted at home; what is measured on a host has them. */
uint64_t policy_trips(const struct policy_params *par, const struct policy_io *io);
/* For policy_process.calls, what a guest's calls per second count for when one took so long. Over a slow link, or to a
 * home that is slow to answer, one takes the time of many, and there are few of them. */
uint32_t policy_calls_counted(const struct policy_params *par, uint32_t calls, uint32_t took_us);
/* Returns how many times longer a trip of a guest from that home takes by the clock, because it waits for processors
 * here or there. The factor is at least 1. */
uint32_t policy_wait_factor(const struct policy *p, const char *home);
uint64_t policy_call_us(const struct policy *p, const char *node); /* what a forwarded call costs a process there */
/* The freshest entries, own first, at most max, for an answer to gossip or a joining node. Returns how many;
 * pointers as in policy_actions. */
unsigned policy_window(struct policy *p, uint64_t now_ns, const struct policy_node **ret, unsigned max);
unsigned policy_window_size(const struct policy *p); /* entries of a gossip message now, 1 to POLICY_WINDOW_MAX */

/* The node on which a process of that size and demand, which runs on the node `at` now, would be fastest: *ret gets its
 * name and the result is true when that is another one than `at`, and faster by min_gain_percent. */
bool policy_best(const struct policy *p, const char *at, uint32_t demand_milli, uint64_t bytes,
		 char ret[POLICY_NAME_MAX + 1]);
/* Would a program that is only to begin be faster by min_gain_percent on another node, when all that begins here now
 * wants here_milli? */
bool policy_better_elsewhere(const struct policy *p, uint32_t here_milli, uint32_t demand_milli, uint64_t bytes);

/* Reason why something stays or is refused; policy_why_info() has unit and sentence. */
enum policy_why {
#define POLICY_WHY(name, reason, unit, sentence) POLICY_WHY_##name,
#include "policy_why.def"
#undef POLICY_WHY
	POLICY_WHY__MAX
};

struct policy_why_info {
	const char *name; /* "low_load" style word */
	const char *reason; /* name of the row of src/wire/reasons.def that says the same */
	const char *unit; /* of value and threshold; "" when they mean nothing */
	const char *sentence;
};

const struct policy_why_info *policy_why_info(unsigned why); /* nullptr for an unknown number */

struct policy_reason {
	unsigned why; /* enum policy_why */
	int64_t value, threshold; /* what is, and what it would have to be */
	char node[POLICY_NAME_MAX + 1]; /* candidate that it is about, "" = this node or the process */
};

/* All reasons why a process does not move by itself now: those of this node and of the process, then one for each
 * known node that cannot be its target. Fills at most max; returns how many there are (may be more), or -ENOENT.
 * 0: nothing is against it, the next TICK may move it. */
int policy_why(const struct policy *p, const struct policy_id *id, struct policy_reason *ret, unsigned max);

/* The first of them, as the one thing to say; POLICY_WHY_NO_GAIN stands for all nodes when none is better. -ENOENT.
 * Costs a look at each node at most. */
[[nodiscard]] int policy_why_first(const struct policy *p, const struct policy_id *id, struct policy_reason *ret);

/* How many programs a load of that node is: the reverse of policy_load(), in milli. */
uint64_t policy_programs(uint64_t load_milli, uint32_t cpus_milli, uint32_t speed);
/* From how many programs (milli) on this node sends some away. */
uint32_t policy_moves_from(const struct policy *p);
/* How fast a process of this node would be on `to`, in milli of how fast it is on `at`, where it runs; 0: not known.
 * While it is away it forwards so many calls a second, using cpu_milli. */
uint32_t policy_gain(const struct policy *p, const char *at, const char *to, uint32_t demand_milli, uint32_t cpu_milli,
		     uint32_t calls);

/* What a process of this home has done in a stretch of time. */
struct policy_reads {
	uint64_t bytes; /* read of one other node's files */
	uint64_t other_bytes; /* read elsewhere, or written: these would travel instead */
	uint64_t trips; /* that it would have made from there */
	uint64_t cpu_us, rss;
};

/* Would it have saved more on that node, `to`, than a move there from `at` costs? It is expected to go on for as long.
 */
bool policy_drawn(const struct policy *p, const char *at, const char *to, const struct policy_reads *r);

/* Would it burden two nodes to carry what a process reads and writes in a second of its CPU time? */
bool policy_streams(const struct policy_params *par, uint64_t bytes_per_s);

/* ---- formulas, for tests, the simulator and documents ---------------------------------------------------- */

/* runnable (milli, not normalised) to normalised milli; 0 CPUs or speed count as 1. Capped at POLICY_LOAD_MAX. */
uint32_t policy_load(uint64_t runnable_milli, uint32_t cpus_milli, uint32_t speed);
/* One second of the two views: local m (rises slowly), exported u (falls slowly), for the new value r.
 * Reference: the values of MOSIX as published with Kerrighed's scheduler probes: (5m+3r)/8 and (7u+r)/8. */
uint64_t policy_decay_local(uint64_t m, uint64_t r);
uint64_t policy_decay_export(uint64_t u, uint64_t r);
/* n^x in Q20 for x in millionths up to 2000000, too high by at most 2e-5 of it and 2 of the last digit; n up to 2^17.
 * The currency of the economic algorithm. */
uint64_t policy_power(uint32_t n, uint32_t x_millionths);
/* Expected greatest and average age (thousandths of a gossip interval) of what one of n nodes knows of the others,
 * when windows hold w entries. Reference: Amar, Barak, Drezner, Okun 2009. 0 for n < 2. */
uint64_t policy_gossip_max_age(uint32_t n, uint32_t w);
uint64_t policy_gossip_avg_age(uint32_t n, uint32_t w);
/* The inverse: the least window with which both are no greater than wanted (thousandths of an interval; 0: no wish), at
 * most POLICY_WINDOW_MAX where none is enough. */
uint32_t policy_gossip_window(uint32_t n, uint64_t want_avg, uint64_t want_max);

#endif
