/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The shepherd: looks after one process of this node that is away, or about to leave. Shared state of its files.
 *
 * DOC: Theory of Operation. The shepherd seizes the process, sends its user context to an agent (move/leave.c) and
 * turns it into the deputy (deputy.c): the same task, without its memory, that sleeps in pause() with its own signal
 * mask. Calls of the guest come over the link and are run by the deputy (calls.c); pages of files are read from its
 * mappings (memory/file_pages.c), to which those are added that the guest makes (memory/map.c). When a signal wants to
 * be delivered, when the guest needs home, or when godwitd says so, the image comes back into the deputy
 * (move/comehome.c), or goes on to another host (move/relay.c). A program that the guest executes begins at home,
 * without an image (task/exec.c). Each event of the deputy is a stop that only this program sees. Must not: drop the
 * deputy's memory before STARTED; let the deputy run with registers that are not its own; keep a process whose link is
 * lost, unless it goes back to a checkpoint (checkpoint/rollback.c).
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

/* Decides what the host may send: messages.c
 *
 *          FREEZE               the image has gone on, or RESUME
 *   RUNS ----------> MOVES ---------------------------------------> RUNS
 *   any of them ---> ENDS: the process has ended, is lost, or has begun a program at home; end.c
 */
enum shepherd_state {
	SHEPHERD_RUNS, /* so does the process, at home or on its host */
	SHEPHERD_MOVES, /* the host's image is on its way, or about to be */
	SHEPHERD_ENDS,
	SHEPHERD_STATE__MAX
};

/* A file that is lent, as it was just now: from loan/ for cache/. */
struct described {
	int fd; /* the guest's; -1: there is none */
	int own; /* ours, by which it can be looked at again; -1: none. Not owned */
	struct stat st;
};

struct shepherd_counts { /* per call number */
	uint64_t forwarded, brought_home;
};

/* What several parts use. Each part keeps the rest behind a pointer, in its own file or header. */
struct shepherd {
	struct loop *loop;
	const char *run_dir;
	enum shepherd_state state;

	pid_t pid;
	uint64_t start_time;
	unsigned options; /* enum run_option */
	struct deputy **threads; /* [0] is the main thread; none while the process is at home and free */
	size_t threads_n;
	struct deputy *stopped; /* has done so while it was waited for, and is to be looked at next; or NULL */
	bool news; /* a deputy has stopped, and it is to be found out which */
	bool mail; /* a deputy may have made the call that was posted to it */
	struct inspect facts;
	bool guarded; /* it had guarded pages when it left: src/image/guards.h */
	/* At the last departure, or when the deputy last mapped or unmapped a file. Numbers of files hold for life. */
	struct image_maps maps;
	struct image_head head; /* at the last departure; `stopped`: as the host was told last */

	char host[65]; /* "" = at home; else the threads are deputies */
	char address[65]; /* of the host, where its daemon listens */
	bool address_in_doubt; /* the link has needed another connection, which the host may have opened */
	uint16_t port;
	struct link *link; /* to the present host, NULL at home */
	struct loop_watch *link_watch;
	uint64_t heard_ns;
	bool relaxed; /* prompt_hurry() */
	uint8_t page_buffer[256 * IMAGE_PAGE]; /* for the pages of one message */

	struct shepherd_child *children; /* that are being born: task/fork.h */
	unsigned lent; /* so many children still have the process's memory, which cannot move until they leave it */
	bool shares; /* the process is such a child itself */

	bool lets_signal_in; /* in a move: a call has let a signal in, or raised one, that comes before its return */
	uint64_t frozen_ns; /* when the last freeze began */
	uint64_t freeze_ns; /* how long it took */
	uint64_t move_bytes;

	/* Figures for godwitd */
	uint64_t calls, bytes_in, bytes_out, rss;
	uint64_t cpu_us, cpu_sys_us; /* used on hosts, also under earlier shepherds */
	struct shepherd_counts counts[512];
	bool status_due; /* they have changed */
	bool trace; /* it wants a line for each call */

	struct alone *alone;
	struct birth *birth;
	struct cache *cache;
	struct checkpoints *checkpoints;
	struct coarse *coarse;
	struct ending *ending;
	struct heartbeat *heartbeat;
	struct ignored *ignored;
	struct late_error *late_errors; /* NULL: none */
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
	struct signals *signals;
	struct spare *spares;
	struct per_cpu *per_cpu;
	struct twins *twins;
	struct owners *owners;
	struct spill *spill;
	char directory[256]; /* for checkpoints and spilled pages */
	struct undo *undo;
	struct unmapped *unmapped;
	struct wish *wish; /* to come home: step.h */
};

static inline bool shepherd_moves(const struct shepherd *s)
{
	return s->state == SHEPHERD_MOVES;
}

/* Then s->link leads to the file with its image: checkpoint/disk.c. */
static inline bool shepherd_on_disk(const struct shepherd *s)
{
	return strcmp(s->host, HOST_DISK) == 0;
}

static inline enum sysc_meaning call_is(const struct wire_call *m)
{
	return sysc_is(m->nr, m->args);
}

/* main.c */
int shepherd_begin(struct shepherd *s) _must_check_; /* signals, in a new loop */
/* Leaves all functions that were entered, for the outermost one. That runs the loop again, or end_run() in
 * SHEPHERD_ENDS. */
[[noreturn]] void shepherd_unwind(void);

#endif
