/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The table of loans: ids, grants, recalls, and who takes each kind back.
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

#include <errno.h>
#include <fcntl.h>
#include <sys/syscall.h>

#include "base/clock.h"

/* Devices have no id, and so never come back. */
static const struct {
	int (*returned)(struct shepherd *s, struct loan *l, enum loan_how how, const struct loan_tags *t);
} kinds[LOAN_KIND__MAX] = {
    [LOAN_READ] = {files_returned},          [LOAN_WRITE] = {files_returned},   [LOAN_SCAN] = {files_returned},
    [LOAN_SIGNALS] = {signal_loan_returned}, [LOAN_DIRECT] = {direct_returned}, [LOAN_TEMPORARY] = {direct_returned},
    [LOAN_CHANNEL] = {channel_returned},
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
	l->state = LOAN_RECALLED;
	s->loans->channels->news |= l->kind == LOAN_CHANNEL;
	if (LOANS_OF(l->kind) & LOANS_FILES)
		file_of(l)->recalled_ns = clock_mono_ns();
	if (l->kind == LOAN_READ)
		reads_await_recalled(s, file_of(l));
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

int loans_allow(struct shepherd *s, bool allowed)
{
	int r;

	s->loans->kept = !allowed;
	if (allowed || !s->link)
		return 0;
	r = loans_recall(s, LOANS_FILES | LOANS_OF(LOAN_CHANNEL));
	if (r == 0)
		r = watches_end(s, true);
	return r < 0 ? r : shepherd_send(s);
}

void loans_broken(struct shepherd *s)
{
	reads_broken(s);
	direct_broken(s);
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

	if (r == 0)
		temporary_replace(d);
	return r;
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

/* ---- news ------------------------------------------------------------------------------------------------------ */

int loans_before_reply(struct shepherd *s)
{
	return stirs_tell(s);
}

int loans_before_event(struct shepherd *s)
{
	int r = reads_before_news(s);

	if (r == 0)
		r = channels_before_signal(s);
	return r < 0 ? r : stirs_tell(s);
}

/* Closes what a write has left to a call that did not come. */
int loans_before_sleep(struct shepherd *s)
{
	int r = s->loans->owed_is_due && s->link ? writes_close_first(s) : 0;

	return r < 0 ? r : channels_go_on(s);
}

void loans_freeze(struct shepherd *s)
{
	(void)!watches_end(s, false);
}

int loans_recall_at_end(struct shepherd *s)
{
	int r = exclusive_shm_ask_at_end(s);

	return r < 0 ? r : loans_recall(s, LOANS_OF(LOAN_CHANNEL));
}

bool loans_are_awaited(const struct shepherd *s)
{
	return loan_count(&s->loans->table, LOANS_OF(LOAN_CHANNEL)) || exclusive_shm_is_awaited(s);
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
	if (s->state == SHEPHERD_ENDS && l->kind != LOAN_CHANNEL)
		return 0;
	loan_tags_read(&tags, m.attributes);
	return kinds[l->kind].returned(s, l, m.how, &tags);
}

static int take_sync(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct wire_loan_sync m;
	struct shepherd_file *f = wire_loan_sync_decode(&m, body, n) < 0 ? nullptr : lent_by_id(s, m.loan);

	if (s->state == SHEPHERD_ENDS && (!f || f->loan.kind != LOAN_WRITE))
		return 0;
	if (f && m.what == LOAN_SYNC_CLOEXEC)
		return deferred_add(s, (struct owed_call){SYS_fcntl, f->loan.fd, {F_SETFD, FD_CLOEXEC}});
	if (!f || m.what != LOAN_SYNC_POSITION)
		return -EPROTO;
	return f->waiters.n ? reads_position_told(s, f, m.value) : writes_position_told(s, f, m.value);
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
