/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The agent: looks after one guest on a host. Shared state of its files.
 *
 * DOC: Theory of Operation. godwitd orders the agent to prepare; move/prepare.c makes the guest's namespaces and a
 * child that will become the guest. The link arrives as a file descriptor; the image that comes through it is put into
 * the child (image/build.h), move/start.c fences it with the seccomp filter and, at GO, lets it run. From then on one
 * loop serves system calls (dispatch.c), page faults (memory/file_pages.c), the link (messages.c) and stops of the
 * guest (task/stops.c). All that an agent can do besides is to freeze the guest and give its image; who takes it is not
 * its business. Must not: touch memory of the guest that it may have to supply itself (memory.c makes it present
 * first), nor let the guest run when the link is gone.
 */
#ifndef GODWIT_GUEST_AGENT_H
#define GODWIT_GUEST_AGENT_H

#include <linux/seccomp.h>
#include <sys/epoll.h>
#include <sys/stat.h>
#include <time.h>
#include "base/loop.h"
#include "base/page_abilities.h"
#include "image/build.h"
#include "image/capture.h"
#include "image/sigframe.h"
#include "link/link.h"
#include "syscalls/syscalls.h"
#include "spins.h"

/* The kernel notes what is written, Linux 6.7: WP_HUGETLBFS_SHMEM, WP_UNPOPULATED and WP_ASYNC of linux/userfaultfd.h
 */
#define AGENT_TRACK ((uint64_t)(1 << 12 | 1 << 13 | UFFD_FEATURE_WP_ASYNC_))

/* For a step of a guest that runs. It may starve on a busy host, and would be lost: so it is waited for as a network
 * is. */
#define AGENT_STEP_NS LINK_PATIENCE_NS
#define AGENT_REPLY_NS (400 * NSEC_PER_USEC) /* a trip over a local network, if home answers at once */

/* Decides what home may send: link.c
 *
 *         order            LINK_HELLO             IMAGE_END         GO            FREEZE
 *   IDLE -------> PREPARED ----------> RECEIVING ----------> READY ----> RUNNING -------> FROZEN
 *                    `--- LINK_HELLO, for a child born here ---^            ^---------------'
 *                                                                               RESUME
 */
enum agent_state {
	AGENT_IDLE, /* no order yet */
	AGENT_PREPARED,
	AGENT_RECEIVING,
	AGENT_READY, /* built, not running */
	AGENT_RUNNING,
	AGENT_FROZEN, /* its image was sent; KILL or RESUME follows */
	AGENT_STATE__MAX
};

/* What several parts use. Each part keeps the rest behind a pointer, in its own file or header. */
struct agent {
	struct loop *loop;
	const char *run_dir;
	enum agent_state state;

	uint64_t mig, link_id;
	char home[65];
	uint8_t psk[64];
	size_t psk_len;
	pid_t home_pid;

	int last_pid; /* socket to init of the guest's pid namespace, which tells the kernel the next thread's id */
	struct guest_thread **threads; /* [0] is the main thread */
	size_t threads_n;
	int memfd, uffd, notify, pagemap;
	int maps_fd; /* /proc/PID/maps, -1 until needed */
	uint64_t memfd_dev, memfd_ino;
	bool track; /* the kernel notes which pages are written */
	struct builder b; /* its target: what comes from files, or did before the guest covered it */
	uint64_t *poisoned; /* pages: memory/absent_pages.h */
	size_t poisoned_n;
	bool files_covered; /* by memory that a userfaultfd watches, perhaps: agent_check_file_ranges() */
	uint8_t *batch; /* for the image; allocated early, as a host that sends a guest home may have no memory left */
	struct cpu_layout home_cpu; /* the layout of frames */
	struct sysc_range kept[3]; /* changed at home only: vdso and vvar's place; what memory/exclusive_shm.c and
				      stub/windows.c add */
	unsigned kept_n;
	struct capture_ahead precopy; /* what home has of the guest's memory */

	struct link *link;
	uint64_t link_heard_ns, link_heard_bytes;
	struct spins spins;
	bool relaxed; /* prompt_hurry() */
	uint64_t seq; /* of the last CALL */
	struct buf segments; /* of the call at hand */
	uint64_t answered_ns, answered; /* calls that do not sleep, since godwitd was last told */
	uint8_t treat; /* enum process_treat, as LINK_PING says; godwitd here is told */

	/* What handlers have noted for agent_step() */
	enum freeze_kind freeze; /* home waits for the image, or soon will; FREEZE_NONE: it does not */
	bool home_asked; /* BRING_HOME was sent */
	bool stops; /* a thread stands that is yet to be looked at: agent_note_stop() */
	bool births; /* a birth or a mapping is over: who waits for its turn may be next */
	unsigned evicted; /* why godwitd wants the guest gone, until it runs and home can be asked; or 0 */
	bool hold_due; /* the machine is about to sleep: task/suspend.c */
	bool loans_news; /* who waits for a loan or its content may go on */
	struct buf later; /* messages that came while a page was waited for, one after the other */

	struct guest_thread *birth; /* the one that is about to make a thread; NULL: none */
	struct guest_young *young; /* processes that it has made, and that have no agent yet */
	/* Not NULL: this is the copy for a young process, which shares all parts with its maker's but `actions`.
	 * It has no loans, and no cached answers. */
	struct agent *maker;

	struct actions *actions;
	struct alone *alone;
	struct cache *cache;
	struct agent_clock *clock;
	struct cpu_time *cpu_time;
	struct detours *detours; /* NULL: none were needed yet */
	struct epoch *epoch;
	struct agent_family *family;
	struct file_pages *file_pages;
	struct heartbeat *heartbeat;
	struct link_end *link_end;
	struct loans *loans;
	struct look_ahead *look_ahead;
	struct mappings *mappings;
	struct nice *nice;
	struct orders *orders;
	struct agent_postcopy *postcopy;
	struct shared_objects *objects;
	struct served *served;
	struct agent_spill *spill;
	struct twins *twins;
	struct agent_waits *waits;
	struct windows *windows; /* NULL: none were needed yet */
};

static inline const uint64_t *call_args(const struct seccomp_notif *req)
{
	return (const uint64_t *)req->data.args;
}

static inline enum sysc_meaning call_is(const struct seccomp_notif *req)
{
	return sysc_is((unsigned)req->data.nr, call_args(req));
}

/* main.c */
int agent_begin(struct agent *a) _must_check_; /* signals and deadlines, in a new loop */
/* Leaves all functions that were entered, for the outermost one, which runs a->loop. */
[[noreturn]] void agent_unwind(void);
/* orders.c: tells godwitd and the log, and ends; so does the guest. */
[[noreturn]] void agent_end(struct agent *a, int status, const char *fmt, ...) _printf_(3, 4);

#endif
