/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Accepts the connections of shepherds and agents, and passes each message to the parts that it concerns.
 * Promise: the helpers' messages rebuild the daemon's tables after a restart. A helper that sends what messages.def
 * does not allow is cut off. Must not: trust a process that is neither root's nor was started by the launcher.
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
		assert(*p);
	assert(!h->traces);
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

/* The connection has ended, which is taken to mean that the helper has. */
static void helper_lost(struct helper *h)
{
	struct policy_event ev = {.type = POLICY_EV_PROCESS_GONE, .now_ns = clock_mono_ns()};

	traces_end(h, REASON_NO_SUCH_PROCESS, "the process is not shepherded any more");
	if (h->greeted && h->kind == HELPER_SHEPHERD) {
		lifecycle_shepherd_gone(h);
		moves_helper_lost(h);
		pause_shepherd_gone(h);
	} else if (h->greeted) {
		/* The guest has left before its home answered the request to move it. */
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

/* Returns the process of a shepherd. An agent has none, nor has a shepherd whose process has gone. */
static struct tracked *process_of(const struct helper *h)
{
	return h->kind == HELPER_SHEPHERD ? tracked_find(h->node, (pid_t)h->pid) : nullptr;
}

static const char *kind_name(const struct helper *h)
{
	return h->kind == HELPER_AGENT ? "agent" : "shepherd";
}

static void greet_shepherd(struct helper *h)
{
	struct node *n = h->node;
	struct tracked *t = tracked_get(n, (pid_t)h->pid, nullptr);
	bool is_other_process = t && h->start_time && t->start_time != h->start_time;
	bool has_other_shepherd = t && t->shepherd && t->shepherd != h;

	assert(h->greeted && h->kind == HELPER_SHEPHERD);
	if (!t || is_other_process || has_other_shepherd) {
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
	log_debug("%s %d greets, process %lld", kind_name(h), h->os_pid, (long long)h->pid);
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
	while (wire_call_count_next(&list, &c))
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

/* Returns how much a counter has grown since the helper's previous figures, or 0 if there were none. */
static uint64_t growth(const struct helper *h, uint64_t before, uint64_t now)
{
	return h->figures_ns && now >= before ? now - before : 0;
}

static void update_rates(struct helper *h, const struct wire_helper_status *m, uint64_t now)
{
	uint64_t dt = now - h->figures_ns;

	if (dt < NSEC_PER_SEC / 4)
		return;
	h->cpu_milli = (uint32_t)(growth(h, h->figures_cpu_us, m->cpu_us) * 1000000 / dt);
	h->calls_per_s = (uint32_t)(growth(h, h->figures_calls, m->calls) * NSEC_PER_SEC / dt);
	h->spin_milli = (uint32_t)MIN(growth(h, h->figures_spun_us, m->spin_us) * 1000000 / dt, 1000);
	h->figures_spun_us = m->spin_us;
	h->figures_calls = m->calls;
	h->figures_ns = now;
	h->figures_cpu_us = m->cpu_us;
}

static void on_status(struct helper *h, const struct wire_helper_status *m)
{
	uint64_t now = clock_mono_ns();
	struct away_totals totals = {.calls = m->calls, .bytes = m->bytes_in + m->bytes_out, .cost_us = m->cost_us};
	struct tracked *t = process_of(h);

	h->cost_us = m->cost_us;
	take_served(h, m->served);
	/* The process has used all that before this daemon started. */
	if (t && !h->figures_ns && h->state == HELPER_AWAY)
		t->usage = (struct usage){0};
	update_rates(h, m, now);
	h->cpu_us = m->cpu_us;
	h->rss = m->rss;
	h->calls = m->calls;
	h->bytes_in = m->bytes_in;
	h->bytes_out = m->bytes_out;
	h->state = m->state;
	h->stopped = m->stopped;
	if (h->kind == HELPER_AGENT) {
		h->treat = m->treat < TREAT__MAX ? m->treat : TREAT_AUTO;
		h->call_us = (uint32_t)MIN(m->call_us, CALL_US_MAX);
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
			roster_note(h); /* The roster now gets the guest's names. */
			policy_tell_crowding(h);
		}
		if (h->arrived_ns && h->home_reason == REASON_SPILLS)
			guest_memory_give_budget(h);
		if (!came && h->figures_ns == now)
			policy_guest_figures(h);
		/* For a process that is at home, HELPER_ENDED follows with the reason. */
	} else if (t && !t->move && m->state == HELPER_AWAY) {
		moves_place(t, m->host, REASON_NONE);
		if (tracked_has_host(t))
			job_limits_check(t);
	}
}

/* Strips the name of the lost process from a shepherd's sentence, since its owner has been told that already. */
static const char *why_lost(const char *sentence)
{
	static const char before[] = "ended by SIGKILL: ";
	const char *why = strstr(sentence, before);

	return why ? why + strlen(before) : sentence;
}

static void on_ended(struct helper *h, const struct wire_helper_ended *m)
{
	struct tracked *t = process_of(h);
	pid_t pid = h->pid ? (pid_t)h->pid : h->gone;
	char sentence[ERR_TEXT_MAX];

	wire_str_copy(sentence, sizeof(sentence), m->sentence);
	/* The home of a guest that never arrived reports the failure. */
	if (m->process == HELPER_END_LOST && h->kind == HELPER_AGENT && !h->arrived_ns)
		log_line(h->home[0] ? LOG_INFO_ : LOG_DEBUG_, "process %lld of %s has not arrived: %s",
			 (long long)h->pid, h->home, sentence);
	else if (m->process == HELPER_END_LOST)
		log_warn("process %lld was lost: %s", (long long)h->pid, sentence);
	else
		log_debug("%s of %lld ends: %s", kind_name(h), (long long)h->pid, sentence);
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
	const struct tracked *t = process_of(h);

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

static void on_moved(struct helper *h, const struct wire_helper_moved *m)
{
	moves_helper_moved(h, m);
	pause_shepherd_moved(h);
}

static void on_silence(struct helper *h, const struct wire_helper_silence *m)
{
	h->silent_since_ns = m->ms ? clock_mono_ns() - m->ms * NSEC_PER_MSEC : 0;
}

static int on_forked(struct helper *maker, const uint8_t *body, size_t len, int fd);

#define ON(NAME, name, is_allowed, call)                                             \
	case WIRE_HELPER_##NAME: {                                                   \
		struct wire_helper_##name m;                                         \
                                                                                     \
		if (!(is_allowed) || wire_helper_##name##_decode(&m, body, len) < 0) \
			return -EPROTO;                                              \
		call;                                                                \
		return 0;                                                            \
	}

/* Decodes a message and passes it on. An error ends the connection. -ESRCH means that the helper's process has gone,
 * which is logged already. */
static int dispatch_message(struct helper *h, unsigned type, const uint8_t *body, size_t len, int fd)
{
	bool is_agent = h->kind == HELPER_AGENT, is_shepherd = h->kind == HELPER_SHEPHERD;

	if (type == WIRE_HELPER_HELLO)
		return on_hello(h, body, len);
	if (type == WIRE_HELPER_AGAIN && !h->greeted)
		return relink_ask(h, body, len);
	if (!h->greeted || !(wire_type_from(type) & WIRE_FROM_HELPER))
		return -EPROTO;
	if (type == WIRE_HELPER_FORKED)
		return on_forked(h, body, len, fd);
	switch (type) {
		ON(PREPARED, prepared, is_agent, on_prepared(h, &m))
		ON(OPENER, opener, is_agent && fd >= 0, direct_start_opener(h, &m, fd))
		ON(MOVED, moved, is_shepherd, on_moved(h, &m))
		ON(MEASURED, measured, is_shepherd, moves_helper_measured(h, &m))
		ON(ROOM_ASK, room_ask, is_shepherd, homecoming_asked(h, &m))
		ON(WRITES_LOST, writes_lost, is_shepherd, on_writes_lost(h, &m))
		ON(STATUS, status, true, on_status(h, &m))
		ON(ENDED, ended, true, on_ended(h, &m))
		ON(TRACE, trace, true, traces_report(h, &m))
		ON(SPEED, speed, true, on_speed(h, &m))
		ON(SILENCE, silence, true, on_silence(h, &m))
		ON(CHANNELS, channels, true, on_channels(h, &m))
		ON(SAFETY, safety, true, safety_heard(h, &m))
		ON(CHECKPOINT_DUE, checkpoint_due, true, safety_due(h, m.is_due))
		ON(SPILL, spill, true, spilling_heard(h, &m))
		ON(WENT_BACK, went_back, true, moves_helper_went_back(h, &m))
	default:
		return -EPROTO;
	}
}

/* ---- connections ------------------------------------------------------------------------------------------------ */

static void helper_event(void *arg, int fd, uint32_t events)
{
	/* There is one thread, and no callback reads another message while this one is in use. */
	static uint8_t bytes[MESSAGE_MAX];
	struct helper *h = arg;
	_cleanup_close_ int passed = -1;
	struct wire_header head;
	ssize_t k = sock_recv_fd(fd, bytes, sizeof(bytes), &passed);
	int r = -EPROTO;

	if (k == -EAGAIN || k == -EINTR)
		return;
	/* If a helper exits with an order unread, the kernel reports ECONNRESET first, and only then gives the helper's
	 * last messages: unix(7). */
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

static void on_hello_timeout(void *arg)
{
	struct helper *h = arg;

	h->deadline = loop_read_first(h->node->loop, h->fd);
	if (!h->deadline)
		helper_lost(h);
}

/* Adds a connection that may become a helper. After an error, fd stays the caller's. */
static int helper_add(struct node *n, int fd, pid_t pid, uint64_t hello_ns, struct helper **ret)
{
	struct helper *h = calloc(1, sizeof(*h));

	if (!h)
		return -ENOMEM;
	*h = (struct helper){.next = n->helpers, .node = n, .fd = fd, .os_pid = pid};
	h->watch = loop_add_fd(n->loop, fd, EPOLLIN, helper_event, h);
	h->deadline = loop_add_timer(n->loop, clock_mono_ns() + hello_ns, on_hello_timeout, h);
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

/* Adds the helper of a child that was forked away from home. The child's pid is trusted as far as the maker is. */
static int on_forked(struct helper *maker, const uint8_t *body, size_t len, int fd)
{
	struct wire_helper_forked m;
	struct helper *h;
	int own;

	if (fd < 0 || wire_helper_forked_decode(&m, body, len) < 0)
		return -EPROTO;
	if (m.helper <= 1 || m.helper > INT32_MAX || m.guest < 0 || m.guest > INT32_MAX)
		return -EPROTO;
	own = helpers_full(maker->node) ? -1 : fcntl(fd, F_DUPFD_CLOEXEC, 3);
	if (own < 0 || fcntl(own, F_SETFL, O_NONBLOCK) < 0 ||
	    helper_add(maker->node, own, (pid_t)m.helper, LINK_FIRST_NS, &h) < 0) {
		log_warn("helper %lld has no connection: too many of them", (long long)m.helper);
		if (own >= 0)
			(void)close(own);
		return 0; /* The new helper then connects by itself. */
	}
	h->forked = true;
	h->link_id = m.link_id;
	h->guest = (pid_t)m.guest;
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
		if (e.code && roster_is_like_shepherd(pid)) /* A real shepherd signals next, and connects again. */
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

/* The daemon is ending. Helpers go on without it, so no loss is reported. */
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
