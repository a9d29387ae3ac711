/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds shared memory that only the process has: memory that was made with a descriptor, and small files that it writes
 * through shared mappings.
 * Promise: such memory counts as exclusive only if no other process has it mapped or open. A process that opens such a
 * file while the owner is away waits until the owner is home, which takes milliseconds. It is refused after HELD_NS.
 * Must not: cost anything for a process without such memory; open such a file in the shepherd, which would wait for
 * itself.
 *
 * Other processes can gain access by a fork() of the process, or by opening the file, which fanotify(7) reports. The
 * guest writes on its host, and home's file is updated before any process can see a consequence
 * (src/guest/memory/exclusive_shm.c).
 *
 * Opening a JVM's statistics file is not delayed. Each JVM that starts opens those of all others, to try the flock()
 * that the deputy's mapping keeps. Only their own JVM writes them, and jps and jstat read them as they are at home.
 *
 * Each shepherd needs a fanotify group, so fs.fanotify.max_user_groups limits this to 128 processes of a home by
 * default. An open() is also refused if more of them wait than the shepherd may have descriptors. A node in a container
 * does not notice processes outside it that already have the file open.
 */
#include "exclusive_shm.h"
#include "home/core/deputy.h"
#include "home/core/fate.h"
#include "home/core/home_request.h"
#include "in_flight.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/fs.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/fanotify.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/threads.h"
#include "base/log.h"
#include "image/alone.h"
#include "wire/reasons.h"

#define MEMFD "/memfd:" /* The kernel names such memory so, on a file system where users cannot create names. */
#define UNREAD "a message that it has sent by a Unix socket is still unread, and may pass that on"
#define JAVA_DIRECTORY "hsperfdata_" /* The user's name follows. */
#define FILES_MOST 256 /* Node.js has a ring for each worker thread. */
#define HELD_NS (45 * NSEC_PER_SEC) /* A lease has the same limit: /proc/sys/fs/lease-break-time. */

/* A file, or memory with a descriptor, that may be exclusive to the process. */
struct shepherd_alone_file {
	uint32_t file; /* This is its number in s->maps. */
	uint32_t major, minor; /* These are from stat(2). On Btrfs, /proc/PID/maps shows others. */
	uint64_t ino;
	bool ring; /* A ring's descriptor gives no access to its memory. */
};

struct exclusive_shm {
	struct shepherd_alone_file v[FILES_MOST];
	size_t n;
	uint64_t since; /* Processes that started after this clock tick since boot were not scanned. */
	pid_t other; /* This process has one of the files, too; 0 means that none is known. */
	enum { NO_OBSTACLE, TOO_MANY, TOO_LARGE, MAY_BE_SENT } obstacle; /* This says why a file was not chosen. */
	int fan; /* This fanotify group reports opens; 0 means that no file needs it. */
	struct loop_watch *watch;
	struct buf held; /* This holds a descriptor for each open() that waits for the process to come home. */
	uint64_t held_ns; /* The first of those has waited since this time. */
	struct loop_watch *late;
	bool has_last_stores; /* The host has answered FILE_MAPPED_ASK. */
};

struct exclusive_shm *exclusive_shm_new(void)
{
	return calloc(1, sizeof(struct exclusive_shm));
}

/* ---- finding exclusive memory ----------------------------------------------------------------------------------- */

static bool is_local(const char *path)
{
	_cleanup_close_ int fd = open(path, O_PATH | O_CLOEXEC);

	return file_system_is_plain(fd);
}

/* Returns VMA_NAMELESS for a memfd or a ring, the same with VMA_FILED for a file, and otherwise 0. */
static uint32_t kind_of(const struct image_maps *m, const struct image_vma *v, const char *path, struct statx *st)
{
	char name[sizeof(MEMFD)];
	uint64_t memory;

	if (!alone_find_device(&memory) || statx(AT_FDCWD, path, AT_STATX_DONT_SYNC, STATX_BASIC_STATS, st) < 0)
		return 0;
	if (v->flags & VMA_RING)
		return VMA_NAMELESS;
	if (m->files[v->file - 1].dev == memory)
		return readlink(path, name, sizeof(name)) == sizeof(name) && !memcmp(name, MEMFD, sizeof(name) - 1)
			   ? VMA_NAMELESS
			   : 0;
	return S_ISREG(st->stx_mode) && is_local(path) &&
		       v->offset + (v->end - v->start) <= ((st->stx_size + IMAGE_PAGE - 1) & ~(IMAGE_PAGE - 1))
		   ? VMA_NAMELESS | VMA_FILED
		   : 0;
}

static bool is_java_statistics(const struct shepherd *s, const struct image_vma *v, const char *link)
{
	char name[PATH_MAX], magic[sizeof(ALONE_JAVA_MAGIC) - 1];

	return strstr(maps_link_name(link, name, sizeof(name)), "/" JAVA_DIRECTORY) &&
	       maps_read_head(s->pid, v, magic, sizeof(magic)) && !memcmp(magic, ALONE_JAVA_MAGIC, sizeof(magic));
}

/* From now on, each open() of the file waits for the shepherd's answer. */
static bool hold_openers(struct shepherd *s, const char *path)
{
	if (!s->shm->fan) {
		int fd = fanotify_init(FAN_CLASS_CONTENT | FAN_CLOEXEC | FAN_NONBLOCK,
				       O_RDONLY | O_LARGEFILE | O_CLOEXEC);

		if (fd < 0)
			return false;
		s->shm->fan = fd;
	}
	return fanotify_mark(s->shm->fan, FAN_MARK_ADD, FAN_OPEN_PERM, AT_FDCWD, path) == 0;
}

static struct shepherd_alone_file *find_file(struct shepherd *s, uint32_t file)
{
	for (size_t i = 0; i < s->shm->n; i++) {
		if (s->shm->v[i].file == file)
			return &s->shm->v[i];
	}
	return nullptr;
}

static bool is_it(const struct shepherd_alone_file *f, const struct statx *st)
{
	return f->ino == st->stx_ino && f->major == st->stx_dev_major && f->minor == st->stx_dev_minor;
}

static void take_back(struct shepherd *s, const struct shepherd_alone_file *f)
{
	s->maps.files[f->file - 1].flags = 0;
}

/* Marks what may be exclusive, until the contrary is known. A System V segment may have the same inode number as a
 * memfd, as may the files of two Btrfs subvolumes. A file may also end within one of its mappings. */
static void choose_files(struct shepherd *s)
{
	const struct image_maps *m = &s->maps;
	size_t bytes = 0;

	for (size_t i = 0; i < 2 * m->n; i++) {
		bool first = i < m->n;
		const struct image_vma *v = &m->v[first ? i : i - m->n];
		struct shepherd_alone_file *f = v->file ? find_file(s, v->file) : nullptr;
		bool is_shared_file = v->file && (v->flags & VMA_SHARED) &&
				      !(v->flags & (VMA_NAMELESS | VMA_VVAR | VMA_AT_HOME));
		bool is_for_this_pass = first ? !f && (v->prot & PROT_WRITE) : f != nullptr;
		struct statx st;
		char path[MAPS_LINK_SIZE];
		uint32_t kind;

		if (!is_shared_file || !is_for_this_pass)
			continue;
		if (first && s->shm->n == FILES_MOST) {
			s->shm->obstacle = TOO_MANY;
			continue;
		}
		maps_link(path, s->pid, v);
		kind = kind_of(m, v, path, &st);
		bytes += !first && (kind & VMA_FILED) ? v->end - v->start : 0;
		if (bytes > ALONE_FILED_MAX || ((kind & VMA_FILED) && v->end - v->start > ALONE_FILED_MAX)) {
			s->shm->obstacle = TOO_LARGE;
			kind = 0;
		}
		if (!first && (!kind || !is_it(f, &st))) {
			take_back(s, f);
		} else if (first && kind &&
			   (!(kind & VMA_FILED) || is_java_statistics(s, v, path) || hold_openers(s, path))) {
			s->shm->v[s->shm->n++] = (struct shepherd_alone_file){.file = v->file,
									      .major = st.stx_dev_major,
									      .minor = st.stx_dev_minor,
									      .ino = st.stx_ino,
									      .ring = v->flags & VMA_RING};
			m->files[v->file - 1].flags = kind;
		}
	}
}

static void note_other(struct shepherd *s, const struct shepherd_alone_file *f, pid_t pid)
{
	if (pid != s->pid)
		s->shm->other = pid;
	take_back(s, f);
}

/* Private mappings count too, as they show what is written into the memory. */
static void scan_mappings(struct shepherd *s, pid_t pid)
{
	_cleanup_thread_walk_ struct thread_walk w = {.pid = pid};
	struct image_maps m;

	maps_init(&m);
	/* A thread that has ended has no mappings. */
	for (pid_t tid; !m.n && (tid = thread_walk_next(&w));)
		(void)!maps_read(&m, tid, false, nullptr);
	for (size_t i = 0; i < m.n * s->shm->n; i++) {
		const struct image_vma *v = &m.v[i / s->shm->n];
		const struct shepherd_alone_file *f = &s->shm->v[i % s->shm->n];

		if (v->file && (pid != s->pid || !(v->flags & VMA_SHARED)) &&
		    m.files[v->file - 1].ino == s->maps.files[f->file - 1].ino &&
		    m.files[v->file - 1].dev == s->maps.files[f->file - 1].dev)
			note_other(s, f, pid);
	}
	maps_release(&m);
}

/* The process's own descriptors of memory count too, as reads and writes by them happen at home. Returns -errno if the
 * table cannot be read. */
static int scan_table(struct shepherd *s, pid_t pid, pid_t tid)
{
	_cleanup_closedir_ DIR *dir = nullptr;
	const struct dirent *d;
	struct statx st;

	dir = opendir(proc_path(tid, "fd"));
	if (!dir)
		return -errno;
	while ((d = readdir(dir))) {
		/* This asks no file server. */
		if (*d->d_name == '.' || statx(dirfd(dir), d->d_name, AT_STATX_DONT_SYNC, STATX_INO, &st) < 0)
			continue;
		for (size_t i = 0; i < s->shm->n; i++) {
			const struct shepherd_alone_file *f = &s->shm->v[i];

			if (is_it(f, &st) &&
			    (pid != s->pid || !(f->ring || (s->maps.files[f->file - 1].flags & VMA_FILED))))
				note_other(s, f, pid);
		}
	}
	return 0;
}

static int scan_descriptors(struct shepherd *s, pid_t pid)
{
	_cleanup_thread_walk_ struct thread_walk w = {.pid = pid};
	int r = 0;

	for (pid_t tid; (tid = thread_walk_next_table(&w));) {
		if (scan_table(s, pid, tid) == -EACCES)
			r = -EACCES;
	}
	return r;
}

/* A descriptor in an unread message is in no table, and its receiver opens nothing. So this check precedes a search of
 * the tables. */
static bool may_be_sent(struct shepherd *s)
{
	bool any = false;

	for (size_t i = 0; i < s->shm->n; i++)
		any |= !s->shm->v[i].ring && (s->maps.files[s->shm->v[i].file - 1].flags & VMA_NAMELESS);
	if (!any || !in_flight_may_exist(s))
		return false;
	s->shm->obstacle = MAY_BE_SENT;
	return true;
}

/* Stops delaying opens of files that other processes have, too. The shepherd may open those itself:
 * memory/shared_objects.c. */
static void admit_openers(struct shepherd *s)
{
	for (const struct image_vma *v = s->maps.v; s->shm->fan && v < s->maps.v + s->maps.n; v++) {
		char path[MAPS_LINK_SIZE];

		if (!v->file || !find_file(s, v->file) || s->maps.files[v->file - 1].flags)
			continue;
		maps_link(path, s->pid, v);
		(void)fanotify_mark(s->shm->fan, FAN_MARK_REMOVE, FAN_OPEN_PERM, AT_FDCWD, path);
	}
}

void exclusive_shm_scan(struct shepherd *s)
{
	_cleanup_closedir_ DIR *dir = nullptr;
	const struct dirent *d;
	struct proc_stat st;

	if (!maps_may_write_shared(s->pid) || proc_read_stat(getpid(), &st) < 0 ||
	    maps_read(&s->maps, s->pid, false, nullptr) < 0)
		return;
	s->shm->since = st.start_time;
	choose_files(s);
	dir = s->shm->n && !may_be_sent(s) ? opendir("/proc") : nullptr;
	for (size_t i = 0; !dir && i < s->shm->n; i++)
		take_back(s, &s->shm->v[i]);
	while (dir && (d = readdir(dir))) {
		pid_t pid = (pid_t)strtol(d->d_name, nullptr, 10);

		if (pid <= 0)
			continue;
		(void)!scan_descriptors(s, pid);
		scan_mappings(s, pid);
	}
	admit_openers(s);
}

static bool has_files(const struct shepherd *s)
{
	for (size_t i = 0; i < s->shm->n; i++) {
		if (s->maps.files[s->shm->v[i].file - 1].flags & VMA_FILED)
			return true;
	}
	return false;
}

int exclusive_shm_still(struct shepherd *s, struct err *e)
{
	_cleanup_closedir_ DIR *dir = has_files(s) ? opendir("/proc") : nullptr;
	struct pollfd question = {.fd = s->shm->fan, .events = POLLIN};
	const struct dirent *d;
	struct proc_stat st;

	if (!has_files(s)) {
		exclusive_shm_drop(s); /* The files are shared with others, or unmapped. */
		return 0;
	}
	if (s->shm->fan && poll(&question, 1, 0) != 0)
		return err_reason(e, REASON_SHARED_MEMORY, -EAGAIN,
				  "process %d (%s) stays home: somebody opens a file that it has mapped", s->pid,
				  s->facts.comm);
	if (may_be_sent(s))
		return err_reason(e, REASON_SHARED_MEMORY, -EAGAIN,
				  "process %d (%s) stays home: it has a file mapped for writing; " UNREAD, s->pid,
				  s->facts.comm);
	s->shm->other = 0;
	while (dir && !s->shm->other && (d = readdir(dir))) {
		pid_t pid = (pid_t)strtol(d->d_name, nullptr, 10);

		if (pid <= 0 || pid == s->pid || proc_read_stat(pid, &st) < 0 || st.start_time < s->shm->since)
			continue;
		if (scan_descriptors(s, pid) == -EACCES && st.ppid == s->pid)
			s->shm->other = pid;
	}
	if (dir && !s->shm->other)
		return 0;
	return err_reason(
	    e, REASON_SHARED_MEMORY, -EAGAIN,
	    "process %d (%s) stays home: process %d, which has just begun, may have a file that it has mapped", s->pid,
	    s->facts.comm, s->shm->other);
}

void exclusive_shm_say_more(const struct shepherd *s, struct err *e)
{
	pid_t other = s->shm->other ? s->shm->other : s->facts.shares_with;
	struct proc_stat st;
	size_t n = strlen(e->text);

	if (e->reason != REASON_SHARED_MEMORY)
		return;
	if (other && proc_read_stat(other, &st) == 0)
		(void)snprintf(e->text + n, sizeof(e->text) - n, "; process %d (%s) has it, too", st.pid, st.comm);
	else if (s->shm->obstacle == MAY_BE_SENT && !strstr(e->text, UNREAD))
		(void)snprintf(e->text + n, sizeof(e->text) - n, "; " UNREAD);
	else if (s->shm->obstacle == TOO_MANY)
		(void)snprintf(e->text + n, sizeof(e->text) - n, "; only %d shared files and io_uring rings can move",
			       FILES_MOST);
	else if (s->shm->obstacle == TOO_LARGE)
		(void)snprintf(e->text + n, sizeof(e->text) - n,
			       "; only %d KiB of files can move that are mapped for writing",
			       (int)(ALONE_FILED_MAX >> 10));
}

/* ---- while the process is away ---------------------------------------------------------------------------------- */

bool exclusive_shm_has_file(const struct shepherd *s, const struct stat *st)
{
	for (size_t i = 0; i < s->shm->n; i++) {
		const struct shepherd_alone_file *f = &s->shm->v[i];

		if (f->ino == st->st_ino && f->major == major(st->st_dev) && f->minor == minor(st->st_dev))
			return true;
	}
	return false;
}

/* Returns the descriptor by which the call writes, or -1. */
static int written_descriptor(const struct wire_call *m)
{
	if (call_is(m) == SYSC_IS_CLONE_FILE || call_is(m) == SYSC_IS_CLONE_RANGE)
		return (int)m->args[0];
	return sysc_transfer(m->nr).writes || sysc_stores(m->nr) ? (int)m->args[sysc_target(m->nr)] : -1;
}

bool exclusive_shm_is_written(const struct deputy *d)
{
	struct stat st;
	int fd;

	if (!has_files(d->s))
		return false;
	fd = written_descriptor(&d->call.m);
	if (fd < 0)
		return in_flight_call_sends(d);
	return stat(proc_path(d->s->pid, "fd/%d", fd), &st) == 0 && exclusive_shm_has_file(d->s, &st);
}

/* Stores beyond the end of a file that has been truncated are gone anyway. Any other store that fails would have
 * raised SIGBUS at home, so the process must end before it has any further effect. */
static bool file_reaches(const struct shepherd *s, const struct image_vma *v, uint64_t end)
{
	char path[MAPS_LINK_SIZE];
	struct stat st;

	maps_link(path, s->pid, v);
	return stat(path, &st) < 0 || v->offset + (end - v->start) < (uint64_t)st.st_size + IMAGE_PAGE;
}

int exclusive_shm_written(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct wire_file_mapped m;
	struct wire_page_run run;
	size_t at = 0;
	int r = wire_file_mapped_decode(&m, body, n);

	while (r == 0 && wire_page_run_next(&m.runs, &run)) {
		const struct image_vma *v = maps_find(&s->maps, run.addr);
		uint64_t bytes = run.pages * IMAGE_PAGE;

		if (!v || !(v->flags & VMA_FILED) || (run.addr & (IMAGE_PAGE - 1)))
			return -EPROTO;
		if (run.pages > ALONE_FILED_MAX / IMAGE_PAGE || bytes > v->end - run.addr || bytes > m.content.len - at)
			return -EPROTO;
		if (tracee_write(main_tracee(s), run.addr, m.content.data + at, bytes) < 0 &&
		    s->state != SHEPHERD_ENDS && file_reaches(s, v, run.addr + bytes))
			return deputy_lost_for(
			    s, REASON_NO_DISK,
			    "home's disk is full or has failed, so its stores to a mapped file cannot be written");
		at += bytes;
	}
	s->shm->has_last_stores |= r == 0 && m.last;
	return r;
}

bool exclusive_shm_is_awaited(const struct shepherd *s)
{
	return s->host[0] && !shepherd_on_disk(s) && has_files(s) && !s->shm->has_last_stores;
}

int exclusive_shm_ask_at_end(struct shepherd *s)
{
	int r;

	if (!exclusive_shm_is_awaited(s))
		return 0;
	r = wire_halt_encode(&(struct wire_halt){.stopped = true}, link_out(s->link));
	return r < 0 ? r : wire_file_mapped_ask_encode(&(struct wire_file_mapped_ask){0}, link_out(s->link));
}

static void answer_opener(struct shepherd *s, int fd, bool may)
{
	struct fanotify_response r = {.fd = fd, .response = may ? FAN_ALLOW : FAN_DENY};

	(void)!write(s->shm->fan, &r, sizeof(r));
	(void)close(fd);
}

/* Another process has the files now. */
static void share_all(struct shepherd *s)
{
	for (size_t i = 0; i < s->shm->n; i++) {
		if (s->maps.files[s->shm->v[i].file - 1].flags & VMA_FILED)
			take_back(s, &s->shm->v[i]);
	}
}

/* Reads the pending opens, which may be the guest's own. Returns true if another process now waits. */
static bool hear_questions(struct shepherd *s)
{
	struct fanotify_event_metadata q;
	bool others = false;

	while (s->shm->fan && read(s->shm->fan, &q, sizeof(q)) == sizeof(q)) {
		if (q.fd < 0)
			continue;
		if (q.pid != s->pid && !s->host[0])
			share_all(s);
		if (q.pid == s->pid || !s->host[0] || buf_append(&s->shm->held, &q.fd, sizeof(q.fd)) < 0) {
			answer_opener(s, q.fd, q.pid == s->pid || !s->host[0]);
			continue;
		}
		others = true;
		if (s->shm->held.len > sizeof(q.fd))
			continue;
		s->shm->held_ns = clock_mono_ns();
		log_info("process %d is wanted at home: process %d opens a file that it has mapped", s->pid, q.pid);
	}
	return others;
}

void exclusive_shm_attend(struct shepherd *s)
{
	struct buf *held = &s->shm->held;

	(void)hear_questions(s);
	if (!held->len || clock_mono_ns() < s->shm->held_ns + HELD_NS)
		return;
	log_warn("process %d does not come home: who opens a file that it has mapped is refused", s->pid);
	for (int fd; held->len; buf_consume(held, sizeof(fd))) {
		memcpy(&fd, buf_head(held), sizeof(fd));
		answer_opener(s, fd, false);
	}
}

static void on_late(void *arg)
{
	struct shepherd *s = arg;

	s->shm->late = nullptr;
	exclusive_shm_attend(s);
}

static void on_question(void *arg, int fd, uint32_t events)
{
	struct shepherd *s = arg;

	(void)fd;
	(void)events;
	if (!hear_questions(s))
		return;
	loop_remove(s->shm->late);
	s->shm->late = loop_add_timer(s->loop, s->shm->held_ns + HELD_NS, on_late, s);
	shepherd_want_home_now(s, REASON_SHARED_MEMORY);
}

void exclusive_shm_watch(struct shepherd *s)
{
	if (!s->shm->fan)
		return;
	s->shm->watch = loop_add_fd(s->loop, s->shm->fan, EPOLLIN, on_question, s);
	if (!s->shm->watch) { /* No open() would be answered. */
		share_all(s);
		exclusive_shm_drop(s);
	}
}

void exclusive_shm_drop(struct shepherd *s)
{
	loop_remove(take_ptr(s->shm->watch));
	if (s->shm->fan)
		(void)close(s->shm->fan); /* The kernel then allows all waiting opens. */
	s->shm->fan = 0;
}
