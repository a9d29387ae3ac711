/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The shepherd looks after one process of this node that is away, or about to leave. This is the state that its files
 * share.
 *
 * DOC: Theory of Operation. The shepherd seizes the process, and sends its user context to an agent (move/leave.c). The
 * process becomes the deputy (deputy.c): the same task without its memory, asleep in pause() with its own signal mask.
 * The guest's calls arrive over the link, and the deputy runs them (call/calls.c). Pages of files are read from the
 * deputy's mappings (memory/file_pages.c), to which the guest's new mappings are added (memory/map.c).
 *
 * The image comes back into the deputy (move/comehome.c) for a signal that only home can deliver, when the guest needs
 * home, or when godwitd orders it. It may also go on to another host (move/relay.c). A program that the guest executes
 * starts at home, without an image (task/exec.c). Each event of the deputy is a ptrace stop that only the shepherd
 * sees.
 *
 * Must not: drop the deputy's memory before STARTED; let the deputy run with registers that are not its own; keep a
 * process whose link is lost, unless it goes back to a checkpoint (checkpoint/rollback.c).
 */
#ifndef GODWIT_HOME_SHEPHERD_H
#define GODWIT_HOME_SHEPHERD_H

#include <string.h>
#include <sys/epoll.h>
#include <sys/stat.h>
#include "base/loop.h"
#include "base/prompt.h"
#include "image/build.h"
#include "image/capture.h"
#include "image/inspect.h"
#include "image/sigframe.h"
#include "link/link.h"
#include "syscalls/syscalls.h"

/*
 * The state decides what the host may send: host/messages.c.
 *
 *           FREEZE               the image has gone on, or RESUME
 *    RUNS ----------> MOVES ---------------------------------------> RUNS
 *    any of them ---> ENDS: the process has ended, is lost, or has started a program at home; end.c
 */
enum shepherd_state {
	SHEPHERD_RUNS, /* The process runs, at home or on its host. */
	SHEPHERD_MOVES, /* The host's image is on its way, or about to be. */
	SHEPHERD_ENDS,
	SHEPHERD_STATE__MAX
};

/* The attributes that a lent file had just now. The loans pass them to the cache. */
struct described {
	int fd; /* This is the guest's descriptor, or -1 without such a file. */
	int own; /* The shepherd can examine the file again by this descriptor, or -1. It is not owned. */
	struct stat st;
};

struct shepherd_counts { /* There is one of these for each call number. */
	uint64_t forwarded, brought_home;
};

/* The state that several parts use. Each part keeps the rest behind a pointer, in its own file or header. */
struct shepherd {
	struct loop *loop;
	const char *run_dir;
	enum shepherd_state state;

	pid_t pid;
	uint64_t start_time;
	unsigned options; /* These are bits of enum run_option. */
	/* The main thread is first. The list is empty while the process is at home and untraced. */
	struct deputy **threads;
	size_t threads_n;
	struct deputy *stopped; /* This deputy has stopped while it was waited for, and is handled next; or nullptr. */
	bool stop_pending; /* A deputy has stopped, and polling will tell which. */
	bool mail; /* A deputy may have made the call that was posted to it. */
	struct inspect facts;
	bool guarded; /* The process had guard pages when it left: src/image/guards.h. */
	/* The mappings at the last departure, or when the deputy last mapped or unmapped a file. Files keep their
	 * numbers. */
	struct image_maps maps;
	struct image_head head; /* This is from the last departure, but `stopped` is what the host was told last. */

	char host[65]; /* This is empty at home. Otherwise the threads are deputies. */
	char address[65]; /* The host's daemon listens at this address. */
	bool address_in_doubt; /* The link has needed another connection, which the host may have opened. */
	uint16_t port;
	struct link *link; /* This leads to the present host, and is nullptr at home. */
	struct loop_watch *link_watch;
	uint64_t heard_ns;
	bool relaxed; /* prompt_hurry() keeps its state here. */
	uint8_t page_buffer[256 * IMAGE_PAGE]; /* This holds the pages of one message. */

	struct shepherd_child *children; /* These children still depend on this shepherd: child.h. */
	unsigned lent; /* This many children still use the process's memory, which cannot move until they release it. */
	bool shares; /* The process is itself such a child. */

	/* During a move, a call has unblocked or raised a signal that must act before the call returns. */
	bool lets_signal_in;
	uint64_t frozen_ns; /* The last freeze started at this time. */
	uint64_t freeze_ns; /* The last freeze took this long. */
	uint64_t move_bytes;

	/* These figures go to godwitd. */
	uint64_t calls, bytes_in, bytes_out, rss;
	uint64_t cpu_us, cpu_sys_us; /* The process has used this time on hosts, also under earlier shepherds. */
	struct shepherd_counts counts[512];
	bool status_due; /* The figures have changed since the last report. */
	bool trace; /* godwitd wants a line for each call. */

	struct exclusive_shm *shm;
	struct fork_state *forked;
	struct cache *cache;
	struct checkpoints *checkpoints;
	struct coarse *coarse;
	struct ending *ending;
	struct heartbeat *heartbeat;
	struct ignored *ignored;
	struct late_error *late_errors; /* This is nullptr without such errors. */
	struct leases *leases;
	struct loans *loans;
	struct mailbox *mailbox;
	struct mappings *mappings;
	struct maxrss *maxrss;
	struct next_host *next_host;
	struct orders *orders;
	struct pause *pause;
	struct postcopy *postcopy;
	struct precopy *precopy;
	struct procfs *procfs;
	struct retry *retry;
	struct shared_objects *objects;
	struct served *served;
	struct signal_loan *signal_loan;
	struct signals *signals;
	struct spare *spares;
	struct per_cpu *per_cpu;
	struct dedup *dedup;
	struct idmap *idmap;
	struct spill *spill;
	char directory[256]; /* Checkpoints and spilled pages are stored here. */
	struct undo *undo;
	struct unmapped *unmapped;
	struct home_request *request;
};

static inline bool shepherd_moves(const struct shepherd *s)
{
	return s->state == SHEPHERD_MOVES;
}

/* On disk, s->link leads to the file with the process's image: checkpoint/disk.c. */
static inline bool shepherd_on_disk(const struct shepherd *s)
{
	return strcmp(s->host, HOST_DISK) == 0;
}

static inline enum sysc_meaning call_is(const struct wire_call *m)
{
	return sysc_is(m->nr, m->args);
}

#endif
