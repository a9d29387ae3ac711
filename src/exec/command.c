/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The commands of an executor: how they begin and end, and what their keepers say.
 * Promise: a command is answered once, by EXEC_ERROR or EXEC_EXIT, unless it was cancelled; EXEC_EXIT comes behind all
 * that it has written. Must not: wait for a command.
 */
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>
#include "../base/clock.h"
#include "../base/fault.h"
#include "../base/file.h"
#include "../base/readers.h"
#include "../base/sock.h"
#include "../wire/reasons.h"
#include "command.h"
#include "descriptors.h"
#include "gate.h"

#define WORDS_MAX (1 << 20) /* arguments, or variables: more than execve(2) takes */
#define CLIENT_UMASK 022 /* clients outside of the cluster have none that could be meant */

struct command *command_find(const struct executor *x, uint32_t id)
{
	struct command *c;

	for (c = x->commands; c && c->id != id; c = c->next)
		;
	return c;
}

/* If the command still runs, it ends with the keeper's socket. */
static void command_free(struct command *c)
{
	struct executor *x = c->executor;
	struct command **p;

	for (p = &x->commands; *p != c; p = &(*p)->next)
		;
	*p = c->next;
	x->n_commands--;
	loop_remove(c->deadline);
	loop_remove(c->keeper_watch);
	if (c->keeper.pid)
		executor_release(x, &c->keeper, c->alone);
	streams_close(c);
	free(c);
}

static void send_error(struct executor *x, const struct wire_exec_error *m)
{
	(void)!wire_exec_error_encode(m, link_out(x->link));
	executor_flush(x);
}

static void say_error(struct executor *x, uint32_t id, enum exec_error kind, const struct err *e)
{
	send_error(
	    x,
	    &(struct wire_exec_error){
		.id = id, .kind = (uint8_t)kind, .error = e->code, .reason = e->reason, .sentence = wire_str(e->text)});
}

/* Is there more to do on this node than the caller allows? Then it is told so. */
static bool is_busy(struct executor *x, const struct wire_exec_start *m)
{
	int n = m->most ? proc_running() : -1;

	if (n < 0 || (uint32_t)n < m->most)
		return false;
	send_error(x, &(struct wire_exec_error){.id = m->id,
						.kind = EXEC_ERROR_BUSY,
						.error = -EBUSY,
						.reason = REASON_BUSY,
						.sentence = wire_str("it has enough to do"),
						.running = (uint32_t)n});
	return true;
}

static void command_fail(struct command *c, enum exec_error kind, const struct err *e)
{
	struct executor *x = c->executor;
	uint32_t id = c->id;

	command_free(c);
	say_error(x, id, kind, e);
}

bool command_fail_if_lost(struct command *c)
{
	struct err e = {};
	char pending[24];

	if (!c->supervisor || proc_read_status(c->supervisor, "ShdPnd", pending, sizeof(pending)) < 0 ||
	    !(strtoull(pending, nullptr, 16) >> (LOSS_SIGNAL - 1) & 1))
		return false;
	streams_drain(c);
	(void)err_reason(&e, REASON_LINK_LOST, -ECONNRESET,
			 "a process that the command had sent to a further node was lost, so its result is "
			 "incomplete; run it again");
	command_fail(c, EXEC_ERROR_LOST, &e);
	return true;
}

static enum exec_more what_is_left(const struct command *c)
{
	enum exec_more more = EXEC_MORE_NONE;
	int unread;

	for (int i = 0; i < 2; i++) {
		if (c->out[i].fd < 0)
			continue;
		if (&c->out[i] == c->terminal ? !c->quiet : ioctl(c->out[i].fd, FIONREAD, &unread) < 0 || unread > 0)
			return EXEC_MORE_OWN;
		more = EXEC_MORE_OTHERS;
	}
	return more;
}

/* Its caller is to end, but cannot take the rest of a pipe now. */
static bool is_held_up(const struct command *c)
{
	return c->interrupted && c->master < 0 && !(c->out[0].credit && c->out[1].credit);
}

bool command_finish(struct command *c)
{
	struct executor *x = c->executor;
	struct wire_exec_exit m = {.id = c->id,
				   .status = c->status,
				   .user_us = c->usage.user_us,
				   .system_us = c->usage.system_us,
				   .max_rss_kb = c->usage.max_rss_kb};
	bool is_read;

	if (!c->ended)
		return false;
	is_read = streams_input_is_held(c); /* by a process that it has left behind */
	m.more = (uint8_t)(what_is_left(c) ?: is_read ? EXEC_MORE_OTHERS : EXEC_MORE_NONE);
	if (c->told ? m.more >= c->told_more : m.more == EXEC_MORE_OWN && !is_held_up(c))
		return false;
	if (x->client && m.more == EXEC_MORE_OWN) /* one that does not know `more` must not call that a success */
		m.status = c->interrupted;
	m.used = is_read ? c->in.used : streams_end_input(c);
	if (c->placed)
		m.used = c->place;
	c->told = true;
	c->told_more = m.more;
	(void)!wire_exec_exit_encode(&m, link_out(x->link));
	executor_flush(x);
	if (!m.more && !c->alone)
		(void)!send(c->keeper.fd, &(struct keeper_order){.delivered = true}, sizeof(struct keeper_order),
			    MSG_NOSIGNAL | MSG_DONTWAIT);
	if (!m.more)
		command_free(c);
	return !m.more;
}

/* ---- the keeper -------------------------------------------------------------------------------------------------- */

static void tell_stopped(struct command *c, int signo)
{
	const struct wire_exec_stopped m = {.id = c->id, .signo = signo};

	c->executor->paused = c->executor->client;
	(void)!wire_exec_stopped_encode(&m, link_out(c->executor->link));
}

/* As a line of its standard error, if the caller has room for that. The exit code tells in any case. */
static void tell_loss(struct command *c, const char *sentence)
{
	char line[ERR_TEXT_MAX + 16];
	struct wire_exec_data m = {.id = c->id, .fd = 2, .data = {(const uint8_t *)line, 0}};

	m.data.len = (size_t)snprintf(line, sizeof(line), "godwit: %s%s\n", sentence, c->master >= 0 ? "\r" : "");
	streams_drain(c);
	if (c->out[1].credit >= m.data.len && wire_exec_data_encode(&m, link_out(c->executor->link)) == 0)
		c->out[1].credit -= (uint32_t)m.data.len;
}

int command_signal(struct executor *x, const struct wire_exec_signal *m)
{
	struct command *c = command_find(x, m->id);
	struct keeper_order o = {.signo = m->signo, .group = m->group};

	if (m->signo == SIGCONT) /* any other frame may have crossed EXEC_STOPPED */
		x->paused = false;
	if (!c)
		return 0;
	(void)!send(c->keeper.fd, &o, sizeof(o), MSG_NOSIGNAL | MSG_DONTWAIT);
	if (m->signo == SIGTSTP && c->ended) { /* only its output is left, and its caller waits to hear of a stop */
		tell_stopped(c, SIGTSTP);
		executor_flush(x);
	}
	/* A client then gives up the rest, which it must not for a signal that the command has handled. */
	if (exec_asks_for_end(m->signo) && (!x->client || c->ended))
		c->interrupted = m->signo;
	(void)command_finish(c);
	return 0;
}

int command_cancel(struct executor *x, const struct wire_exec_cancel *m)
{
	struct command *c = command_find(x, m->id);

	if (c)
		command_free(c);
	return 0;
}

int command_winsize(struct executor *x, const struct wire_exec_winsize *m)
{
	struct command *c = command_find(x, m->id);
	struct winsize w = {.ws_row = m->rows, .ws_col = m->cols};

	if (c && c->master >= 0)
		(void)ioctl(c->master, TIOCSWINSZ, &w);
	return 0;
}

static void on_note(struct command *c, const struct keeper_note *n)
{
	struct executor *x = c->executor;
	struct wire_exec_started started = {.id = c->id, .pid = n->value};
	struct wire_exec_offset offset = {
	    .id = c->id, .fd = (uint8_t)n->value, .last = n->kind == NOTE_PLACE, .distance = (int64_t)n->place};

	switch (n->kind) {
	case NOTE_STARTS:
		c->starts = true;
		c->supervisor = n->keeper;
		return;
	case NOTE_STARTED:
		c->started = true;
		c->group = n->value;
		loop_remove(take_ptr(c->deadline));
		streams_check_input(c);
		(void)!wire_exec_started_encode(&started, link_out(x->link));
		break;
	case NOTE_ERROR:
		command_fail(c, (enum exec_error)n->value, &n->err);
		return;
	case NOTE_CONTENT: /* which takes as long as it takes */
		loop_remove(take_ptr(c->deadline));
		streams_want_input(c);
		break;
	case NOTE_WRITES:
	case NOTE_PLACE:
		(void)!wire_exec_offset_encode(&offset, link_out(x->link));
		break;
	case NOTE_STOPPED:
		streams_drain(c); /* an editor has just given the screen back */
		tell_stopped(c, n->value);
		break;
	case NOTE_ENDED:
		if (command_fail_if_lost(c))
			return;
		c->ended = true;
		c->status = n->value;
		c->usage = n->usage;
		c->alone = n->alone;
		c->placed = n->placed;
		c->place = n->place;
		if (n->err.code)
			tell_loss(c, n->err.text);
		streams_until_quiet(c);
		if (command_finish(c))
			return;
		break;
	}
	executor_flush(x);
}

static void keeper_event(void *arg, int fd, uint32_t events)
{
	struct command *c = arg;
	struct keeper_note n;
	struct err e = {0};
	ssize_t r = recv(fd, &n, sizeof(n), MSG_DONTWAIT);

	if (r < 0 && (errno == EAGAIN || errno == EINTR))
		return;
	if (r == sizeof(n)) {
		on_note(c, &n);
		return;
	}
	if (c->ended) { /* only its output still comes */
		loop_remove(take_ptr(c->keeper_watch));
		return;
	}
	(void)err_reason(&e, REASON_INTERNAL, -ECHILD, "the keeper of the command was killed");
	command_fail(c, EXEC_ERROR_LOST, &e);
}

static void start_late(void *arg)
{
	struct command *c = arg;
	struct keeper_note n;
	struct err e = {0};

	/* Where hundreds begin at once it may be us who are late: then it has begun, and its keeper has said so. */
	c->deadline = loop_read_first(c->executor->loop, c->keeper.fd);
	if (c->deadline)
		return;
	(void)shutdown(c->keeper.fd, SHUT_RD);
	c->starts |= recv(c->keeper.fd, &n, sizeof(n), MSG_DONTWAIT) > 0;
	(void)err_reason(&e, REASON_TIMEOUT, -ETIMEDOUT, "the command could not be started in %llu s",
			 EXEC_START_NS / NSEC_PER_SEC);
	command_fail(c, c->starts ? EXEC_ERROR_LOST : EXEC_ERROR_NODE, &e);
}

/* ---- start ------------------------------------------------------------------------------------------------------- */

/* The strings of the field as an array with a nullptr at its end, which the caller frees. -EPROTO, -ENOMEM. */
static int words(struct wire_bytes b, char ***ret)
{
	char *p = (char *)(uintptr_t)b.data, *end = p + b.len, **list;
	size_t n = 0, i;

	if (b.len && end[-1])
		return -EPROTO;
	for (i = 0; i < b.len; i++)
		n += !p[i];
	if (n > WORDS_MAX)
		return -EPROTO;
	list = calloc(n + 1, sizeof(*list));
	if (!list)
		return -ENOMEM;
	for (i = 0; p < end; p += strlen(p) + 1)
		list[i++] = p;
	*ret = list;
	return 0;
}

static int limits_from(struct rlimit limits[RLIM_NLIMITS], struct wire_bytes b)
{
	uint64_t v[2 * RLIM_NLIMITS];
	int i;

	if (b.len != sizeof(v))
		return -EPROTO;
	memcpy(v, b.data, sizeof(v));
	for (i = 0; i < RLIM_NLIMITS; i++) {
		limits[i].rlim_cur = v[(size_t)2 * i];
		limits[i].rlim_max = v[(size_t)2 * i + 1];
	}
	return 0;
}

static struct command *command_new(struct executor *x, const struct wire_exec_start *m)
{
	struct command *c = calloc(1, sizeof(*c));

	if (!c)
		return nullptr;
	*c = (struct command){.next = x->commands, .executor = x, .id = m->id};
	streams_init(c, m->window);
	x->commands = c;
	x->n_commands++;
	return c;
}

static int launch(struct command *c, const struct wire_exec_start *m, struct keeper_start *s)
{
	char tty[64];
	int i, r = streams_make(c, m, s, tty, sizeof(tty));

	if (r == 0)
		r = executor_keeper(c->executor, s, &c->keeper);
	for (i = 0; i < 3; i++)
		if (s->fd[i] >= 0 && !(i == 2 && s->fd[2] == s->fd[1]))
			(void)close(s->fd[i]);
	if (r == 0)
		r = streams_watch(c);
	if (r < 0)
		return r;
	c->keeper_watch = loop_add_fd(c->executor->loop, c->keeper.fd, EPOLLIN, keeper_event, c);
	c->deadline = loop_add_timer(c->executor->loop, clock_mono_ns() + EXEC_START_NS, start_late, c);
	return c->keeper_watch && c->deadline ? 0 : -ENOMEM;
}

/* Does the caller want to know what is read of the pipe that is its standard input? */
static bool counts_input(char *const *given)
{
	static struct descriptor d; /* too big for comfort on a stack */

	return given && *given && descriptor_scan(&d, *given) == 0 && d.kind == DESCRIPTOR_PIPE;
}

/* Starts what was described; an error is told to the other end. */
static void begin(struct executor *x, const struct wire_exec_start *m, struct keeper_start *s)
{
	struct command *c;
	struct err e = {0};
	int r;

	(void)snprintf(s->view.node, sizeof(s->view.node), "%s", x->caller);
	(void)snprintf(s->view.run, sizeof(s->view.run), "%s", x->run);
	s->view.server_ns = view_is_wanted(&s->view) ? view_server_time(x->run) : 0;
	if (x->n_commands >= 2 * EXEC_COMMANDS_MAX || fault_point(FAULT_EXECUTOR_START) < 0) {
		(void)err_reason(&e, REASON_BUSY, -EBUSY, "it executes too much already");
		say_error(x, m->id, EXEC_ERROR_NODE, &e);
		return;
	}
	c = command_new(x, m);
	if (c)
		c->in.counted = counts_input(s->given);
	r = c ? launch(c, m, s) : -ENOMEM;
	if (r == 0)
		return;
	(void)err_reason(&e, REASON_INTERNAL, r, "it cannot start a process: %s", strerror(-r));
	if (c)
		command_fail(c, EXEC_ERROR_NODE, &e);
	else
		say_error(x, m->id, EXEC_ERROR_NODE, &e);
}

int command_start(struct executor *x, const struct wire_exec_start *m)
{
	static struct keeper_start s; /* too big for comfort on a stack */
	_cleanup_free_ char **argv = nullptr, **env = nullptr, **given = nullptr;
	struct err e = {0};
	int r;

	s = (struct keeper_start){.ignored = m->ignored,
				  .blocked = m->blocked,
				  .pid = m->pid,
				  .mask = m->mask & 0777,
				  .nice = m->nice,
				  .sync = m->sync,
				  .abrupt = m->abrupt,
				  .view.digest = m->view,
				  .view.root_ns = m->root_ns,
				  .fd = {-1, -1, -1}};
	if (x->client || x->files_only || command_find(x, m->id) || !m->id || place_from_wire(&s.place, m) < 0 ||
	    limits_from(s.limits, m->limits) < 0 || wire_str_copy(s.view.top, sizeof(s.view.top), m->top) < 0)
		return -EPROTO;
	if (m->used_pids.len == sizeof(s.callers_pids))
		memcpy(&s.callers_pids, m->used_pids.data, sizeof(s.callers_pids));
	r = words(m->argv, &argv);
	if (r == 0)
		r = words(m->env, &env);
	if (r == 0)
		r = words(m->given, &given);
	if (r < 0 || !argv[0])
		return r == -ENOMEM ? r : -EPROTO;
	s.argv = argv;
	s.env = env;
	s.given = given;
	if (m->patient && !x->patient)
		link_be_patient(x->link, LINK_PATIENCE_NS);
	x->patient |= m->patient;
	if (x->daemon < 0) {
		say_error(x, m->id, EXEC_ERROR_AGAIN, &e);
		return 0;
	}
	if (!is_busy(x, m))
		begin(x, m, &s);
	return 0;
}

int command_client(struct executor *x, const struct wire_client_start *m)
{
	static struct keeper_start s;
	static struct gate g; /* too big for comfort on a stack */
	struct wire_exec_start start = {.id = m->id,
					.open = m->open & 7,
					.tty = m->tty & 7,
					.merged = m->merged,
					.rows = m->rows,
					.cols = m->cols,
					.window = m->window};
	struct err e = {0};
	int i;

	if (!x->client || x->served || !m->id)
		return -EPROTO;
	x->served = true;
	s = (struct keeper_start){.mask = CLIENT_UMASK, .relay = true, .fd = {-1, -1, -1}};
	for (i = 0; i < RLIM_NLIMITS; i++)
		(void)getrlimit((__rlimit_resource_t)i, &s.limits[i]);
	s.limits[RLIMIT_NOFILE].rlim_cur = x->files; /* ours was raised */
	if (gate_start(&g, m, x->run, &s.place, &e) < 0) {
		say_error(x, m->id, EXEC_ERROR_PLACE, &e);
	} else {
		s.argv = g.argv;
		s.env = g.env;
		begin(x, &start, &s);
	}
	gate_release(&g);
	return 0;
}
