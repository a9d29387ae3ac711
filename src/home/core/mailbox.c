/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * An injected call costs two stops of the deputy. So a deputy that makes many calls gets a mailbox: memory that it
 * shares with the shepherd, and a few instructions that make the calls posted there (x86_64/mailbox_code.S). The
 * shepherd wakes it by a futex, and it answers with MAILBOX_SIGNAL. This file manages the memory; call/post.c posts the
 * calls.
 * Must not: trust the contents of the mailbox, which the process's user can write; put a descriptor into the process;
 * let a child inherit the mailbox.
 *
 * Calls are injected where there can be no mailbox: the build has no machine code, a security module or a limit forbids
 * it, the shepherd may not open it, or the deputy may not signal the shepherd.
 */
#include "mailbox.h"
#include "mailbox_code.h"
#include "mailbox_slot.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/file.h"
#include "base/log.h"

#define SIZE (IMAGE_PAGE + SLOTS * SLOT_SIZE) /* The first page holds the code. */

static_assert(sizeof(struct mailbox_slot) <= IMAGE_PAGE, "its room follows");

struct mailbox *mailbox_new(void)
{
	return calloc(1, sizeof(struct mailbox));
}

void mailbox_release(struct deputy *d)
{
	if (d->place)
		*d->place = (struct mailbox_place){0};
	d->place = nullptr;
}

void mailbox_forget(struct shepherd *s)
{
	for (size_t i = 0; i < s->threads_n; i++)
		mailbox_release(s->threads[i]);
	if (s->mailbox->memory)
		(void)munmap(s->mailbox->memory, SIZE);
	*s->mailbox = (struct mailbox){0};
}

uint64_t mailbox_size(const struct shepherd *s)
{
	return s->mailbox->memory ? SIZE : 0;
}

uint8_t *mailbox_buffer(const struct deputy *d, uint64_t *ret_at)
{
	assert(d->place);
	*ret_at = MAILBOX_AT + slot_offset(d) + IMAGE_PAGE;
	return d->s->mailbox->memory + slot_offset(d) + IMAGE_PAGE;
}

bool mailbox_attended(const struct deputy *d)
{
	bool is_ready = waits_at_mailbox(d) && d->place->bell == BELL_RINGS && d->state == DEPUTY_IDLE;
	bool has_stop = d->t.asked || d->was_stopped || d->s->head.stopped;
	bool has_seen_signals = d->signals_given == d->call.m.signals;

	return is_ready && !has_stop && has_seen_signals;
}

/* In another pid namespace, the shepherd's pid would mean a different process. */
static bool has_our_pids(const struct shepherd *s)
{
	struct stat its, ours;

	return stat(proc_path(s->pid, "ns/pid"), &its) == 0 && stat("/proc/self/ns/pid", &ours) == 0 &&
	       its.st_ino == ours.st_ino;
}

static int share_memory(const struct shepherd *s, uint8_t **ret)
{
	_cleanup_close_ int fd = -1;
	struct stat st;
	void *p;

	fd = open(proc_path(s->pid, "map_files/%llx-%llx", MAILBOX_AT, MAILBOX_AT + IMAGE_PAGE), O_RDWR | O_CLOEXEC);
	if (fd < 0 || fstat(fd, &st) < 0)
		return -errno;
	if (st.st_size != SIZE)
		return -EINVAL;
	p = mmap(nullptr, SIZE, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	if (p == MAP_FAILED)
		return -errno;
	*ret = memcpy(p, mailbox_code, mailbox_marks.end);
	return 0;
}

/* *error says why there can be no mailbox. No page is both writable and executable, or becomes executable later,
 * because a process may have forbidden itself both (PR_SET_MDWE). */
static int map_memory(struct deputy *d, int64_t *error)
{
	int64_t v;
	int r = tracee_syscall(&d->t, error, SYS_mmap, MAILBOX_AT, SIZE, PROT_READ | PROT_EXEC,
			       MAP_SHARED | MAP_ANONYMOUS | MAP_NORESERVE | MAP_FIXED_NOREPLACE, ~0ULL, 0);

	if (r < 0 || *error < 0)
		return r;
	r = tracee_syscall(&d->t, error, SYS_madvise, MAILBOX_AT, SIZE, MADV_DONTFORK, 0, 0, 0);
	if (r == 0 && *error == 0)
		r = tracee_syscall(&d->t, error, SYS_mprotect, MAILBOX_AT + IMAGE_PAGE, SIZE - IMAGE_PAGE,
				   PROT_READ | PROT_WRITE, 0, 0, 0);
	if (r == 0 && *error == 0)
		*error = share_memory(d->s, &d->s->mailbox->memory);
	return r < 0 || *error == 0 ? r : tracee_syscall(&d->t, &v, SYS_munmap, MAILBOX_AT, SIZE, 0, 0, 0, 0);
}

static int make_mailbox(struct deputy *d)
{
	assert(!d->s->mailbox->memory);
	int64_t error = -EXDEV;
	int r = tracee_mask_all(&d->t);

	if (r == 0 && has_our_pids(d->s))
		r = map_memory(d, &error);
	d->s->mailbox->refused = !d->s->mailbox->memory;
	if (r == 0 && error < 0)
		log_info("the calls of process %d are slower, as it can have no mailbox: %s", d->s->pid,
			 strerror((int)-error));
	return r;
}

static void take_place(struct deputy *d)
{
	struct mailbox_place *places = d->s->mailbox->places;

	for (size_t i = 0; !d->place && i < SLOTS; i++) {
		if (places[i].of)
			continue;
		places[i].of = d;
		d->place = &places[i];
	}
}

void mailbox_note_mute(struct deputy *d, int error)
{
	d->place->bell = BELL_MUTE;
	log_some(LOG_INFO_, "the calls of process %d are slower, as it may not signal its shepherd: %s", d->s->pid,
		 strerror(error));
}

/* The test uses the real signal, because AppArmor profiles allow signal 0 where they forbid this one. */
static int try_bell(struct deputy *d)
{
	int64_t v = -1;
	int r = tracee_mask_all(&d->t);

	if (r == 0)
		r = tracee_syscall(&d->t, &v, SYS_kill, (uint64_t)getpid(), MAILBOX_SIGNAL, 0, 0, 0, 0);
	d->place->bell = v == 0 ? BELL_RINGS : BELL_MUTE;
	if (r == 0 && v < 0)
		mailbox_note_mute(d, (int)-v);
	slot_of(d)->pid = getpid();
	slot_of(d)->signal = MAILBOX_SIGNAL;
	slot_of(d)->told = 0;
	return r;
}

int mailbox_prepare(struct deputy *d)
{
	struct mailbox *m = d->s->mailbox;
	int r = m->memory ? 0 : make_mailbox(d);

	if (r == 0 && m->memory)
		take_place(d);
	if (r == 0 && d->place && d->place->bell == BELL_UNTRIED)
		r = try_bell(d);
	if (d->t.stop == TRACEE_ENDED)
		return process_ended(d->s);
	return r < 0 ? r : d->place && d->place->bell == BELL_RINGS;
}

int mailbox_resume(struct deputy *d)
{
	struct regs regs = d->idle_regs;
	int r;

	assert(d->place);
	mailbox_regs(&regs, MAILBOX_AT, MAILBOX_AT + slot_offset(d));
	r = tracee_set_regs(&d->t, &regs);
	if (r == 0)
		r = tracee_unmask(&d->t);
	d->place->stops = d->t.stops;
	return r < 0 ? r : tracee_resume(&d->t, TRACEE_CONT, 0);
}

int mailbox_send_there(struct deputy *d)
{
	int r;

	if (!d->place || d->place->bell != BELL_RINGS)
		return 0;
	atomic_store_explicit(&slot_of(d)->state, 0, memory_order_release);
	r = mailbox_resume(d);
	return r < 0 ? r : 1;
}

void mailbox_goes_on(struct deputy *d)
{
	if (d->place && d->place->stops && d->place->stops + 1 == d->t.stops)
		d->place->stops++;
}

uint64_t mailbox_blocks(const struct deputy *d)
{
	return d->call.phase == CALL_POSTED ? d->call.blocks & ~slot_of(d)->own[OWN_MASK] : 0;
}

uint64_t mailbox_own_mask(const struct deputy *d)
{
	return slot_of(d)->own[OWN_LEFT];
}

struct itimerval mailbox_alarm(const struct deputy *d)
{
	struct itimerval alarm;

	memcpy(&alarm, d->s->mailbox->memory + slot_offset(d) + ALARM_AT, sizeof(alarm));
	return alarm;
}

unsigned mailbox_answered(const struct deputy *d)
{
	volatile struct mailbox_row *rows = slot_of(d)->rows + d->place->call + 1;
	unsigned n = 0;

	while (n < d->place->questions && rows[n].result == 0)
		n++;
	return n;
}
