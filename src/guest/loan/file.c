/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Files of home that the guest reads and writes here, without a trip for each call.
 * Promise: no byte is given out that home would not show at the same moment; what is written is there before anybody
 * can learn of it. Must not: answer for a descriptor that anybody else reads by, or go on when home may be gone.
 *
 * Home keeps others from writing the file (a read lease, src/home/loan/read.c) and says so by FILE_KEPT, at an open()
 * or at the third read in a row. From then on the descriptor's position is ours, and what is read comes ahead of the
 * guest. Before a call that may move, close or share the descriptor, home gets it back (FILE_BACK) with its position;
 * so it does when somebody wants to write the file, who waits for that, when the guest has not read it for a second,
 * and when the guest leaves. read.c, cache/readahead.c, write.c, position.c and flags.c answer the
 * calls.
 *
 * The guest may have one copy of the descriptor (FILE_COPY). A call by that gives the file back in the same way.
 *
 * A direct file (FILE_DIRECT) lies on this node. We read it by the executor's own open file, whose lease says for how
 * long: once somebody wants to write it, home gets it back.
 *
 * Content that has been here once may come from a cache (revalidate.c).
 *
 * Of a system file (FILE_TWIN) this node may have an equal one. Then the content comes from that, under home's lease.
 *
 * A guest that makes many small calls in a row gets a window (stub/windows.c). One for reading is closed before anything
 * else is done with its descriptor. The one for writing serves all files, and is emptied before home hears anything
 * else.
 *
 * A host that hears nothing any more gives up by itself: home lets writers go on after FILE_TERM_NS and a bit.
 */
#include "lent.h"
#include "guest/core/forward.h"
#include "guest/time/clock.h"
#include "direct.h"
#include "guest/core/link.h"
#include "guest/core/memory.h"
#include "guest/core/stats.h"
#include "guest/core/threads.h"
#include "guest/stub/windows.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/log.h"
#include "image/twin.h"
#include "syscalls/question.h"
#include "wire/ticket.h"

#define TICKET_NS NSEC_PER_SEC

#define OFTEN 16 /* small calls in a row, which are worth a window */
#define LONG (4U << 20) /* so much more of a file is worth one at once */
#define SMALL (128U << 10)
#define ROW 4 /* so many of them are worth asking ahead */
#define LOOK_NS NSEC_PER_SEC /* so long one stays open for reading; home waits for two seconds beyond the term */

struct files *files_new(void)
{
	return calloc(1, sizeof(struct files));
}

struct guest_file *lent_by_fd(const struct agent *a, int fd)
{
	for (size_t i = 0; i < a->files->n; i++) {
		if (a->files->v[i]->fd == fd)
			return a->files->v[i];
	}
	return NULL;
}

static bool has_id(const struct guest_file *f)
{
	return !f->pipe.heard_ns && !f->device.is;
}

struct guest_file *lent_by_id(const struct agent *a, uint32_t id)
{
	for (size_t i = 0; i < a->files->n; i++) {
		if (a->files->v[i]->id == id && has_id(a->files->v[i]))
			return a->files->v[i];
	}
	return NULL;
}

bool files_is_kept(const struct agent *a, int fd)
{
	const struct guest_file *f = lent_by_fd(a, fd);

	return f && !f->written && f->direct < 0;
}

/* Home's word may have been long on its way, so the quickest one says best what its clock shows. */
void files_heard(struct agent *a, uint64_t home_mono_ns)
{
	struct term *t = &a->files->term;
	int64_t offset = (int64_t)(home_mono_ns - clock_boot_ns());

	if (!t->until || offset > t->offset)
		t->offset = offset;
	t->until = home_mono_ns + FILE_TERM_NS;
}

/* If home's clock has stood still, as that of a paused virtual machine does, all its words seem late. Only an answer
 * proves that they are not. */
void files_answered(struct agent *a, uint64_t asked_boot_ns, uint64_t home_mono_ns)
{
	struct term *t = &a->files->term;
	int64_t most = (int64_t)(home_mono_ns - asked_boot_ns);

	if (most < t->offset)
		t->offset = most;
}

bool files_in_term(const struct agent *a)
{
	return clock_boot_ns() + (uint64_t)a->files->term.offset < a->files->term.until;
}

void files_log_term(struct agent *a)
{
	struct term *t = &a->files->term;
	bool over = t->until && !files_in_term(a);

	if (over && !t->logged)
		log_info("guest %d uses no lent or direct file: %s has been silent or late for %u s", a->home_pid,
			 a->home, (unsigned)(FILE_TERM_NS / NSEC_PER_SEC));
	t->logged = over;
}

static void forget_file(struct agent *a, struct guest_file *f)
{
	size_t i = 0;

	while (a->files->v[i] != f)
		i++;
	a->files->v[i] = a->files->v[--a->files->n];
	if (f->content.ring)
		content_release(a, &f->content);
	if (f->content.whole > RING_BYTES) /* rings_trim() */
		(void)lent_look_soon(a);
	cleanup_closep(&f->direct);
	cleanup_closep(&f->twin.fd);
	free(f);
	agent_note_lease(a);
	a->files_news = true; /* for those that wait for content */
}

int lent_give_back(struct agent *a, struct guest_file *f)
{
	struct wire_file_back m = {.file = f->id};
	bool lent = has_id(f);
	int r;

	reads_end(a, f);
	scans_close_window(a);
	r = files_flush(a); /* who waits for this file finds all that the guest wrote before its last read */
	m.moved = f->position != f->told;
	m.position = f->position;
	forget_file(a, f);
	return r < 0 || !lent ? r : wire_file_back_encode(&m, link_out(a->link));
}

static bool is_leased(const struct agent *a, const struct guest_file *f)
{
	return f->direct >= 0 ? fcntl(f->direct, F_GETLEASE) == F_RDLCK : files_in_term(a);
}

void files_before_message(struct agent *a)
{
	scans_close_window(a);
	for (size_t i = 0; i < a->files->n; i++) {
		struct guest_file *f = a->files->v[i];

		if (f->window && f->direct >= 0 && !is_leased(a, f))
			reads_end(a, f);
	}
}

/* Also for a direct file that nobody reads: if its executor has died, writers wait for us. */
static void on_look(void *arg)
{
	struct agent *a = arg;
	bool direct = false;

	for (size_t i = a->files->n; i-- > 0;) {
		struct guest_file *f = a->files->v[i];

		reads_end(a, f);
		direct |= f->direct >= 0;
		if (f->direct >= 0 && !is_leased(a, f) && lent_give_back(a, f) < 0)
			agent_end(a, 1, "out of memory");
	}
	rings_trim(a);
	if (a->files->cache)
		blocks_rest(a->files->cache);
	a->files->look = direct ? loop_add_timer(a->loop, clock_mono_ns() + LOOK_NS, on_look, a) : NULL;
}

bool lent_look_soon(struct agent *a)
{
	if (!a->files->look)
		a->files->look = loop_add_timer(a->loop, clock_mono_ns() + LOOK_NS, on_look, a);
	return a->files->look;
}

int files_end_pipes(struct agent *a)
{
	int r = a->files ? files_flush(a) : 0;

	if (r == 0 && a->files && a->files->pipe.content.ring) {
		r = pipe_reads_end(a);
		(void)agent_send(a); /* the guest may never make another call */
	}
	for (size_t i = a->files ? a->files->n : 0; r == 0 && i-- > 0;)
		r = a->files->v[i]->pipe.heard_ns ? lent_give_back(a, a->files->v[i]) : 0;
	return r;
}

int files_give_back(struct agent *a)
{
	int r = pipe_reads_end(a);

	while (r == 0 && a->files->n)
		r = lent_give_back(a, a->files->v[0]);
	return r < 0 ? r : agent_send(a);
}

/* Home has the position of a file that is written, and of one that is read only by pread(), as a database is. */
static bool needs_it_home(const struct guest_file *f, unsigned nr, const uint64_t args[6])
{
	enum sysc_leaves leaves = sysc_leaves(nr, args, f->fd);

	if (f->written)
		return leaves > SYSC_LEAVES_OPEN;
	if (f->copy >= 0)
		leaves = MAX(leaves, sysc_leaves(nr, args, f->copy));
	return leaves > (f->position == f->told && !f->window ? SYSC_LEAVES_POSITION : SYSC_LEAVES_ALL);
}

int files_settle(struct agent *a, unsigned nr, const uint64_t args[6])
{
	/* Its parent is to find no lock or lease that the shepherd still holds. */
	bool ends = nr == SYS_exit_group || (nr == SYS_exit && a->threads_n == 1);
	int r = 0;

	if (!a->files)
		return 0;
	r = files_flush(a);
	if (r == 0)
		r = pipe_reads_end(a);
	for (size_t i = a->files->n; r == 0 && i-- > 0;) {
		struct guest_file *f = a->files->v[i];

		f->touched |= (int)args[0] == f->fd ? !sysc_question(nr, args).asks
						    : f->written && sysc_leaves(nr, args, f->fd) != SYSC_LEAVES_ALL;
		if (f->written && sysc_leaves(nr, args, f->fd) > SYSC_LEAVES_POSITION)
			f->cached.at = PLACE_UNKNOWN;
		if (f->pipe.heard_ns || ends || needs_it_home(f, nr, args) || opens_trial_ends_by(f, nr, args))
			r = lent_give_back(a, f);
		else if ((r = positions_tell(a, f)) == 0 && f->has_position)
			f->has_position = sysc_leaves(nr, args, f->fd) <= SYSC_LEAVES_POSITION;
	}
	a->files->locks |= nr == SYS_fcntl && (args[1] == F_SETLK || args[1] == F_SETLKW);
	/* A child may have what home has opened, but not told yet. */
	if (sysc_leaves(nr, args, -1) == SYSC_LEAVES_NOTHING)
		a->files->spread = a->seq;
	return r;
}

/* ---- calls ----------------------------------------------------------------------------------------------------- */

bool lent_reads_on(struct guest_file *f, uint64_t at, uint64_t bytes)
{
	bool near = at + NEAR >= f->read_to && at <= f->read_to + NEAR;

	f->read_to = at + bytes;
	f->row = near ? MIN(f->row + 1, ROW) : 0;
	return f->row == ROW;
}

bool files_are_undisturbed(const struct agent *a, const struct moment *m)
{
	return !direct_is_seen(a) && !a->files->writes && a->files->wrote_ns < m->ns && epoch_is_last(a, m);
}

int lent_wait_for(struct guest_thread *g, enum call_phase phase, const struct seccomp_notif *req, uint64_t done)
{
	g->call.phase = phase;
	g->held = *req;
	g->held_done = done;
	return 1;
}

/* The answer needs nobody, and the news travels with what is sent next. */
static int serve_close(struct guest_thread *g, const struct seccomp_notif *req, struct guest_file *f)
{
	struct agent *a = g->a;
	struct wire_file_closed m = {.file = f->id};
	int r;

	if (f->touched || a->files->locks)
		return 0;
	forget_file(a, f);
	r = files_flush(a);
	if (r == 0)
		r = wire_file_closed_encode(&m, link_out(a->link));
	if (r == 0)
		r = agent_answer(a, req->id, 0, 0);
	return r < 0 ? r : 1;
}

static int serve_call(struct guest_thread *g, const struct seccomp_notif *req, struct guest_file *f)
{
	unsigned nr = (unsigned)req->data.nr;
	const struct sysc_transfer t = sysc_transfer_made(nr, (const uint64_t *)req->data.args);
	int r;

	if (f->device.is)
		return devices_serve(g, req, f, &t);
	if (t.writes && !t.flags && f->written && !f->only_scanned)
		return writes_serve(g, req, f, &t);
	if (t.reads && !t.flags && !f->written)
		return reads_serve(g, req, f, &t);
	if (t.reads && !t.flags && (t.at || f->has_position))
		return scans_serve(g, req, f, &t);
	if (nr == SYS_close && !f->written)
		return serve_close(g, req, f);
	if (nr == SYS_lseek && !f->written)
		return reads_seek(g, req, f);
	if (sysc_asks_rest(nr, (const uint64_t *)req->data.args) && !f->written)
		return reads_tell_rest(g, req, f);
	r = nr == SYS_lseek ? positions_seek(g->a, req, f) : 0;
	return r != 0 ? r : opens_serve(g->a, req, f);
}

/* Is it one that windows are good for? */
static bool is_small(const struct seccomp_notif *req, const struct guest_file *f)
{
	int nr = req->data.nr;

	if (nr == SYS_lseek && f->written)
		return f->written_at && req->data.args[2] <= SEEK_CUR;
	if (nr == SYS_lseek || nr == SYS_ioctl)
		return !f->written;
	if (nr == SYS_readv || nr == SYS_writev)
		return f->written == (nr == SYS_writev);
	return (nr == SYS_read || nr == SYS_pread64 || (f->written && (nr == SYS_write || nr == SYS_pwrite64))) &&
	       req->data.args[2] <= SMALL;
}

int files_call(struct guest_thread *g, const struct seccomp_notif *req)
{
	struct agent *a = g->a;
	struct guest_file *f = lent_by_fd(a, (int)req->data.args[0]);
	int r;

	if (!f) {
		r = pipe_reads_call(g, req);
		if (r == 0)
			r = opens_serve_path(a, req);
		a->files->served += r > 0;
		return r;
	}
	if (f->written ? opens_trial_has_expired(f) : !is_leased(a, f) || (f->shared && !positions_tell_soon(a)))
		return lent_give_back(a, f);
	reads_end(a, f);
	if (f->direct >= 0)
		stats_directly(a);
	if (!is_small(req, f))
		f->streak = 0;
	else if (f->streak < OFTEN)
		f->streak++;
	r = f->streak == OFTEN || (f->streak >= 2 && f->size > f->position + LONG) ? windows_prepare(g, req) : 0;
	if (r == 0)
		r = serve_call(g, req, f);
	a->files->served += r > 0;
	return r;
}

uint64_t files_direct_bytes(struct agent *a)
{
	uint64_t bytes = a->files->direct_bytes;

	a->files->direct_bytes = 0;
	return bytes;
}

int files_tell_served(struct agent *a)
{
	struct wire_file_served m = {.calls = a->files->served};

	a->files->served = 0;
	return m.calls ? wire_file_served_encode(&m, link_out(a->link)) : 0;
}

/* The kernel numbers the calls in their order. */
static struct guest_thread *whose_turn(const struct agent *a)
{
	struct guest_thread *first = NULL;

	for (size_t i = 0; i < a->threads_n; i++) {
		struct guest_thread *g = a->threads[i];

		if (g->call.phase == CALL_NEEDS_TURN && (!first || (int64_t)(g->held.id - first->held.id) < 0))
			first = g;
	}
	return first;
}

void files_go_on(struct agent *a)
{
	struct guest_thread *first = whose_turn(a);

	a->files_news = false;
	if (first) /* or two threads that make long calls would keep a third waiting for ever */
		agent_take_held(first);
	for (size_t i = 0; i < a->threads_n; i++) {
		struct guest_thread *g = a->threads[i];

		if (g->call.phase == CALL_NEEDS_CONTENT || g->call.phase == CALL_NEEDS_TURN)
			agent_take_held(g);
	}
}

/* ---- what home says -------------------------------------------------------------------------------------------- */

static int refuse_file(struct agent *a, uint32_t id)
{
	int r = wire_file_back_encode(&(struct wire_file_back){.file = id}, link_out(a->link));

	agent_note_lease(a);
	return r < 0 ? r : agent_send(a);
}

bool lent_is_in_use(const struct agent *a, uint64_t seq, int fd, bool written)
{
	for (size_t i = 0; i < a->threads_n; i++) {
		const struct agent_call *c = &a->threads[i]->call;

		if (c->phase == CALL_AT_HOME && c->seq != seq &&
		    sysc_leaves(c->nr, c->args, fd) > (written ? SYSC_LEAVES_OPEN : SYSC_LEAVES_ALL))
			return true;
	}
	return false;
}

bool lent_has_written_since(const struct agent *a, uint64_t seq)
{
	for (size_t i = 0; i < a->threads_n; i++) {
		const struct agent_call *c = &a->threads[i]->call;

		if (c->phase == CALL_AT_HOME && c->seq == seq)
			return a->files->wrote_ns >= c->since_ns;
	}
	return true;
}

const struct guest_thread *lent_last_caller(const struct agent *a, uint64_t seq)
{
	for (size_t i = 0; seq == a->seq && i < a->threads_n; i++) {
		if (a->threads[i]->call.phase == CALL_AT_HOME && a->threads[i]->call.seq == seq)
			return a->threads[i];
	}
	return NULL;
}

/* NULL: there is no room for it. */
struct guest_file *lent_new(struct agent *a, uint32_t fd, bool written)
{
	bool fits = fd <= INT_MAX && a->files->n < FILES_MOST;
	struct guest_file **v = fits ? reallocarray(a->files->v, a->files->n + 1, sizeof(struct guest_file *)) : NULL;
	struct guest_file *f = v ? calloc(1, sizeof(*f)) : NULL;

	if (v)
		a->files->v = v;
	if (f && !written && !(f->content.ring = ring_take(a, RING_BYTES)))
		free(take_ptr(f));
	if (!f)
		return NULL;
	f->fd = (int)fd;
	f->direct = f->twin.fd = f->copy = -1;
	f->written = written;
	v[a->files->n++] = f;
	return f;
}

bool lent_may_take(const struct agent *a, uint64_t seq, uint32_t fd, bool written)
{
	return seq >= a->files->spread && !lent_by_fd(a, (int)fd) && !lent_is_in_use(a, seq, (int)fd, written);
}

/* NULL: it was refused. */
static struct guest_file *add_file(struct agent *a, uint64_t seq, uint32_t fd, uint32_t id, bool written, int *ret)
{
	const struct wire_file_copy *copy = a->files->copy.file == id ? &a->files->copy : NULL;
	bool wanted = lent_may_take(a, seq, fd, written) && !lent_by_id(a, id) &&
		      (!copy || lent_may_take(a, seq, copy->fd, false)) && (written || reads_watch_idle(a));
	struct guest_file *f = wanted ? lent_new(a, fd, written) : NULL;

	*ret = f ? 0 : refuse_file(a, id);
	if (!f)
		return NULL;
	f->id = id;
	f->copy = copy ? (int)copy->fd : -1;
	opens_note(a, f, seq);
	return f;
}

static void note_attributes(struct agent *a, struct guest_file *f, const uint8_t *attributes)
{
	memcpy(f->attributes, attributes, sizeof(f->attributes));
	f->moment = epoch_begin(a, true);
}

static void begin_kept(struct agent *a, struct guest_file *f, uint64_t position, const uint8_t *attributes)
{
	f->position = f->told = position;
	f->used_ns = clock_mono_ns();
	content_begin(&f->content, position);
	note_attributes(a, f, attributes);
	f->size = (uint64_t)((const struct stat *)f->attributes)->st_size;
}

int file_kept(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_file_kept m;
	struct guest_file *f;
	int r = wire_file_kept_decode(&m, body, n);

	if (r < 0 || m.attributes.len != sizeof(f->attributes) || m.position > INT64_MAX)
		return -EPROTO;
	f = add_file(a, m.seq, m.fd, m.file, false, &r);
	if (!f)
		return r;
	begin_kept(a, f, m.position, m.attributes.data);
	f->content.asked += m.content.len;
	content_add(&f->content, m.position, m.content.data, m.content.len);
	return 0;
}

int file_copy(struct agent *a, const uint8_t *body, size_t n)
{
	return wire_file_copy_decode(&a->files->copy, body, n);
}

int file_attributes(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_file_attributes m;
	struct guest_file *f;

	if (wire_file_attributes_decode(&m, body, n) < 0 || m.attributes.len != sizeof(f->attributes))
		return -EPROTO;
	f = lent_by_id(a, m.file);
	if (!f || f->written)
		return 0;
	note_attributes(a, f, m.attributes.data);
	if (a->files->statx.file == f->id) /* these are of the old moment */
		a->files->statx.mask = 0;
	if (a->files->path.file == f->id)
		a->files->path.len = 0;
	return 0;
}

int file_twin(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_file_twin m;
	struct guest_file *f;
	int r = wire_file_twin_decode(&m, body, n);

	if (r < 0 || m.attributes.len != sizeof(f->attributes) || m.position > INT64_MAX)
		return -EPROTO;
	f = add_file(a, m.seq, m.fd, m.file, false, &r);
	if (!f)
		return r;
	begin_kept(a, f, m.position, m.attributes.data);
	f->twin = dedup_open(a, m.path, f->size, m.digest, TWIN_OPENED_MOST);
	return 0;
}

int file_direct(struct agent *a, const uint8_t *body, size_t n)
{
	_cleanup_close_ int fd = -1;
	struct wire_file_direct m;
	struct ticket ticket;
	struct guest_file *f;
	struct stat st;
	int r = wire_file_direct_decode(&m, body, n);

	if (r < 0 || m.attributes.len != sizeof(f->attributes) || m.pass.len != sizeof(ticket) ||
	    m.position > INT64_MAX)
		return -EPROTO;
	memcpy(&ticket, m.pass.data, sizeof(ticket));
	fd = ticket_redeem(&ticket, clock_mono_ns() + TICKET_NS);
	if (fd < 0)
		log_some(LOG_INFO_, "guest %d reads a file of this node by way of its home: %s", a->home_pid,
			 strerror(-fd));
	if (fd < 0 || fstat(fd, &st) < 0 || !lent_look_soon(a))
		return refuse_file(a, m.file);
	f = add_file(a, m.seq, m.fd, m.file, false, &r);
	if (!f)
		return r;
	begin_kept(a, f, m.position, m.attributes.data);
	f->size = (uint64_t)st.st_size;
	f->direct = take_fd(&fd);
	return 0;
}

int file_ahead(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_file_ahead m;
	int r = wire_file_ahead_decode(&m, body, n);

	if (r < 0)
		return r;
	(void)add_file(a, m.seq, m.fd, m.file, true, &r);
	return r;
}

int file_scan(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_file_scan m;
	int r = wire_file_scan_decode(&m, body, n);
	struct guest_file *f = r < 0 ? NULL : add_file(a, m.seq, m.fd, m.file, true, &r);

	if (f)
		f->only_scanned = true;
	return r;
}

int file_new(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_file_new m;
	struct guest_file *f;
	int r = wire_file_new_decode(&m, body, n);

	if (r < 0 || m.attributes.len != sizeof(f->attributes))
		return -EPROTO;
	f = add_file(a, m.seq, m.fd, m.file, true, &r);
	if (!f)
		return r;
	note_attributes(a, f, m.attributes.data);
	if (lent_has_written_since(a, m.seq)) /* another thread, perhaps to this file */
		f->moment.news = 0;
	opens_begin_trial(f);
	return 0;
}

int file_recalled(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_file_recall m;
	struct guest_file *f;
	int r = wire_file_recall_decode(&m, body, n);

	f = r < 0 ? NULL : lent_by_id(a, m.file);
	if (f)
		r = lent_give_back(a, f);
	return r < 0 ? r : agent_send(a); /* that it was closed may still wait */
}
