/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See recall.h. */
#include "recall.h"

#include <errno.h>
#include <fcntl.h>
#include <search.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include "../base/confinement.h"
#include "files.h"
#include "tree.h"

constexpr size_t BYTES_MAX = 128 << 20; /* of all links together */

struct recall {
	void *answers; /* tsearch(3) */
	uint64_t generation; /* as FILES_CHECK has last told it */
	uint64_t since_ns; /* Answers to earlier questions are not kept, as their paths may be watched no longer. */
	uint64_t checked_ns;
	bool checking; /* in the background */
};

struct question {
	unsigned what, mode;
	const char *path;
};

struct answer {
	struct question question;
	struct wire_files_answer a;
	size_t size;
	uint8_t bytes[]; /* the path, the entry and the data */
};

/* A question whose answer may be kept. */
struct pending {
	struct question question;
	struct call *call;
	remote_fn fn;
	char path[];
};

static size_t bytes_kept;

static int compare_questions(const void *a, const void *b)
{
	const struct question *x = a, *y = b;

	if (x->what != y->what)
		return x->what < y->what ? -1 : 1;
	if (x->mode != y->mode)
		return x->mode < y->mode ? -1 : 1;
	return strcmp(x->path, y->path);
}

static void answer_free(void *arg)
{
	struct answer *kept = arg;

	bytes_kept -= kept->size;
	free(kept);
}

static void forget_all(struct recall *k)
{
	tdestroy(take_ptr(k->answers), answer_free);
	k->since_ns = k->checked_ns = clock_mono_ns();
}

void recall_free(struct recall *k)
{
	if (k)
		forget_all(k);
	free(k);
}

/* ---- checks ------------------------------------------------------------------------------------------------------ */

static void note_check(struct remote *r, const struct wire_files_answer *a)
{
	struct recall *k = r->recall;

	if (a->error || a->value != k->generation)
		forget_all(k);
	else
		k->checked_ns = MAX(k->checked_ns, r->asked_ns);
	if (!a->error)
		k->generation = a->value;
}

static void checked(void *arg, const struct wire_files_answer *a)
{
	struct remote *r = arg;

	r->recall->checking = false;
	note_check(r, a);
}

/* A check starts early enough for a busy command not to notice it. */
static bool is_current(struct remote *r)
{
	struct recall *k = r->recall;
	uint64_t age = clock_mono_ns() - k->checked_ns;

	if (age > RECALL_NS / 2 && !k->checking)
		k->checking = remote_ask(r, &(struct wire_files_ask){.what = FILES_CHECK}, checked, r) == 0;
	return age < RECALL_NS && r->state == REMOTE_OPEN;
}

static void renewed(void *arg, const struct wire_files_answer *a)
{
	struct call *c = arg;

	note_check(c->remote, a);
	call_fail(c, 0);
}

void recall_renew(fuse_req_t req, fuse_ino_t top)
{
	struct wire_files_ask m = {.what = FILES_CHECK};
	struct call *c = call_new(req, top);
	struct recall *k;

	if (!c)
		return;
	k = c->remote->recall = c->remote->recall ?: calloc(1, sizeof(*k));
	if (k && k->answers && remote_ask_for(c->remote, fuse_req_ctx(req)->pid, &m, renewed, c) == 0)
		return;
	if (k)
		forget_all(k);
	call_fail(c, 0);
}

/* ---- answers ----------------------------------------------------------------------------------------------------- */

static const void *put(uint8_t **at, const void *from, size_t n)
{
	uint8_t *to = *at;

	if (n)
		*at = mempcpy(to, from, n);
	return to;
}

static void keep(struct recall *k, const struct question *q, const struct wire_files_answer *a)
{
	size_t size = sizeof(struct answer) + strlen(q->path) + 1 + a->entries.len + a->data.len;
	struct answer *kept, **place;
	uint8_t *at;

	if (bytes_kept + size > BYTES_MAX) {
		forget_all(k);
		return;
	}
	kept = malloc(size);
	if (!kept)
		return;
	*kept = (struct answer){.question = *q, .a = *a, .size = size};
	bytes_kept += size;
	at = kept->bytes;
	kept->question.path = put(&at, q->path, strlen(q->path) + 1);
	kept->a.entries.data = put(&at, a->entries.data, a->entries.len);
	kept->a.data.data = put(&at, a->data.data, a->data.len);
	place = tsearch(kept, &k->answers, compare_questions);
	if (!place) {
		answer_free(kept);
	} else if (*place != kept) {
		answer_free(*place);
		*place = kept;
	}
}

static bool has_whole_file(const struct wire_files_answer *a)
{
	struct wire_file_entry e;

	return tree_entry(a, &e) && a->kept & FILES_KEPT && a->kept & FILES_SETTLED && a->data.len == e.size;
}

static void answered(void *arg, const struct wire_files_answer *a)
{
	_cleanup_free_ struct pending *p = arg;
	const struct remote *r = p->call->remote;
	bool is_complete = p->question.what != FILES_OPEN || has_whole_file(a);

	if (a->kept & FILES_WATCHED && r->asked_ns > r->recall->since_ns && is_complete)
		keep(r->recall, &p->question, a);
	p->fn(p->call, a);
}

/* All users share the kernel's inode and its pages, so it must not be told anything older than it knows. */
static bool fits_inode(const struct call *c, const struct answer *kept)
{
	const struct inode *i = c->inode ?: inode_find(&c->tree->inodes, c->parent, c->name);
	struct wire_file_entry e;

	if (!i || kept->question.what == FILES_MAY)
		return true;
	if (!tree_entry(&kept->a, &e) || !inode_is(i, &e) || i->lent_ctime_ns != e.ctime_ns)
		return false;
	return kept->question.what != FILES_OPEN || (i->kept && i->kept_ctime_ns == e.ctime_ns);
}

static bool only_reads_path(const struct wire_files_ask *m)
{
	if (m->what == FILES_OPEN)
		return m->path.len && !(m->flags & (O_ACCMODE | O_CREAT | O_TRUNC | O_NOATIME | FILES_TO_EXECUTE));
	return m->path.len && (m->what == FILES_LOOK || m->what == FILES_MAY);
}

int recall_ask(struct call *c, struct wire_files_ask *m, remote_fn fn)
{
	pid_t thread = fuse_req_ctx(c->req)->pid;
	struct remote *r = c->remote;
	bool is_eligible = r->recall && only_reads_path(m) && (c->inode ?: c->parent)->verbatim;
	_cleanup_free_ struct pending *p = is_eligible ? malloc(sizeof(*p) + m->path.len + 1) : nullptr;
	struct answer *const *kept;
	int error;

	if (p)
		*p = (struct pending){.question = {m->what, m->mode, p->path}, .call = c, .fn = fn};
	if (!p || wire_str_copy(p->path, m->path.len + 1, m->path) < 0 || !files_is_system_path(p->path))
		return remote_ask_for(r, thread, m, fn, c);
	kept = is_current(r) ? tfind(&p->question, &r->recall->answers, compare_questions) : nullptr;
	if (kept && fits_inode(c, *kept) && thread && confinement_check_often(thread, &(struct err){}) == 0) {
		if (m->what == FILES_OPEN)
			c->file->unopened = true;
		fn(c, &(*kept)->a);
		return 0;
	}
	m->at = FILES_WATCH;
	error = remote_ask_for(r, thread, m, answered, p);
	if (!error)
		p = nullptr;
	return error;
}
