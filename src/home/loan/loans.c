/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The table of loans: ids, grants and recalls, what each kind supplies, and which events reach it.
 * Promise: the host can return or change only what it has got. Must not: decide what is lent.
 */
#include "deferred.h"
#include "channel.h"
#include "direct.h"
#include "lent.h"
#include "temporary.h"
#include "home/checkpoint/undo/inputs.h"
#include "home/transport/link.h"
#include "home/shm/exclusive_shm.h"
#include "direct_table.h"
#include "home/signal/lent_mask.h"

#include <assert.h>
#include <errno.h>
#include <sys/param.h>

/* What each kind of loan supplies. Devices have no row: they have no id, and so never come back. */
static const struct kind {
	/* Handles LOAN_RETURN, and takes the loan out of the table. */
	int (*returned)(struct shepherd *s, struct loan *l, enum loan_how how, const struct loan_tags *t);
	/* Handles LOAN_SYNC. The host must not send that for a kind without this function. */
	int (*synced)(struct shepherd *s, struct loan *l, const struct wire_loan_sync *m);
	/* Returns true if home no longer gives the kind's guarantee, as far as this check can tell. */
	bool (*must_end)(struct shepherd *s, struct loan *l, enum loan_check check);
	void (*recalled)(struct shepherd *s, struct loan *l); /* LOAN_RECALL is about to be sent. */
	void (*release)(struct shepherd *s, struct loan *l); /* Drops a loan that will not be returned. */
	unsigned checks; /* must_end() is asked at these bits of enum loan_check. */
	bool optional; /* The setting `[files] lend` can turn the kind off. */
	bool returns_at_end; /* The host has bytes that others still need after the process has ended. */
	bool syncs_at_end; /* Writes that arrive after the end of the process depend on LOAN_SYNC. */
} kinds[LOAN_KIND__MAX] = {
    [LOAN_READ] = {.returned = files_returned,
		   .synced = files_synced,
		   .must_end = reads_must_end,
		   .recalled = reads_recalled,
		   .release = files_release,
		   .checks = LOAN_CHECK_LEASE | LOAN_CHECK_POSITION | LOAN_CHECK_REVIEW,
		   .optional = true},
    [LOAN_WRITE] = {.returned = files_returned,
		    .synced = files_synced,
		    .must_end = writes_must_end,
		    .recalled = files_recalled,
		    .release = files_release,
		    .checks = LOAN_CHECK_REVIEW,
		    .optional = true,
		    .syncs_at_end = true},
    [LOAN_SCAN] = {.returned = files_returned,
		   .synced = files_synced,
		   .must_end = scans_must_end,
		   .recalled = files_recalled,
		   .release = files_release,
		   .checks = LOAN_CHECK_REVIEW,
		   .optional = true},
    [LOAN_SIGNALS] = {.returned = signal_loan_returned},
    [LOAN_DIRECT] = {.returned = direct_returned, .release = direct_release},
    [LOAN_TEMPORARY] = {.returned = direct_returned,
			.must_end = direct_temporary_must_end,
			.release = direct_release,
			.checks = LOAN_CHECK_LEASE},
    [LOAN_CHANNEL] = {.returned = channel_returned,
		      .recalled = channel_recalled,
		      .release = channel_release,
		      .optional = true,
		      .returns_at_end = true},
};

struct loans *loans_new(void)
{
	_cleanup_free_ struct loans *all = calloc(1, sizeof(*all));
	_cleanup_free_ struct direct *direct = direct_new();
	_cleanup_free_ struct channels *channels = calloc(1, sizeof(*channels));

	if (!all || !direct || !channels)
		return nullptr;
	all->direct = take_ptr(direct);
	all->channels = take_ptr(channels);
	all->channels->stirs = -1;
	return take_ptr(all);
}

void loans_forget(struct shepherd *s)
{
	struct loans *all = s->loans;
	struct loan *l;

	for (size_t i = 0; (l = loan_next(&all->table, LOANS_ALL, &i));) {
		if (kinds[l->kind].release)
			kinds[l->kind].release(s, l);
	}
	files_forget(s);
	channels_forget(s);
	direct_forget(s);
	signal_loan_forget(s);
	loan_table_release(&all->table);
	*all = (struct loans){
	    .direct = all->direct, .channels = all->channels, .kept = all->kept, .sharers.passed = all->sharers.passed};
}

bool loan_enter(struct shepherd *s, struct loan *l)
{
	assert(l->kind < LOAN_KIND__MAX && kinds[l->kind].returned);
	do
		l->id = ++s->loans->last;
	while (!l->id || loan_by_id(&s->loans->table, LOANS_ALL, l->id));
	return loan_add(&s->loans->table, l) == 0;
}

int loan_grant(struct deputy *d, const struct loan *l, const struct loan_tags *t)
{
	inputs_note_descriptor(d->s, l->fd);
	return loan_put_grant(link_out(d->s->link), d->call.m.seq, l, t);
}

int loan_recall(struct shepherd *s, struct loan *l)
{
	if (l->state == LOAN_RECALLED)
		return 0;
	assert(l->id);
	l->state = LOAN_RECALLED;
	if (kinds[l->kind].recalled)
		kinds[l->kind].recalled(s, l);
	return wire_loan_recall_encode(&(struct wire_loan_recall){l->id}, link_out(s->link));
}

int loans_recall(struct shepherd *s, unsigned which)
{
	struct loan *l;
	int r = 0;

	for (size_t i = 0; r == 0 && (l = loan_next(&s->loans->table, which, &i));)
		r = loan_recall(s, l);
	return r;
}

/* Recalls the loans that fail the check, and returns how many. */
static int recall_failing(struct shepherd *s, enum loan_check check)
{
	struct loan *l;
	int r = 0, n = 0;

	for (size_t i = 0; r == 0 && (l = loan_next(&s->loans->table, LOANS_ALL, &i));) {
		bool is_checked = l->state != LOAN_RECALLED && (kinds[l->kind].checks & check);

		if (!is_checked || !kinds[l->kind].must_end(s, l, check))
			continue;
		r = loan_recall(s, l);
		n++;
	}
	return r < 0 ? r : n;
}

int loans_review(struct shepherd *s)
{
	int r = recall_failing(s, LOAN_CHECK_REVIEW);

	return MIN(r, 0);
}

int loans_check_positions(struct shepherd *s)
{
	int r = recall_failing(s, LOAN_CHECK_POSITION);

	return MIN(r, 0);
}

int loans_allow(struct shepherd *s, bool allowed)
{
	struct loan *l;
	int r = 0;

	s->loans->kept = !allowed;
	if (allowed || !s->link)
		return 0;
	for (size_t i = 0; r == 0 && (l = loan_next(&s->loans->table, LOANS_ALL, &i));) {
		if (kinds[l->kind].optional)
			r = loan_recall(s, l);
	}
	if (r == 0)
		r = watches_end(s, true);
	return r < 0 ? r : shepherd_send(s);
}

int loans_broken(struct shepherd *s)
{
	if (s->link && recall_failing(s, LOAN_CHECK_LEASE) != 0)
		return shepherd_send(s);
	return 0;
}

/* ---- calls ----------------------------------------------------------------------------------------------------- */

int loans_note_call(struct deputy *d)
{
	offers_note_call(d);
	return watches_note_call(d);
}

int loans_prepare_deputy(struct deputy *d)
{
	int r = deferred_make(d);

	return r < 0 ? r : temporary_replace(d);
}

int loans_offer(struct deputy *d, int64_t ret, struct described *ret_file)
{
	int r;

	d->s->loans->described.fd = -1;
	r = files_offer(d, ret);
	if (r == 0)
		r = watches_after_call(d, ret);
	if (r == 0)
		r = offers_make(d, ret);
	if (r == 0 && call_is(&d->call.m) == SYSC_IS_SEND_SIGNAL)
		r = channels_before_signal(d->s);
	*ret_file = d->s->loans->described;
	return r;
}

/* ---- events ---------------------------------------------------------------------------------------------------- */

int loans_before_reply(struct shepherd *s)
{
	return stirs_tell(s);
}

int loans_before_event(struct shepherd *s)
{
	int r = loans_check_positions(s);

	if (r == 0)
		r = channels_before_signal(s);
	return r < 0 ? r : stirs_tell(s);
}

/* A write leaves pending close() calls to the next call of the guest. They are made here if none has arrived. */
int loans_before_sleep(struct shepherd *s)
{
	int r = s->loans->owed_is_due && s->link ? writes_close_first(s) : 0;

	return r < 0 ? r : channels_go_on(s);
}

void loans_freeze(struct shepherd *s)
{
	(void)!watches_end(s, false);
}

static unsigned kinds_returning_at_end(void)
{
	unsigned which = 0;

	for (unsigned kind = 0; kind < LOAN_KIND__MAX; kind++) {
		if (kinds[kind].returns_at_end)
			which |= LOANS_OF(kind);
	}
	return which;
}

int loans_recall_at_end(struct shepherd *s)
{
	int r = exclusive_shm_ask_at_end(s);

	return r < 0 ? r : loans_recall(s, kinds_returning_at_end());
}

bool loans_are_awaited(const struct shepherd *s)
{
	return loan_count(&s->loans->table, kinds_returning_at_end()) || exclusive_shm_is_awaited(s);
}

/* ---- what the host says ---------------------------------------------------------------------------------------- */

static int take_return(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct wire_loan_return m;
	struct loan *l = wire_loan_return_decode(&m, body, n) < 0 ? nullptr
								  : loan_by_id(&s->loans->table, LOANS_ALL, m.loan);
	struct loan_tags tags;

	if (!l || m.how >= LOAN_HOW__MAX)
		return -EPROTO;
	if (s->state == SHEPHERD_ENDS && !kinds[l->kind].returns_at_end)
		return 0;
	loan_tags_read(&tags, m.attributes);
	return kinds[l->kind].returned(s, l, m.how, &tags);
}

static int take_sync(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct wire_loan_sync m;
	struct loan *l = nullptr;

	if (wire_loan_sync_decode(&m, body, n) >= 0)
		l = loan_by_id(&s->loans->table, LOANS_ALL, m.loan);
	if (s->state == SHEPHERD_ENDS && (!l || !kinds[l->kind].syncs_at_end))
		return 0;
	if (!l || !kinds[l->kind].synced)
		return -EPROTO;
	return kinds[l->kind].synced(s, l, &m);
}

int loans_message(struct shepherd *s, const struct wire_header *h, const uint8_t *body)
{
	static const struct {
		enum wire_type type;
		int (*handle)(struct shepherd *s, const uint8_t *body, size_t n);
	} handlers[] = {
	    {WIRE_LOAN_RETURN, take_return},       {WIRE_LOAN_SYNC, take_sync},
	    {WIRE_FILE_WRITE, file_written},       {WIRE_FILE_ASK, file_asked},
	    {WIRE_FILE_GUESS, file_guessed},       {WIRE_FILE_SERVED, file_served},
	    {WIRE_CHANNEL_TAKEN, channel_taken},   {WIRE_CHANNEL_BYTES, channel_written},
	    {WIRE_CHANNEL_UNREAD, channel_unread}, {WIRE_WATCH_ASK, watches_asked},
	    {WIRE_DIRECT_CONTENT, direct_content}, {WIRE_LONG_CALL, long_called},
	    {WIRE_LONG_ASK, long_asked},           {WIRE_LONG_PART, long_part},
	};

	for (size_t i = 0; i < ARRAY_SIZE(handlers); i++) {
		if (handlers[i].type == h->type)
			return handlers[i].handle(s, body, h->length);
	}
	return -EPROTO;
}
