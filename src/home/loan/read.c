/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Files that the guest reads on its host.
 * Promise: as long as the host reads one nobody can write it, and whoever wants to waits until the host has given it
 * back: a trip, or 12 s if the host is silent. Must not: lend a file by a descriptor that another process may use, as
 * its position is with the host; or one of a file system whose leases do not tell of all writers.
 *
 * Processes that only wait for the guest may have the descriptor (idle_ancestors.c). They go on when it is killed, and
 * then the host can tell nothing any more. So it keeps telling the position of such a file (LOAN_TAG_SHARED).
 *
 * A lease keeps writers waiting, and SIGIO tells us of them (base/leases.h).
 *
 * The process itself may have one copy of the descriptor. The host returns the file before a call by that copy.
 */
#include "lent.h"
#include "home/shm/exclusive_shm.h"
#include "home/core/deputy.h"
#include "direct.h"
#include "home/transport/link.h"
#include "home/core/lookup.h"
#include "home/transport/stats.h"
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
#include "base/leases.h"
#include "base/log.h"
#include "image/twin.h"
#include "link/checksum.h"
#include "wire/ticket.h"

#define SMALL (16U << 10) /* such a file goes with its loan, whatever the guest has read of others */
#define FIRST_MOST LOAN_CONTENT_MOST
#define WANTED_NS (10 * NSEC_PER_SEC) /* a client of NFS 3 tries again after five: NFS_JUKEBOX_RETRY_TIME */
#define FIRST_FADES 16 /* by this part with each larger file */

/* Takes the place that is free soonest. */
static void note_wanted(struct loans *all, int own)
{
	struct shepherd_wanted *w = all->wanted;
	struct stat st;

	for (size_t i = 1; i < ARRAY_SIZE(all->wanted); i++)
		w = all->wanted[i].until_ns < w->until_ns ? &all->wanted[i] : w;
	if (fstat(own, &st) == 0)
		*w = (struct shepherd_wanted){st.st_dev, st.st_ino, st.st_ctim, clock_mono_ns() + WANTED_NS};
}

/* The kernel's file server does not wait for a lease, but tries again later. It would meet a new lease each time. */
static bool is_wanted(const struct loans *all, const struct stat *st)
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
	    is_wanted(s->loans, st))
		return -EINVAL;
	fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOATIME);
	*quiet = fd >= 0;
	if (fd < 0)
		fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	if (fd < 0 || !file_leases_tell_all(fd) || lease_take(fd) < 0)
		return -EBUSY;
	if (fstat(fd, st) == 0)
		return take_fd(&fd);
	lease_drop(fd);
	return -EBUSY;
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
	bool quiet;

	if (!lent_is_plain(s, fd) || !may_open_old(s, fd, &position))
		return false;
	own = take_lease(s, proc_path(s->pid, "fd/%d", fd), &st, &quiet);
	if (own >= 0)
		lease_drop(own);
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
static int lend_direct(struct deputy *d, struct shepherd_file like, struct loan_tags *t)
{
	struct shepherd *s = d->s;
	_cleanup_close_ int same = proc_copy_fd(s->pid, like.loan.fd);
	struct shepherd_file *f;
	struct ticket ticket;
	struct stat st;
	int r;

	like.own = -1;
	if (same < 0 || fstat(same, &st) < 0 || !S_ISREG(st.st_mode) || ioctl(same, TICKET_IOCTL, &ticket) < 0 ||
	    !(f = lent_add(s, like)))
		return 0;
	s->loans->described = (struct described){f->loan.fd, -1, st};
	if (file_access_is_due(st.st_atim, st.st_mtim, st.st_ctim))
		loan_set(t, LOAN_TAG_NOTES_READ, st.st_ino);
	loan_set_data(t, LOAN_TAG_TICKET, &ticket, sizeof(ticket));
	r = loan_grant(d, &f->loan, t);
	return r < 0 ? r : 1;
}

/* Of a larger file goes as much as the guest has lately asked for at the beginning of others. We do not hear whether
 * it reads what it gets unasked, so that amount fades until it asks again. */
static struct wire_bytes first_content(struct shepherd *s, int own, uint64_t position, uint64_t size)
{
	uint32_t *first = &s->loans->first_bytes;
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
static void tag_content(struct shepherd *s, struct shepherd_file *f, const char *path, const struct stat *st,
			struct loan_tags *t)
{
	static uint8_t digest[TWIN_DIGEST];
	const char *twin = (uint64_t)st->st_size > f->begun_at + SMALL ? dedup_offer(s, f->own, path, st, digest)
								       : nullptr;
	struct wire_bytes content;

	f->twin = twin;
	if (twin) {
		loan_set_data(t, LOAN_TAG_PATH, twin, strlen(twin));
		loan_set_data(t, LOAN_TAG_DIGEST, digest, sizeof(digest));
		return;
	}
	content = first_content(s, f->own, f->begun_at, (uint64_t)st->st_size);
	s->bytes_out += content.len;
	loan_set_data(t, LOAN_TAG_CONTENT, content.data, content.len);
}

static int lend_leased(struct deputy *d, struct shepherd_file like, const char *link, const char *path,
		       struct loan_tags *t)
{
	struct shepherd *s = d->s;
	struct shepherd_file *f;
	struct stat st;
	bool quiet;
	int r;

	like.own = take_lease(s, link, &st, &quiet);
	if (like.own < 0)
		return 0;
	like.notes_reading = lookup_notes_reading(like.own, false,
						  file_access_is_due(st.st_atim, st.st_mtim, st.st_ctim));
	f = lent_add(s, like);
	if (!f) {
		lent_give_up(&like);
		return 0;
	}
	s->loans->described = (struct described){f->loan.fd, f->own, st};
	loan_set(t, LOAN_TAG_SIZE, (uint64_t)st.st_size);
	if (f->notes_reading)
		loan_set(t, LOAN_TAG_NOTES_READ, st.st_ino);
	if (quiet || !f->notes_reading)
		tag_content(s, f, path, &st, t);
	if (st.st_size > SMALL && !f->twin)
		lent_tag_inode(t, &st);
	r = loan_grant(d, &f->loan, t);
	return r < 0 ? r : 1;
}

int reads_lend(struct deputy *d, struct shepherd_file like)
{
	struct shepherd *s = d->s;
	struct loan_tags tags = {0};
	char path[PATH_MAX];
	const char *link;
	int fd = like.loan.fd;
	ssize_t n;

	like.told = like.begun_at;
	loan_set(&tags, LOAN_TAG_POSITION, like.begun_at);
	if (like.waiters.n)
		loan_set(&tags, LOAN_TAG_SHARED, 0);
	link = proc_path(s->pid, "fd/%d", fd);
	n = readlink(link, path, sizeof(path) - 1);
	path[n < 0 ? 0 : n] = '\0';
	if (seems_on_host(s, path))
		return like.loan.copy < 0 ? lend_direct(d, like, &tags) : 0;
	if (!lent_is_plain(s, fd))
		return 0;
	if (!s->loans->sets_positions && !can_set_position(s, fd)) {
		s->loans->able = FILES_UNABLE;
		return 0;
	}
	s->loans->sets_positions = true;
	return lend_leased(d, like, link, path, &tags);
}

/* Java asks for the size of a file at each read of text that is not all ASCII. */
void reads_describe(struct shepherd *s, int fd)
{
	const struct shepherd_file *f = lent_by_fd(s, fd);
	struct stat st;

	if (f && f->loan.kind == LOAN_READ && f->own >= 0 && fstat(f->own, &st) == 0)
		s->loans->described = (struct described){fd, f->own, st};
}

static int lend_old(struct deputy *d, int fd, bool single)
{
	struct shepherd *s = d->s;
	struct shepherd_file like = {.loan = loan_of(LOAN_READ, 0, fd)};
	const struct sharers_question q = {fd, .copy = &like.loan.copy, .but = &like.waiters};
	enum sharers_answer others;
	int r;

	if (!single)
		like.waiters = idle_ancestors_find(s->pid);
	others = single ? SHARERS_NONE : sharers_find(s, q);
	if (others == SHARERS_LATER || (like.loan.copy >= 0 && files_is_lent(s, like.loan.copy)) ||
	    !may_open_old(s, fd, &like.begun_at))
		return 0;
	r = others == SHARERS_NONE ? reads_lend(d, like) : 0;
	if (r != 0)
		return r < 0 ? r : 0;
	return scans_offer_read(d, fd, others == SHARERS_NONE && !like.waiters.n && like.loan.copy < 0);
}

int reads_position_told(struct shepherd *s, struct shepherd_file *f, uint64_t position)
{
	int r = lent_set_position(s, f->loan.fd, position);

	f->told = position;
	if (r < 0 || f->recalled_ns || idle_ancestors_sleep(&f->waiters))
		return r;
	r = loan_recall(s, &f->loan);
	return r < 0 ? r : shepherd_send(s);
}

/* False also if that cannot be found out. */
static bool is_where_told(const struct shepherd *s, const struct shepherd_file *f)
{
	_cleanup_close_ int same = proc_copy_fd(s->pid, f->loan.fd);

	return same >= 0 && lseek(same, 0, SEEK_CUR) == (off_t)f->told;
}

int reads_offer_old(struct deputy *d, int fd)
{
	struct shepherd *s = d->s;
	bool single = direct_is_single(s, fd);
	mode_t type;
	int r;

	if ((!single && !sharers_may_look(s)) || !lent_used_often(s, fd, &type))
		return 0;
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
	_cleanup_close_ int same = f->notes_reading ? proc_copy_fd(s->pid, f->loan.fd) : -1;
	char byte;

	if (same >= 0)
		(void)!pread(same, &byte, 1, 0);
	else if (f->notes_reading)
		log_some(LOG_WARN_, "process %d: the access time of the file at descriptor %d cannot be set: %s",
			 s->pid, f->loan.fd, strerror(-same));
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
	if (f->loan.kind != LOAN_READ && fstat(f->own, &st) == 0) /* the host does not know where such a file ends */
		m.bytes = m.at < (uint64_t)st.st_size ? (uint32_t)MIN(m.bytes, (uint64_t)st.st_size - m.at) : 0;
	r = wire_file_content_encode_reserve(&answer, m.bytes, out, &to);
	if (r < 0)
		return r;
	*ret = (struct wire_bytes){to, m.bytes};
	since_ns = clock_mono_ns();
	got = pread(f->own, to, m.bytes, (off_t)m.at) == m.bytes &&
	      (f->loan.kind == LOAN_READ || scans_are_unchanged(s, f, m.at, *ret));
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

/* guess: or nullptr */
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
	if (f->loan.kind == LOAN_READ && m->at <= FIRST_MOST)
		s->loans->first_bytes = (uint32_t)MIN(MAX(s->loans->first_bytes, 2 * (m->at + m->bytes)), FIRST_MOST);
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

	return wire_file_ask_decode(&m, body, n) < 0 ? -EPROTO : answer_ask(s, &m, nullptr);
}

int file_guessed(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct wire_file_guess m;

	if (wire_file_guess_decode(&m, body, n) < 0 || m.checksum.len != sizeof(struct checksum))
		return -EPROTO;
	return answer_ask(s, &(struct wire_file_ask){m.file, m.at, m.bytes}, &m);
}

static void on_silence(void *arg)
{
	struct shepherd *s = arg;
	uint64_t now = clock_mono_ns(), next = 0;
	struct shepherd_file *f;

	s->loans->late = nullptr;
	for (size_t i = 0; (f = lent_next(s, LOANS_OF(LOAN_READ), &i));) {
		if (f->own < 0 || !f->recalled_ns)
			continue;
		if (now >= f->recalled_ns + FILE_SILENT_NS)
			lent_give_up(f); /* the host does not read it any more, whatever has become of it */
		else if (!next || f->recalled_ns < next)
			next = f->recalled_ns;
	}
	if (next)
		s->loans->late = loop_add_timer(s->loop, next + FILE_SILENT_NS, on_silence, s);
}

void reads_recalled(struct shepherd *s, struct loan *l)
{
	files_recalled(s, l);
	if (!s->loans->late)
		s->loans->late = loop_add_timer(s->loop, file_of(l)->recalled_ns + FILE_SILENT_NS, on_silence, s);
}

bool reads_must_end(struct shepherd *s, struct loan *l, enum loan_check check)
{
	const struct shepherd_file *f = file_of(l);

	if (check == LOAN_CHECK_POSITION)
		return f->waiters.n && !is_where_told(s, f);
	/* A host that has fallen silent no longer reads the file, but cannot return it either. */
	if (check == LOAN_CHECK_REVIEW)
		return clock_mono_ns() >= s->heard_ns + FILE_TERM_NS;
	if (f->own < 0 || !lease_is_broken(f->own))
		return false;
	note_wanted(s->loans, f->own);
	return true;
}
