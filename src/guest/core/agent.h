/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The state that the parts of the agent share. An agent serves one guest on a host.
 *
 * DOC: Theory of Operation. When godwitd orders a guest, move/prepare.c creates its namespaces and a child that will
 * become the guest. The link arrives as a file descriptor, and image/build.h restores the image that comes through it
 * into the child. move/start.c installs the seccomp filter and, at GO, lets the guest run. From then on one event loop
 * serves system calls (dispatch.c), page faults (memory/file_pages.c), the link (messages.c) and ptrace stops
 * (task/stops.c). Besides that, an agent can only freeze the guest and send its image. It does not know who receives
 * the image.
 *
 * Must not: touch guest memory that the agent itself may have to supply (memory/access.c fetches it first), or let the
 * guest run once the link is gone.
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

/* With these features, Linux 6.7 tracks written pages: WP_HUGETLBFS_SHMEM, WP_UNPOPULATED and WP_ASYNC of
 * linux/userfaultfd.h. */
#define AGENT_TRACK ((uint64_t)(1 << 12 | 1 << 13 | UFFD_FEATURE_WP_ASYNC_))

/* The timeout for one step of a running guest. A guest may starve on a busy host, and a timeout would lose it, so the
 * agent waits as long as it does for the network. */
#define AGENT_STEP_NS LINK_PATIENCE_NS
/* A round trip over a local network takes this long if home answers at once. */
#define AGENT_REPLY_NS (400 * NSEC_PER_USEC)

/* The state decides which messages home may send: see messages.c.
 *
 *         order            LINK_HELLO             IMAGE_END         GO            FREEZE
 *   IDLE -------> PREPARED ----------> RECEIVING ----------> READY ----> RUNNING -------> FROZEN
 *                    `-- LINK_HELLO, for a child forked here --^            ^---------------'
 *                                                                               RESUME
 */
enum agent_state {
	AGENT_IDLE, /* No order has arrived yet. */
	AGENT_PREPARED,
	AGENT_RECEIVING,
	AGENT_READY, /* The guest is built, but does not run. */
	AGENT_RUNNING,
	AGENT_FROZEN, /* The image has been sent. KILL or RESUME follows. */
	AGENT_STATE__MAX
};

/* A process that the agent serves: its guest, or one of the guest's young children (young.h). Code that works for both
 * takes this struct, or finds it through a thread. */
struct guest_process {
	struct agent *a;
	pid_t home_pid;
	struct guest_thread **threads; /* The main thread is at index 0. */
	size_t threads_n;
	struct guest_young *young; /* The list holds the process's children that have no agent yet. */

	int uffd, pagemap; /* A young child that shares the guest's memory borrows these from the guest. */
	int maps_fd; /* /proc/PID/maps is opened on first use; until then this is -1. */
	/* These mappings include the ranges that come from files, or did until the process mapped over them. The
	 * guest's are its builder's `target`. */
	struct image_maps *maps;
	bool files_covered; /* Memory under a userfaultfd may cover a file's range: see agent_check_file_ranges(). */
	uint64_t *poisoned; /* These pages are poisoned: see memory/absent_pages.h. */
	size_t poisoned_n;

	struct actions *actions;
	uint64_t seq; /* The last CALL had this sequence number. */
	struct buf segments; /* The current call's buffers are collected here. */
};

/* This struct holds what several parts use. Each part keeps its other state behind a pointer to a struct of its own. */
struct agent {
	struct loop *loop;
	const char *run_dir;
	enum agent_state state;

	uint64_t mig, link_id;
	char home[65];
	uint8_t psk[64];
	size_t psk_len;

	struct guest_process guest;
	int last_pid; /* This socket leads to init of the guest's pid namespace, which sets the next thread id. */
	int memfd, notify;
	uint64_t memfd_dev, memfd_ino;
	bool track; /* The kernel tracks which pages are written. */
	struct builder b;
	uint8_t *batch; /* The image's buffer is allocated early, as a host that evicts may have no memory left. */
	struct cpu_layout home_cpu; /* Signal frames use this layout. */
	/* Only home may change these ranges: the vdso with vvar, and what memory/exclusive_shm.c and stub/windows.c
	 * add. */
	struct sysc_range kept[3];
	unsigned kept_n;
	struct capture_ahead precopy; /* Pre-copy records here which of the guest's memory home has. */

	struct link *link;
	uint64_t link_heard_ns, link_heard_bytes;
	struct spins spins;
	bool relaxed; /* prompt_hurry() keeps its state here. */
	uint64_t answered_ns, answered; /* These count the non-blocking calls since the last report to godwitd. */
	uint8_t treat; /* LINK_PING brings this enum process_treat, which the host's godwitd is told. */

	/* Handlers set the following fields, and agent_step() acts on them. */
	enum freeze_kind freeze; /* Unless this is FREEZE_NONE, home waits for the image, or soon will. */
	bool home_asked; /* BRING_HOME has been sent. */
	bool stops; /* A thread's stop has yet to be handled: see agent_note_stop(). */
	bool clone_due; /* A clone or an mmap has finished, so a queued one may be next. */
	unsigned evicted; /* godwitd evicts the guest for this reason, or 0. Home is asked once the guest runs. */
	bool hold_due; /* The machine is about to suspend: see task/suspend.c. */
	bool loans_due; /* Calls that wait for a loan or its content may continue. */
	struct buf later; /* Messages that arrive during a wait for a page are queued here. */

	struct guest_thread *cloning; /* This thread is about to create another, or the pointer is null. */

	struct alone *alone;
	struct cache *cache;
	struct agent_clock *clock;
	struct cpu_share *cpu_share;
	struct cpu_time *cpu_time;
	struct daemon_connection *daemon;
	struct detours *detours; /* This is null until the first detour is needed. */
	struct epoch *epoch;
	struct agent_family *family;
	struct file_pages *file_pages;
	struct fork_handover *handover;
	struct heartbeat *heartbeat;
	struct link_end *link_end;
	struct loans *loans;
	struct look_ahead *look_ahead;
	struct mappings *mappings;
	struct nice *nice;
	struct orders *orders;
	const struct paging_listener *paging_listener;
	struct agent_postcopy *postcopy;
	struct shared_objects *objects;
	struct served *served;
	struct agent_spill *spill;
	struct twins *twins;
	struct agent_waits *waits;
	struct windows *windows; /* This is null until the first window is needed. */
};

static inline const uint64_t *call_args(const struct seccomp_notif *req)
{
	return (const uint64_t *)req->data.args;
}

static inline enum sysc_meaning call_is(const struct seccomp_notif *req)
{
	return sysc_is((unsigned)req->data.nr, call_args(req));
}

/* Returns true for a call by `int 0x80`, whose number and arguments are not those of the call table. */
static inline bool call_is_compat(const struct seccomp_notif *req)
{
	return req->data.arch != MACHINE_AUDIT_ARCH;
}

/* Returns true if the registers show a call that has ended with a restart code. */
static inline bool call_is_interrupted(const struct regs *regs)
{
	return (int64_t)REG_CALL(regs) >= 0 && image_is_restart((int64_t)REG_RESULT(regs));
}

/* Returns true for a young child. Such a process has neither loans nor cached answers. */
static inline bool process_is_young(const struct guest_process *proc)
{
	return proc != &proc->a->guest;
}

/* Returns the address of the instruction whose calls pass the filter, or 0 if there is none. The guest cannot change
 * that instruction. */
static inline uint64_t agent_own_call(const struct agent *a)
{
	return vdso_stub_call(&a->b.copy);
}

/* Reports the sentence to godwitd and the log, and exits. The guest dies with the agent. Defined in end.c. */
[[noreturn]] void agent_end(struct agent *a, int status, const char *fmt, ...) _printf_(3, 4);

#endif
