/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * godwit exec while the command runs: its streams, and what the broker says.
 * Promise: nothing is read from a terminal before the command has begun. Must not: make a descriptor of the caller
 * non-blocking, which others may have open, too.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <unistd.h>
#include "base/clock.h"
#include "base/confinement.h"
#include "base/env.h"
#include "base/file.h"
#include "base/readers.h"
#include "base/settle.h"
#include "cli/core/cli.h"
#include "cli/core/client.h"
#include "remote.h"
#include "exec/descriptors.h"
#include "exec/exec.h"
#include "carry.h"
#include "cli/core/reason.h"

#define OPEN_SECONDS 10
#define BACKGROUND_MS 500 /* how often we look whether the terminal is ours to read */
#define STALLED_MS 200 /* for so long a reader may hold up a stop, or the end of a command that was told to end */
#define SMALL 4096 /* what a pipe takes whole when poll(2) says that there is room */

/* ---- what the caller has ----------------------------------------------------------------------------------------- */

static bool is_null(int fd)
{
	struct stat st;

	return fstat(fd, &st) == 0 && S_ISCHR(st.st_mode) && st.st_rdev == makedev(1, 3);
}

void exec_look(struct exec_session *s, bool no_stdin, bool no_tty)
{
	char ignored[32];
	int i;

	for (i = 0; i < 3; i++) {
		if (fcntl(i, F_GETFD) >= 0)
			s->open |= (uint8_t)(1 << i);
		else
			(void)!open("/dev/null", O_RDWR | O_CLOEXEC); /* so that nothing of ours gets that number */
	}
	if (no_stdin) {
		i = open("/dev/null", O_RDWR);
		s->open |= (uint8_t)(i >= 0 && dup2(i, 0) == 0);
		if (i > 0)
			(void)close(i);
	}
	if (proc_read_status(getpid(), "SigIgn", ignored, sizeof(ignored)) == 0)
		s->ignored = strtoull(ignored, nullptr, 16);
	for (i = 0; i < (s->tail ? 1 : 3); i++) /* what is to be kept must come */
		if (s->open >> i & 1 && is_null(i))
			s->null |= (uint8_t)(1 << i);
	s->merged = (s->open & 6) == 6 && given_same_file(1, 2);
	if (no_tty || no_stdin || !(s->open & 1) || !isatty(0) || !isatty(1) || tcgetattr(0, &s->termios) < 0)
		return;
	s->termios_of_shell = !exec_in_foreground();
	for (i = 0; i < 3; i++)
		if (s->open >> i & 1 && isatty(i))
			s->tty |= (uint8_t)(1 << i);
}

/* ---- streams ----------------------------------------------------------------------------------------------------- */

static ssize_t write_some(int fd, const void *p, size_t n)
{
	struct iovec v = {(void *)(uintptr_t)p, n};
	struct stat st;
	ssize_t r;

	if (fstat(fd, &st) == 0 && S_ISREG(st.st_mode))
		return write(fd, p, n);
	r = pwritev2(fd, &v, 1, -1, RWF_NOWAIT);
	if (r >= 0 || (errno != EOPNOTSUPP && errno != ENOSYS && errno != EINVAL && errno != ESPIPE))
		return r;
	r = send(fd, p, n, MSG_DONTWAIT | MSG_NOSIGNAL);
	if (r >= 0 || errno != ENOTSOCK)
		return r;
	return write(fd, p, n < SMALL ? n : SMALL);
}

static void say_eof(struct carrying *c, uint8_t fd)
{
	struct wire_exec_eof m = {.fd = fd};

	(void)!wire_exec_eof_encode(&m, &c->s->f.out);
}

static void read_input(struct carrying *c)
{
	static uint8_t bytes[EXEC_CHUNK];
	struct wire_exec_data m = {.fd = 0};
	ssize_t n = input_read(&c->in, bytes, sizeof(bytes));

	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return;
	if (n < 0 && !(c->s->tty & 1))
		c->unread = errno;
	if (!(c->s->tty & 1)) /* this may tell the command that a file is closed */
		settle_closes(env_run_dir());
	if (n <= 0) {
		c->in.open = false;
		say_eof(c, 0);
		return;
	}
	if (isatty(0) && buf_append(&c->keys, bytes, (size_t)n) == 0 && c->keys.len > 2 * EXEC_WINDOW_BYTES)
		buf_consume(&c->keys, c->keys.len - 2 * EXEC_WINDOW_BYTES);
	c->typed = exec_signal_of_key(c, bytes[n - 1]);
	m.data = (struct wire_bytes){bytes, (size_t)n};
	(void)!wire_exec_data_encode(&m, &c->s->f.out);
}

/* Writes what there is room for, and lets the command send as much again. */
static void write_output(struct carrying *c, int fd)
{
	struct outlet *o = &c->out[fd];
	struct wire_exec_window m = {.fd = (uint8_t)fd};
	ssize_t n;

	if (!o->waiting.len)
		return;
	n = write_some(fd, buf_head(&o->waiting), o->waiting.len);
	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return;
	if (n < 0 && errno != EPIPE && errno != ECONNRESET) {
		if (fd == 2) /* programs go on without their messages */
			n = (ssize_t)o->waiting.len;
		else
			o->error = errno;
	}
	if (n < 0) {
		/* The command is to find what it would find here: that nobody reads it. */
		o->closed = true;
		buf_release(&o->waiting);
		if (!c->over)
			say_eof(c, (uint8_t)fd);
		return;
	}
	buf_consume(&o->waiting, (size_t)n);
	o->written += (uint32_t)n;
	if (o->written < EXEC_WINDOW_BYTES / 8 || c->over)
		return;
	m.bytes = o->written;
	o->written = 0;
	(void)!wire_exec_window_encode(&m, &c->s->f.out);
}

/* What the command has written before it stopped is to appear before the shell's prompt. */
static void write_last_words(struct carrying *c)
{
	uint64_t deadline = clock_mono_ns() + STALLED_MS * NSEC_PER_MSEC;

	for (int fd = 1; fd < 3; fd++) {
		while (c->out[fd].waiting.len && clock_mono_ns() < deadline &&
		       poll(&(struct pollfd){.fd = fd, .events = POLLOUT}, 1, clock_ms_until(deadline)) > 0) {
			size_t before = c->out[fd].waiting.len;

			write_output(c, fd);
			if (c->out[fd].waiting.len == before)
				break;
		}
	}
}

/* ---- messages ---------------------------------------------------------------------------------------------------- */

static void over(struct carrying *c, enum exec_result result)
{
	c->over = true;
	c->result = result;
	exec_release_stop(c->s);
}

static int unhex(const char *text, uint8_t *out, size_t cap, size_t *ret)
{
	size_t n = strlen(text);
	unsigned v;

	if (n % 2 || n / 2 > cap)
		return -EINVAL;
	for (size_t i = 0; i < n / 2; i++) {
		if (sscanf(text + 2 * i, "%2x", &v) != 1)
			return -EINVAL;
		out[i] = (uint8_t)v;
	}
	*ret = n / 2;
	return 0;
}

/* The broker has no link to the node yet: the daemon is asked, who knows who we are. */
static int on_need(struct carrying *c, struct err *e)
{
	_cleanup_json_ json_t *params = json_pack("{s:s}", "node", c->s->node), *reply = nullptr;
	struct wire_exec_link m = {.node = wire_str(c->s->node)};
	const char *address, *link, *key;
	uint8_t psk[64];
	size_t n;

	if (!c->s->shuns_broker && confinement_check_neighbour(c->s->f.fd, &(struct err){}) < 0) {
		c->s->shuns_broker = true;
		over(c, EXEC_RETRY);
		return 0;
	}
	if (client_ask(c->s->at, "ExecOpen", json_incref(params), OPEN_SECONDS, &reply, e) < 0)
		return e->code;
	if (json_is_true(json_object_get(reply, "self"))) {
		over(c, EXEC_HERE);
		return 0;
	}
	address = json_string_value(json_object_get(reply, "address"));
	link = json_string_value(json_object_get(reply, "link"));
	key = json_string_value(json_object_get(reply, "key"));
	if (!address || !link || !key || unhex(key, psk, sizeof(psk), &n) < 0)
		return err_reason(e, CLI_REASON_PROTOCOL, -EPROTO, "the answer of the daemon cannot be read");
	m.address = wire_str(address);
	m.port = (uint16_t)json_integer_value(json_object_get(reply, "port"));
	m.link_id = strtoull(link, nullptr, 16);
	m.psk = (struct wire_bytes){psk, n};
	return wire_exec_link_encode(&m, &c->s->f.out);
}

static enum exec_result on_error(const struct wire_exec_error *m, struct exec_session *s, struct err *e)
{
	char text[ERR_TEXT_MAX];

	wire_str_copy(text, sizeof(text), m->sentence);
	(void)err_reason(e, m->reason, wire_errno(m->error), "%s", text);
	s->running = m->running;
	s->homebound |= m->kind == EXEC_ERROR_PLACE;
	if (m->kind == EXEC_ERROR_COMMAND)
		return EXEC_NO_COMMAND;
	if (m->kind == EXEC_ERROR_BUSY && s->most) /* who was told to take it in any case may not say so */
		return EXEC_BUSY;
	if (m->kind != EXEC_ERROR_LOST && strncmp(text, s->node, strlen(s->node)) != 0)
		(void)err_prefix(e, "%s", s->node);
	return m->kind == EXEC_ERROR_LOST ? EXEC_LOST : EXEC_NOT_BEGUN;
}

static void keep_tail(struct exec_tail *t, const struct wire_bytes *data)
{
	size_t n = data->len < EXEC_TAIL ? data->len : EXEC_TAIL, old = t->n + n > EXEC_TAIL ? EXEC_TAIL - n : t->n;

	(void)memmove(t->text, t->text + t->n - old, old);
	if (n)
		memcpy(t->text + old, data->data + data->len - n, n);
	t->n = old + n;
	t->text[t->n] = '\0';
}

static void want_input(struct carrying *c)
{
	if (!c->wanted)
		c->in.credit = EXEC_WINDOW_BYTES;
	c->wanted = true;
}

/* Its first output may come before EXEC_STARTED. */
static void begun(struct carrying *c)
{
	if (c->begun)
		return;
	c->begun = c->s->started = true;
	exec_catch_signals(c->s); /* an earlier one ends this process, which ends the command */
	exec_admit_signals(c);
	want_input(c);
	if (c->s->given.words)
		input_count(&c->in);
	exec_terminal_raw(c);
	exec_say_winsize(c); /* it may have changed meanwhile */
}

/* While the command writes at the end of a file, this node's offset lags behind. Whoever writes by it must append,
 * as a shell does that has lost this process to SIGKILL. */
static void set_appending(struct carrying *c, int fd, bool appends)
{
	int flags = fcntl(fd, F_GETFL);

	if (c->out[fd].appends != appends && flags >= 0)
		(void)fcntl(fd, F_SETFL, appends ? flags | O_APPEND : flags & ~O_APPEND);
	c->out[fd].appends = appends;
}

/* The command has an offset of its own in a file: exec/descriptors.h. */
static void on_offset(struct carrying *c, const struct wire_exec_offset *m)
{
	static struct descriptor d;
	bool is_output = m->fd == 1 || m->fd == 2;

	for (char **word = c->s->given.words; word && *word; word++) {
		/* A duplicate has moved with the descriptor that it copies. */
		if (descriptor_scan(&d, *word) < 0 || d.number != m->fd || d.same)
			continue;
		if (is_output && !(d.flags & O_APPEND))
			set_appending(c, m->fd, !m->last);
		if (!m->last)
			continue;
		if (d.flags & O_APPEND && (is_output || (d.flags & O_ACCMODE) == O_WRONLY))
			(void)lseek(m->fd, 0, SEEK_END);
		else
			(void)!input_advance(m->fd, (int64_t)d.offset, m->distance, &c->clash);
	}
}

static int on_data(struct carrying *c, const struct wire_exec_data *m)
{
	struct outlet *o;

	if (m->fd == 0 && c->s->tty & 1)
		return buf_append(&c->returned, m->data.data, m->data.len);
	if (m->fd < 1 || m->fd > 2)
		return -EPROTO;
	begun(c);
	if (c->s->tail)
		keep_tail(c->s->tail, &m->data);
	o = &c->out[m->fd];
	if (o->closed)
		return 0;
	if (o->waiting.len + m->data.len > EXEC_WINDOW_BYTES)
		return -EPROTO;
	return buf_append(&o->waiting, m->data.data, m->data.len);
}

#define ON(NAME, name, action)                                     \
	case WIRE_##NAME: {                                        \
		struct wire_##name m;                              \
                                                                   \
		if (wire_##name##_decode(&m, body, h->length) < 0) \
			return -EPROTO;                            \
		action;                                            \
		return 0;                                          \
	}

/* So much more may be sent, or was read: exec/descriptors.h. Nothing, before the command has begun, asks for it. */
static void on_window(struct carrying *c, const struct wire_exec_window *m, struct err *e)
{
	if (m->fd != 0 || (c->ended && !c->in.open))
		return;
	want_input(c);
	if (input_used(&c->in, m->bytes, e) < 0)
		over(c, EXEC_LOST);
}

/* As long as nobody hears them there, signals and keys are for this process: who ends it has the command ended. */
static void on_silence(struct carrying *c, bool silent)
{
	if (silent == c->silent || !c->s->started)
		return;
	if (silent) {
		exec_release_signals(c->s);
		exec_terminal_restore(c);
	}
	if (isatty(2))
		(void)fprintf(stderr,
			      silent ? "godwit: %s does not answer any more; waiting for it for " LINK_PATIENCE_WORDS
				       "\n"
				     : "godwit: %s answers again\n",
			      c->s->node);
	c->silent = silent;
	if (silent)
		return;
	exec_catch_signals(c->s);
	exec_terminal_raw(c);
	exec_say_winsize(c);
}

static void ended(struct carrying *c, const struct wire_exec_exit *m)
{
	if (!c->ended) {
		c->s->status = m->status;
		c->s->usage = (struct exec_usage){m->user_us, m->system_us, m->max_rss_kb};
		c->used = m->used;
	}
	c->ended = true;
	c->unsent = m->more == EXEC_MORE_OWN;
	c->in.open &= m->more && c->in.events >= 0; /* A process that it has left behind may read on in a pipe. */
	c->result = EXEC_DONE;
	if (!m->more)
		over(c, EXEC_DONE);
}

static void on_eof(struct carrying *c, uint8_t fd)
{
	if (fd == 0)
		c->in.open = false;
	else if (fd <= 2)
		c->out[fd].ended = true;
}

static int frame(struct carrying *c, const struct wire_header *h, const uint8_t *body, struct err *e)
{
	c->s->heard = true;
	switch (h->type) {
		ON(EXEC_NEED, exec_need, if (on_need(c, e) < 0) over(c, EXEC_NOT_BEGUN))
		ON(EXEC_STARTED, exec_started, begun(c))
		ON(EXEC_ERROR, exec_error, over(c, on_error(&m, c->s, e)))
		ON(EXEC_EXIT, exec_exit, ended(c, &m))
		ON(EXEC_STOPPED, exec_stopped, write_last_words(c); exec_stop_too(c))
		ON(EXEC_DATA, exec_data, return on_data(c, &m))
		ON(EXEC_OFFSET, exec_offset, on_offset(c, &m))
		ON(EXEC_WINDOW, exec_window, on_window(c, &m, e))
		ON(EXEC_EOF, exec_eof, on_eof(c, m.fd))
		ON(EXEC_SILENT, exec_silent, on_silence(c, !m.heard))
	default:
		return 0; /* EXEC_PING greets */
	}
}

static void lost(struct carrying *c, struct err *e)
{
	if (c->ended) { /* what others had to say is lost, but not the command */
		c->cut_off = true;
		over(c, EXEC_DONE);
		return;
	}
	if (!c->s->heard) {
		over(c, EXEC_RETRY);
		return;
	}
	/* It may have begun, although we have not heard of that. */
	(void)err_reason(e, CLI_REASON_LINK_LOST, -ECONNRESET,
			 "the broker (godwit-execd) was lost; what has become of the command is not known");
	over(c, EXEC_LOST);
}

static void on_broker(struct carrying *c, struct err *e)
{
	struct wire_header h;
	uint8_t *body;
	int r = frames_fill(&c->s->f);
	bool gone = r < 0 && r != -EAGAIN;

	while (!c->over && (r = frames_next(&c->s->f, &h, &body)) > 0)
		if ((r = frame(c, &h, body, e)) < 0)
			break;
	if (!c->over && (gone || r < 0))
		lost(c, e);
}

/* ---- the loop ---------------------------------------------------------------------------------------------------- */

enum { P_SIGNALS, P_BROKER, P_IN, P_OUT, P_ERR, P__MAX };

static bool has_output(const struct carrying *c)
{
	return c->out[1].waiting.len || c->out[2].waiting.len;
}

static int wanted(struct carrying *c, struct pollfd p[P__MAX])
{
	bool terminal = c->in.open && isatty(0), mine = !terminal || exec_in_foreground();
	int i;

	if (mine)
		exec_terminal_raw(c);
	for (i = 0; i < P__MAX; i++)
		p[i] = (struct pollfd){.fd = -1};
	p[P_SIGNALS] = (struct pollfd){.fd = exec_caught_fd(), .events = POLLIN};
	if (!c->over)
		p[P_BROKER] = (struct pollfd){.fd = c->s->f.fd,
					      .events = (short)(POLLIN | (c->s->f.out.len ? POLLOUT : 0))};
	if (!c->over && c->in.open && c->in.credit && c->wanted && mine && c->s->f.out.len < EXEC_WINDOW_BYTES)
		p[P_IN] = (struct pollfd){.fd = c->in.events >= 0 ? c->in.events : 0, .events = POLLIN};
	for (i = 1; i < 3; i++)
		if (c->out[i].waiting.len)
			p[P_IN + i] = (struct pollfd){.fd = i, .events = POLLOUT};
	if (p[P_IN].fd >= 0 && c->in.more)
		return 0;
	if (c->deferred_ns && clock_ms_until(c->deferred_ns) == 0)
		exec_admit_signals(c);
	return mine && !c->deferred_ns ? -1 : BACKGROUND_MS;
}

/* False: the command has ended as it was told, and only a reader that does not read keeps us. */
static bool step(struct carrying *c, struct err *e)
{
	bool hurry = c->ended && c->s->interrupted && has_output(c);
	struct pollfd p[P__MAX];
	int i, timeout, r = c->over ? 0 : frames_flush(&c->s->f);

	/* What the broker said last is still to be read. */
	if (r < 0 && r != -EAGAIN) {
		on_broker(c, e);
		if (!c->over)
			lost(c, e);
		return true;
	}
	if (hurry && !c->stalled_ns)
		c->stalled_ns = clock_mono_ns();
	else if (hurry && clock_mono_ns() > c->stalled_ns + STALLED_MS * NSEC_PER_MSEC)
		return false; /* also if signals keep waking us */
	timeout = wanted(c, p);
	r = poll(p, P__MAX, hurry ? STALLED_MS : timeout);
	if (r < 0)
		return true; /* EINTR: the pipe tells */
	if (p[P_SIGNALS].revents)
		exec_pass_on_caught(c);
	if (p[P_BROKER].revents & (POLLIN | POLLHUP | POLLERR))
		on_broker(c, e);
	if (p[P_IN].fd >= 0 && (p[P_IN].revents || c->in.more) && !c->over)
		read_input(c);
	for (i = 1; i < 3; i++)
		if (p[P_IN + i].revents)
			write_output(c, i);
	if (!hurry || p[P_OUT].revents || p[P_ERR].revents)
		c->stalled_ns = 0;
	return r > 0 || !hurry;
}

/* A network file system may tell only at a close that writes have failed. */
static void flush_output(struct carrying *c)
{
	struct stat st;
	int copy = c->begun && fstat(1, &st) == 0 && S_ISREG(st.st_mode) ? fcntl(1, F_DUPFD_CLOEXEC, 3) : -1;

	if (copy >= 0 && close(copy) < 0 && errno != EINTR && !c->out[1].error)
		c->out[1].error = errno;
}

/* Whoever is at its other end is not to wait for us. */
static void let_go(int fd)
{
	_cleanup_close_ int null = is_null(fd) ? -1 : open("/dev/null", O_RDWR | O_CLOEXEC);

	if (null >= 0)
		(void)dup2(null, fd);
}

static bool is_drained(const struct outlet *o)
{
	return o->ended && !o->waiting.len;
}

/* A command that has closed its output may wait for what the reader does then. */
static void pass_on_end(struct carrying *c)
{
	if (!c->begun || !is_drained(&c->out[1]) || c->out[1].closed || c->s->tty || !c->s->owns_output)
		return;
	c->out[1].closed = true;
	flush_output(c);
	if (!c->s->given.has_output) /* The offset of that file is yet to come back. */
		let_go(1);
}

/* The command has ended, but processes that it has started still hold its streams. Here they would outlive it, and
 * their output would come when it comes; so a process of ours does as well. It also waits for a slow reader. */
static void leave_behind(struct carrying *c, struct err *e)
{
	pid_t pid;

	(void)fflush(nullptr);
	pid = fork();
	if (pid > 0)
		return;
	c->s->interrupted = 0;
	if (pid == 0)
		c->s->tty = 0;
	while (!c->over || has_output(c)) {
		if (pid == 0 && !c->in.open)
			let_go(0);
		for (int i = 1; i < 3 && pid == 0; i++)
			if (is_drained(&c->out[i]))
				let_go(i);
		(void)step(c, e);
	}
	if (pid == 0 && (c->cut_off || c->result == EXEC_LOST))
		(void)readers_kill_with(&(pid_t){getpid()}, 1);
	if (pid == 0)
		_exit(0);
}

/* The command has not learned of it, or only as the end of a reader. */
void exec_tell_unwritten(struct exec_session *s, int error)
{
	(void)fprintf(stderr, "godwit: the output of the command cannot be written: %s\n", strerror(error));
	if (!s->status || (WIFSIGNALED(s->status) && WTERMSIG(s->status) == SIGPIPE))
		s->status = W_EXITCODE(CLI_SELF, 0);
}

/* The command has seen the end of its input. One that has taken a part for the whole must not pass for a success. */
static void tell_unread(const struct carrying *c)
{
	(void)fprintf(stderr, "godwit: the input of the command cannot be read: %s\n", strerror(c->unread));
	if (!c->s->status && c->in.sent)
		c->s->status = W_EXITCODE(CLI_SELF, 0);
}

enum exec_result exec_carry(struct exec_session *s, struct err *e)
{
	struct carrying c = {.s = s, .result = EXEC_LOST};
	int i;

	if (exec_caught_fd() < 0) {
		(void)err_set(e, -errno, "no pipe: %s", strerror(errno));
		return EXEC_NOT_BEGUN;
	}
	for (i = 1; i < 3; i++)
		buf_init(&c.out[i].waiting, 0);
	buf_init(&c.keys, 0);
	buf_init(&c.returned, EXEC_WINDOW_BYTES);
	input_init(&c.in, s->open & ~s->null & 1);
	if (s->defers)
		exec_defer_signals(&c);
	while ((!(c.over || (c.ended && !c.unsent)) || has_output(&c)) && step(&c, e))
		pass_on_end(&c);
	exec_admit_signals(&c);
	if (!c.over || has_output(&c))
		leave_behind(&c, e);
	if (c.result == EXEC_DONE && input_end(&c.in, c.used, e) < 0)
		c.result = EXEC_LOST;
	if (c.result == EXEC_DONE && c.clash.code) {
		*e = c.clash;
		c.result = EXEC_LOST;
	}
	input_release(&c.in);
	exec_terminal_restore(&c);
	if (c.result == EXEC_DONE &&
	    !(c.typed && WIFSIGNALED(s->status))) /* Such a key discards what was typed before. */
		exec_retype(&c);
	buf_release(&c.keys);
	buf_release(&c.returned);
	if (c.unread && c.result == EXEC_DONE && c.used >= c.in.sent)
		tell_unread(&c);
	flush_output(&c);
	if (c.out[1].error)
		exec_tell_unwritten(s, c.out[1].error);
	if (c.result == EXEC_DONE && WIFSIGNALED(s->status))
		exec_pass_on_typed(&c, WTERMSIG(s->status), SIG_IGN);
	exec_release_signals(s);
	for (i = 1; i < 3; i++)
		buf_release(&c.out[i].waiting);
	return c.result;
}
