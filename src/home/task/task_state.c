/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The kernel shows a deputy asleep and traced, whatever its guest does. A guest that reads the stat or status of
 * another one is told better: its shepherd asks the other's.
 *
 *   reader's shepherd --signal--> the thread's shepherd --VIEW_ASK--> its agent, if the deputy is in no call
 *
 * Promise: only shepherds of the same user are sent a signal, whoever names them. Must not: wait, or keep anything: all
 * that an answer needs travels with the question, and either may be lost.
 *
 * Other readers cannot be told. The kernel shows a task as running only if it spins, or if SCHED_DEADLINE holds it
 * back, which also delays SIGKILL and breaks taskset(1).
 */
#include "task_state.h"
#include "home/transport/link.h"
#include "remote_memory.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "base/file.h"
#include "image/procfs.h"

#define STATE_SIGNAL SIGRTMIN /* these are queued */
#define ID_BITS 22 /* PID_MAX_LIMIT, linux/threads.h */
#define ID_MASK ((1U << ID_BITS) - 1)
#define SERIAL_MASK 0xfffU

/* The value of the signal, and the seq of VIEW_ASK. */
union note {
	struct {
		uint64_t reader : ID_BITS; /* the thread */
		uint64_t other : ID_BITS; /* in a question the thread that it is about; for the host, who has asked */
		uint64_t serial : 12; /* of the reader's call */
		uint64_t state : 8; /* 0: a question */
	};
	uint64_t word;
	union sigval value;
};

int task_state_listen(void)
{
	sigset_t set;
	int fd;

	(void)sigemptyset(&set);
	(void)sigaddset(&set, STATE_SIGNAL);
	if (sigprocmask(SIG_BLOCK, &set, nullptr) < 0)
		return -errno;
	fd = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
	return fd < 0 ? -errno : fd;
}

static bool is_our_shepherd(pid_t shepherd)
{
	struct proc_stat st;
	uid_t uids[4];
	gid_t gids[4];

	return proc_read_stat(shepherd, &st) == 0 && strcmp(st.comm, SHEPHERD_COMM) == 0 &&
	       proc_read_uids(shepherd, uids, gids) == 0 && uids[0] == getuid();
}

static bool send_note(pid_t shepherd, union note n)
{
	return is_our_shepherd(shepherd) && sigqueue(shepherd, STATE_SIGNAL, n.value) == 0;
}

bool task_state_known(pid_t about)
{
	pid_t shepherd = remote_memory_shepherd_of(about);

	return shepherd && is_our_shepherd(shepherd);
}

bool task_state_ask(const struct deputy *d, pid_t about)
{
	pid_t shepherd = remote_memory_shepherd_of(about);

	return shepherd && send_note(shepherd, (union note){.reader = (unsigned)d->t.pid & ID_MASK,
							    .other = (unsigned)about & ID_MASK,
							    .serial = d->call.m.seq & SERIAL_MASK});
}

/* 0: only the host knows. */
static char state_at_home(struct shepherd *s, pid_t tid)
{
	const struct deputy *d = threads_find(s, tid);
	struct proc_stat st;

	if (d && (d->t.group_stop || s->head.stopped))
		return 'T';
	if (d && d->awaits_guest)
		return 'R';
	if (d && s->link && d->state != DEPUTY_BUSY)
		return 0;
	/* It is in its own call. Where we hold it, that is for a step on its way. */
	return proc_read_stat(tid, &st) < 0 || st.state == 't' ? 'R' : st.state;
}

static int answer(struct shepherd *s, pid_t asker, union note n)
{
	struct wire_view_ask m = {.about = n.other, .kind = VIEW_RIGHT};

	n.state = (uint8_t)state_at_home(s, (pid_t)m.about);
	if (n.state) {
		(void)send_note(asker, n);
		return 0;
	}
	n.other = (unsigned)asker & ID_MASK;
	m.seq = n.word;
	if (wire_view_ask_encode(&m, link_out(s->link)) == 0)
		return shepherd_send(s);
	return 0;
}

struct deputy *task_state_take(struct shepherd *s, int fd, char *ret)
{
	struct signalfd_siginfo info;
	struct deputy *d;
	union note n;

	if (read(fd, &info, sizeof(info)) != sizeof(info) || info.ssi_code != SI_QUEUE)
		return nullptr;
	n.word = info.ssi_ptr;
	if (!n.state) {
		(void)answer(s, (pid_t)info.ssi_pid, n); /* Without a deputy, the handler ends here. */
		return nullptr;
	}
	d = threads_find(s, (pid_t)n.reader);
	*ret = (char)n.state;
	return d && (d->call.m.seq & SERIAL_MASK) == n.serial ? d : nullptr;
}

void task_state_told(const struct wire_view_tell *m)
{
	union note n = {.word = m->seq};

	n.state = m->error || m->running ? 'R' : 'S';
	(void)send_note((pid_t)n.other, n);
}
