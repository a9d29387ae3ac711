/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What a command of an executor reads and writes: pipes, or a terminal.
 * Promise: no more of a stream is kept than its window. Must not: wait, nor begin or end a command.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <termios.h>
#include <unistd.h>
#include "../base/clock.h"
#include "../base/settle.h"
#include "command.h"

#define QUIET_NS (100 * NSEC_PER_MSEC) /* of a terminal that others still hold when its command has ended */
#define PIPE_BYTES (256 * 1024)
#define COUNT_PAUSE_MAX 7 /* 128 ms */

static void end_settling(struct outlet *o)
{
	if (!o->settling)
		return;
	loop_remove(take_ptr(o->settling));
	loop_remove(take_ptr(o->settle_deadline));
	(void)close(o->settle_fd);
}

static void outlet_close(struct outlet *o)
{
	end_settling(o);
	loop_remove(take_ptr(o->watch));
	if (o->fd >= 0)
		(void)close(take_fd(&o->fd));
}

/* How much of what was written has been read by now? */
static void inlet_count(struct inlet *in)
{
	int rest = 0, fd = in->fd >= 0 ? in->fd : in->unread;

	if (fd < 0)
		return;
	if (ioctl(fd, FIONREAD, &rest) < 0 || rest < 0 || (uint64_t)rest > in->written)
		rest = 0;
	in->used = in->written - (uint64_t)rest;
}

static void inlet_close(struct inlet *in)
{
	loop_remove(take_ptr(in->watch));
	loop_remove(take_ptr(in->count));
	inlet_count(in);
	if (in->fd >= 0)
		(void)close(take_fd(&in->fd));
	if (in->unread >= 0)
		(void)close(take_fd(&in->unread));
	buf_release(&in->waiting);
}

/* The command is to find the end of its input, behind what it has not read yet. */
static void inlet_end(struct inlet *in)
{
	char path[40];

	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d", in->fd);
	in->unread = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	loop_remove(take_ptr(in->watch));
	(void)close(take_fd(&in->fd));
}

/* ---- outputs ----------------------------------------------------------------------------------------------------- */

static void outlet_event(void *arg, int fd, uint32_t events);

/* Not watched at all while it may not be read: the end of a pipe is reported unasked, again and again. */
static void outlet_watch(struct outlet *o)
{
	const struct executor *x = o->command->executor;
	bool want = o->fd >= 0 && o->credit && !x->full && !o->settling;

	if (want && !o->watch)
		o->watch = loop_add_fd(x->loop, o->fd, EPOLLIN, outlet_event, o);
	else if (!want)
		loop_remove(take_ptr(o->watch));
}

void commands_wake(struct executor *x)
{
	struct command *c;

	for (c = x->commands; c; c = c->next) {
		outlet_watch(&c->out[0]);
		outlet_watch(&c->out[1]);
	}
}

static void outlet_end(struct outlet *o)
{
	struct wire_exec_eof m = {.id = o->command->id, .fd = o->number};

	outlet_close(o);
	(void)!wire_exec_eof_encode(&m, link_out(o->command->executor->link));
}

static int open_slave(const struct command *c)
{
	return ioctl(c->master, TIOCGPTPEER, O_RDWR | O_NOCTTY | O_NONBLOCK | O_CLOEXEC);
}

/* Nobody types any more, so whoever reads the terminal gets the end of input. Raw mode has none, but a hangup. */
static void end_readers(void *arg)
{
	struct command *c = arg;
	_cleanup_close_ int slave = c->terminal->fd < 0 ? -1 : open_slave(c);
	struct termios t;

	c->deadline = nullptr;
	if (slave < 0 || tcgetattr(slave, &t) < 0)
		return;
	if (!(t.c_lflag & ICANON) && poll(&(struct pollfd){.fd = c->master, .events = POLLIN}, 1, 0) == 0) {
		outlet_close(c->terminal);
		(void)command_finish(c);
		return;
	}
	if (t.c_lflag & ICANON && poll(&(struct pollfd){.fd = slave, .events = POLLIN}, 1, 0) == 0)
		(void)!write(c->master, &t.c_cc[VEOF], 1);
	c->deadline = loop_add_timer(c->executor->loop, clock_mono_ns() + QUIET_NS, end_readers, c);
}

/* A terminal that background processes hold open does not end with its command. It is closed if a client would
 * wait for them, or if they are only jobs of a shell, which may be stopped for ever. */
static void quiet(void *arg)
{
	struct command *c = arg;
	struct pollfd p = {.fd = c->terminal->fd, .events = POLLIN};

	c->deadline = nullptr;
	if (poll(&p, 1, 0) == 1 && p.revents & POLLIN) { /* it is the caller who is slow */
		streams_until_quiet(c);
		return;
	}
	if (c->executor->client || c->group <= 1 || (kill(-c->group, 0) < 0 && errno == ESRCH))
		outlet_close(c->terminal);
	else
		c->deadline = loop_add_timer(c->executor->loop, clock_mono_ns() + QUIET_NS, end_readers, c);
	c->quiet = true;
	(void)command_finish(c);
}

void streams_until_quiet(struct command *c)
{
	if (!c->ended || !c->terminal || c->quiet)
		return;
	loop_remove(c->deadline);
	c->deadline = loop_add_timer(c->executor->loop, clock_mono_ns() + QUIET_NS, quiet, c);
}

/* Returns as read(2) does. It must have credit. */
static ssize_t outlet_forward(struct outlet *o)
{
	static uint8_t bytes[EXEC_CHUNK];
	struct wire_exec_data m = {.id = o->command->id, .fd = o->number};
	uint64_t most = o->settled && o->settled < o->credit ? o->settled : o->credit;
	ssize_t n = read(o->fd, bytes, most < sizeof(bytes) ? (size_t)most : sizeof(bytes));

	if (n <= 0)
		return n;
	m.data = (struct wire_bytes){bytes, (size_t)n};
	o->credit -= (uint64_t)n;
	o->settled -= o->settled ? (uint64_t)n : 0;
	(void)!wire_exec_data_encode(&m, link_out(o->command->executor->link));
	outlet_watch(o);
	return n;
}

void streams_drain(struct command *c)
{
	for (struct outlet *o = c->out; o < c->out + 2; o++) {
		while (o->fd >= 0 && o->credit && outlet_forward(o) > 0)
			;
	}
}

static void has_settled(void *arg, int fd, uint32_t events)
{
	end_settling(arg);
	outlet_watch(arg);
}

static void settles_late(void *arg)
{
	struct outlet *o = arg;

	o->settle_deadline = nullptr;
	has_settled(o, -1, 0);
}

/* What it has written may tell the reader that a file is closed. True: that has to be so first. */
static bool awaits_closes(struct outlet *o)
{
	const struct executor *x = o->command->executor;
	_cleanup_close_ int fd = -1;
	int unread;

	if (o->settled || o == o->command->terminal || !settle_is_due(x->run) || ioctl(o->fd, FIONREAD, &unread) < 0 ||
	    unread <= 0)
		return false;
	fd = settle_begin(x->run);
	o->settling = fd < 0 ? nullptr : loop_add_fd(x->loop, fd, EPOLLIN, has_settled, o);
	if (!o->settling)
		return false;
	o->settle_fd = take_fd(&fd);
	o->settle_deadline = loop_add_timer(x->loop, clock_mono_ns() + SETTLE_NS, settles_late, o);
	o->settled = (uint64_t)unread;
	outlet_watch(o);
	return true;
}

static void outlet_event(void *arg, int fd, uint32_t events)
{
	struct outlet *o = arg;
	struct command *c = o->command;
	struct executor *x = c->executor;
	ssize_t n;

	if (awaits_closes(o))
		return;
	n = outlet_forward(o);
	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return;
	if (n > 0) {
		if (o == c->terminal)
			streams_until_quiet(c);
		if (command_finish(c))
			return;
	} else { /* the end of a pipe, EIO of a terminal */
		if (command_fail_if_lost(c))
			return;
		outlet_end(o);
		if (command_finish(c))
			return;
	}
	executor_flush(x);
}

int command_window(struct executor *x, const struct wire_exec_window *m)
{
	struct command *c = command_find(x, m->id);
	struct outlet *o;

	if (!c || m->fd < 1 || m->fd > 2)
		return c ? -EPROTO : 0;
	o = &c->out[m->fd - 1];
	if (o->fd < 0)
		return 0;
	o->credit += m->bytes;
	outlet_watch(o);
	return 0;
}

/* ---- input ------------------------------------------------------------------------------------------------------- */

static void inlet_lost(struct command *c)
{
	struct wire_exec_eof m = {.id = c->id, .fd = 0};

	inlet_close(&c->in);
	(void)!wire_exec_eof_encode(&m, link_out(c->executor->link));
}

/* The sender may send as much again. */
static void give_back(struct command *c, uint32_t bytes)
{
	struct wire_exec_window m = {.id = c->id, .fd = 0, .bytes = bytes};

	(void)!wire_exec_window_encode(&m, link_out(c->executor->link));
}

static void time_to_count(void *arg);

/* Who reads a pipe is not told by the kernel, so it is looked at, seldom where nobody reads. */
static void count_input(struct command *c)
{
	struct inlet *in = &c->in;
	uint64_t before = in->used;

	loop_remove(take_ptr(in->count));
	inlet_count(in);
	if (in->used > before) {
		give_back(c, (uint32_t)(in->used - before));
		in->pause = 0;
	} else if (in->pause < COUNT_PAUSE_MAX) {
		in->pause++;
	}
	if (in->used < in->written)
		in->count = loop_add_timer(c->executor->loop, clock_mono_ns() + (NSEC_PER_MSEC << in->pause),
					   time_to_count, c);
}

static void time_to_count(void *arg)
{
	struct command *c = arg;

	c->in.count = nullptr;
	count_input(c);
	executor_flush(c->executor);
}

/* Writes what the command takes. */
static void inlet_push(struct command *c)
{
	struct inlet *in = &c->in;
	ssize_t n;

	while (in->fd >= 0 && in->waiting.len) {
		n = write(in->fd, buf_head(&in->waiting), in->waiting.len);
		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0 && errno == EAGAIN)
			break;
		if (n < 0) {
			inlet_lost(c);
			return;
		}
		buf_consume(&in->waiting, (size_t)n);
		in->written += (uint64_t)n;
		in->taken += (uint32_t)n;
	}
	if (in->fd < 0)
		return;
	if (in->counted) {
		in->pause = 0;
		count_input(c);
	} else if (in->taken >= EXEC_WINDOW_BYTES / 4) {
		give_back(c, in->taken);
		in->taken = 0;
	}
	/* A terminal's end is its command's; what the caller has typed last must be written out before. */
	if (!in->waiting.len && in->ended && c->master < 0)
		inlet_end(in);
	else
		(void)!loop_set_events(in->watch, in->waiting.len ? EPOLLOUT : 0);
}

void streams_want_input(struct command *c)
{
	give_back(c, 0);
}

void streams_check_input(struct command *c)
{
	struct pollfd p = {.fd = c->in.fd};

	if (c->in.fd >= 0 && c->master < 0 && poll(&p, 1, 0) == 1 && p.revents & POLLERR)
		inlet_lost(c);
}

bool streams_input_is_held(struct command *c)
{
	if (!c->in.counted || c->in.fd < 0)
		return false;
	count_input(c);
	streams_check_input(c);
	return c->in.fd >= 0;
}

static void inlet_event(void *arg, int fd, uint32_t events)
{
	struct command *c = arg;

	/* EPOLLERR: nobody reads it any more. The caller is told, so that it need not read its own input to the end. A
	 * terminal that nobody holds says EPOLLHUP. */
	if (events & (c->master < 0 ? EPOLLERR : EPOLLHUP))
		inlet_lost(c);
	else
		inlet_push(c);
	if (!command_finish(c))
		executor_flush(c->executor);
}

int command_data(struct executor *x, const struct wire_exec_data *m)
{
	struct command *c = command_find(x, m->id);

	if (!c || c->in.fd < 0)
		return 0; /* it has ended, or closed its input */
	if (m->fd != 0 || c->in.ended || c->in.waiting.len + m->data.len > EXEC_WINDOW_BYTES)
		return -EPROTO;
	if (buf_append(&c->in.waiting, m->data.data, m->data.len) < 0)
		return -ENOMEM;
	inlet_push(c);
	return 0;
}

int command_eof(struct executor *x, const struct wire_exec_eof *m)
{
	struct command *c = command_find(x, m->id);

	if (!c || m->fd > 2)
		return c ? -EPROTO : 0;
	if (m->fd == 0) {
		c->in.ended = true;
		inlet_push(c);
	} else {
		outlet_close(&c->out[m->fd - 1]);
	}
	(void)command_finish(c);
	return 0;
}

/* ---- making and closing them ------------------------------------------------------------------------------------- */

/* A pipe; ours is the end `mine`, and does not block. */
static int make_pipe(int mine, int *ret_mine, int *ret_its)
{
	int p[2];

	if (pipe2(p, O_CLOEXEC) < 0)
		return -errno;
	(void)fcntl(p[mine], F_SETFL, O_NONBLOCK);
	(void)fcntl(p[mine], F_SETPIPE_SZ, PIPE_BYTES); /* refused to who has many: then it is smaller */
	*ret_mine = p[mine];
	*ret_its = p[!mine];
	return 0;
}

static int make_terminal(struct command *c, const struct wire_exec_start *m, char *path, size_t cap)
{
	struct winsize w = {.ws_row = m->rows, .ws_col = m->cols};
	struct termios t;

	c->master = posix_openpt(O_RDWR | O_NOCTTY | O_CLOEXEC | O_NONBLOCK);
	if (c->master < 0 || grantpt(c->master) < 0 || unlockpt(c->master) < 0 || ptsname_r(c->master, path, cap) != 0)
		return -errno;
	(void)ioctl(c->master, TIOCSWINSZ, &w);
	if (m->termios.len == sizeof(t)) {
		memcpy(&t, m->termios.data, sizeof(t));
		(void)tcsetattr(c->master, TCSANOW, &t);
	}
	return 0;
}

int streams_make(struct command *c, const struct wire_exec_start *m, struct keeper_start *s, char *tty, size_t cap)
{
	int i, r = m->tty ? make_terminal(c, m, tty, cap) : 0;

	if (r == 0 && m->tty)
		s->tty = tty;
	for (i = 0; i < 3 && r == 0; i++) {
		if (!(m->open >> i & 1))
			continue;
		if (m->tty >> i & 1)
			s->fd[i] = KEEPER_TTY;
		else if (m->null >> i & 1)
			s->fd[i] = KEEPER_NULL;
		else if (i == 0)
			r = make_pipe(1, &c->in.fd, &s->fd[0]);
		else if (i == 2 && m->merged && m->open & 2 && !(m->tty & 2))
			s->fd[2] = s->fd[1];
		else
			r = make_pipe(0, &c->out[i - 1].fd, &s->fd[i]);
	}
	if (r < 0 || c->master < 0)
		return r;
	if (m->tty & 1 && (c->in.fd = fcntl(c->master, F_DUPFD_CLOEXEC, 3)) < 0)
		return -errno;
	/* Whatever of the outputs is the terminal comes through its one master. */
	c->terminal = m->tty & 6 ? &c->out[m->tty & 2 ? 0 : 1] : nullptr;
	if (c->terminal && (c->terminal->fd = fcntl(c->master, F_DUPFD_CLOEXEC, 3)) < 0)
		return -errno;
	return 0;
}

void streams_init(struct command *c, uint32_t window)
{
	c->master = c->in.fd = c->in.unread = -1;
	buf_init(&c->in.waiting, EXEC_WINDOW_BYTES);
	for (int i = 0; i < 2; i++)
		c->out[i] = (struct outlet){.command = c, .fd = -1, .number = (uint8_t)(i + 1), .credit = window};
}

int streams_watch(struct command *c)
{
	if (c->in.fd >= 0 && !(c->in.watch = loop_add_fd(c->executor->loop, c->in.fd, 0, inlet_event, c)))
		return -ENOMEM;
	for (int i = 0; i < 2; i++)
		outlet_watch(&c->out[i]);
	return 0;
}

/* Sends back what was typed and not read, with any line that is not complete. */
static void return_keys(struct command *c)
{
	static uint8_t bytes[EXEC_CHUNK];
	struct wire_exec_data m = {.id = c->id, .fd = 0, .data.data = bytes};
	_cleanup_close_ int slave = open_slave(c);
	struct termios usual, raw;
	ssize_t n;

	if (slave < 0 || tcgetattr(slave, &usual) < 0)
		return;
	raw = usual;
	raw.c_lflag &= ~(tcflag_t)ICANON;
	(void)tcsetattr(slave, TCSANOW, &raw);
	while (m.data.len < sizeof(bytes) && (n = read(slave, bytes + m.data.len, sizeof(bytes) - m.data.len)) > 0)
		m.data.len += (size_t)n;
	(void)tcsetattr(slave, TCSANOW, &usual);
	for (size_t i = 0; i < m.data.len && usual.c_lflag & ICANON; i++)
		if (!bytes[i]) /* The kernel keeps the end of input so. */
			bytes[i] = usual.c_cc[VEOF];
	if (m.data.len)
		(void)!wire_exec_data_encode(&m, link_out(c->executor->link));
}

uint64_t streams_end_input(struct command *c)
{
	inlet_close(&c->in);
	if (c->master < 0)
		return c->in.used;
	if (c->in.written && !c->told && !c->executor->client)
		return_keys(c);
	return c->in.written;
}

void streams_close(struct command *c)
{
	inlet_close(&c->in);
	outlet_close(&c->out[0]);
	outlet_close(&c->out[1]);
	if (c->master >= 0)
		(void)close(take_fd(&c->master));
}
