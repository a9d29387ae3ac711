/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See record.h. One function for each struct goes over its fields, in both directions, so that writing and reading
 * cannot differ. All numbers are little-endian; a string is a u16 length and so many bytes. Promise: everything that is
 * read lies within its bounds. Must not: allocate.
 *
 * A file begins with the 8 bytes of `magic` and the version as u32. Records follow, each a u32 length and so many
 * bytes, of which the first is the kind. Start: the limits of nodes and processes u32, time u64, config. Step: event,
 * result i32, number of actions u16, actions, window. Window: time u64, greatest number of entries u32, window.
 *
 * A config is the number of parameters u16, the name and value u32 of each, and then its other fields. An event is
 * its type u8, time u64, and the fields of its struct; an action likewise without the time. A window is the number of
 * entries u16 and a digest u64 (FNV-1a over names, incarnations, sequence numbers and ages). A flag is a byte 0 or 1.
 */
#include <errno.h>
#include <string.h>
#include "../base/hash.h"
#include "record.h"

static const uint8_t magic[8] = {'g', 'o', 'd', 'w', 'i', 't', 'R', '\n'};

constexpr uint32_t STATE_UNUSED = 256; /* set in the recordings of version 0.1.1, without effect on a decision */

struct tape {
	uint8_t *bytes;
	size_t at, n; /* n: what there is to read, or room to write */
	bool writing, bad;
	uint32_t version;
};

static void raw(struct tape *t, void *p, size_t size)
{
	if (t->bad || t->n - t->at < size) {
		t->bad = true;
		return;
	}
	if (t->writing)
		memcpy(t->bytes + t->at, p, size);
	else
		memcpy(p, t->bytes + t->at, size);
	t->at += size;
}

/* A number of `size` bytes; when reading fails it is 0. */
static uint64_t number(struct tape *t, uint64_t v, unsigned size)
{
	uint8_t b[8] = {0};
	unsigned i;

	for (i = 0; i < size; i++)
		b[i] = (uint8_t)(v >> 8 * i);
	raw(t, b, size);
	if (t->bad)
		return 0;
	for (v = 0, i = 0; i < size; i++)
		v |= (uint64_t)b[i] << 8 * i;
	return v;
}

#define NUMBER(t, field) ((field) = (typeof(field))number(t, (uint64_t)(field), sizeof(field)))

static void flag(struct tape *t, bool *v)
{
	uint64_t n = number(t, *v, 1);

	if (n > 1)
		t->bad = true;
	*v = n == 1;
}

/* A small number that must lie in [low, high]. */
static uint8_t choice(struct tape *t, unsigned v, unsigned low, unsigned high)
{
	uint64_t n = number(t, v, 1);

	if (n < low || n > high)
		t->bad = true;
	return t->bad ? (uint8_t)low : (uint8_t)n;
}

static void text(struct tape *t, char *s, size_t cap)
{
	size_t len = 0;

	if (t->writing)
		while (len < cap && s[len])
			len++;
	len = (size_t)number(t, len, 2);
	if (len >= cap) {
		t->bad = true;
		len = 0;
	}
	raw(t, s, len);
	if (!t->writing)
		s[t->bad ? 0 : len] = '\0';
}

static void over_id(struct tape *t, struct policy_id *id)
{
	text(t, id->home, sizeof(id->home));
	NUMBER(t, id->pid);
	NUMBER(t, id->start_time);
}

/* Parameters by their names: a policy with more of them takes its defaults for those, one with fewer refuses. */
static void over_params(struct tape *t, struct policy_params *p)
{
	const struct policy_param_info *info;
	char name[40] = "", digits[12];
	uint32_t v = 0, n, i, k;

	for (n = 0; policy_param_at(n);)
		n++;
	n = (uint32_t)number(t, n, 2);
	if (!t->writing)
		policy_params_init(p);
	for (i = 0; i < n && !t->bad; i++) {
		info = t->writing ? policy_param_at(i) : nullptr;
		if (info) {
			memcpy(name, info->name, strlen(info->name) + 1);
			memcpy(&v, (const char *)p + info->offset, sizeof(v));
		}
		text(t, name, sizeof(name));
		NUMBER(t, v);
		for (k = sizeof(digits) - 1, digits[k] = '\0'; k;) {
			digits[--k] = (char)('0' + v % 10);
			v /= 10;
			if (!v)
				break;
		}
		if (!t->writing && policy_param_set(p, name, digits + k) < 0)
			t->bad = true;
	}
}

static void over_config(struct tape *t, struct policy_config *c)
{
	over_params(t, &c->params);
	text(t, c->name, sizeof(c->name));
	text(t, c->address, sizeof(c->address));
	text(t, c->version, sizeof(c->version));
	NUMBER(t, c->port);
	NUMBER(t, c->incarnation);
	NUMBER(t, c->seed);
	NUMBER(t, c->cpus_milli);
	if (t->version > 3)
		NUMBER(t, c->logical_milli);
	NUMBER(t, c->speed);
	NUMBER(t, c->mem_total);
	NUMBER(t, c->mem_free);
}

static void over_process(struct tape *t, struct policy_process *p)
{
	over_id(t, &p->id);
	NUMBER(t, p->flags);
	NUMBER(t, p->confined);
	NUMBER(t, p->cpu_milli);
	NUMBER(t, p->demand_milli);
	NUMBER(t, p->cpu_age_us);
	NUMBER(t, p->rss);
	NUMBER(t, p->arrived_ns);
	NUMBER(t, p->calls);
}

static void over_entry(struct tape *t, struct policy_node *e)
{
	text(t, e->name, sizeof(e->name));
	text(t, e->address, sizeof(e->address));
	NUMBER(t, e->port);
	NUMBER(t, e->incarnation);
	NUMBER(t, e->seq);
	NUMBER(t, e->age_us);
	NUMBER(t, e->state);
	e->state &= ~STATE_UNUSED;
	NUMBER(t, e->cpus_milli);
	if (t->version > 3)
		NUMBER(t, e->logical_milli);
	NUMBER(t, e->speed);
	NUMBER(t, e->load_milli);
	NUMBER(t, e->export_milli);
	NUMBER(t, e->mem_total);
	NUMBER(t, e->mem_free);
	NUMBER(t, e->guests);
	text(t, e->version, sizeof(e->version));
}

static void over_move(struct tape *t, struct policy_move *m)
{
	over_id(t, &m->id);
	text(t, m->to, sizeof(m->to));
	flag(t, &m->ok);
	flag(t, &m->target_fault);
	if (t->version > 3)
		flag(t, &m->is_transient);
	NUMBER(t, m->reason);
}

static void over_offer(struct tape *t, struct policy_offer *o)
{
	NUMBER(t, o->mig);
	text(t, o->from, sizeof(o->from));
	NUMBER(t, o->from_load_milli);
	NUMBER(t, o->bytes);
	NUMBER(t, o->demand_milli);
	flag(t, &o->features_ok);
	flag(t, &o->automatic);
	flag(t, &o->returning);
	if (t->version > 3) {
		text(t, o->home, sizeof(o->home));
		NUMBER(t, o->job);
	}
}

static void over_keys(struct tape *t, uint64_t keys[static POLICY_KEYS])
{
	for (unsigned i = 0; i < POLICY_KEYS; i++)
		NUMBER(t, keys[i]);
}

static void over_io(struct tape *t, struct policy_io *io)
{
	NUMBER(t, io->reads);
	NUMBER(t, io->writes);
	NUMBER(t, io->read_bytes);
	NUMBER(t, io->written_bytes);
	flag(t, &io->reads_others);
	flag(t, &io->writes_others);
	flag(t, &io->reads_files);
	flag(t, &io->writes_files);
}

static void over_task(struct tape *t, struct policy_task *e)
{
	NUMBER(t, e->pid);
	NUMBER(t, e->start_time);
	NUMBER(t, e->job);
	over_keys(t, e->keys);
	NUMBER(t, e->flags);
	NUMBER(t, e->treat);
	NUMBER(t, e->confined);
	NUMBER(t, e->cpu_milli);
	NUMBER(t, e->demand_milli);
	NUMBER(t, e->runnable);
	NUMBER(t, e->cpu_us);
	NUMBER(t, e->rss);
	NUMBER(t, e->own_bytes);
	NUMBER(t, e->deputy_bytes);
	NUMBER(t, e->lost_us);
	NUMBER(t, e->calls);
	NUMBER(t, e->carried_bytes);
	if (e->flags & POLICY_TASK_COUNTED)
		over_io(t, &e->io);
	e->arrival = (enum policy_arrival)choice(t, e->arrival, 0, POLICY_ARRIVED__MAX - 1);
	text(t, e->host, sizeof(e->host));
}

static void over_job(struct tape *t, struct policy_job *j)
{
	NUMBER(t, j->pid);
	NUMBER(t, j->start_time);
	NUMBER(t, j->uid);
	j->wait = (enum policy_wait)choice(t, j->wait, 0, POLICY_WAIT__MAX - 1);
	NUMBER(t, j->since_ns);
	over_keys(t, j->keys);
	NUMBER(t, j->bytes);
	NUMBER(t, j->cpus_milli);
	flag(t, &j->stays);
	NUMBER(t, j->outer);
	NUMBER(t, j->input_pipe);
	NUMBER(t, j->output_pipe);
	text(t, j->target, sizeof(j->target));
}

static void over_reservation(struct tape *t, struct policy_reservation *r)
{
	text(t, r->node, sizeof(r->node));
	NUMBER(t, r->job);
	NUMBER(t, r->bytes);
	NUMBER(t, r->cpus_milli);
	flag(t, &r->asks);
	flag(t, &r->granted);
	flag(t, &r->barred);
}

static void over_return(struct tape *t, struct policy_return *r)
{
	r->op = (enum policy_return_op)choice(t, r->op, 0, POLICY_RETURN__MAX - 1);
	NUMBER(t, r->pid);
	NUMBER(t, r->bytes);
	NUMBER(t, r->group);
	NUMBER(t, r->group_room);
	flag(t, &r->outgrew_group);
	flag(t, &r->is_needed);
}

static void over_program(struct tape *t, struct policy_program *p)
{
	NUMBER(t, p->key);
	NUMBER(t, p->cpu_us);
	NUMBER(t, p->hold_us);
	NUMBER(t, p->bytes);
	NUMBER(t, p->grow_ns);
	NUMBER(t, p->grow_us);
	NUMBER(t, p->confirmed);
	flag(t, &p->confined);
}

/* The two events of version 3 that no planner takes any more are read without their content. */
static void skip_placement(struct tape *t, enum policy_event_type type)
{
	char bytes[POLICY_NAME_MAX + 1] = "";

	if (t->version > 3)
		return;
	if (type == POLICY_EV_BEGIN) {
		raw(t, bytes, 4 + 8 + 8 + 8 + 8 + 1);
		return;
	}
	raw(t, bytes, 8);
	text(t, bytes, sizeof(bytes));
	raw(t, bytes, 1 + 4);
}

static void over_event(struct tape *t, struct policy_event *ev)
{
	ev->type = (enum policy_event_type)choice(t, ev->type, POLICY_EV_CONFIG, POLICY_EV__MAX - 1);
	NUMBER(t, ev->now_ns);
	switch (ev->type) {
	case POLICY_EV_CONFIG:
		over_config(t, &ev->config);
		break;
	case POLICY_EV_SAMPLE:
		NUMBER(t, ev->sample.dt_ns);
		NUMBER(t, ev->sample.runnable_milli);
		NUMBER(t, ev->sample.mem_free);
		NUMBER(t, ev->sample.stalled_milli);
		NUMBER(t, ev->sample.faults);
		break;
	case POLICY_EV_PROCESS:
		over_process(t, &ev->process);
		break;
	case POLICY_EV_PROCESS_GONE:
		over_id(t, &ev->id);
		break;
	case POLICY_EV_ENTRY:
		flag(t, &ev->direct);
		over_entry(t, &ev->entry);
		break;
	case POLICY_EV_MOVE_STARTED:
	case POLICY_EV_MOVE_DONE:
		over_move(t, &ev->move);
		break;
	case POLICY_EV_GUEST_OFFER:
		over_offer(t, &ev->offer);
		break;
	case POLICY_EV_GUEST_DONE:
		NUMBER(t, ev->guest.mig);
		flag(t, &ev->guest.ok);
		break;
	case POLICY_EV_ADMIN:
		ev->admin.op = (enum policy_admin_op)choice(t, ev->admin.op, 1, POLICY_ADMIN__MAX - 1);
		over_id(t, &ev->admin.id);
		break;
	case POLICY_EV_PEER_FAILED:
	case POLICY_EV_PEER_LEFT:
		text(t, ev->peer.name, sizeof(ev->peer.name));
		break;
	case POLICY_EV_PLACE:
		NUMBER(t, ev->place.token);
		NUMBER(t, ev->place.bytes);
		flag(t, &ev->place.not_here);
		break;
	case POLICY_EV_BEGIN:
	case POLICY_EV_PLACED:
		skip_placement(t, ev->type);
		break;
	case POLICY_EV_TASK:
		over_task(t, &ev->task);
		break;
	case POLICY_EV_JOB:
		over_job(t, &ev->job);
		break;
	case POLICY_EV_MEMORY:
		NUMBER(t, ev->memory.total);
		NUMBER(t, ev->memory.free);
		break;
	case POLICY_EV_PLAN:
		NUMBER(t, ev->plan.polling_ns);
		flag(t, &ev->plan.has_missing_nodes);
		break;
	case POLICY_EV_RESERVE:
	case POLICY_EV_RESERVED:
		over_reservation(t, &ev->reservation);
		break;
	case POLICY_EV_RETURN:
		over_return(t, &ev->ret);
		break;
	case POLICY_EV_READS:
		NUMBER(t, ev->reads.pid);
		text(t, ev->reads.node, sizeof(ev->reads.node));
		NUMBER(t, ev->reads.bytes);
		NUMBER(t, ev->reads.opens);
		break;
	case POLICY_EV_PROGRAM:
		over_program(t, &ev->program);
		break;
	case POLICY_EV_MOVE_TIME:
		text(t, ev->move_time.name, sizeof(ev->move_time.name));
		NUMBER(t, ev->move_time.us);
		NUMBER(t, ev->move_time.bytes);
		break;
	case POLICY_EV_GROUP:
		NUMBER(t, ev->group.pid);
		NUMBER(t, ev->group.away_bytes);
		NUMBER(t, ev->group.room);
		break;
	case POLICY_EV_GUEST:
		NUMBER(t, ev->resident.pid);
		NUMBER(t, ev->resident.bytes);
		NUMBER(t, ev->resident.earlier_bytes);
		flag(t, &ev->resident.is_leaving);
		flag(t, &ev->resident.waits);
		break;
	case POLICY_EV_SHORTAGE:
		NUMBER(t, ev->host.total);
		NUMBER(t, ev->host.free);
		NUMBER(t, ev->host.growth);
		flag(t, &ev->host.is_at_bound);
		flag(t, &ev->host.is_being_freed);
		break;
	case POLICY_EV_CHECKPOINT:
		NUMBER(t, ev->checkpoint.pid);
		flag(t, &ev->checkpoint.is_wanted);
		break;
	case POLICY_EV_SPEED:
		text(t, ev->speed.name, sizeof(ev->speed.name));
		NUMBER(t, ev->speed.mib);
		break;
	case POLICY_EV_TRIP:
		text(t, ev->trip.name, sizeof(ev->trip.name));
		NUMBER(t, ev->trip.us);
		break;
	case POLICY_EV_FLOW:
		over_id(t, &ev->flow.id);
		NUMBER(t, ev->flow.kib);
		break;
	case POLICY_EV_MISFIT:
	case POLICY_EV_BARRED:
		over_id(t, &ev->misfit.id);
		text(t, ev->misfit.name, sizeof(ev->misfit.name));
		break;
	case POLICY_EV_HELD:
		NUMBER(t, ev->held);
		break;
	case POLICY_EV_TICK:
	case POLICY_EV_LEAVE:
	case POLICY_EV__MAX:
		break;
	}
}

static void over_action(struct tape *t, struct policy_action *a)
{
	a->type = (enum policy_action_type)choice(t, a->type, POLICY_DO_GOSSIP, POLICY_DO__MAX - 1);
	switch (a->type) {
	case POLICY_DO_MOVE:
		over_id(t, &a->move.id);
		text(t, a->move.to, sizeof(a->move.to));
		flag(t, &a->move.home);
		a->move.motive = (enum policy_motive)choice(t, a->move.motive, 1, POLICY_MOTIVE__MAX - 1);
		NUMBER(t, a->move.gain_percent);
		NUMBER(t, a->move.saved_us);
		break;
	case POLICY_DO_ADMIT:
		NUMBER(t, a->admit.mig);
		flag(t, &a->admit.accept);
		NUMBER(t, a->admit.why);
		NUMBER(t, a->admit.value);
		NUMBER(t, a->admit.threshold);
		break;
	case POLICY_DO_PLACE:
		NUMBER(t, a->place.token);
		text(t, a->place.to, sizeof(a->place.to));
		break;
	case POLICY_DO_START:
	case POLICY_DO_REFUSE:
	case POLICY_DO_PAUSE:
	case POLICY_DO_CHECKPOINT:
	case POLICY_DO_RELEASE:
	case POLICY_DO_EVICT:
		NUMBER(t, a->job.pid);
		NUMBER(t, a->job.why);
		NUMBER(t, a->job.value);
		break;
	case POLICY_DO_RESERVE:
		over_reservation(t, &a->reservation);
		break;
	case POLICY_DO_EXPELLED:
	case POLICY_DO__MAX:
		break;
	default:
		text(t, a->node.name, sizeof(a->node.name));
		text(t, a->node.address, sizeof(a->node.address));
		NUMBER(t, a->node.port);
		if (a->type == POLICY_DO_GOSSIP)
			NUMBER(t, a->node.ask);
		break;
	}
}

static void over_window(struct tape *t, struct policy_record *r)
{
	NUMBER(t, r->n_window);
	if (r->n_window > POLICY_WINDOW_MAX)
		t->bad = true;
	NUMBER(t, r->window);
}

static void over_record(struct tape *t, struct policy_record *r)
{
	unsigned i;

	r->kind = (enum policy_record_kind)choice(t, r->kind, POLICY_RECORD_START, POLICY_RECORD__MAX - 1);
	switch (r->kind) {
	case POLICY_RECORD_START:
		NUMBER(t, r->limits.nodes);
		NUMBER(t, r->limits.processes);
		NUMBER(t, r->event.now_ns);
		over_config(t, &r->event.config);
		break;
	case POLICY_RECORD_STEP:
		over_event(t, &r->event);
		NUMBER(t, r->result);
		NUMBER(t, r->n);
		if (r->n > POLICY_ACTIONS_MAX)
			t->bad = true;
		for (i = 0; i < r->n && !t->bad; i++)
			over_action(t, &r->a[i]);
		over_window(t, r);
		break;
	case POLICY_RECORD_WINDOW:
		NUMBER(t, r->event.now_ns);
		NUMBER(t, r->max);
		over_window(t, r);
		break;
	case POLICY_RECORD__MAX:
		break;
	}
}

uint64_t policy_record_window(const struct policy_node *const *window, unsigned n)
{
	uint64_t h = HASH_START;

	for (unsigned i = 0; i < n; i++) {
		for (const char *s = window[i]->name; s < window[i]->name + POLICY_NAME_MAX && *s; s++)
			h = hash_add(h, (uint8_t)*s);
		h = hash_add(h, window[i]->incarnation);
		h = hash_add(h, window[i]->seq);
		h = hash_add(h, window[i]->age_us);
	}
	return h;
}

void policy_record_head(uint8_t ret[POLICY_RECORD_HEAD])
{
	struct tape t = {.bytes = ret, .n = POLICY_RECORD_HEAD, .writing = true};

	memcpy(ret, magic, sizeof(magic));
	t.at = sizeof(magic);
	(void)number(&t, POLICY_RECORD_VERSION, 4);
}

int policy_record_check_head(const uint8_t *bytes, size_t n)
{
	struct tape t = {.bytes = (uint8_t *)(uintptr_t)bytes, .at = sizeof(magic), .n = n}; /* only read */
	uint64_t version;

	if (n < POLICY_RECORD_HEAD || memcmp(bytes, magic, sizeof(magic)) != 0)
		return -EBADMSG;
	version = number(&t, 0, 4);
	return version >= POLICY_RECORD_OLDEST && version <= POLICY_RECORD_VERSION ? (int)version : -EPROTONOSUPPORT;
}

/* A record is a u32 length and so many bytes. */
size_t policy_record_put(struct policy_record *r, uint8_t *bytes, size_t cap)
{
	struct tape t = {.bytes = bytes, .at = 4, .n = cap, .writing = true, .version = POLICY_RECORD_VERSION};
	size_t end;

	if (cap < 4)
		return 0;
	over_record(&t, r);
	if (t.bad || t.at - 4 > POLICY_RECORD_MAX)
		return 0;
	end = t.at;
	t.at = 0;
	(void)number(&t, end - 4, 4);
	return end;
}

int policy_record_get(const uint8_t *bytes, size_t n, int version, struct policy_record *ret, size_t *ret_used)
{
	struct tape t = {.bytes = (uint8_t *)(uintptr_t)bytes, .n = n, .version = (uint32_t)version}; /* only read */
	uint64_t length = number(&t, 0, 4);

	if (t.bad)
		return -EAGAIN;
	if (length > POLICY_RECORD_MAX)
		return -EBADMSG;
	if (n - t.at < length)
		return -EAGAIN;
	t.n = t.at + length;
	memset(ret, 0, sizeof(*ret));
	over_record(&t, ret);
	if (t.bad || t.at != t.n)
		return -EBADMSG;
	*ret_used = t.n;
	return 0;
}
