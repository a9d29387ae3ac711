/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See serve.h. A table of the questions of files.h, and the order in which they are carried out.
 *
 * Each becomes a job, and jobs begin in the order in which they came. If one is slow, the next ones go on without it,
 * except those that concern the same file: one that names an open file waits in the lane of its inode; one that names a
 * path waits if that leads to a file whose writes or close are still to be done, as their caller takes them for done.
 * A job that cannot be done yet is asked again: an open() that another node has to give a file up for, a read while
 * much waits to be sent.
 */
#include "serving.h"
#include "leader.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/param.h>
#include <unistd.h>
#include "../base/clock.h"

#define AGAIN_NS (2 * NSEC_PER_MSEC)
#define AGAIN_SLOWLY_NS (50 * NSEC_PER_MSEC) /* when all have waited for a second */
#define LEASE_MOST_NS (60 * NSEC_PER_SEC) /* the kernel takes a lease back after 45 s */
#define OUT_MOST (16U << 20) /* bytes that wait to be sent: then reads wait, too */

enum { ITSELF = 1, DIRECTORY = 2, OTHER_DIRECTORY = 4, ITSELF_TOO = 8 };
enum { OPEN = 1, OPENS = 2, UNAWAITED = 4, SLOW = 8, WATCHES = 16 };

static const struct question {
	serve_fn *fn;
	unsigned is; /* its file must be OPEN; it OPENS one; the program has gone on; it is likely to be SLOW;
			it WATCHES its path on request */
	unsigned names; /* what the caller says that its paths lead to: files.h */
	int (*at_once)(struct serve *s, struct opened *f, const struct wire_files_ask *m,
		       struct wire_files_answer *a); /* by the loop */
} known[FILES__MAX] = {
    [FILES_LOOK] = {serve_look, WATCHES, .names = DIRECTORY},
    [FILES_CHANGE] = {serve_change, .names = ITSELF},
    [FILES_MAKE] = {serve_make, .names = DIRECTORY},
    [FILES_REMOVE] = {serve_remove, .names = DIRECTORY},
    [FILES_RENAME] = {serve_rename, .names = DIRECTORY | OTHER_DIRECTORY},
    [FILES_LINK] = {serve_link, .names = ITSELF | OTHER_DIRECTORY},
    [FILES_OPEN] = {serve_open, OPENS | WATCHES, .names = DIRECTORY | ITSELF_TOO},
    [FILES_CLOSE] = {serve_close, OPEN | UNAWAITED},
    [FILES_READ] = {serve_read, OPEN},
    [FILES_WRITE] = {serve_write, OPEN | UNAWAITED},
    [FILES_PAUSE] = {serve_pause, OPEN},
    [FILES_SYNC] = {serve_sync, OPEN | SLOW},
    [FILES_LIST] = {serve_list, .names = ITSELF},
    [FILES_SPACE] = {serve_space},
    [FILES_MAY] = {serve_may, WATCHES, .names = ITSELF},
    [FILES_GET] = {serve_get},
    [FILES_GET_ALL] = {serve_get_all},
    [FILES_SET] = {serve_set, .names = ITSELF},
    [FILES_UNSET] = {serve_unset, .names = ITSELF},
    [FILES_LOCK] = {serve_lock, OPEN},
    [FILES_LOCK_TEST] = {serve_lock_test, OPEN},
    [FILES_UNLOCK] = {serve_unlock, OPEN},
    [FILES_LOCK_ALL] = {serve_lock_all, OPEN},
    [FILES_ALLOCATE] = {serve_allocate, OPEN},
    [FILES_SEEK] = {serve_seek, OPEN},
    [FILES_COPY] = {serve_copy, OPEN},
    [FILES_DROPPED] = {.at_once = serving_dropped},
    [FILES_TICKET] = {.at_once = serving_ticket},
    [FILES_CHECK] = {serve_check},
    [FILES_KILL] = {serve_kill},
    [FILES_PLACEHOLDER] = {.at_once = serving_placeholder},
};

struct job {
	struct job *next, *next_slow;
	const struct question *question;
	struct wire_files_ask m; /* its texts and data are in `bytes` */
	uint64_t turn, came_ns;
	struct opened *f; /* nullptr: it names no file, or one that is not known */
	bool opens;
	int second; /* as in struct asked */

	/* While it is carried out: */
	struct scratch *scratch;
	bool leased;
	bool abandoned; /* the file that it is to open has been closed: its caller has not waited */
	uint64_t *behind;
	size_t n_behind;

	/* What came of it: */
	int result;
	uint8_t kept;
	struct buf answer; /* if its thread has lost the lead */

	uint8_t bytes[];
};

/* ---- carrying one out: in any thread ---------------------------------------------------------------------------- */

static bool is_stale(const struct asked *q)
{
	unsigned names = q->f ? 0 : known[q->m->what].names;

	return (names & (ITSELF | DIRECTORY) && serving_leads_elsewhere(q->path, names & DIRECTORY, q->m->owner)) ||
	       (names & OTHER_DIRECTORY && serving_leads_elsewhere(q->other, true, q->m->size)) ||
	       (names & ITSELF_TOO && serving_leads_elsewhere(q->path, false, q->m->size));
}

static int try(struct job *j, struct asked *q)
{
	/* One that could not be opened may be closed: the caller did not wait for the answer. */
	if (j->question->is & OPEN && !q->f)
		return j->m.what == FILES_CLOSE ? SILENT : -EBADF;
	if (j->abandoned)
		return -EINTR;
	if (serving_is_behind(q))
		return BEHIND;
	if (is_stale(q))
		return -ESTALE;
	/* The path is watched first, so that no check can pass between the answer and its watch. */
	if (j->question->is & WATCHES && j->m.at == FILES_WATCH)
		q->watched = serving_watch(q->path);
	return j->question->fn(j->scratch, q);
}

/* The answer is in the scratch afterwards. */
static void carry_out(void *arg)
{
	struct job *j = arg;
	struct wire_files_answer a = {.id = j->m.id};
	struct asked q = {.m = &j->m,
			  .a = &a,
			  .f = j->f && !j->opens && j->f->fd >= 0 ? j->f : nullptr,
			  .opens = j->opens ? j->f : nullptr,
			  .second = j->second,
			  .leased = j->leased,
			  .behind = j->behind,
			  .n_behind = j->n_behind};

	(void)!wire_str_copy(q.path, sizeof(q.path), j->m.path);
	(void)!wire_str_copy(q.other, sizeof(q.other), j->m.other);
	j->result = try(j, &q);
	if (j->result == LATER && clock_mono_ns() > j->came_ns + LEASE_MOST_NS)
		j->result = -EAGAIN;
	if (j->result == LATER || j->result == BEHIND)
		return;
	if (j->second >= 0)
		(void)close(take_fd(&j->second));
	if (j->result < 0)
		a = (struct wire_files_answer){.id = j->m.id, .error = j->result};
	if (q.watched && (!j->result || j->result == -ENOENT) && serving_is_unchanged(q.path, q.watched))
		a.kept |= FILES_WATCHED;
	j->kept = a.kept;
	if (j->result != SILENT && wire_files_answer_encode(&a, &j->scratch->out) < 0)
		j->result = -ENOMEM;
}

/* ---- whose turn it is ------------------------------------------------------------------------------------------- */

static void append(struct job **first, struct job **last, struct job *j)
{
	j->next = nullptr;
	*(*first ? &(*last)->next : first) = j;
	*last = j;
}

static void put_first(struct serve *s, struct job *j)
{
	j->next = s->first;
	if (!s->first)
		s->last = j;
	s->first = j;
}

/* False: it waits there. */
static bool enter_lane(struct job *j)
{
	struct lane *l = j->f ? j->f->lane : nullptr;

	if (!l || l->holder == j)
		return true;
	l->unawaited += !!(j->question->is & UNAWAITED);
	if (l->holder)
		append(&l->first, &l->last, j);
	else
		l->holder = j;
	return l->holder == j;
}

/* The next one is older than all that wait elsewhere. */
static void leave_lane(struct serve *s, const struct job *j)
{
	struct lane *l = j->f->lane;

	l->unawaited -= !!(j->question->is & UNAWAITED);
	l->holder = l->first;
	if (!l->holder)
		return;
	l->first = l->holder->next;
	put_first(s, l->holder);
}

static bool holds_up(const struct job *slow, const struct job *j)
{
	return slow->f && slow->turn < j->turn && slow->f->lane->unawaited;
}

static int note_behind(const struct serve *s, struct job *j)
{
	const struct job *o;
	size_t n = 0;

	for (o = s->slow; o; o = o->next_slow)
		n += holds_up(o, j);
	j->n_behind = 0;
	j->behind = n ? calloc(n, sizeof(*j->behind)) : nullptr;
	for (o = s->slow; o && j->behind; o = o->next_slow)
		if (holds_up(o, j))
			j->behind[j->n_behind++] = o->f->lane->identity;
	return n && !j->behind ? -ENOMEM : 0;
}

static void ask_again(void *arg)
{
	struct serve *s = arg;

	s->again = nullptr;
	while (s->later) {
		struct job *j = s->later;

		s->later = j->next;
		append(&s->first, &s->last, j);
	}
}

static void ask_again_at(struct serve *s, uint64_t ns)
{
	if (s->again && ns >= s->again_ns)
		return;
	loop_remove(s->again);
	s->again_ns = ns;
	s->again = loop_add_timer(s->link.loop, ns, ask_again, s);
	if (!s->again)
		s->link.failed(s->link.arg, -ENOMEM);
}

static void put_off(struct serve *s, struct job *j)
{
	uint64_t now = clock_mono_ns();

	append(&s->later, &s->last_later, j);
	ask_again_at(s, now + (now > j->came_ns + NSEC_PER_SEC ? AGAIN_SLOWLY_NS : AGAIN_NS));
}

static void note_outcome(struct serve *s, const struct job *j)
{
	struct opened *f = j->f;

	if (j->opens && f->fd >= 0)
		serving_opened(s, f);
	if (j->kept & FILES_KEPT)
		f->lease = LEASE_HELD;
	f->jobs--;
	serving_loose(s, f);
}

static void finish(struct serve *s, struct job *j, struct buf *answer)
{
	struct job **p = &s->slow;

	while (*p && *p != j)
		p = &(*p)->next_slow;
	if (*p)
		*p = j->next_slow;
	free(take_ptr(j->behind));
	if (j->f)
		leave_lane(s, j);
	if (j->result == LATER || j->result == BEHIND) {
		put_off(s, j);
		return;
	}
	if (j->result == -EPROTO || (j->m.id && !answer->len) ||
	    buf_append(s->link.out, buf_head(answer), answer->len) < 0)
		s->link.failed(s->link.arg, j->result == -EPROTO ? -EPROTO : -ENOMEM);
	buf_clear(answer);
	if (j->f)
		note_outcome(s, j);
	buf_release(&j->answer);
	free(j);
}

static void slow_ones_done(void *arg, int fd, uint32_t events)
{
	struct serve *s = arg;
	void *done;

	while (read(fd, &done, sizeof(done)) == sizeof(done)) {
		struct job *j = done;
		bool leased = j->kept & FILES_KEPT;

		finish(s, j, &j->answer);
		if (leased) /* the signal may have come first */
			serve_wanted(s);
	}
}

static bool must_wait(const struct serve *s, const struct job *j)
{
	return j->m.what == FILES_READ && s->link.out->len > OUT_MOST;
}

/* False: this thread leads no more. */
static bool begin(struct serve *s, struct job *j, struct scratch *scratch)
{
	void *done = j;

	j->scratch = scratch;
	j->leased = j->f && j->f->lease != LEASE_NONE;
	j->result = must_wait(s, j) || note_behind(s, j) < 0 ? BEHIND : 0;
	j->abandoned = j->opens && j->f->closed;
	j->next_slow = s->slow;
	s->slow = j;
	if (j->result || leader_call(carry_out, j, j->question->is & SLOW)) {
		finish(s, j, &scratch->out);
		return true;
	}
	j->answer = scratch->out;
	buf_init(&scratch->out, 0);
	(void)!write(s->done[1], &done, sizeof(done)); /* it has room for all threads */
	return false;
}

static void round_(void *arg)
{
	static thread_local struct scratch *scratch;
	struct serve *s = arg;
	bool may;
	int r;

	if (!scratch)
		scratch = calloc(1, sizeof(*scratch));
	/* The last thread keeps the link alive, as long as another may still come back. */
	may = s->first && (leader_has_follower() || !s->slow);
	r = scratch ? loop_once(s->link.loop, may ? 0 : -1) : -ENOMEM;
	if (r < 0)
		s->link.failed(s->link.arg, r);
	while (r == 0 && s->first && (leader_has_follower() || !s->slow)) {
		struct job *j = s->first;

		s->first = j->next;
		s->link.begins(s->link.arg);
		if (enter_lane(j) && !begin(s, j, scratch))
			return;
		if (loop_turn_is_over(s->link.loop))
			break;
	}
	s->link.said(s->link.arg, !s->first);
}

void serve_run(struct serve *s)
{
	leader_run(round_, s);
}

/* ---- a question comes ------------------------------------------------------------------------------------------- */

static const void *keep(uint8_t **at, const void *from, size_t n)
{
	uint8_t *to = *at;

	if (n)
		memcpy(to, from, n);
	*at += n;
	return to;
}

static struct job *job_new(struct serve *s, const struct wire_files_ask *m)
{
	struct job *j = malloc(sizeof(*j) + m->path.len + m->other.len + m->data.len);
	uint8_t *at;

	if (!j)
		return nullptr;
	*j = (struct job){
	    .question = &known[m->what], .m = *m, .turn = ++s->asked, .came_ns = clock_mono_ns(), .second = -1};
	at = j->bytes;
	j->m.data.data = keep(&at, m->data.data, m->data.len);
	j->m.path.data = keep(&at, m->path.data, m->path.len);
	j->m.other.data = keep(&at, m->other.data, m->other.len);
	return j;
}

/* The numbers mean what they mean now: the caller may give them to other files before the job is done. */
static int bind_files(struct serve *s, struct job *j)
{
	const struct wire_files_ask *m = &j->m;
	const struct opened *second = serving_file_at(s, m->what == FILES_COPY   ? m->flags
							 : m->what == FILES_OPEN ? (uint32_t)m->to
										 : 0);
	int r = 0;

	j->f = serving_file_at(s, m->file);
	j->opens = j->question->is & OPENS || (m->what == FILES_LIST && !(j->f && j->f->open));
	if (j->opens)
		r = serving_take_number(s, m->file, &j->f);
	if (r < 0)
		return r;
	if (second && second->open)
		j->second = fcntl(second->fd, F_DUPFD_CLOEXEC, 0);
	if (j->f)
		j->f->jobs++;
	if (j->f && m->what == FILES_CLOSE)
		serving_free_number(s, m->file);
	return 0;
}

static int answer_at_once(struct serve *s, const struct wire_files_ask *m)
{
	struct opened *f = serving_file_at(s, m->file);
	struct wire_files_answer a = {.id = m->id};

	a.error = f && f->open ? known[m->what].at_once(s, f, m, &a) : -EBADF;
	if (s->later) /* a lease may have ended */
		ask_again_at(s, 0);
	return a.error == SILENT || !m->id ? 0 : wire_files_answer_encode(&a, s->link.out);
}

int serve_ask(struct serve *s, const struct wire_files_ask *m)
{
	struct job *j;
	int r;

	if (m->what >= FILES__MAX || !(known[m->what].fn || known[m->what].at_once))
		return -EPROTO;
	awake_stay(s->link.loop);
	if (known[m->what].at_once)
		return answer_at_once(s, m);
	j = job_new(s, m);
	r = j ? bind_files(s, j) : -ENOMEM;
	if (r < 0)
		free(j);
	else
		append(&s->first, &s->last, j);
	return r;
}

int serve_new(struct serve **ret, const struct serve_link *link)
{
	struct serve *s = calloc(1, sizeof(*s));

	if (!s)
		return -ENOMEM;
	s->link = *link;
	if (pipe2(s->done, O_CLOEXEC | O_NONBLOCK) < 0 ||
	    !loop_add_fd(link->loop, s->done[0], EPOLLIN, slow_ones_done, s)) {
		free(s);
		return -EMFILE;
	}
	(void)signal(SIGXFSZ, SIG_IGN); /* The write fails with EFBIG instead. */
	serving_find_trees(link->run);
	*ret = s;
	return 0;
}
