/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Files that the guest reads and writes on its host.
 * Promise: as long as the host reads one nobody can write it, and whoever wants to waits until the host has given it
 * back: a trip, or 12 s if the host is silent. Must not: lend a file by a descriptor that another process has too, as
 * its position is with the host; or one of a file system whose leases do not tell of all writers.
 *
 * A write that the host has answered is made here, in its turn, by the guest's own open file. So that it cannot fail,
 * the host may do so only while there is much room. What fails all the same (a broken disk) the next write, fsync or
 * close tells, as on NFS.
 *
 * The kernel keeps writers waiting (a read lease, fcntl(2)) and tells us by SIGIO. It would let them go on by itself
 * after /proc/sys/fs/lease-break-time.
 */
#include "files.h"
#include "alone.h"
#include "deputy.h"
#include "direct.h"
#include "link.h"
#include "pipes.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/kcmp.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/pidfd.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>
#include <time.h>
#include <unistd.h>

#include "../base/clock.h"
#include "../base/file.h"
#include "../base/log.h"
#include "../wire/ticket.h"

#define SILENT_NS (FILE_TERM_NS + 2 * NSEC_PER_SEC)
#define KERNEL_LEAST 20 /* seconds */
#define OFTEN 3 /* reads in a row by which it is worth looking who else has a descriptor */
#define SELDOM 4096
#define SERVED_PER_TRIP 8 /* 12 us, and 100 */
#define LOOK_NS (50 * NSEC_PER_MSEC) /* for looking: in so long some 5000 descriptors are seen */
#define LOOK_SHARE 50 /* 1/50 of the time may be spent on it */
#define ROOM_LEAST (256ULL << 20) /* free on a disk, for writes to be answered ahead: ten times what sockets hold */
#define ROOM_LOOK (8ULL << 20) /* bytes written between two looks */

/* A file whose calls the host answers. */
struct shepherd_file {
	uint32_t id;
	int fd; /* the guest's */
	bool written; /* it is not read there, but written */
	bool in_memory; /* a written one is on tmpfs */
	int own; /* ours, with the lease; -1: given up, or a direct file. A written one's is the guest's own */
	uint64_t recalled_ns; /* 0: it has not been */
	uint64_t bytes; /* written since the room was looked at */
};

/* What a write could not do that was answered before. */
struct shepherd_failed {
	int fd, error;
};

/* Calls that read or write by a descriptor, one after the other. */
struct shepherd_uses {
	int fd;
	unsigned n, enough; /* by which it is looked what it stands for; 0: as at first */
};

struct files {
	enum { FILES_UNKNOWN, FILES_ABLE, FILES_UNABLE } able;
	bool kept; /* by the node's configuration */
	struct shepherd_file *v;
	size_t n;
	struct owed_call *owed; /* in their order */
	size_t owed_n;
	uint32_t last;
	struct loop_watch *late;
	struct shepherd_uses uses[16];
	struct pipes pipes;
	struct shepherd_failed *failed;
	size_t failed_n;
	uint64_t look_ns; /* not before then it is looked again who has a descriptor */
};

struct files *files_new(void)
{
	return calloc(1, sizeof(struct files));
}

static bool is_set(const char *path, long least)
{
	char text[32];

	return file_read_small(path, text, sizeof(text)) > 0 && strtol(text, NULL, 10) >= least;
}

bool files_are_lent(struct shepherd *s)
{
	if (s->files->able == FILES_UNKNOWN)
		s->files->able = is_set("/proc/sys/fs/leases-enable", 1) &&
					 is_set("/proc/sys/fs/lease-break-time", KERNEL_LEAST)
				     ? FILES_ABLE
				     : FILES_UNABLE;
	return s->host_knows >= HOST_KNOWS_FILES && !s->shares && !s->files->kept && s->files->able == FILES_ABLE;
}

static struct shepherd_file *find_by_id(struct shepherd *s, uint32_t id)
{
	for (size_t i = 0; i < s->files->n; i++) {
		if (s->files->v[i].id == id)
			return &s->files->v[i];
	}
	return NULL;
}

static void give_up(struct shepherd_file *f)
{
	if (f->own < 0)
		return;
	if (!f->written)
		(void)fcntl(f->own, F_SETLEASE, F_UNLCK);
	(void)close(f->own);
	f->own = -1;
}

/* ---- lending --------------------------------------------------------------------------------------------------- */

/* relatime, mount(8): would reading it now change when it was read last? */
static bool notes_reading(const struct stat *st)
{
	struct timespec now;

	(void)clock_gettime(CLOCK_REALTIME, &now);
	return st->st_atime <= st->st_mtime || st->st_atime <= st->st_ctime || now.tv_sec - st->st_atime >= 24L * 3600;
}

/* A descriptor of our own for the guest's file, with a lease. What is read by it must not show where the guest has read
 * nothing. */
static int take_lease(const struct shepherd *s, const char *path, struct stat *st, bool *quiet)
{
	_cleanup_close_ int fd = -1;

	if (stat(path, st) < 0 || !S_ISREG(st->st_mode) || !st->st_size || alone_has_file(s, st))
		return -EINVAL;
	fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOATIME);
	*quiet = fd >= 0 || !notes_reading(st);
	if (fd < 0)
		fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	if (fd < 0 || !file_leases_tell_all(fd) || fcntl(fd, F_SETLEASE, F_RDLCK) < 0 || fstat(fd, st) < 0)
		return -EBUSY;
	return take_fd(&fd);
}

static bool add_file(struct shepherd *s, struct shepherd_file f)
{
	struct shepherd_file *v = reallocarray(s->files->v, s->files->n + 1, sizeof(*v));

	if (!v)
		return false;
	s->files->v = v;
	f.id = ++s->files->last;
	v[s->files->n++] = f;
	return true;
}

/* What the descriptor of the process stands for. */
static int same_file(const struct shepherd *s, int fd)
{
	_cleanup_close_ int process = pidfd_open(s->pid, 0);

	return process < 0 ? -errno : (int)syscall(SYS_pidfd_getfd, process, fd, 0);
}

/* The host will say where it has read to. */
static bool can_set_position(const struct shepherd *s, int fd)
{
	_cleanup_close_ int same = same_file(s, fd);

	return same >= 0;
}

/* By its name, as asking the file system is a trip. Whether it is true, the ticket shows. */
static bool seems_on_host(const struct shepherd *s, const char *link)
{
	char path[256] = "", part[80];

	(void)snprintf(part, sizeof(part), "/mfs/.%s/", s->host);
	return s->host_knows >= HOST_KNOWS_DIRECT && readlink(link, path, sizeof(path) - 1) > 0 && strstr(path, part);
}

/* The lease is the executor's on the host, and the agent looks at it itself. */
static int lend_direct(struct shepherd *s, const struct wire_file_kept *like)
{
	_cleanup_close_ int same = same_file(s, (int)like->fd);
	struct wire_file_direct m = {.seq = like->seq, .fd = like->fd, .position = like->position};
	struct ticket ticket;
	struct stat st;

	if (same < 0 || fstat(same, &st) < 0 || !S_ISREG(st.st_mode) || ioctl(same, TICKET_IOCTL, &ticket) < 0 ||
	    !add_file(s, (struct shepherd_file){.fd = (int)like->fd, .own = -1}))
		return 0;
	m.file = s->files->last;
	m.attributes = (struct wire_bytes){(void *)&st, sizeof(st)};
	m.pass = (struct wire_bytes){(void *)&ticket, sizeof(ticket)};
	return wire_file_direct_encode(&m, link_out(s->link));
}

static int lend_file(struct deputy *d, int fd, uint64_t position)
{
	struct shepherd *s = d->s;
	struct wire_file_kept m = {.seq = d->call.m.seq, .fd = (uint32_t)fd, .position = position};
	uint8_t content[16384];
	struct stat st;
	char path[60];
	bool quiet;
	ssize_t n;
	int own;

	if (!s->files->last && !can_set_position(s, fd)) {
		s->files->able = FILES_UNABLE;
		return 0;
	}
	(void)snprintf(path, sizeof(path), "/proc/%d/fd/%d", s->pid, fd);
	if (seems_on_host(s, path))
		return lend_direct(s, &m);
	own = take_lease(s, path, &st, &quiet);
	if (own < 0)
		return 0;
	if (!add_file(s, (struct shepherd_file){.fd = fd, .own = own})) {
		(void)close(own);
		return 0;
	}
	m.file = s->files->last;
	m.attributes = (struct wire_bytes){(void *)&st, sizeof(st)};
	if (quiet && (uint64_t)st.st_size - position <= sizeof(content)) {
		n = pread(own, content, sizeof(content), (off_t)position);
		m.content = (struct wire_bytes){content, n > 0 ? (uint32_t)n : 0};
	}
	return wire_file_kept_encode(&m, link_out(s->link));
}

/* Then the deputy's position, or the descriptor itself, may be out of date. */
bool files_is_lent(const struct shepherd *s, int fd)
{
	for (size_t i = 0; i < s->files->n; i++) {
		if (s->files->v[i].fd == fd)
			return true;
	}
	for (size_t i = 0; i < s->files->owed_n; i++) {
		if (s->files->owed[i].fd == fd)
			return true;
	}
	return false;
}

/* Is it worth looking at the descriptor, and what is it of? Less and less often, if nothing comes of it. */
static bool used_often(struct shepherd *s, int fd, mode_t *ret_type)
{
	struct shepherd_uses *of = &s->files->uses[(unsigned)fd % ARRAY_SIZE(s->files->uses)];
	struct stat st;
	char path[60];

	if (of->fd != fd || !of->enough)
		*of = (struct shepherd_uses){.fd = fd, .enough = OFTEN};
	if (files_is_lent(s, fd) || pipes_have(&s->files->pipes, fd) || ++of->n < of->enough)
		return false;
	of->n = 0;
	if (of->enough < SELDOM)
		of->enough *= 2;
	(void)snprintf(path, sizeof(path), "/proc/%d/fd/%d", s->pid, fd);
	*ret_type = stat(path, &st) == 0 ? st.st_mode & S_IFMT : 0;
	return true;
}

/* ---- descriptors from before: who else has them? --------------------------------------------------------------- */

/* True also where nobody may look. */
static bool is_same(const struct shepherd *s, int fd, pid_t pid, long other)
{
	long r = syscall(SYS_kcmp, s->pid, pid, KCMP_FILE, (unsigned long)fd, other);

	return r == 0 ? pid != s->pid || other != fd : r < 0 && errno != EBADF && errno != ESRCH;
}

/* Of one process. Only its own user may list its `fd`; for `fdinfo` CAP_SYS_PTRACE is enough (Linux 5.14). */
static bool process_has_it(struct shepherd *s, int fd, pid_t pid)
{
	_cleanup_closedir_ DIR *dir = NULL;
	struct dirent *e;
	char path[40];

	(void)snprintf(path, sizeof(path), "/proc/%d/fdinfo", pid);
	dir = opendir(path);
	if (!dir)
		return errno != ENOENT && errno != ESRCH;
	while ((e = readdir(dir))) {
		if (e->d_name[0] != '.' && is_same(s, fd, pid, strtol(e->d_name, NULL, 10)))
			return true;
	}
	return false;
}

/* Has no other descriptor got what is open at this one? With `duplicates`, the process's own and ours may. False also
 * if that takes too long to find out. */
static bool is_alone(struct shepherd *s, int fd, bool duplicates)
{
	_cleanup_closedir_ DIR *proc = opendir("/proc");
	uint64_t begun = clock_mono_ns();
	struct dirent *e;
	bool alone = proc;

	while (alone && (e = readdir(proc))) {
		pid_t pid = (pid_t)strtol(e->d_name, NULL, 10);

		/* init may be closed even to us, and reads no file of a program. */
		if (pid > 1 && !(duplicates && (pid == s->pid || pid == getpid())))
			alone = !process_has_it(s, fd, pid) && clock_mono_ns() - begun < LOOK_NS;
	}
	s->files->look_ns = clock_mono_ns() + (clock_mono_ns() - begun) * LOOK_SHARE;
	return alone;
}

bool files_nobody_else_has(struct shepherd *s, int fd)
{
	return clock_mono_ns() >= s->files->look_ns && is_alone(s, fd, true);
}

static int offer_old(struct deputy *d, int fd)
{
	struct shepherd *s = d->s;
	char path[60], text[512];
	unsigned long long position;
	mode_t type;

	if (clock_mono_ns() < s->files->look_ns || !used_often(s, fd, &type) || type != S_IFREG)
		return 0;
	(void)snprintf(path, sizeof(path), "/proc/%d/fdinfo/%d", s->pid, fd);
	/* Our open() would break a lease that the process has itself. */
	if (!is_alone(s, fd, false) || file_read_small(path, text, sizeof(text)) < 0 || strstr(text, " LEASE ") ||
	    sscanf(text, "pos: %llu", &position) != 1)
		return 0;
	return lend_file(d, fd, position);
}

/* ---- writing --------------------------------------------------------------------------------------------------- */

/* The options of the file system, as mountinfo has them at the end of its line: proc_pid_mountinfo(5). */
static bool has_quota(const struct stat *st)
{
	_cleanup_fclose_ FILE *f = fopen("/proc/self/mountinfo", "re");
	_cleanup_free_ char *line = NULL;
	unsigned major, minor;
	size_t cap = 0;

	while (f && getline(&line, &cap, f) > 0) {
		if (sscanf(line, "%*u %*u %u:%u", &major, &minor) == 2 && makedev(major, minor) == st->st_dev) {
			const char *options = strstr(line, " - "), *at = options ? strstr(options, "quota") : NULL;

			return !options || (at && (at[-1] != 'o' || at[-2] != 'n'));
		}
	}
	return true; /* nothing is known */
}

static bool has_room(int fd)
{
	struct statfs fs;

	return fstatfs(fd, &fs) == 0 && fs.f_bavail >= ROOM_LEAST / (uint64_t)fs.f_bsize;
}

/* An ordinary file, which nothing keeps from growing. */
static bool may_be_ahead(const struct shepherd *s, int fd)
{
	struct rlimit limit;
	struct stat st;
	int flags = fcntl(fd, F_GETFL);

	return flags >= 0 && (flags & O_ACCMODE) != O_RDONLY && !(flags & (O_DIRECT | O_SYNC | O_DSYNC | O_PATH)) &&
	       fstat(fd, &st) == 0 && S_ISREG(st.st_mode) && !(st.st_mode & (S_ISUID | S_ISGID)) &&
	       file_leases_tell_all(fd) && has_room(fd) && prlimit(s->pid, RLIMIT_FSIZE, NULL, &limit) == 0 &&
	       limit.rlim_cur == RLIM_INFINITY && !has_quota(&st);
}

static int offer_ahead(struct deputy *d, int fd)
{
	struct shepherd *s = d->s;
	struct wire_file_ahead m = {.seq = d->call.m.seq, .fd = (uint32_t)fd, .file = s->files->last + 1};
	_cleanup_close_ int own = -1;
	struct statfs fs;
	mode_t type;

	if (!used_often(s, fd, &type))
		return 0;
	if (type == S_IFIFO && s->host_knows >= HOST_KNOWS_PIPES && s->threads_n == 1 && files_nobody_else_has(s, fd))
		pipes_add(s, &s->files->pipes, fd);
	if (type == S_IFREG)
		own = same_file(s, fd);
	if (own < 0 || !may_be_ahead(s, own) || fstatfs(own, &fs) < 0)
		return 0;
	if (!add_file(s, (struct shepherd_file){
			     .fd = fd, .own = own, .written = true, .in_memory = fs.f_type == TMPFS_MAGIC}))
		return 0;
	(void)take_fd(&own);
	return wire_file_ahead_encode(&m, link_out(s->link));
}

void files_note_failure(struct shepherd *s, int fd, int error)
{
	struct shepherd_failed *v = reallocarray(s->files->failed, s->files->failed_n + 1, sizeof(*v));

	log_warn("process %d: what it wrote ahead by descriptor %d is lost: %s", s->pid, fd, strerror(-error));
	if (v) {
		s->files->failed = v;
		v[s->files->failed_n++] = (struct shepherd_failed){fd, error};
	}
}

/* Calls that may fail for what was written before, close(2). */
static bool tells_failure(unsigned nr)
{
	static const unsigned calls[] = {SYS_write,    SYS_writev, SYS_pwrite64,  SYS_pwritev,
					 SYS_pwritev2, SYS_fsync,  SYS_fdatasync, SYS_close};

	for (size_t i = 0; i < ARRAY_SIZE(calls); i++) {
		if (calls[i] == nr)
			return true;
	}
	return false;
}

/* Told once, by the next such call. */
static int take_failure(struct shepherd *s, const struct wire_call *m)
{
	for (size_t i = 0; tells_failure(m->nr) && i < s->files->failed_n; i++) {
		struct shepherd_failed f = s->files->failed[i];

		if ((int)m->args[0] != f.fd)
			continue;
		s->files->failed[i] = s->files->failed[--s->files->failed_n];
		return f.error;
	}
	return 0;
}

static void on_silence(void *arg)
{
	struct shepherd *s = arg;
	uint64_t now = clock_mono_ns(), next = 0;

	s->files->late = NULL;
	for (size_t i = 0; i < s->files->n; i++) {
		struct shepherd_file *f = &s->files->v[i];

		if (f->own < 0 || f->written || !f->recalled_ns)
			continue;
		if (now >= f->recalled_ns + SILENT_NS)
			give_up(f); /* the host does not read it any more, whatever has become of it */
		else if (!next || f->recalled_ns < next)
			next = f->recalled_ns;
	}
	if (next)
		s->files->late = loop_add_timer(s->loop, next + SILENT_NS, on_silence, s);
}

static int recall_file(struct shepherd *s, struct shepherd_file *f)
{
	f->recalled_ns = clock_mono_ns();
	if (!f->written && !s->files->late)
		s->files->late = loop_add_timer(s->loop, f->recalled_ns + SILENT_NS, on_silence, s);
	return wire_file_recall_encode(&(struct wire_file_recall){.file = f->id}, link_out(s->link));
}

bool files_any_ahead(const struct shepherd *s)
{
	bool any = false;

	for (size_t i = 0; i < s->files->n; i++)
		any |= s->files->v[i].written;
	for (size_t i = 0; i < ARRAY_SIZE(s->files->pipes.v); i++)
		any |= s->files->pipes.v[i].pages != 0;
	return any;
}

int files_recall_ahead(struct shepherd *s)
{
	int r = 0;

	memset(s->files->pipes.v, 0, sizeof(s->files->pipes.v)); /* their room ends with each call */
	for (size_t i = 0; r == 0 && i < s->files->n; i++)
		r = s->files->v[i].written && !s->files->v[i].recalled_ns ? recall_file(s, &s->files->v[i]) : 0;
	return r;
}

/* Pages of tmpfs count against the control group of whoever makes them, for as long as the file lives. So the deputy
 * makes those that we are about to write. While it moves, or if it fails, they count against ours. */
static int make_pages(struct shepherd *s, const struct shepherd_file *f, const struct wire_file_write *m)
{
	bool appends = fcntl(f->own, F_GETFL) & O_APPEND;
	struct deputy *d;
	struct stat st;
	uint64_t at;
	int64_t v;
	int r;

	if (shepherd_moves(s) || fstat(f->own, &st) < 0)
		return 0;
	at = appends ? (uint64_t)st.st_size : m->placed ? m->at : (uint64_t)lseek(f->own, 0, SEEK_CUR);
	if (at == (uint64_t)st.st_size && at % IMAGE_PAGE && at % IMAGE_PAGE + m->content.len <= IMAGE_PAGE)
		return 0;
	d = deputy_borrow(s, &r);
	if (d)
		r = tracee_syscall(&d->t, &v, SYS_fallocate, (uint64_t)f->fd, FALLOC_FL_KEEP_SIZE, at, m->content.len,
				   0, 0);
	return r < 0 || !d ? r : deputy_give_back(d);
}

/* All of it, or an error. */
static int write_all(int fd, const struct wire_file_write *m)
{
	for (uint32_t done = 0; done < m->content.len;) {
		const uint8_t *p = m->content.data + done;
		size_t n = m->content.len - done;
		ssize_t wrote = m->placed ? pwrite(fd, p, n, (off_t)(m->at + done)) : write(fd, p, n);

		if (wrote <= 0)
			return wrote < 0 ? -errno : -ENOSPC;
		done += (uint32_t)wrote;
	}
	return 0;
}

int file_written(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct wire_file_write m;
	struct shepherd_file *f;
	int r = wire_file_write_decode(&m, body, n);

	f = r < 0 ? NULL : find_by_id(s, m.file);
	if (!f || !f->written)
		return -EPROTO;
	s->bytes_in += m.content.len;
	if (f->own < 0) /* an earlier one has failed, and the host does not know yet */
		return 0;
	r = f->in_memory ? make_pages(s, f, &m) : 0;
	if (r < 0)
		return r;
	r = write_all(f->own, &m);
	f->bytes += m.content.len;
	if (r == 0 && f->bytes >= ROOM_LOOK) {
		f->bytes = 0;
		r = has_room(f->own) ? 0 : 1;
	}
	if (r < 0) {
		(void)close(take_fd(&f->own));
		files_note_failure(s, f->fd, r);
	}
	if (r == 0 || f->recalled_ns)
		return 0;
	r = recall_file(s, f);
	return r < 0 ? r : shepherd_send(s);
}

int pipe_written(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct wire_pipe_write m;
	int r = wire_pipe_write_decode(&m, body, n), lost = 0;

	if (r < 0)
		return r;
	s->bytes_in += m.content.len;
	r = pipes_write(s, &s->files->pipes, &m, &lost);
	if (lost)
		files_note_failure(s, (int)m.fd, lost);
	return r;
}

static int offer_file(struct deputy *d, int64_t *ret)
{
	const uint64_t *args = d->call.m.args;
	uint64_t flags = 0;

	switch (d->call.m.nr) {
	case SYS_openat:
		flags = args[2];
		break;
	case SYS_open:
		flags = args[1];
		break;
	case SYS_read:
	case SYS_readv:
	case SYS_pread64:
		return offer_old(d, (int)args[0]);
	case SYS_write:
	case SYS_writev:
	case SYS_pwrite64:
		return offer_ahead(d, (int)args[0]);
	default:
		return 0;
	}
	d->s->files->uses[(unsigned)*ret % ARRAY_SIZE(d->s->files->uses)].enough = 0; /* another file */
	return flags & (O_ACCMODE | O_PATH | O_DIRECT | O_DIRECTORY) ? 0 : lend_file(d, (int)*ret, 0);
}

int files_offer(struct deputy *d, int64_t *ret)
{
	struct shepherd *s = d->s;
	int r;

	if (*ret >= 0 && s->files->failed_n) {
		int error = take_failure(s, &d->call.m);

		*ret = error ? error : *ret;
	}
	pipes_note(s, &s->files->pipes, &d->call.m);
	r = direct_offer(d, *ret);
	if (r < 0 || shepherd_moves(s) || !files_are_lent(s))
		return r < 0 ? r : 0;
	r = *ret < 0 || r > 0 ? 0 : offer_file(d, ret);
	return r < 0 ? r : pipes_tell(s, &s->files->pipes);
}

/* ---- what the host says ---------------------------------------------------------------------------------------- */

int file_asked(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct wire_file_content out = {0};
	struct shepherd_file *f;
	struct wire_file_ask m;
	ssize_t got;
	int r = wire_file_ask_decode(&m, body, n);

	if (r < 0 || m.bytes > sizeof(s->page_buffer))
		return -EPROTO;
	f = find_by_id(s, m.file);
	if (!f || f->own < 0) /* it has been told, or will see that its term is over */
		return 0;
	got = pread(f->own, s->page_buffer, m.bytes, (off_t)m.at);
	out.file = m.file;
	out.at = m.at;
	out.content = (struct wire_bytes){s->page_buffer, got == m.bytes ? m.bytes : 0};
	r = wire_file_content_encode(&out, link_out(s->link));
	return r < 0 ? r : shepherd_send(s);
}

/* The position belongs to what is open, not to the descriptor: ours for the same has it too. */
static int set_position(const struct shepherd *s, int fd, uint64_t position)
{
	_cleanup_close_ int same = same_file(s, fd);

	return same < 0 || lseek(same, (off_t)position, SEEK_SET) < 0 ? -errno : 0;
}

int file_given_back(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct shepherd_file *f;
	struct wire_file_back m;
	int r = wire_file_back_decode(&m, body, n);

	f = r < 0 ? NULL : find_by_id(s, m.file);
	if (!f)
		return -EPROTO;
	if (m.moved)
		r = set_position(s, f->fd, m.position);
	give_up(f);
	*f = s->files->v[--s->files->n];
	return r;
}

/* Each is cheaper than a trip, but dearer than at home: who makes thousands in a second should be there. */
int file_served(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct wire_file_served m;
	int r = wire_file_served_decode(&m, body, n);

	if (r < 0)
		return r;
	s->calls += m.calls / SERVED_PER_TRIP;
	s->status_due = true;
	return 0;
}

int files_owe(struct shepherd *s, struct owed_call call)
{
	struct owed_call *v = reallocarray(s->files->owed, s->files->owed_n + 1, sizeof(*v));

	if (!v)
		return -ENOMEM;
	s->files->owed = v;
	v[s->files->owed_n++] = call;
	return 0;
}

/* Others hear of it by calls of the guest, which come behind. */
int file_closed(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct shepherd_file *f;
	struct wire_file_closed m;
	int r = wire_file_closed_decode(&m, body, n);

	f = r < 0 ? NULL : find_by_id(s, m.file);
	if (!f)
		return -EPROTO;
	r = files_owe(s, (struct owed_call){.nr = SYS_close, .fd = f->fd});
	if (r < 0)
		return r;
	give_up(f);
	*f = s->files->v[--s->files->n];
	return 0;
}

int files_close(struct deputy *d)
{
	struct shepherd *s = d->s;
	bool masked = d->t.masked;
	int64_t v;
	int r = 0;

	if (!s->files->owed_n)
		return 0;
	if (!masked)
		r = tracee_mask_all(&d->t);
	while (r == 0 && s->files->owed_n) {
		struct owed_call c = s->files->owed[0];

		files_paid(s, 1);
		r = tracee_syscall(&d->t, &v, c.nr, (uint64_t)c.fd, c.more[0], c.more[1], 0, 0, 0);
	}
	return r < 0 || masked ? r : tracee_unmask(&d->t);
}

size_t files_owed(const struct shepherd *s, const struct owed_call **ret)
{
	*ret = s->files->owed;
	return s->files->owed_n;
}

void files_paid(struct shepherd *s, size_t n)
{
	s->files->owed_n -= n;
	if (n)
		memmove(s->files->owed, s->files->owed + n, s->files->owed_n * sizeof(struct owed_call));
}

int files_close_soon(struct shepherd *s)
{
	struct deputy *d;
	int r;

	if (!s->files->owed_n || shepherd_moves(s))
		return 0;
	d = deputy_borrow(s, &r);
	if (d)
		r = files_close(d);
	return r < 0 || !d ? r : deputy_give_back(d);
}

/* ---- writers --------------------------------------------------------------------------------------------------- */

void files_forget(struct shepherd *s)
{
	for (size_t i = 0; i < s->files->n; i++)
		(void)close(s->files->v[i].own); /* the lease is our maker's */
	free(s->files->v);
	free(s->files->owed);
	free(s->files->failed);
	*s->files = (struct files){.kept = s->files->kept};
}

int files_allow(struct shepherd *s, bool allowed)
{
	int r = 0;

	s->files->kept = !allowed;
	if (allowed)
		return 0;
	for (size_t i = 0; s->link && r == 0 && i < s->files->n; i++)
		r = s->files->v[i].recalled_ns ? 0 : recall_file(s, &s->files->v[i]);
	return r < 0 || !s->link ? r : shepherd_send(s);
}

void files_broken(struct shepherd *s)
{
	bool any = false;

	for (size_t i = 0; s->link && i < s->files->n; i++) {
		struct shepherd_file *f = &s->files->v[i];

		if (f->own >= 0 && !f->written && !f->recalled_ns && fcntl(f->own, F_GETLEASE) != F_RDLCK)
			any |= recall_file(s, f) == 0;
	}
	if (any)
		(void)!shepherd_send(s);
}
