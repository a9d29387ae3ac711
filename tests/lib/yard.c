/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The yard: real shepherds and agents on this machine, without daemons, driven line by line.
 * Promise: it plays the daemons' part of a move and nothing else, so that a test of the mechanism does not depend on
 * membership and policy. Must not: be installed.
 *
 * yard [--bin DIR] [--dir DIR]       commands on standard input, results on standard output:
 *
 * - move PID HOST: HOST is any name, "home" or "(disk)" -> moved PID HOST ERRNO FREEZE_US TOTAL_US BYTES TEXT; when it
 * has failed before that -> refused PID WORD..., the words of src/wire/reasons.def
 * - trace PID on|off -> trace PID TEXT, for each call
 * - fault KIND TEXT: GODWIT_FAULT of those of the KIND (shepherd or agent) started from now on; TEXT may be "-"
 * - preload KIND FILE: their LD_PRELOAD; "-" for none
 * - helpers PID -> helpers PID SHEPHERD_PID AGENT_PID (0: none)
 * - rss PID -> rss PID BYTES: as its shepherd has last said
 * - status PID -> status PID HOST CALLS BROUGHT_HOME NAME=F/H...
 * - lend PID 0|1: may its hosts answer for its files? They may
 * - evict PID: the host that it was last moved to is short of memory
 * - pause PID MS: HELPER_PAUSE, to a new shepherd if there is none
 * - drop PID: the connection to its shepherd ends, as with the daemon; the shepherd connects again
 * - crowd PID: tells its shepherd, unasked, that it may not fit at home
 * - room yes|no|silent: the answer to HELPER_ROOM_ASK, at first yes -> asked PID, for each that is not granted
 * - grant PID: a late yes
 * - listen 0|1: can helpers connect? They can
 * - checkpoints PERCENT OPTIONS DIRECTORY: HELPER_CHECKPOINTS of all shepherds; at first they get none
 * - budget PID BYTES: HELPER_BUDGET for its agent
 * - keeper PID KEEPER BYTES: HELPER_KEEPER
 * - checkpoint PID: take one now
 * - direct no|yes|DIRECTORY...: [files] direct of all shepherds; at first YARD_DIRECT, or no
 * - compress 0|1: may new links compress? They may
 * - openers 0|1: do agents get openers? They do
 * - short-cuts 0|1: do hosts reach each other? They do
 * - ahead NS: what home's monotonic clock is said to be ahead of the host's; nothing is right
 * - at any time -> cost PID US: an agent says what a call takes
 * - at any time -> safety PID SAFE ANSWERS TAKEN_NS TEXT, went-back PID REPEATED_US, and spill PID ABSENT TRAVELLED
 * KEEPER:BYTES...
 * - at any time -> ended PID HOW TEXT: a shepherd has ended
 */
#include <errno.h>
#include <fcntl.h>
#include <getopt.h>
#include <inttypes.h>
#include <pwd.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/inotify.h>
#include <netinet/in.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include "../../src/base/clock.h"
#include "../../src/base/file.h"
#include "../../src/base/leases.h"
#include "../../src/base/loop.h"
#include "../../src/base/sock.h"
#include "../../src/launch/spawn.h"
#include "../../src/link/link.h"
#include "../../src/syscalls/syscalls.h"
#include "../../src/wire/reasons.h"
#include "../../src/wire/wire.h"

#define SLOTS 4096

struct move {
	bool used, want_shepherd;
	bool ordered; /* the shepherd has it; its end without an answer is the answer */
	bool prepared;
	bool taken_back; /* from one shepherd; the next is the last */
	pid_t pid;
	uint64_t id; /* mig and link id */
	char host[65];
	pid_t agent_pid;
	int agent; /* helper connection */
	uint8_t psk[32];
};

/* The helper of a process that was forked away from home: it is at hand before anything else is known of it. */
struct forked {
	int fd; /* 0: free */
	pid_t helper;
	pid_t guest; /* of an agent that has greeted before the shepherd; else 0 */
	uint64_t link_id;
};

struct shepherd {
	bool used, hello;
	bool keeps; /* it lends nothing */
	pid_t pid, own_pid, agent_pid;
	int fd, agent; /* helper connections */
	char host[65], status[16000];
	uint64_t rss;
	uint32_t pause_ms; /* to be ordered when it greets */
};

static struct {
	struct loop *loop;
	const char *bin;
	char dir[200];
	char fault[2][200], preload[2][200]; /* of agents and of shepherds */
	char direct[200];
	struct {
		unsigned percent, options;
		char directory[200];
	} checkpoints;
	bool no_openers, no_short_cuts;
	bool no_room, silent;
	uint16_t port;
	int64_t ahead_ns;
	int listen_tcp;
	uint64_t next_id;
	struct move moves[SLOTS];
	struct shepherd shepherds[SLOTS];
	struct forked forked[SLOTS];
	char line[4096];
	size_t line_len;
} y;

static struct move *move_by_id(uint64_t id)
{
	for (size_t i = 0; i < SLOTS; i++) {
		if (y.moves[i].used && y.moves[i].id == id)
			return &y.moves[i];
	}
	return nullptr;
}

static void note_agent(struct shepherd *s, const struct move *m)
{
	s->agent_pid = m->agent_pid;
	s->agent = m->agent;
}

static struct shepherd *shepherd_of(pid_t pid)
{
	for (size_t i = 0; i < SLOTS; i++) {
		if (y.shepherds[i].used && y.shepherds[i].pid == pid)
			return &y.shepherds[i];
	}
	return nullptr;
}

static struct forked *forked_of(int fd)
{
	for (size_t i = 0; i < SLOTS; i++) {
		if (y.forked[i].fd == fd)
			return &y.forked[i];
	}
	return nullptr;
}

static void say(const char *fmt, ...) _printf_(1, 2);
static void say(const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	(void)vprintf(fmt, ap);
	va_end(ap);
	(void)putchar('\n');
	(void)fflush(stdout);
}

/* As the launcher does it, but with faults or a library to load, which are in the environment. */
static pid_t spawn(const char *program, const char *option, uint64_t value)
{
	static struct zygote zygotes[2];
	char path[300], number[24], run[] = "--run";
	char *argv[] = {path, run, y.dir, (char *)(uintptr_t)option, number, nullptr};
	struct err e = {0};
	bool shepherd = strcmp(program, "godwit-shepherd") == 0;
	const char *fault = y.fault[shepherd], *preload = y.preload[shepherd];
	pid_t pid;

	(void)snprintf(path, sizeof(path), "%s/%s", y.bin, program);
	(void)snprintf(number, sizeof(number), "%" PRIu64, value);
	if (!fault[0] && !preload[0]) {
		pid = spawn_by_zygote(&zygotes[shepherd], argv, nullptr, &e);
		if (pid < 0)
			(void)fprintf(stderr, "yard: %s\n", e.text);
		return pid;
	}
	pid = fork();
	if (pid)
		return pid;
	if (fault[0])
		(void)setenv("GODWIT_FAULT", fault, 1);
	if (preload[0]) {
		(void)setenv("LD_PRELOAD", preload, 1);
#ifdef __SANITIZE_ADDRESS__ /* it ends a program whose first library is another one */
		const char *options = getenv("ASAN_OPTIONS");
		char more[600];

		(void)snprintf(more, sizeof(more), "%s:verify_asan_link_order=0", options ? options : "");
		(void)setenv("ASAN_OPTIONS", more, 1);
#endif
	}
	(void)setsid();
	(void)execv(path, argv);
	_exit(127);
}

static void send_to(int fd, struct buf *b, int pass)
{
	if (fd < 0 || sock_send_fd(fd, buf_head(b), b->len, pass) < 0)
		(void)fprintf(stderr, "yard: a helper is gone\n");
	buf_release(b);
}

static void order_guest(struct move *m)
{
	struct wire_helper_guest g = {.mig = m->id,
				      .link_id = m->id,
				      .psk = {m->psk, sizeof(m->psk)},
				      .home = wire_str("yard"),
				      .host = wire_str(m->host),
				      .pid = m->pid,
				      .mono_ahead_ns = y.ahead_ns};
	struct buf b;

	buf_init(&b, 0);
	if (wire_helper_guest_encode(&g, &b) == 0)
		send_to(m->agent, &b, -1);
}

static void order_move(struct shepherd *s, uint64_t id, const char *host, const uint8_t *psk)
{
	struct wire_helper_move m = {.mig = id,
				     .home = wire_str("yard"),
				     .host = wire_str(host),
				     .address = wire_str("127.0.0.1"),
				     .port = y.port,
				     .link_id = id,
				     .psk = {psk, psk ? 32 : 0},
				     .deadline_ms = 1000}; /* the daemon's: no process stands still for it */
	struct buf b;

	buf_init(&b, 0);
	if (wire_helper_move_encode(&m, &b) == 0)
		send_to(s->fd, &b, -1);
}

static void failed(struct move *m, const char *text)
{
	say("moved %d %s %d 0 0 0 %s", m->pid, m->host[0] ? m->host : "home", -EAGAIN, text);
	m->used = false;
	/* Its agent waits for a process that will not come; a daemon would tell the launcher to end it. */
	if (m->agent >= 0)
		(void)kill(m->agent_pid, SIGTERM);
}

static void ensure_shepherd(pid_t pid)
{
	if (shepherd_of(pid))
		return;
	for (size_t i = 0; i < SLOTS; i++) {
		if (y.shepherds[i].used)
			continue;
		y.shepherds[i] = (struct shepherd){.used = true, .pid = pid, .fd = -1};
		y.shepherds[i].own_pid = spawn("godwit-shepherd", "--pid", (uint64_t)pid);
		if (y.shepherds[i].own_pid > 0)
			return;
		y.shepherds[i].used = false;
		for (size_t k = 0; k < SLOTS; k++)
			if (y.moves[k].used && y.moves[k].pid == pid)
				failed(&y.moves[k], "the shepherd cannot be started");
		return;
	}
}

/* Orders that it had are answered; those that still wait for it get another. */
static void shepherd_gone(struct shepherd *s)
{
	s->used = false;
	for (size_t i = 0; i < SLOTS; i++) {
		struct move *m = &y.moves[i];

		if (!m->used || m->pid != s->pid)
			continue;
		if (m->ordered)
			failed(m, "the shepherd has ended meanwhile");
		else if (m->want_shepherd && s->hello)
			ensure_shepherd(m->pid);
		else if (m->want_shepherd)
			failed(m, "the shepherd ended at its start");
	}
}

/* The shepherd is there and the agent is prepared: go. */
static void try_go(struct move *m)
{
	struct shepherd *s = shepherd_of(m->pid);

	if (m->want_shepherd && s && s->hello) {
		m->want_shepherd = false;
		m->ordered = true;
		order_move(s, m->id, m->host, m->psk);
	}
}

static void prepared(const uint8_t *body, size_t n)
{
	struct wire_helper_prepared p;
	struct move *m;
	char text[401];

	if (wire_helper_prepared_decode(&p, body, n) < 0 || !(m = move_by_id(p.mig)))
		return;
	(void)!wire_str_copy(text, sizeof(text), p.sentence);
	if (p.error) {
		failed(m, text);
		return;
	}
	m->prepared = true;
	m->want_shepherd = true;
	ensure_shepherd(m->pid);
	try_go(m);
}

static void order_pause(int fd, uint32_t ms)
{
	struct buf b = {0};

	if (wire_helper_pause_encode(&(struct wire_helper_pause){.ms = ms}, &b) == 0)
		send_to(fd, &b, -1);
}

/* Whom the connection belongs to. An order for a young child starts a shepherd, and its maker's may fork another. As in
 * godwitd, the first to greet counts: nullptr for the other, which ends or comes again. */
static struct shepherd *greeting_shepherd(int fd, pid_t pid)
{
	struct shepherd *s = shepherd_of(pid);
	socklen_t len = sizeof(struct ucred);
	struct ucred peer = {0};

	if (s && s->hello)
		return nullptr;
	for (size_t i = 0; !s && i < SLOTS; i++)
		s = y.shepherds[i].used ? nullptr : &y.shepherds[i];
	if (forked_of(fd))
		peer.pid = forked_of(fd)->helper;
	else
		(void)getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &len);
	if (s && s->used && s->pause_ms)
		order_pause(fd, s->pause_ms);
	if (s)
		*s = (struct shepherd){.used = true, .hello = true, .pid = pid, .own_pid = peer.pid, .fd = fd};
	return s;
}

static void tell_settings(int fd, bool lend)
{
	struct wire_helper_settings m = {.lend = lend,
					 .direct = y.direct[0] && strcmp(y.direct, "no") != 0,
					 .loose = wire_str(y.direct[0] == '/' ? y.direct : "")};
	struct buf b;

	buf_init(&b, 0);
	if (wire_helper_settings_encode(&m, &b) == 0)
		send_to(fd, &b, -1);
}

/* Each process counts as the root of its family, with the standard output that it has now. */
static void tell_checkpoints(int fd, pid_t pid)
{
	static int notifier = -1;
	struct stat out = {0};
	char path[40];
	struct wire_helper_checkpoints m = {(uint8_t)y.checkpoints.percent, (uint8_t)y.checkpoints.options, 0,
					    wire_str(y.checkpoints.directory)};
	struct buf b = {0};

	if (notifier < 0)
		notifier = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
	(void)snprintf(path, sizeof(path), "/proc/%d/fd/1", pid);
	(void)stat(path, &out);
	m.out_device = out.st_dev;
	m.out_inode = out.st_ino;
	if (m.directory.len && wire_helper_checkpoints_encode(&m, &b) == 0)
		send_to(fd, &b, notifier);
}

static void say_safety(int fd, unsigned type, const uint8_t *body, size_t n)
{
	struct wire_helper_went_back back;
	struct wire_helper_safety m;

	for (const struct shepherd *s = y.shepherds; s < y.shepherds + SLOTS; s++) {
		if (!s->used || s->fd != fd)
			continue;
		if (type == WIRE_HELPER_WENT_BACK && wire_helper_went_back_decode(&back, body, n) == 0)
			say("went-back %d %" PRIu64, s->pid, back.repeated_us);
		else if (wire_helper_safety_decode(&m, body, n) == 0)
			say("safety %d %d %d %" PRIu64 " %.*s", s->pid, m.safe, m.answers, m.taken_ns,
			    (int)m.sentence.len, m.sentence.len ? (const char *)m.sentence.data : "");
	}
}

static void say_spill(int fd, const uint8_t *body, size_t n)
{
	struct wire_keeper_state k;
	struct wire_helper_spill m;
	char keepers[200] = "";

	if (wire_helper_spill_decode(&m, body, n) < 0)
		return;
	while (wire_keeper_state_next(&m.keepers, &k))
		(void)snprintf(keepers + strlen(keepers), sizeof(keepers) - strlen(keepers), " %" PRId64 ":%" PRIu64,
			       k.pid, k.bytes);
	for (const struct shepherd *s = y.shepherds; s < y.shepherds + SLOTS; s++) {
		if (s->used && s->fd == fd)
			say("spill %d %" PRIu64 " %" PRIu64 "%s", s->pid, m.absent, m.travelled, keepers);
	}
}

static void start_opener(const uint8_t *body, size_t n, int fd)
{
	char path[300], uid[16], *argv[] = {path, nullptr, uid, nullptr};
	const struct passwd *pw = nullptr;
	struct wire_helper_opener m;
	struct err e = {0};

	if (!y.no_openers && wire_helper_opener_decode(&m, body, n) == 0)
		pw = getpwuid(m.uid);
	if (pw) {
		(void)snprintf(path, sizeof(path), "%s/godwit-opener", y.bin);
		(void)snprintf(uid, sizeof(uid), "%u", m.uid);
		argv[1] = pw->pw_name;
		if (spawn_connected(argv, fd, &e) < 0)
			(void)fprintf(stderr, "yard: %s\n", e.text);
	}
	(void)close(fd);
}

static void hello(int fd, const uint8_t *body, size_t n)
{
	struct wire_helper_hello h;

	if (wire_helper_hello_decode(&h, body, n) < 0)
		return;
	if (h.kind == HELPER_AGENT) {
		struct move *m = move_by_id(h.mig);

		if (m) {
			m->agent = fd;
			order_guest(m);
		} else if (forked_of(fd) && shepherd_of((pid_t)h.pid)) {
			shepherd_of((pid_t)h.pid)->agent_pid = forked_of(fd)->helper;
		} else if (forked_of(fd)) {
			forked_of(fd)->guest = (pid_t)h.pid;
		}
		return;
	}
	if (!greeting_shepherd(fd, (pid_t)h.pid)) {
		(void)shutdown(fd, SHUT_RDWR);
		return;
	}
	if (y.direct[0])
		tell_settings(fd, true);
	tell_checkpoints(fd, (pid_t)h.pid);
	for (size_t i = 0; i < SLOTS; i++) {
		if (y.forked[i].fd && y.forked[i].guest == h.pid) {
			shepherd_of((pid_t)h.pid)->agent_pid = y.forked[i].helper;
			y.forked[i].guest = 0;
		}
		if (y.moves[i].used && y.moves[i].pid == h.pid)
			try_go(&y.moves[i]);
	}
}

static void say_refusals(pid_t pid, const struct wire_helper_moved *m)
{
	struct wire_list list = m->refusals;
	struct wire_refusal one;
	char words[400] = "";
	size_t len = 0;

	while (len < sizeof(words) && wire_refusal_next(&list, &one))
		len += (size_t)snprintf(words + len, sizeof(words) - len, " %s", reason_word(one.reason));
	if (m->error)
		say("refused %d %s%s", pid, reason_word(m->reason), words);
}

static void moved(int fd, const uint8_t *body, size_t n)
{
	struct wire_helper_moved m;
	char text[401], host[65];
	struct move *mv;
	pid_t pid = 0;

	if (wire_helper_moved_decode(&m, body, n) < 0)
		return;
	(void)!wire_str_copy(text, sizeof(text), m.sentence);
	(void)!wire_str_copy(host, sizeof(host), m.host);
	for (size_t i = 0; i < SLOTS; i++) {
		if (y.shepherds[i].used && y.shepherds[i].fd == fd) {
			pid = y.shepherds[i].pid;
			(void)snprintf(y.shepherds[i].host, 65, "%s", host);
		}
	}
	say_refusals(pid, &m);
	say("moved %d %s %" PRId64 " %" PRIu64 " %" PRIu64 " %" PRIu64 " %s", pid, host[0] ? host : "home", m.error,
	    m.freeze_us, m.total_us, m.bytes, text);
	mv = move_by_id(m.mig);
	if (!mv)
		return;
	mv->used = false;
	if (m.error && mv->agent >= 0)
		(void)kill(mv->agent_pid, SIGTERM); /* as PEER_CANCEL would */
	else if (!m.error && shepherd_of(pid))
		note_agent(shepherd_of(pid), mv);
}

static void status(const uint8_t *body, size_t n)
{
	struct wire_helper_status m;
	struct wire_call_count c;
	struct shepherd *s;
	char host[65];
	int at;

	if (wire_helper_status_decode(&m, body, n) < 0 || !(s = shepherd_of((pid_t)m.pid)))
		return;
	if (m.call_us)
		say("cost %d %" PRIu64, s->pid, m.call_us);
	if (m.counts.count)
		s->rss = m.rss;
	if (!m.counts.count && s->status[0]) /* the agent's, which knows nothing of calls at home */
		return;
	(void)!wire_str_copy(host, sizeof(host), m.host);
	at = snprintf(s->status, sizeof(s->status), "%s %" PRIu64, host[0] ? host : "home", m.calls);
	while (wire_call_count_next(&m.counts, &c) && at > 0 && (size_t)at < sizeof(s->status) - 100)
		at += snprintf(s->status + at, sizeof(s->status) - (size_t)at, " %s=%" PRIu64 "/%" PRIu64,
			       sysc_name(c.nr), c.forwarded, c.brought_home);
}

/* A shepherd that lets its process go has answered all orders that it has begun. The others are for the next one. */
static void take_orders_back(pid_t pid)
{
	for (struct move *m = y.moves; m < y.moves + SLOTS; m++) {
		if (m->used && m->pid == pid && m->ordered && m->host[0] && !m->taken_back) {
			m->ordered = false;
			m->want_shepherd = m->taken_back = true;
		}
	}
}

static void ended(int fd, const uint8_t *body, size_t n)
{
	struct wire_helper_ended m;
	char text[401];

	if (wire_helper_ended_decode(&m, body, n) < 0)
		return;
	(void)!wire_str_copy(text, sizeof(text), m.sentence);
	for (size_t i = 0; i < SLOTS; i++) {
		struct shepherd *s = &y.shepherds[i];

		if (!s->used || s->fd != fd)
			continue;
		say("ended %d %s %s", s->pid,
		    m.process == HELPER_END_HOME   ? "home"
		    : m.process == HELPER_END_DONE ? "done"
						   : "lost",
		    text);
		if (s->status[0])
			say("status %d %s", s->pid, s->status);
		if (m.process == HELPER_END_HOME)
			take_orders_back(s->pid);
		shepherd_gone(s);
	}
}

static void trace(int fd, const uint8_t *body, size_t n)
{
	struct wire_helper_trace m;
	char text[1001];

	if (wire_helper_trace_decode(&m, body, n) < 0)
		return;
	(void)!wire_str_copy(text, sizeof(text), m.line);
	for (size_t i = 0; i < SLOTS; i++) {
		if (y.shepherds[i].used && y.shepherds[i].fd == fd)
			say("trace %d %s", y.shepherds[i].pid, text);
	}
}

static void tell_room(int fd, enum helper_room room, bool answers)
{
	struct buf b = {0};

	if (wire_helper_room_encode(&(struct wire_helper_room){.room = (uint8_t)room, .answers = answers}, &b) == 0)
		send_to(fd, &b, -1);
}

static void room_asked(int fd)
{
	if (!y.silent)
		tell_room(fd, y.no_room ? HELPER_ROOM_NO : HELPER_ROOM_YES, true);
	for (const struct shepherd *s = y.shepherds; y.no_room && s < y.shepherds + SLOTS; s++) {
		if (s->used && s->fd == fd)
			say("asked %d room", s->pid);
	}
}

struct connection {
	struct loop_watch *watch;
};

static void on_helper(void *arg, int fd, uint32_t events);

static void forked(const uint8_t *body, size_t n, int fd)
{
	struct connection *c = calloc(1, sizeof(*c));
	struct forked *f = forked_of(0);
	struct wire_helper_forked m;

	if (!c || !f || wire_helper_forked_decode(&m, body, n) < 0) {
		free(c);
		(void)close(fd);
		return;
	}
	*f = (struct forked){.fd = fd, .helper = (pid_t)m.helper, .link_id = m.link_id};
	c->watch = loop_add_fd(y.loop, fd, EPOLLIN, on_helper, c);
}

/* The agent that waits for a short cut gets its connection as that of a child does. */
static void meet(int fd, const uint8_t *body, size_t n)
{
	const struct wire_helper_where where = {.address = wire_str(y.no_short_cuts ? "" : "127.0.0.1"),
						.port = y.port};
	struct forked *f = forked_of(0);
	struct wire_helper_again m;
	struct buf b = {0};

	if (!f || wire_helper_again_decode(&m, body, n) < 0)
		return;
	if (!m.short_cut) /* here links end with their connections */
		(void)shutdown(fd, SHUT_RDWR);
	else if (m.link_id)
		*f = (struct forked){.fd = fd, .link_id = m.link_id};
	else if (wire_helper_where_encode(&where, &b) == 0)
		send_to(fd, &b, -1);
}

static void on_helper(void *arg, int fd, uint32_t events)
{
	struct connection *c = arg;
	static uint8_t msg[131072];
	struct wire_header h;
	int passed = -1;
	ssize_t n = sock_recv_fd(fd, msg, sizeof(msg), &passed);
	const uint8_t *body = msg + WIRE_HEADER_SIZE;

	(void)events;
	/* ECONNRESET: it ended with an order unread; what it had said before is still to be had. */
	if (n == -EAGAIN || n == -ECONNRESET)
		return;
	if (n < WIRE_HEADER_SIZE || wire_header_decode(msg, &h) < 0) {
		for (size_t i = 0; i < SLOTS; i++) {
			if (y.shepherds[i].used && y.shepherds[i].fd == fd) {
				shepherd_gone(&y.shepherds[i]); /* its orders' answers go before */
				say("ended %d killed the shepherd is gone", y.shepherds[i].pid);
			}
			if (y.moves[i].used && y.moves[i].agent == fd) {
				y.moves[i].agent = -1;
				if (!y.moves[i].prepared)
					failed(&y.moves[i], "the agent has ended before it was prepared");
			}
		}
		if (forked_of(fd))
			forked_of(fd)->fd = 0;
		loop_remove(c->watch);
		free(c);
		(void)close(fd);
		return;
	}
	switch (h.type) {
	case WIRE_HELPER_HELLO:
		hello(fd, body, h.length);
		break;
	case WIRE_HELPER_PREPARED:
		prepared(body, h.length);
		break;
	case WIRE_HELPER_MOVED:
		moved(fd, body, h.length);
		break;
	case WIRE_HELPER_STATUS:
		status(body, h.length);
		break;
	case WIRE_HELPER_ENDED:
		ended(fd, body, h.length);
		break;
	case WIRE_HELPER_SAFETY:
	case WIRE_HELPER_WENT_BACK:
		say_safety(fd, h.type, body, h.length);
		break;
	case WIRE_HELPER_SPILL:
		tell_room(fd, HELPER_ROOM_YES, false);
		say_spill(fd, body, h.length);
		break;
	case WIRE_HELPER_ROOM_ASK:
		room_asked(fd);
		break;
	case WIRE_HELPER_TRACE:
		trace(fd, body, h.length);
		break;
	case WIRE_HELPER_FORKED:
		forked(body, h.length, passed);
		break;
	case WIRE_HELPER_OPENER:
		start_opener(body, h.length, passed);
		break;
	case WIRE_HELPER_AGAIN:
		meet(fd, body, h.length);
		break;
	default:
		break;
	}
}

static void on_accept(void *arg, int fd, uint32_t events)
{
	struct connection *c = calloc(1, sizeof(*c));
	int conn = accept4(fd, nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK);

	(void)arg;
	(void)events;
	if (conn < 0 || !c) {
		free(c);
		return;
	}
	c->watch = loop_add_fd(y.loop, conn, EPOLLIN, on_helper, c);
}

static void on_tcp(void *arg, int fd, uint32_t events)
{
	int conn = accept4(fd, nullptr, nullptr, SOCK_CLOEXEC);
	uint8_t bytes[WIRE_PREAMBLE_SIZE];
	struct wire_preamble p;
	struct move *m;
	struct buf b;

	(void)arg;
	(void)events;
	if (conn < 0)
		return;
	if (recv(conn, bytes, sizeof(bytes), MSG_WAITALL) == sizeof(bytes) && wire_preamble_decode(bytes, &p) == 0) {
		struct wire_helper_link l = {.link_id = p.id};
		int agent = (m = move_by_id(p.id)) ? m->agent : -1;

		for (size_t i = 0; i < SLOTS; i++) {
			if (y.forked[i].fd > 0 && y.forked[i].link_id == p.id)
				agent = y.forked[i].fd;
		}
		buf_init(&b, 0);
		if (agent >= 0 && wire_helper_link_encode(&l, &b) == 0)
			send_to(agent, &b, conn);
	}
	(void)close(conn);
}

static void command_move(pid_t pid, const char *host)
{
	struct shepherd *s = shepherd_of(pid);
	bool home = strcmp(host, "home") == 0;

	if (home && (!s || !s->hello)) {
		say("moved %d home %d 0 0 0 it is at home", pid, -EALREADY);
		return;
	}
	for (size_t i = 0; i < SLOTS; i++) {
		struct move *m = &y.moves[i];

		if (m->used)
			continue;
		*m = (struct move){.used = true, .pid = pid, .id = ++y.next_id, .agent = -1};
		if (home) {
			m->ordered = true;
			order_move(s, m->id, "", nullptr);
			return;
		}
		(void)snprintf(m->host, sizeof(m->host), "%s", host);
		if (strcmp(host, HOST_DISK) == 0) {
			m->prepared = m->want_shepherd = true;
			ensure_shepherd(pid);
			try_go(m);
			return;
		}
		for (size_t k = 0; k < sizeof(m->psk); k++)
			m->psk[k] = (uint8_t)(random() >> 3);
		m->agent_pid = spawn("godwit-agent", "--mig", m->id);
		if (m->agent_pid < 0)
			failed(m, "the agent cannot be started");
		return;
	}
	say("moved %d %s %d 0 0 0 the yard is full", pid, host, -ENOSPC);
}

static void command_pause(pid_t pid, uint32_t ms)
{
	struct shepherd *s;

	ensure_shepherd(pid);
	s = shepherd_of(pid);
	if (s && s->hello)
		order_pause(s->fd, ms);
	else if (s)
		s->pause_ms = ms;
}

static void set_compress(bool yes)
{
	char path[300];

	(void)snprintf(path, sizeof(path), "%s/" LINK_COMPRESS_FILE, y.dir);
	if (!yes)
		(void)unlink(path);
	else if (file_write_until_boot(path, "yes\n", 4, 0644) < 0)
		perror(path);
}

static void set_listen(bool yes)
{
	char path[300], aside[300];

	(void)snprintf(path, sizeof(path), "%s/helper.sock", y.dir);
	(void)snprintf(aside, sizeof(aside), "%s/helper.aside", y.dir);
	(void)rename(yes ? aside : path, yes ? path : aside);
}

/* False: it is none of those about checkpoints and spilling. */
static bool command_rescue(const char *line)
{
	struct wire_helper_budget budget;
	struct wire_helper_keeper keeper;
	struct shepherd *s;
	struct buf out = {0};
	int pid;

	if (sscanf(line, "checkpoints %u %u %199[^\n]", &y.checkpoints.percent, &y.checkpoints.options,
		   y.checkpoints.directory) == 3) {
		for (size_t i = 0; i < SLOTS; i++) {
			if (y.shepherds[i].used && y.shepherds[i].hello)
				tell_checkpoints(y.shepherds[i].fd, y.shepherds[i].pid);
		}
	} else if (sscanf(line, "checkpoint %d", &pid) == 1 && (s = shepherd_of(pid))) {
		if (wire_helper_checkpoint_encode(&(struct wire_helper_checkpoint){0}, &out) == 0)
			send_to(s->fd, &out, -1);
	} else if (sscanf(line, "budget %d %" SCNu64, &pid, &budget.bytes) == 2 && (s = shepherd_of(pid))) {
		if (wire_helper_budget_encode(&budget, &out) == 0)
			send_to(s->agent, &out, -1);
	} else if (sscanf(line, "keeper %d %" SCNd64 " %" SCNu64, &pid, &keeper.pid, &keeper.most) == 3 &&
		   (s = shepherd_of(pid))) {
		if (wire_helper_keeper_encode(&keeper, &out) == 0)
			send_to(s->fd, &out, -1);
	} else {
		return false;
	}
	return true;
}

static void command(char *line)
{
	char a[64] = "", b[200] = "";
	struct shepherd *s;
	int pid = 0;
	unsigned ms;

	if (sscanf(line, "move %d %63s", &pid, a) == 2) {
		command_move(pid, a);
	} else if (sscanf(line, "pause %d %u", &pid, &ms) == 2) {
		command_pause(pid, ms);
	} else if (sscanf(line, "room %63s", a) == 1) {
		y.no_room = strcmp(a, "yes") != 0;
		y.silent = strcmp(a, "silent") == 0;
	} else if (sscanf(line, "grant %d", &pid) == 1 && (s = shepherd_of(pid))) {
		tell_room(s->fd, HELPER_ROOM_YES, true);
	} else if (sscanf(line, "crowd %d", &pid) == 1 && (s = shepherd_of(pid))) {
		tell_room(s->fd, HELPER_ROOM_NO, false);
	} else if (sscanf(line, "listen %63s", a) == 1) {
		set_listen(*a != '0');
	} else if (sscanf(line, "drop %d", &pid) == 1 && (s = shepherd_of(pid))) {
		(void)shutdown(s->fd, SHUT_RDWR);
	} else if (sscanf(line, "trace %d %63s", &pid, a) == 2 && (s = shepherd_of(pid))) {
		struct wire_helper_trace_on m = {.on = strcmp(a, "on") == 0};
		struct buf out;

		buf_init(&out, 0);
		if (wire_helper_trace_on_encode(&m, &out) == 0)
			send_to(s->fd, &out, -1);
	} else if (sscanf(line, "lend %d %63s", &pid, a) == 2 && (s = shepherd_of(pid))) {
		s->keeps = *a != '1';
		tell_settings(s->fd, !s->keeps);
	} else if (sscanf(line, "evict %d", &pid) == 1 && (s = shepherd_of(pid))) {
		struct wire_helper_evict m = {.reason = REASON_HOST_MEMORY};
		struct buf out;

		buf_init(&out, 0);
		if (wire_helper_evict_encode(&m, &out) == 0)
			send_to(s->agent, &out, -1);
	} else if (sscanf(line, "direct %199[^\n]", y.direct) == 1) {
		for (size_t i = 0; i < SLOTS; i++) {
			if (y.shepherds[i].used && y.shepherds[i].hello)
				tell_settings(y.shepherds[i].fd, !y.shepherds[i].keeps);
		}
	} else if (sscanf(line, "compress %63s", a) == 1) {
		set_compress(*a != '0');
	} else if (sscanf(line, "short-cuts %63s", a) == 1) {
		y.no_short_cuts = *a == '0';
	} else if (sscanf(line, "openers %63s", a) == 1) {
		y.no_openers = *a == '0';
	} else if (sscanf(line, "fault %63s %199s", a, b) == 2) {
		(void)snprintf(y.fault[strcmp(a, "agent") != 0], sizeof(b), "%s", strcmp(b, "-") == 0 ? "" : b);
	} else if (sscanf(line, "preload %63s %199s", a, b) == 2) {
		(void)snprintf(y.preload[strcmp(a, "agent") != 0], sizeof(b), "%s", strcmp(b, "-") == 0 ? "" : b);
	} else if (sscanf(line, "ahead %" SCNd64, &y.ahead_ns) == 1) {
		say("ahead %" PRId64, y.ahead_ns);
	} else if (sscanf(line, "helpers %d", &pid) == 1) {
		s = shepherd_of(pid);
		say("helpers %d %d %d", pid, s ? s->own_pid : 0, s ? s->agent_pid : 0);
	} else if (sscanf(line, "rss %d", &pid) == 1) {
		s = shepherd_of(pid);
		say("rss %d %" PRIu64, pid, s ? s->rss : 0);
	} else if (sscanf(line, "status %d", &pid) == 1) {
		s = shepherd_of(pid);
		say("status %d %s", pid, s ? s->status : "home 0 0");
	} else if (!command_rescue(line)) {
		say("? %s", line);
	}
}

static void on_input(void *arg, int fd, uint32_t events)
{
	ssize_t n = read(fd, y.line + y.line_len, sizeof(y.line) - y.line_len - 1);
	char *end;

	(void)arg;
	(void)events;
	if (n <= 0) {
		loop_stop(y.loop, 0);
		return;
	}
	y.line_len += (size_t)n;
	y.line[y.line_len] = '\0';
	while ((end = strchr(y.line, '\n'))) {
		*end = '\0';
		command(y.line);
		y.line_len -= (size_t)(end + 1 - y.line);
		memmove(y.line, end + 1, y.line_len + 1);
	}
}

static void on_signal(void *arg, int signo)
{
	pid_t pid;

	(void)arg;
	(void)signo;
	while ((pid = waitpid(-1, nullptr, WNOHANG)) > 0) {
		/* One that said hello is missed by its connection; these never came so far. */
		for (size_t i = 0; i < SLOTS; i++) {
			if (y.moves[i].used && y.moves[i].agent_pid == pid && y.moves[i].agent < 0 &&
			    !y.moves[i].prepared)
				failed(&y.moves[i], "the agent ended at its start");
			if (y.shepherds[i].used && y.shepherds[i].own_pid == pid && y.shepherds[i].fd < 0)
				shepherd_gone(&y.shepherds[i]);
		}
	}
}

static void start_gate(const char *socket)
{
	char path[300], *argv[] = {path, nullptr};
	struct err e = {0};
	_cleanup_close_ int listener = sock_listen_unix(socket, SOCK_SEQPACKET | SOCK_NONBLOCK, 0600, &e);

	(void)snprintf(path, sizeof(path), "%s/godwit-gate", y.bin);
	if (listener < 0 || spawn_connected(argv, listener, &e) < 0)
		(void)fprintf(stderr, "yard: %s\n", e.text);
}

int main(int argc, char **argv)
{
	static const struct option options[] = {
	    {"bin", required_argument, nullptr, 'b'}, {"dir", required_argument, nullptr, 'd'}, {0}};
	struct sockaddr_in sa;
	socklen_t len = sizeof(sa);
	char path[300], gate[300];
	struct err e;
	sigset_t set;
	int opt, helper;

	(void)snprintf(y.dir, sizeof(y.dir), "%s/godwit-yard-%d", getenv("TMPDIR") ?: "/tmp", getpid());
	while ((opt = getopt_long(argc, argv, "", options, nullptr)) != -1) {
		if (opt == 'b')
			y.bin = optarg;
		else if (opt == 'd')
			(void)snprintf(y.dir, sizeof(y.dir), "%s", optarg);
		else
			return 2;
	}
	(void)snprintf(y.direct, sizeof(y.direct), "%s", getenv("YARD_DIRECT") ? getenv("YARD_DIRECT") : "");
	srandom((unsigned)clock_real_ns());
	if (file_mkdir_p(y.dir, 0755) < 0 || loop_new(&y.loop) < 0)
		return 1;
	set_compress(true);
	(void)snprintf(path, sizeof(path), "%s/helper.sock", y.dir);
	helper = sock_listen_unix(path, SOCK_SEQPACKET, 0666, &e);
	y.listen_tcp = sock_listen_tcp("127.0.0.1", 0, &e);
	if (helper < 0 || y.listen_tcp < 0 || getsockname(y.listen_tcp, (struct sockaddr *)&sa, &len) < 0) {
		(void)fprintf(stderr, "yard: %s\n", e.text);
		return 1;
	}
	y.port = ntohs(sa.sin_port);
	y.next_id = (uint64_t)getpid() << 20;
	(void)sigemptyset(&set);
	(void)sigaddset(&set, SIGCHLD);
	(void)signal(SIGPIPE, SIG_IGN);
	if (loop_add_signals(y.loop, &set, on_signal, nullptr) < 0 ||
	    !loop_add_fd(y.loop, helper, EPOLLIN, on_accept, nullptr) ||
	    !loop_add_fd(y.loop, y.listen_tcp, EPOLLIN, on_tcp, nullptr) ||
	    !loop_add_fd(y.loop, STDIN_FILENO, EPOLLIN, on_input, nullptr))
		return 1;
	(void)snprintf(gate, sizeof(gate), "%s/" GATE_SOCKET, y.dir);
	start_gate(gate);
	(void)loop_run(y.loop);
	set_listen(true);
	(void)unlink(gate);
	(void)unlink(path);
	(void)snprintf(path, sizeof(path), "%s/digests", y.dir); /* src/image/twin.c */
	(void)unlink(path);
	set_compress(false);
	(void)rmdir(y.dir);
	return 0;
}
