/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Connections of shepherds and agents, and the figures that they report.
 * Promise: what they say rebuilds the daemon's tables after a restart; a helper that says something else than
 * messages.def allows is cut off. Must not: take the word of a process that is neither root's nor was started by the
 * launcher.
 */
#include "helper_messages.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <unistd.h>
#include "base/fault.h"
#include "base/file.h"
#include "base/log.h"
#include "base/sock.h"
#include "syscalls/syscalls.h"
#include "wire/channel.h"
#include "node/host/evict.h"
#include "node/host/guest_memory.h"
#include "node/process/helpers.h"
#include "node/move/job_limits.h"
#include "node/core/json.h"
#include "node/report/lifecycle.h"
#include "node/report/metrics.h"
#include "node/host/move_requests.h"
#include "node/cluster/members.h"
#include "node/move/moves.h"
#include "node/move/pause.h"
#include "node/host/direct.h"
#include "node/core/node.h"
#include "node/host/offers.h"
#include "node/balance/policy.h"
#include "node/core/planner.h"
#include "node/move/homecoming.h"
#include "node/process/processes.h"
#include "node/move/relink.h"
#include "node/move/roster.h"
#include "node/move/safety.h"
#include "node/move/spilling.h"
#include "node/process/shepherd_settings.h"
#include "node/process/sample.h"
#include "node/report/accounts.h"
#include "node/report/traces.h"
#include "node/report/trial.h"

#define HELLO_NS (3 * NSEC_PER_SEC)
#define HELPERS_MAX 8192
#define MESSAGE_MAX (64 * 1024)
#define CALL_US_MAX (60U * 1000 * 1000)

static void helper_free(struct helper *h)
{
	struct helper **p;

	for (p = &h->node->helpers; *p != h; p = &(*p)->next)
		;
	*p = h->next;
	loop_remove(h->watch);
	loop_remove(h->deadline);
	shepherd_release_notifier(h);
	safety_end(h);
	(void)close(h->fd);
	free(h->counts);
	buf_release(&h->settings);
	free(h->spilling.keepers);
	free(h->served);
	json_decref(h->channels);
	free(h);
}

/* A guest outlives its agent by some milliseconds. A sample in those would tell other nodes of its load for seconds. */
static void note_guest_dying(const struct helper *h)
{
	struct sampler *s = h->node->sampler;

	for (size_t i = 0; i < s->n_procs; i++)
		s->procs[i].dying |= helper_is_agent_of(h, s->procs[i].pid, s->procs[i].ppid);
}

/* The connection has ended: with it the helper, as far as anybody can tell. */
static void helper_lost(struct helper *h)
{
	struct policy_event ev = {.type = POLICY_EV_PROCESS_GONE, .now_ns = clock_mono_ns()};

	traces_end(h, REASON_NO_SUCH_PROCESS, "the process is not shepherded any more");
	if (h->greeted && h->kind == HELPER_SHEPHERD) {
		lifecycle_shepherd_gone(h);
		moves_helper_lost(h);
		pause_shepherd_gone(h);
	} else if (h->greeted) {
		/* It left before the answer to our wish came: then this is the answer. */
		if (h->evicting)
			move_request_done(h->node, h, true, REASON_NONE);
		if (h->arrived_ns) {
			(void)snprintf(ev.id.home, sizeof(ev.id.home), "%s", h->home);
			ev.id.pid = h->pid;
			note_guest_dying(h);
			offers_guest_gone(h);
			(void)policy_event(h->node, &ev, nullptr);
			log_info("guest %lld of %s has gone", (long long)h->pid, h->home);
		}
		offers_helper_lost(h);
	}
	helper_free(h);
}

/* ---- messages --------------------------------------------------------------------------------------------------- */

static void greet_shepherd(struct helper *h)
{
	struct node *n = h->node;
	struct tracked *t = tracked_get(n, (pid_t)h->pid, nullptr);

	if (!t || (h->start_time && t->start_time != h->start_time) || (t->shepherd && t->shepherd != h)) {
		log_warn("shepherd %d is for process %lld, which is not there or has another", h->os_pid,
			 (long long)h->pid);
		h->pid = 0;
		return;
	}
	t->shepherd = h;
	h->terminal = tty_notice_address_of(t->pid);
	family_find(t);
	tracked_tell_shepherd(t);
	homecoming_greet(h);
	pause_shepherd_came(t);
	if (h->state == HELPER_AWAY) {
		(void)snprintf(t->host, sizeof(t->host), "%s", h->host);
		if (!h->forked)
			lifecycle_known(t);
		measure_report(t);
	}
	moves_helper_hello(h);
}

static int on_hello(struct helper *h, const uint8_t *body, size_t len)
{
	struct wire_helper_hello m;

	if (h->greeted || h->waits || wire_helper_hello_decode(&m, body, len) < 0 ||
	    (m.kind != HELPER_SHEPHERD && m.kind != HELPER_AGENT))
		return -EPROTO;
	h->greeted = true;
	h->kind = (enum helper_kind)m.kind;
	h->patience = LINK_PATIENCE_NS / NSEC_PER_SEC;
	h->state = m.state;
	h->pid = m.pid;
	h->start_time = m.start_time;
	h->mig = m.mig;
	h->link_id = m.link_id;
	h->links = (struct relink_links){.known = m.state != HELPER_AWAY || m.link_id, .present = m.link_id};
	wire_str_copy(h->home, sizeof(h->home), m.home);
	wire_str_copy(h->host, sizeof(h->host), m.host);
	loop_remove(take_ptr(h->deadline));
	roster_greeted(h);
	log_debug("%s %d greets, process %lld", h->kind == HELPER_AGENT ? "agent" : "shepherd", h->os_pid,
		  (long long)h->pid);
	if (h->kind == HELPER_SHEPHERD) {
		greet_shepherd(h);
		members_check_helper(h);
		return h->pid ? 0 : -ESRCH;
	}
	if (h->state == HELPER_AWAY)
		h->arrived_ns = clock_mono_ns();
	members_check_helper(h);
	guest_memory_agent(h);
	if (!trial_helper_hello(h))
		offers_helper_hello(h);
	return 0;
}

static void take_counts(struct helper *h, struct wire_list list)
{
	struct helper_count *counts = list.count ? calloc(list.count, sizeof(*counts)) : nullptr;
	struct wire_call_count c;
	size_t k = 0;

	if (!counts)
		return;
	while (wire_call_count_next(&list, &c)) /* counts the list down */
		counts[k++] = (struct helper_count){
		    .nr = c.nr, .forwarded = c.forwarded, .brought_home = c.brought_home};
	free(h->counts);
	h->counts = counts;
	h->n_counts = k;
}

static void take_served(struct helper *h, struct wire_list list)
{
	struct wire_served_count *counts = list.count ? calloc(list.count, sizeof(*counts)) : nullptr;

	if (!counts)
		return;
	free(h->served);
	h->served = counts;
	for (h->n_served = 0; list.count && wire_served_count_next(&list, &counts[h->n_served]);)
		h->n_served++;
}

static uint64_t forwarded_polls(const struct helper *h)
{
	uint64_t n = 0;

	for (size_t i = 0; i < h->n_counts; i++)
		n += sysc_polls(h->counts[i].nr, nullptr) ? h->counts[i].forwarded : 0;
	return n;
}

static void on_status(struct helper *h, const struct wire_helper_status *m)
{
	uint64_t now = clock_mono_ns(), dt = now - h->figures_ns;
	struct away_totals totals = {.calls = m->calls, .bytes = m->bytes_in + m->bytes_out, .cost_us = m->cost_us};
	struct tracked *t = h->kind == HELPER_SHEPHERD ? tracked_find(h->node, (pid_t)h->pid) : nullptr;

	h->cost_us = m->cost_us;
	take_served(h, m->served);
	if (t && !h->figures_ns && h->state == HELPER_AWAY) /* it has used all that before this daemon began */
		t->usage = (struct usage){0};
	if (dt >= NSEC_PER_SEC / 4) {
		h->cpu_milli = h->figures_ns && m->cpu_us >= h->figures_cpu_us
				   ? (uint32_t)((m->cpu_us - h->figures_cpu_us) * 1000000 / dt)
				   : 0;
		h->calls_per_s = h->figures_ns && m->calls >= h->figures_calls
				     ? (uint32_t)((m->calls - h->figures_calls) * NSEC_PER_SEC / dt)
				     : 0;
		h->spin_milli = h->figures_ns && m->spin_us >= h->figures_spun_us
				    ? (uint32_t)MIN((m->spin_us - h->figures_spun_us) * 1000000 / dt, 1000)
				    : 0;
		h->figures_spun_us = m->spin_us;
		h->figures_calls = m->calls;
		h->figures_ns = now;
		h->figures_cpu_us = m->cpu_us;
	}
	h->cpu_us = m->cpu_us;
	h->rss = m->rss;
	h->calls = m->calls;
	h->bytes_in = m->bytes_in;
	h->bytes_out = m->bytes_out;
	h->state = m->state;
	h->stopped = m->stopped;
	if (h->kind == HELPER_AGENT) {
		h->treat = m->treat < TREAT__MAX ? m->treat : TREAT_AUTO;
		h->call_us = m->call_us < CALL_US_MAX ? (uint32_t)m->call_us : CALL_US_MAX;
	}
	take_counts(h, m->counts);
	totals.polls = forwarded_polls(h);
	metrics_calls(h);
	if (h->kind == HELPER_AGENT && m->last_home_reason == REASON_EVICTED && h->home_reason != REASON_EVICTED)
		evict_note_unwanted(h->node, h);
	h->home_reason = m->last_home_reason;
	if (t && m->last_home_reason == REASON_CALL_HOME)
		call_counts_note_home(t, h);
	if (t) {
		uint64_t more_us = m->cpu_us > t->away_cpu_us ? m->cpu_us - t->away_cpu_us : 0;

		accounts_away(t, more_us);
		t->away_cpu_us = m->cpu_us;
		t->away_cpu_sys_us = m->cpu_sys_us;
	}
	if (t && t->shepherd == h)
		measure_away(t, &totals);
	if (h->kind == HELPER_AGENT) {
		bool came = !h->arrived_ns;

		offers_helper_status(h);
		if (came && h->arrived_ns) {
			roster_note(h); /* now with its guest's names */
			policy_tell_crowding(h);
		}
		if (h->arrived_ns && h->home_reason == REASON_SPILLS)
			guest_memory_give_budget(h);
		if (!came && h->figures_ns == now)
			policy_guest_figures(h);
	} else if (t && !t->move && m->state == HELPER_AWAY) { /* why it is at home, HELPER_ENDED says next */
		moves_place(t, m->host, REASON_NONE);
		if (tracked_has_host(t))
			job_limits_check(t);
	}
}

/* What a shepherd says of a lost process names it first, which its owner has been told already. */
static const char *why_lost(const char *sentence)
{
	static const char before[] = "ended by SIGKILL: ";
	const char *why = strstr(sentence, before);

	return why ? why + strlen(before) : sentence;
}

static void on_ended(struct helper *h, const struct wire_helper_ended *m)
{
	struct tracked *t = h->kind == HELPER_SHEPHERD ? tracked_find(h->node, (pid_t)h->pid) : nullptr;
	pid_t pid = h->pid ? (pid_t)h->pid : h->gone;
	char sentence[ERR_TEXT_MAX];

	wire_str_copy(sentence, sizeof(sentence), m->sentence);
	if (m->process == HELPER_END_LOST && h->kind == HELPER_AGENT &&
	    !h->arrived_ns) /* its home knows what follows */
		log_line(h->home[0] ? LOG_INFO_ : LOG_DEBUG_, "process %lld of %s has not arrived: %s",
			 (long long)h->pid, h->home, sentence);
	else if (m->process == HELPER_END_LOST)
		log_warn("process %lld was lost: %s", (long long)h->pid, sentence);
	else
		log_debug("%s of %lld ends: %s", h->kind == HELPER_AGENT ? "agent" : "shepherd", (long long)h->pid,
			  sentence);
	h->fate = m->process;
	if (h->kind == HELPER_SHEPHERD && m->process == HELPER_END_LOST)
		lifecycle_lost(h->node, pid, m->reason, why_lost(sentence));
	else if (h->kind == HELPER_SHEPHERD && m->process == HELPER_END_DONE)
		lifecycle_exited(h->node, pid);
	if (t && m->process == HELPER_END_HOME) {
		h->home_reason = m->reason;
		if (m->reason == REASON_EXEC)
			tracked_other_program(t);
		if (!t->move)
			moves_place(t, wire_str(""), m->reason);
	}
}

static void on_writes_lost(struct helper *h, const struct wire_helper_writes_lost *m)
{
	const struct tracked *t = tracked_find(h->node, (pid_t)h->pid);
	char sentence[ERR_TEXT_MAX];

	wire_str_copy(sentence, sizeof(sentence), m->sentence);
	if (t)
		lifecycle_writes_lost(h->node, t->pid, t->ruid, t->comm, sentence);
}

static void on_speed(struct helper *h, const struct wire_helper_speed *m)
{
	struct policy_event ev = {.type = POLICY_EV_SPEED, .now_ns = clock_mono_ns(), .speed.mib = m->mib};
	const struct tracked *t = h->kind == HELPER_SHEPHERD ? tracked_find(h->node, (pid_t)h->pid) : nullptr;

	if (t || h->kind == HELPER_AGENT)
		(void)snprintf(ev.speed.name, sizeof(ev.speed.name), "%s", t ? t->host : h->home);
	if (!ev.speed.name[0] || policy_event(h->node, &ev, nullptr) < 0)
		return;
	if (m->mib < policy_params(h->node->policy)->bandwidth_mib / 2)
		log_info("memory travels between here and %s at only %u MiB/s, so large processes move later",
			 ev.speed.name, m->mib);
}

static void on_channels(struct helper *h, struct wire_helper_channels *m)
{
	struct wire_lent_channel c;
	char peer[121], node[NODE_NAME_MAX + 1];

	json_decref(h->channels);
	h->channels = json_array();
	while (wire_lent_channel_next(&m->channels, &c)) {
		wire_str_copy(peer, sizeof(peer), c.peer);
		wire_str_copy(node, sizeof(node), c.node);
		(void)json_array_append_new(h->channels, json_pack("{s:i, s:s, s:o*, s:o*, s:o*}", "fd", c.fd, "type",
								   channel_type_name(c.type), "peer",
								   peer[0] ? json_text(peer) : nullptr, "node",
								   node[0] ? json_text(node) : nullptr, "pid",
								   node[0] ? json_integer(c.pid) : nullptr));
	}
}

static void on_prepared(struct helper *h, const struct wire_helper_prepared *m)
{
	if (!trial_helper_prepared(h, m))
		offers_helper_prepared(h, m);
}

static int on_forked(struct helper *maker, const struct wire_helper_forked *m, int fd);

/* Decodes a message and hands it on. An error ends the connection; -ESRCH: its process has gone, which is logged. */
static int dispatch_message(struct helper *h, unsigned type, const uint8_t *body, size_t len, int fd)
{
	union {
		struct wire_helper_prepared prepared;
		struct wire_helper_moved moved;
		struct wire_helper_status status;
		struct wire_helper_ended ended;
		struct wire_helper_trace trace;
		struct wire_helper_forked forked;
		struct wire_helper_opener opener;
		struct wire_helper_speed speed;
		struct wire_helper_silence silence;
		struct wire_helper_measured measured;
		struct wire_helper_room_ask room_ask;
		struct wire_helper_writes_lost writes_lost;
		struct wire_helper_channels channels;
		struct wire_helper_safety safety;
		struct wire_helper_checkpoint_due due;
		struct wire_helper_spill spill;
		struct wire_helper_went_back went_back;
	} m;

	if (type == WIRE_HELPER_HELLO)
		return on_hello(h, body, len);
	if (type == WIRE_HELPER_AGAIN && !h->greeted)
		return relink_ask(h, body, len);
	if (!h->greeted || !(wire_type_from(type) & WIRE_FROM_HELPER))
		return -EPROTO;
	if (type == WIRE_HELPER_PREPARED && h->kind == HELPER_AGENT &&
	    wire_helper_prepared_decode(&m.prepared, body, len) == 0)
		on_prepared(h, &m.prepared);
	else if (type == WIRE_HELPER_MOVED && h->kind == HELPER_SHEPHERD &&
		 wire_helper_moved_decode(&m.moved, body, len) == 0)
		moves_helper_moved(h, &m.moved);
	else if (type == WIRE_HELPER_STATUS && wire_helper_status_decode(&m.status, body, len) == 0)
		on_status(h, &m.status);
	else if (type == WIRE_HELPER_ENDED && wire_helper_ended_decode(&m.ended, body, len) == 0)
		on_ended(h, &m.ended);
	else if (type == WIRE_HELPER_TRACE && wire_helper_trace_decode(&m.trace, body, len) == 0)
		traces_report(h, &m.trace);
	else if (type == WIRE_HELPER_SPEED && wire_helper_speed_decode(&m.speed, body, len) == 0)
		on_speed(h, &m.speed);
	else if (type == WIRE_HELPER_SILENCE && wire_helper_silence_decode(&m.silence, body, len) == 0)
		h->silent_since_ns = m.silence.ms ? clock_mono_ns() - m.silence.ms * NSEC_PER_MSEC : 0;
	else if (type == WIRE_HELPER_WRITES_LOST && h->kind == HELPER_SHEPHERD &&
		 wire_helper_writes_lost_decode(&m.writes_lost, body, len) == 0)
		on_writes_lost(h, &m.writes_lost);
	else if (type == WIRE_HELPER_CHANNELS && wire_helper_channels_decode(&m.channels, body, len) == 0)
		on_channels(h, &m.channels);
	else if (type == WIRE_HELPER_SAFETY && wire_helper_safety_decode(&m.safety, body, len) == 0)
		safety_heard(h, &m.safety);
	else if (type == WIRE_HELPER_CHECKPOINT_DUE && wire_helper_checkpoint_due_decode(&m.due, body, len) == 0)
		safety_due(h, m.due.is_due);
	else if (type == WIRE_HELPER_SPILL && wire_helper_spill_decode(&m.spill, body, len) == 0)
		spilling_heard(h, &m.spill);
	else if (type == WIRE_HELPER_WENT_BACK && wire_helper_went_back_decode(&m.went_back, body, len) == 0)
		moves_helper_went_back(h, &m.went_back);
	else if (type == WIRE_HELPER_ROOM_ASK && h->kind == HELPER_SHEPHERD &&
		 wire_helper_room_ask_decode(&m.room_ask, body, len) == 0)
		homecoming_asked(h, &m.room_ask);
	else if (type == WIRE_HELPER_MEASURED && h->kind == HELPER_SHEPHERD &&
		 wire_helper_measured_decode(&m.measured, body, len) == 0)
		moves_helper_measured(h, &m.measured);
	else if (type == WIRE_HELPER_OPENER && h->kind == HELPER_AGENT && fd >= 0 &&
		 wire_helper_opener_decode(&m.opener, body, len) == 0)
		direct_start_opener(h, &m.opener, fd);
	else if (type == WIRE_HELPER_FORKED && fd >= 0 && wire_helper_forked_decode(&m.forked, body, len) == 0)
		return on_forked(h, &m.forked, fd);
	else
		return -EPROTO;
	if (type == WIRE_HELPER_MOVED)
		pause_shepherd_moved(h);
	return 0;
}

/* ---- connections ------------------------------------------------------------------------------------------------ */

static void helper_event(void *arg, int fd, uint32_t events)
{
	static uint8_t
	    bytes[MESSAGE_MAX]; /* one thread, and no callback reads another message while one is looked at */
	struct helper *h = arg;
	_cleanup_close_ int passed = -1;
	struct wire_header head;
	ssize_t k = sock_recv_fd(fd, bytes, sizeof(bytes), &passed);
	int r = -EPROTO;

	if (k == -EAGAIN || k == -EINTR)
		return;
	/* A helper that ends with an order of ours unread: the kernel says so first, unix(7), and only then gives the
	 * helper's last words. */
	if (k == -ECONNRESET && !h->reset) {
		h->reset = true;
		return;
	}
	if (k <= 0 && k != -EMSGSIZE) {
		helper_lost(h);
		return;
	}
	if (k >= WIRE_HEADER_SIZE && wire_header_decode(bytes, &head) >= 0 &&
	    head.length == (size_t)k - WIRE_HEADER_SIZE)
		r = dispatch_message(h, head.type, bytes + WIRE_HEADER_SIZE, head.length, passed);
	if (r < 0 && r != -ESRCH)
		log_warn("helper %d sent something unexpected; its connection is closed", h->os_pid);
	if (r < 0)
		helper_lost(h);
}

static void hello_late(void *arg)
{
	struct helper *h = arg;

	h->deadline = loop_read_first(h->node->loop, h->fd);
	if (!h->deadline)
		helper_lost(h);
}

/* A connection that may become a helper. -errno: it stays the caller's. */
static int helper_add(struct node *n, int fd, pid_t pid, uint64_t hello_ns, struct helper **ret)
{
	struct helper *h = calloc(1, sizeof(*h));

	if (!h)
		return -ENOMEM;
	*h = (struct helper){.next = n->helpers, .node = n, .fd = fd, .os_pid = pid};
	h->watch = loop_add_fd(n->loop, fd, EPOLLIN, helper_event, h);
	h->deadline = loop_add_timer(n->loop, clock_mono_ns() + hello_ns, hello_late, h);
	if (!h->watch || !h->deadline) {
		loop_remove(h->watch);
		loop_remove(h->deadline);
		free(h);
		return -ENOMEM;
	}
	n->helpers = h;
	*ret = h;
	return 0;
}

static bool helpers_full(const struct node *n)
{
	const struct helper *h;
	unsigned k = 0;

	for (h = n->helpers; h; h = h->next)
		k++;
	return k >= HELPERS_MAX;
}

/* The helper of a process that this one's has made away from home. Its pid is the maker's word: as trustworthy. */
static int on_forked(struct helper *maker, const struct wire_helper_forked *m, int fd)
{
	struct helper *h;
	int own;

	if (m->helper <= 1 || m->helper > INT32_MAX || m->guest < 0 || m->guest > INT32_MAX)
		return -EPROTO;
	own = helpers_full(maker->node) ? -1 : fcntl(fd, F_DUPFD_CLOEXEC, 3);
	if (own < 0 || fcntl(own, F_SETFL, O_NONBLOCK) < 0 ||
	    helper_add(maker->node, own, (pid_t)m->helper, LINK_FIRST_NS, &h) < 0) {
		log_warn("helper %lld has no connection: too many of them", (long long)m->helper);
		if (own >= 0)
			(void)close(own);
		return 0; /* it tries to connect by itself */
	}
	h->forked = true;
	h->link_id = m->link_id;
	h->guest = (pid_t)m->guest;
	(void)snprintf(h->comm, sizeof(h->comm), "%s", maker->comm);
	(void)snprintf(h->user, sizeof(h->user), "%s", maker->user);
	return 0;
}

static void helper_accept(void *arg, int fd, uint32_t events)
{
	struct node *n = arg;
	_cleanup_close_ int s = accept4(fd, nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK);
	struct err e = {0};
	struct helper *h;
	pid_t pid;
	uid_t uid;
	gid_t gid;

	if (s < 0 || sock_peer_cred(s, &pid, &uid, &gid) < 0)
		return;
	if (helpers_full(n) || (uid != 0 && uid != n->uid && roster_check(n, pid, &e) < 0)) {
		if (e.code && roster_is_like_shepherd(pid)) /* its signal follows, and it connects again */
			log_some(LOG_INFO_, "process %d looks like a shepherd, but has yet to prove that", pid);
		else
			log_some(LOG_WARN_, "refused a helper's connection from process %d, user id %u: %s", pid, uid,
				 e.code ? e.text : "there are too many helpers");
		return;
	}
	if (helper_add(n, s, pid, HELLO_NS, &h) == 0)
		(void)take_fd(&s);
}

int helpers_open(struct node *n, struct err *e)
{
	roster_open(n);
	n->helper_watch = loop_add_fd(n->loop, n->helper_fd, EPOLLIN, helper_accept, n);
	return n->helper_watch ? 0 : err_set(e, -ENOMEM, "out of memory");
}

/* At the daemon's end: helpers go on without it, so nothing is reported. */
void helpers_close(struct node *n)
{
	loop_remove(take_ptr(n->helper_watch));
	while (n->helpers) {
		struct tracked *t = tracked_find(n, n->helpers->pid);

		if (t && t->shepherd == n->helpers)
			t->shepherd = nullptr;
		traces_end(n->helpers, REASON_NO_DAEMON, "the daemon ends");
		helper_free(n->helpers);
	}
	roster_close(n);
}
