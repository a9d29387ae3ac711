/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Files that the guest reads on its host.
 * Promise: as long as the host reads one nobody can write it, and whoever wants to waits until the host has given it
 * back: a trip, or 12 s if the host is silent. Must not: lend a file by a descriptor that another process may use, as
 * its position is with the host; or one of a file system whose leases do not tell of all writers.
 *
 * Processes that only wait for the guest may have the descriptor (idle_ancestors.c). They go on when it is killed, and then
 * the host can tell nothing any more. So it keeps telling the position of such a file (FILE_SHARED).
 *
 * The kernel keeps writers waiting (a read lease, fcntl(2)) and tells us by SIGIO. It would let them go on by itself
 * after /proc/sys/fs/lease-break-time.
 */
#include "lent.h"
#include "home/memory/exclusive_shm.h"
#include "home/core/deputy.h"
#include "direct.h"
#include "home/core/link.h"
#include "home/cache/lookup.h"
#include "home/cache/idmap.h"
#include "pipe_reads.h"
#include "home/core/stats.h"
#include "home/memory/dedup.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "link/checksum.h"
#include "wire/ticket.h"

#define SMALL (16U << 10) /* such a file goes with its loan, whatever the guest has read of others */
#define FIRST_MOST WIRE_FILE_KEPT_CONTENT_MAX
#define WANTED_NS (10 * NSEC_PER_SEC) /* a client of NFS 3 tries again after five: NFS_JUKEBOX_RETRY_TIME */
#define FIRST_FADES 16 /* by this part with each larger file */

/* Takes the place that is free soonest. */
static void note_wanted(struct files *all, int own)
{
	struct shepherd_wanted *w = all->wanted;
	struct stat st;

	for (size_t i = 1; i < ARRAY_SIZE(all->wanted); i++)
		w = all->wanted[i].until_ns < w->until_ns ? &all->wanted[i] : w;
	if (fstat(own, &st) == 0)
		*w = (struct shepherd_wanted){st.st_dev, st.st_ino, st.st_ctim, clock_mono_ns() + WANTED_NS};
}

/* A writer that does not wait, as a file server does not, tries again later. It would meet a new lease each time. */
static bool is_wanted(const struct files *all, const struct stat *st)
{
	for (const struct shepherd_wanted *w = all->wanted; w < all->wanted + ARRAY_SIZE(all->wanted); w++) {
		if (w->ino == st->st_ino && w->dev == st->st_dev && w->changed.tv_sec == st->st_ctim.tv_sec &&
		    w->changed.tv_nsec == st->st_ctim.tv_nsec && clock_mono_ns() < w->until_ns)
			return true;
	}
	return false;
}

/* A descriptor of our own for the guest's file, with a lease. *quiet: it sets no access time. */
static int take_lease(const struct shepherd *s, const char *path, struct stat *st, bool *quiet)
{
	_cleanup_close_ int fd = -1;

	if (stat(path, st) < 0 || !S_ISREG(st->st_mode) || !st->st_size || exclusive_shm_has_file(s, st) ||
	    is_wanted(s->files, st))
		return -EINVAL;
	fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOATIME);
	*quiet = fd >= 0;
	if (fd < 0)
		fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	if (fd < 0 || !file_leases_tell_all(fd) || fcntl(fd, F_SETLEASE, F_RDLCK) < 0 || fstat(fd, st) < 0)
		return -EBUSY;
	return take_fd(&fd);
}

/* Our open() would break a lease that was taken by the guest's open file.
 * With O_DIRECT the guest wants no cache, and the kernel checks how its reads are aligned. */
static bool may_open_old(const struct shepherd *s, int fd, uint64_t *ret_position)
{
	struct proc_fd info;

	if (proc_read_fd(s->pid, fd, &info) < 0)
		return false;
	*ret_position = info.position;
	return !info.leased && !(info.flags & O_DIRECT);
}

bool reads_could_lease(const struct shepherd *s, int fd)
{
	_cleanup_close_ int own = -1;
	struct stat st;
	uint64_t position;
	char link[60];
	bool quiet;

	if (!lent_is_plain(s, fd) || !may_open_old(s, fd, &position))
		return false;
	(void)snprintf(link, sizeof(link), "/proc/%d/fd/%d", s->pid, fd);
	own = take_lease(s, link, &st, &quiet);
	return own >= 0;
}

/* The host will say where it has read to. */
static bool can_set_position(const struct shepherd *s, int fd)
{
	_cleanup_close_ int same = proc_copy_fd(s->pid, fd);

	return same >= 0;
}

/* By its name, as asking the file system is a trip. Whether it is true, the ticket shows. */
static bool seems_on_host(const struct shepherd *s, const char *path)
{
	char part[80];

	(void)snprintf(part, sizeof(part), "/mfs/.%s/", s->host);
	return strstr(path, part);
}

/* The lease is the executor's on the host, and the agent looks at it itself. */
static int lend_direct(struct shepherd *s, const struct wire_file_kept *like)
{
	_cleanup_close_ int same = proc_copy_fd(s->pid, (int)like->fd);
	struct wire_file_direct m = {.seq = like->seq, .fd = like->fd, .position = like->position};
	struct ticket ticket;
	struct stat st;

	if (same < 0 || fstat(same, &st) < 0 || !S_ISREG(st.st_mode) || ioctl(same, TICKET_IOCTL, &ticket) < 0 ||
	    !lent_add(s, (struct shepherd_file){.fd = (int)like->fd, .own = -1}))
		return 0;
	m.file = s->files->last;
	lent_show_attributes(s, &st);
	m.attributes = (struct wire_bytes){(void *)&st, sizeof(st)};
	m.pass = (struct wire_bytes){(void *)&ticket, sizeof(ticket)};
	return wire_file_direct_encode(&m, link_out(s->link));
}

/* Of a larger file goes as much as the guest has lately asked for at the beginning of others. We do not hear whether
 * it reads what it gets unasked, so that amount fades until it asks again. */
static struct wire_bytes first_content(struct shepherd *s, int own, uint64_t position, uint64_t size)
{
	uint32_t *first = &s->files->first_bytes;
	uint64_t bytes = size > position ? size - position : 0;
	ssize_t n;

	if (bytes > SMALL) {
		bytes = *first >= SMALL ? MIN(bytes, *first) : 0;
		*first -= *first / FIRST_FADES;
	}
	n = bytes ? pread(own, s->page_buffer, bytes, (off_t)position) : 0;
	return (struct wire_bytes){s->page_buffer, n > 0 ? (uint32_t)n : 0};
}

/* For a file that we can read without a trace. */
static int send_content(struct shepherd *s, struct wire_file_kept *m, const char *path, const struct stat *st)
{
	struct shepherd_file *f = lent_by_id(s, m->file);
	int r = (uint64_t)st->st_size > m->position + SMALL ? dedup_offer(s, m, f->own, path, st) : 0;

	f->twin = r > 0;
	if (r != 0)
		return r < 0 ? r : 0;
	m->content = first_content(s, f->own, m->position, (uint64_t)st->st_size);
	s->bytes_out += m->content.len;
	return wire_file_kept_encode(m, link_out(s->link));
}

/* Rust and libuv ask by statx(2) where others use fstat(2). */
static int tell_statx(struct shepherd *s, uint32_t file, int own)
{
	struct statx x;
	struct wire_file_statx m = {.file = file, .mask = s->files->statx_mask, .attributes = {(void *)&x, sizeof(x)}};

	if (!m.mask || statx(own, "", AT_EMPTY_PATH, m.mask, &x) < 0 ||
	    !idmap_map(s, &x.stx_uid, &x.stx_gid))
		return 0;
	return wire_file_statx_encode(&m, link_out(s->link));
}

static int tell_path(struct shepherd *s, uint32_t file, const char *path)
{
	struct wire_file_path m = {.file = file, .path = {(const uint8_t *)path, (uint32_t)strlen(path)}};

	if (!s->files->asks_paths || !m.path.len ||
	    m.path.len > WIRE_FILE_PATH_PATH_MAX)
		return 0;
	return wire_file_path_encode(&m, link_out(s->link));
}

static int tell_copy(struct shepherd *s, uint32_t file, int copy)
{
	const struct wire_file_copy m = {.file = file, .fd = (uint32_t)copy};

	return copy < 0 ? 0 : wire_file_copy_encode(&m, link_out(s->link));
}

int reads_lend(struct deputy *d, int fd, int copy, uint64_t position)
{
	struct shepherd *s = d->s;
	struct wire_file_kept m = {.seq = d->call.m.seq, .fd = (uint32_t)fd, .position = position};
	struct stat st, shown;
	char link[60], path[PATH_MAX];
	bool quiet, noted;
	ssize_t n;
	int own, r;

	(void)snprintf(link, sizeof(link), "/proc/%d/fd/%d", s->pid, fd);
	n = readlink(link, path, sizeof(path) - 1);
	path[n < 0 ? 0 : n] = '\0';
	if (seems_on_host(s, path))
		return copy < 0 ? lend_direct(s, &m) : 0;
	if (!lent_is_plain(s, fd))
		return 0;
	if (!s->files->last && !can_set_position(s, fd)) {
		s->files->able = FILES_UNABLE;
		return 0;
	}
	own = take_lease(s, link, &st, &quiet);
	if (own < 0)
		return 0;
	noted = lookup_notes_reading(own, false, file_access_is_due(st.st_atim, st.st_mtim, st.st_ctim));
	if (!lent_add(s, (struct shepherd_file){.fd = fd, .own = own, .notes_reading = noted, .begun_at = position})) {
		(void)close(own);
		return 0;
	}
	m.file = s->files->last;
	shown = st;
	lent_show_attributes(s, &shown);
	if (shown.st_mode && (tell_statx(s, m.file, own) < 0 || tell_path(s, m.file, path) < 0))
		return -ENOMEM;
	if (tell_copy(s, m.file, copy) < 0)
		return -ENOMEM;
	m.attributes = (struct wire_bytes){(void *)&shown, sizeof(shown)};
	r = quiet || !noted ? send_content(s, &m, path, &st) : wire_file_kept_encode(&m, link_out(s->link));
	return r < 0 || st.st_size <= SMALL || lent_by_id(s, m.file)->twin ? r : lent_tell_inode(s, &st, 0);
}

/* Java asks for the size of a file at each read of text that is not all ASCII. */
int reads_tell_attributes(struct shepherd *s, int fd)
{
	const struct shepherd_file *f = lent_by_fd(s, fd);
	struct stat st;
	struct wire_file_attributes m = {.attributes = {(void *)&st, sizeof(st)}};

	if (!f || f->written || f->own < 0 || fstat(f->own, &st) < 0)
		return 0;
	m.file = f->id;
	lent_show_attributes(s, &st);
	return wire_file_attributes_encode(&m, link_out(s->link));
}

/* The file that was lent last. */
static int tell_shared(struct shepherd *s, const struct waiters *waiters, uint64_t position)
{
	struct shepherd_file *f = lent_by_id(s, s->files->last);

	f->waiters = *waiters;
	f->told = position;
	return wire_file_shared_encode(&(struct wire_file_shared){.file = f->id}, link_out(s->link));
}

static int lend_old(struct deputy *d, int fd, bool single)
{
	struct shepherd *s = d->s;
	struct waiters waiters = {0};
	uint32_t last = s->files->last;
	int copy = -1, r;
	const struct sharers_question q = {fd, .copy = &copy,
					   .but = &waiters};
	enum sharers_answer others;
	uint64_t position;

	if (!single)
		waiters = idle_ancestors_find(s->pid);
	others = single ? SHARERS_NONE : sharers_find(s, q);
	if (others == SHARERS_LATER || (copy >= 0 && files_is_lent(s, copy)) || !may_open_old(s, fd, &position))
		return 0;
	r = others == SHARERS_NONE ? reads_lend(d, fd, copy, position) : 0;
	if (r == 0 && s->files->last == last)
		return scans_offer_read(d, fd, others == SHARERS_NONE && !waiters.n && copy < 0);
	return r < 0 || !waiters.n ? r : tell_shared(s, &waiters, position);
}

int reads_position_told(struct shepherd *s, struct shepherd_file *f, uint64_t position)
{
	int r = lent_set_position(s, f->fd, position);

	f->told = position;
	if (r < 0 || f->recalled_ns || idle_ancestors_sleep(&f->waiters))
		return r;
	r = lent_recall(s, f);
	return r < 0 ? r : shepherd_send(s);
}

/* False also if that cannot be found out. */
static bool is_where_told(const struct shepherd *s, const struct shepherd_file *f)
{
	_cleanup_close_ int same = proc_copy_fd(s->pid, f->fd);

	return same >= 0 && lseek(same, 0, SEEK_CUR) == (off_t)f->told;
}

int files_check_shared(struct shepherd *s)
{
	int r = 0;

	for (size_t i = 0; r == 0 && i < s->files->n; i++) {
		struct shepherd_file *f = &s->files->v[i];

		if (f->waiters.n && !f->recalled_ns && !is_where_told(s, f))
			r = lent_recall(s, f);
	}
	return r;
}

int reads_offer_old(struct deputy *d, int fd, int64_t got)
{
	struct shepherd *s = d->s;
	bool single = direct_is_single(s, fd);
	mode_t type;
	int r;

	if ((!single && !sharers_may_look(s)) || !lent_used_often(s, fd, &type))
		return 0;
	if (type == S_IFIFO)
		pipe_reads_add(d, fd, got);
	if (type == S_IFCHR)
		return devices_offer(d, fd) < 0 ? -ENOMEM : 0;
	if (type != S_IFREG)
		return 0;
	r = scans_offer_written(d, fd);
	if (r != 0)
		return r < 0 ? r : 0;
	return lend_old(d, fd, single);
}

/* By the guest's own open file, so that the kernel sets the access time as it would have. */
static void note_reading(const struct shepherd *s, const struct shepherd_file *f)
{
	_cleanup_close_ int same = f->notes_reading ? proc_copy_fd(s->pid, f->fd) : -1;
	char byte;

	if (same >= 0)
		(void)!pread(same, &byte, 1, 0);
	else if (f->notes_reading)
		log_some(LOG_WARN_, "process %d: the access time of the file at descriptor %d cannot be set: %s",
			 s->pid, f->fd, strerror(-same));
}

/* Appends FILE_CONTENT. *ret: its bytes, where they wait to be sent; none if they cannot be read. */
static int put_content(struct shepherd *s, const struct shepherd_file *f, struct wire_file_ask m,
		       struct wire_bytes *ret)
{
	const struct wire_file_content answer = {.file = m.file, .at = m.at};
	struct buf *out = link_out(s->link);
	size_t before = out->len;
	uint64_t since_ns;
	struct stat st;
	uint8_t *to;
	bool got;
	int r;

	if (shepherd_moves(s)) /* the host gives the file back */
		m.bytes = 0;
	if (f->written && fstat(f->own, &st) == 0) /* the host does not know where such a file ends */
		m.bytes = m.at < (uint64_t)st.st_size ? (uint32_t)MIN(m.bytes, (uint64_t)st.st_size - m.at) : 0;
	r = wire_file_content_encode_reserve(&answer, m.bytes, out, &to);
	if (r < 0)
		return r;
	*ret = (struct wire_bytes){to, m.bytes};
	since_ns = clock_mono_ns();
	got = pread(f->own, to, m.bytes, (off_t)m.at) == m.bytes &&
	      (!f->written || scans_are_unchanged(s, f, m.at, *ret));
	stats_note_read(s, since_ns);
	if (got)
		return 0;
	ret->len = 0;
	out->len = before;
	return wire_file_content_encode(&answer, out);
}

static bool is_right(const struct wire_file_guess *guess, struct wire_bytes content)
{
	struct checksum sum;

	memcpy(&sum, guess->checksum.data, sizeof(sum));
	return content.len == guess->bytes && checksum_fits(&sum, content.data, content.len);
}

/* guess: or NULL */
static int answer_ask(struct shepherd *s, const struct wire_file_ask *m, const struct wire_file_guess *guess)
{
	struct shepherd_file *f = lent_by_id(s, m->file);
	struct buf *out = link_out(s->link);
	size_t before = out->len;
	struct wire_bytes content;
	int r;

	if (m->bytes > WIRE_FILE_CONTENT_CONTENT_MAX)
		return -EPROTO;
	if (!f || f->own < 0) /* it has been told, or will see that its term is over */
		return 0;
	if (!m->bytes) {
		note_reading(s, f);
		return 0;
	}
	if (f->twin)
		dedup_missed(s);
	f->twin = false;
	if (!f->written && m->at <= FIRST_MOST)
		s->files->first_bytes = (uint32_t)MIN(MAX(s->files->first_bytes, 2 * (m->at + m->bytes)), FIRST_MOST);
	r = put_content(s, f, *m, &content);
	if (r < 0)
		return r;
	if (guess && is_right(guess, content)) {
		out->len = before;
		r = wire_file_same_encode(&(struct wire_file_same){m->file, m->at, m->bytes, guess->round}, out);
	} else {
		s->bytes_out += content.len;
	}
	return r < 0 ? r : shepherd_send(s);
}

int file_asked(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct wire_file_ask m;

	return wire_file_ask_decode(&m, body, n) < 0 ? -EPROTO : answer_ask(s, &m, NULL);
}

int file_guessed(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct wire_file_guess m;

	if (wire_file_guess_decode(&m, body, n) < 0 || m.checksum.len != sizeof(struct checksum))
		return -EPROTO;
	return answer_ask(s, &(struct wire_file_ask){m.file, m.at, m.bytes}, &m);
}

/* Others hear of it by calls of the guest, which come behind. */
int file_closed(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct shepherd_file *f;
	struct wire_file_closed m;
	int r = wire_file_closed_decode(&m, body, n);

	f = r < 0 ? NULL : lent_by_id(s, m.file);
	if (!f)
		return -EPROTO;
	r = deferred_add(s, (struct owed_call){.nr = SYS_close, .fd = f->fd});
	if (r < 0)
		return r;
	lent_remove(s, f);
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
		if (now >= f->recalled_ns + FILE_SILENT_NS)
			lent_give_up(f); /* the host does not read it any more, whatever has become of it */
		else if (!next || f->recalled_ns < next)
			next = f->recalled_ns;
	}
	if (next)
		s->files->late = loop_add_timer(s->loop, next + FILE_SILENT_NS, on_silence, s);
}

void reads_await_recalled(struct shepherd *s, const struct shepherd_file *f)
{
	if (!s->files->late)
		s->files->late = loop_add_timer(s->loop, f->recalled_ns + FILE_SILENT_NS, on_silence, s);
}

void files_broken(struct shepherd *s)
{
	bool any = false;

	for (size_t i = 0; s->link && i < s->files->n; i++) {
		struct shepherd_file *f = &s->files->v[i];

		if (f->own < 0 || f->written || f->recalled_ns || fcntl(f->own, F_GETLEASE) == F_RDLCK)
			continue;
		note_wanted(s->files, f->own);
		any |= lent_recall(s, f) == 0;
	}
	if (any)
		(void)!shepherd_send(s);
}
