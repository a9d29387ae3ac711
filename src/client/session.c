/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See session.h. */
#include "session.h"

#include <errno.h>
#include <string.h>
#include "../exec/exec.h"
#include "../wire/wire.h"
#include "sys.h"
#include "tls.h"

#define CONNECT_MS 5000
#define READY_MS 12000 /* the daemon's answer, for which an executor is started */
#define LAST_WORDS_MS 200
#define MS(ns) ((ns) / NSEC_PER_MSEC)
#define ID 1 /* of the one command */

struct outlet {
	struct buf waiting;
	uint32_t written; /* and not told yet */
	bool closed;
	bool ended; /* no more will come */
};

struct session {
	const struct session_orders *o;
	struct tls tls;
	struct outlet out[3];
	uint8_t open, tty;
	bool merged, in_open, started, over;
	bool ended; /* the command itself; what it has left in the background may still write */
	bool cut; /* the link was lost after that */
	int interrupted; /* the last signal that was passed on and asks for an end */
	uint64_t in_credit, said_ms, heard_ms;
	int status;
	int unwritten; /* errno of standard output */
	int unread; /* errno of standard input */
	uint64_t in_sent, in_used; /* bytes of it, and how many of them the command has read */
};

/* ---- the daemon ------------------------------------------------------------------------------------------------- */

/* A failure in the node's own words. Returns code. */
static int told(struct err *e, int code, struct wire_bytes sentence)
{
	e->code = code;
	(void)wire_str_copy(e->text, sizeof(e->text), sentence);
	return e->text[0] ? code : err_set(e, code, "it has failed and does not say why");
}

/* Waits for one frame. -errno with e */
static int await(struct tls *t, struct wire_header *h, const uint8_t **body, unsigned ms, struct err *e)
{
	uint64_t end = sys_ms() + ms, now;
	int r;

	for (;;) {
		if (tls_flush(t, e) < 0)
			return e->code;
		r = tls_next(t, h, body);
		if (r != 0)
			return r < 0 ? err_set(e, r, "it says what cannot be understood") : 0;
		r = tls_fill(t, e);
		if (r < 0)
			return r;
		now = sys_ms();
		if (now >= end)
			return err_set(e, -ETIMEDOUT, "it does not answer");
		struct sys_wait w = {.socket = t->socket, .send = t->blocked, .ms = (unsigned)(end - now)};

		if (r == 0)
			sys_wait(&w);
	}
}

/* Asks for an executor: where it waits for us, and by which key it knows us. */
static int ask(const struct key *k, uint64_t *ret_link, uint8_t psk[TLS_KEY_MAX], size_t *ret_len, struct err *e)
{
	struct wire_client_open m = {.protocol = WIRE_PROTOCOL};
	struct wire_client_ready ready;
	struct wire_header h;
	const uint8_t *body;
	struct tls t = {0};
	int r = tls_open(&t, k->address, k->port, WIRE_KIND_CLIENT, k->id, k->secret, sizeof(k->secret), CONNECT_MS, e);

	if (r == -EACCES)
		(void)err_set(e, r,
			      "it does not know this key: the key is wrong or was revoked long ago, or that is another "
			      "machine now, or another version of Godwit, or its godwitd is busy or restarting");
	if (r == 0)
		r = wire_client_open_encode(&m, &t.out);
	if (r == 0)
		r = await(&t, &h, &body, READY_MS, e);
	if (r == 0 && (h.type != WIRE_CLIENT_READY || wire_client_ready_decode(&ready, body, h.length) < 0)) {
		r = -EPROTO;
		(void)err_set(e, r, "it says what cannot be understood");
	}
	if (r == 0 && ready.error) {
		r = told(e, wire_errno(ready.error), ready.sentence);
	} else if (r == 0) {
		*ret_link = ready.link_id;
		*ret_len = ready.psk.len;
		memcpy(psk, ready.psk.data, ready.psk.len); /* at most 64: the decoder has seen to it */
	}
	tls_close(&t);
	return r;
}

/* ---- streams and signals ---------------------------------------------------------------------------------------- */

static void say_eof(struct session *s, uint8_t fd)
{
	struct wire_exec_eof m = {.id = ID, .fd = fd};

	(void)!wire_exec_eof_encode(&m, &s->tls.out);
}

static void say_size(struct session *s)
{
	struct wire_exec_winsize m = {.id = ID};

	if (s->tty & 1 && sys_size(&m.rows, &m.cols))
		(void)!wire_exec_winsize_encode(&m, &s->tls.out);
}

static void say_signal(struct session *s, int signo, bool group)
{
	struct wire_exec_signal m = {.id = ID, .signo = signo, .group = group};

	(void)!wire_exec_signal_encode(&m, &s->tls.out);
}

/* No command is left to take the signal, so it is ours. */
static void end_by_signal(struct session *s, int signo)
{
	s->status = signo;
	s->over = true;
	for (int i = 1; i < 3; i++)
		buf_clear(&s->out[i].waiting);
}

static void pass_signals(struct session *s)
{
	bool group;
	int signo;

	while (sys_signal(&signo, &group)) {
		if (signo == SYS_CONT && s->tty & 1 && !s->ended)
			sys_raw(true);
		if (exec_asks_for_end(signo))
			s->interrupted = signo;
		if (s->ended && exec_asks_for_end(signo))
			end_by_signal(s, signo);
		else if (signo == SYS_WINCH)
			say_size(s);
		else
			say_signal(s, signo, group || signo == SYS_CONT);
	}
}

static void read_input(struct session *s)
{
	static uint8_t bytes[EXEC_CHUNK];
	struct wire_exec_data m = {.id = ID};
	long n = sys_read(bytes, s->in_credit < sizeof(bytes) ? (size_t)s->in_credit : sizeof(bytes));

	if (n == -1)
		return;
	if (n < 0 && !(s->tty & 1) && errno != EBADF) /* nohup leaves it open for writing only */
		s->unread = errno;
	if (n <= 0) {
		s->in_open = false;
		say_eof(s, 0);
		return;
	}
	m.data = (struct wire_bytes){bytes, (size_t)n};
	s->in_credit -= (uint64_t)n;
	s->in_sent += (uint64_t)n;
	(void)!wire_exec_data_encode(&m, &s->tls.out);
}

static void write_output(struct session *s, int fd)
{
	struct outlet *o = &s->out[fd];
	struct wire_exec_window m = {.id = ID, .fd = (uint8_t)fd};
	long n = sys_write(fd, buf_head(&o->waiting), o->waiting.len);

	if (n == -1)
		return;
	if (n == -3 && fd == 1)
		s->unwritten = errno;
	if (n == -3 && fd == 2) /* programs go on without their messages */
		n = (long)o->waiting.len;
	if (n < 0) { /* the command is to find that nobody reads it */
		o->closed = true;
		buf_clear(&o->waiting);
		if (!s->over)
			say_eof(s, (uint8_t)fd);
		return;
	}
	buf_consume(&o->waiting, (size_t)n);
	o->written += (uint32_t)n;
	if (o->written < EXEC_WINDOW_BYTES / 8 || s->over)
		return;
	m.bytes = o->written;
	o->written = 0;
	(void)!wire_exec_window_encode(&m, &s->tls.out);
}

static void await_room(const struct session *s, struct sys_wait *w)
{
	for (int i = 1; i < 3; i++)
		w->out[i] = s->out[i].waiting.len != 0;
	sys_wait(w);
}

static void write_ready(struct session *s, const struct sys_wait *w)
{
	for (int i = 1; i < 3; i++)
		if (w->out[i] && s->out[i].waiting.len)
			write_output(s, i);
}

/* ---- messages --------------------------------------------------------------------------------------------------- */

static int on_data(struct session *s, const struct wire_exec_data *m, struct err *e)
{
	struct outlet *o = &s->out[m->fd <= 2 ? m->fd : 0];

	if (m->fd < 1 || m->fd > 2 || o->waiting.len + m->data.len > EXEC_WINDOW_BYTES)
		return err_set(e, -EPROTO, "more has come than was asked for");
	if (o->closed)
		return 0;
	return buf_append(&o->waiting, m->data.data, m->data.len) < 0 ? err_set(e, -ENOMEM, "out of memory") : 0;
}

/* Its first output may come before EXEC_STARTED. */
static void begun(struct session *s)
{
	if (s->started)
		return;
	s->started = true;
	sys_catch(); /* an earlier one ends this program, which ends the command */
	s->in_credit = EXEC_WINDOW_BYTES;
	if (s->tty & 1)
		sys_raw(true);
	say_size(s); /* it may have changed meanwhile */
	if (s->o->no_stdin)
		say_eof(s, 0);
}

/* What the command has written before it stopped is to appear before the shell's prompt. */
static void write_last_words(struct session *s)
{
	uint64_t end = sys_ms() + LAST_WORDS_MS, now;

	while ((s->out[1].waiting.len || s->out[2].waiting.len) && (now = sys_ms()) < end) {
		struct sys_wait w = {.socket = -1, .ms = (unsigned)(end - now)};

		await_room(s, &w);
		write_ready(s, &w);
	}
}

/* The command stands still: so do we, that the shell sees it. */
static void stop_too(struct session *s)
{
	struct err e;

	write_last_words(s);
	(void)!tls_flush(&s->tls, &e); /* an error is found again */
	if (s->tty & 1)
		sys_raw(false);
	sys_stop();
	s->heard_ms = sys_ms();
	if (s->tty & 1)
		sys_raw(true);
	say_size(s);
	say_signal(s, SYS_CONT, true);
}

static void command_ended(struct session *s, const struct wire_exec_exit *m)
{
	s->status = m->status;
	s->in_used = m->used;
	s->ended = true;
	s->in_open = false;
	s->over = !m->more || (s->interrupted && s->interrupted == (m->status & 0x7f));
	if (m->more == EXEC_MORE_OWN) /* the signal has come too late for the command */
		end_by_signal(s, m->status);
}

static void on_eof(struct session *s, uint8_t fd)
{
	if (fd == 0)
		s->in_open = false;
	else if (fd <= 2)
		s->out[fd].ended = true;
}

static int on_error(const struct wire_exec_error *m, struct err *e)
{
	int code = m->error == -ECANCELED ? -EIO : wire_errno(m->error);

	return told(e, m->kind == EXEC_ERROR_LOST ? -ECANCELED : code, m->sentence);
}

#define ON(NAME, name, action)                                                           \
	case WIRE_##NAME: {                                                              \
		struct wire_##name m;                                                    \
                                                                                         \
		if (wire_##name##_decode(&m, body, h->length) < 0)                       \
			return err_set(e, -EPROTO, "it says what cannot be understood"); \
		action;                                                                  \
		return 0;                                                                \
	}

static int on_frame(struct session *s, const struct wire_header *h, const uint8_t *body, struct err *e)
{
	switch (h->type) {
		ON(EXEC_STARTED, exec_started, begun(s))
		ON(EXEC_ERROR, exec_error, return on_error(&m, e))
		ON(EXEC_EXIT, exec_exit, command_ended(s, &m))
		ON(EXEC_STOPPED, exec_stopped, stop_too(s))
		ON(EXEC_DATA, exec_data, begun(s); return on_data(s, &m, e))
		ON(EXEC_WINDOW, exec_window, s->in_credit += m.fd == 0 ? m.bytes : 0)
		ON(EXEC_EOF, exec_eof, on_eof(s, m.fd))
	default:
		return 0; /* EXEC_PING, EXEC_GOING */
	}
}

static int take_frames(struct session *s, struct err *e)
{
	struct wire_header h;
	const uint8_t *body;
	int r;

	do {
		while (!s->over && (r = tls_next(&s->tls, &h, &body)) != 0) {
			if (r < 0)
				return err_set(e, r, "it says what cannot be understood");
			s->heard_ms = sys_ms();
			r = on_frame(s, &h, body, e);
			if (r < 0)
				return r;
		}
		r = s->over ? 0 : tls_fill(&s->tls, e);
	} while (r > 0);
	return r;
}

/* ---- the loop --------------------------------------------------------------------------------------------------- */

static int keep_alive(struct session *s, struct err *e)
{
	struct wire_exec_ping m = {.id = 0};
	uint64_t now = sys_ms();

	if (now > s->heard_ms + MS(EXEC_SILENT_NS))
		return err_set(e, -ETIMEDOUT, "it has fallen silent");
	if (s->tls.out.len)
		s->said_ms = now;
	else if (now >= s->said_ms + MS(EXEC_PING_NS) && wire_exec_ping_encode(&m, &s->tls.out) == 0)
		s->said_ms = now;
	return tls_flush(&s->tls, e);
}

/* A command that has closed its output may wait for what the reader does then. */
static void pass_on_end(struct session *s)
{
	struct outlet *o = &s->out[1];

	if (!o->ended || o->waiting.len || o->closed || s->tty)
		return;
	o->closed = true;
	sys_end_output();
}

static int step(struct session *s, struct err *e)
{
	struct sys_wait w = {.socket = s->tls.socket, .ms = (unsigned)MS(EXEC_PING_NS) / 2};
	int r = s->over ? 0 : keep_alive(s, e);

	if (r < 0)
		return r;
	pass_on_end(s);
	w.send = !s->over && s->tls.blocked && s->tls.out.len;
	w.in = !s->over && s->started && s->in_open && s->in_credit && s->tls.out.len < EXEC_BACKLOG;
	if (s->ended && s->tty & 1 && !s->out[1].waiting.len && !s->out[2].waiting.len)
		sys_raw(false); /* ^C is for us now */
	if (s->over) {
		w.socket = -1;
		sys_release_stop();
	}
	await_room(s, &w);
	if (s->started)
		pass_signals(s);
	if (w.in)
		read_input(s);
	write_ready(s, &w); /* behind a signal, which may be why the reader has gone */
	return s->over ? 0 : take_frames(s, e);
}

static int describe(struct session *s, struct err *e)
{
	const struct session_orders *o = s->o;
	struct wire_client_start m = {.id = ID,
				      .node = wire_str(o->node),
				      .dir = wire_str(o->dir),
				      .open = s->open,
				      .tty = s->tty,
				      .merged = s->merged,
				      .window = EXEC_WINDOW_BYTES,
				      .argv = {buf_head(&o->argv), o->argv.len},
				      .env = {o->env.len ? buf_head(&o->env) : nullptr, o->env.len}};
	int r;

	if (s->tty)
		(void)sys_size(&m.rows, &m.cols);
	r = wire_client_start_encode(&m, &s->tls.out);
	return r < 0 ? err_set(e, r, "the command is too long") : 0;
}

/* The command has seen the end of its input. One that has taken a part for the whole must not pass for a success. */
static int tell_unread(const struct session *s, struct err *e)
{
	(void)err_set(e, -ECANCELED, "the input of the command cannot be read: %s", strerror(s->unread));
	return !s->status && s->in_sent ? -ECANCELED : SESSION_WARNS;
}

static int carry(struct session *s, struct err *e)
{
	uint64_t begin = sys_ms();
	int r = describe(s, e);

	s->said_ms = s->heard_ms = begin;
	while (r == 0 && (!s->over || s->out[1].waiting.len || s->out[2].waiting.len)) {
		r = step(s, e);
		if (r < 0 && s->ended) { /* its status and its own output are here */
			s->over = s->cut = true;
			r = 0;
		}
		if (r == 0 && !s->started && !s->over && sys_ms() > begin + 2 * MS(EXEC_START_NS))
			r = err_set(e, -ETIMEDOUT, "the command is not begun");
	}
	if (s->tty & 1)
		sys_raw(false);
	if (r < 0 && s->started) {
		(void)err_prefix(e, "the link was lost, and what has become of the command is not known");
		return -ECANCELED;
	}
	if (s->unwritten)
		return err_set(e, -ECANCELED, "the output of the command cannot be written: %s",
			       strerror(s->unwritten));
	if (r == 0 && s->unread && s->in_used >= s->in_sent)
		r = tell_unread(s, e);
	if (r < 0 || !s->cut)
		return r;
	(void)err_prefix(e, "the command has ended, but output of its background processes may be missing");
	return SESSION_WARNS;
}

int session_run(const struct session_orders *o, int *ret_status, struct err *e)
{
	struct session s = {.o = o};
	uint8_t psk[TLS_KEY_MAX];
	uint64_t link = 0;
	size_t len = 0;
	int i, r;

	sys_look(&s.open, &s.tty, &s.merged);
	if (o->no_tty || o->no_stdin)
		s.tty = 0;
	s.in_open = s.open & 1;
	if (o->no_stdin) {
		s.in_open = false;
		s.open |= 1;
	}
	for (i = 1; i < 3; i++)
		buf_init(&s.out[i].waiting, 0);
	r = ask(&o->key, &link, psk, &len, e);
	if (r == 0)
		r = tls_open(&s.tls, o->key.address, o->key.port, WIRE_KIND_LINK, link, psk, len, CONNECT_MS, e);
	if (r == 0)
		r = carry(&s, e);
	tls_close(&s.tls);
	for (i = 1; i < 3; i++)
		buf_release(&s.out[i].waiting);
	*ret_status = s.status;
	return r;
}
