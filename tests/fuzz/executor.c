/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What a broker on another node, or a client, says to the executor of its user. Pipes and terminals are real; the
 * keepers are dummies, and nothing is started.
 *
 * Input: a byte (bit 0: a client), then frames. EXEC_STARTED, EXEC_STOPPED and EXEC_EXIT are what the command's keeper
 * says. Must hold: the caller understands every answer, and nothing stays open when all commands are cancelled.
 */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/socket.h>
#include <unistd.h>
#include "exec/command.h"
#include "exec/descriptors.h"
#include "input.h"

#define KEEPERS 8

/* The keepers' own ends of their sockets, and what their commands read; by pid - 1. */
static struct {
	bool used;
	int fd, in;
} keepers[KEEPERS];

void executor_flush(struct executor *x)
{
	take_said(link_out(x->link), WIRE_FROM_EXECUTOR);
}

/* As a keeper reads it. */
static void read_start(const struct keeper_start *s)
{
	static struct descriptor d;
	size_t bytes = 0;

	must(s->argv[0] && s->place.dir[0] == '/' && s->place.n_entries <= PLACE_ENTRIES);
	for (char **w = s->argv; *w; w++)
		bytes += strlen(*w);
	for (char **w = s->env; *w; w++)
		bytes += strlen(*w);
	must(bytes <= wire_type_max(WIRE_EXEC_START));
	for (char **w = s->given; w && *w; w++)
		must(descriptor_scan(&d, *w) < 0 || (d.number >= 0 && d.number < DESCRIPTORS_END));
}

int executor_keeper(struct executor *x, const struct keeper_start *s, struct keeper *ret)
{
	int pair[2], k = 0;

	read_start(s);
	while (k < KEEPERS && keepers[k].used)
		k++;
	if (k == KEEPERS)
		return -EAGAIN;
	must(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, pair) == 0);
	keepers[k].used = true;
	keepers[k].fd = pair[1];
	keepers[k].in = s->fd[0] < 0 ? -1 : fcntl(s->fd[0], F_DUPFD_CLOEXEC, 3);
	for (int i = 1; i < 3; i++)
		must(s->fd[i] < 0 || write(s->fd[i], "output", 6) == 6);
	*ret = (struct keeper){.pid = k + 1, .fd = pair[0]};
	return 0;
}

void executor_release(struct executor *x, struct keeper *k, bool alone)
{
	must(keepers[k->pid - 1].used);
	keepers[k->pid - 1].used = false;
	if (keepers[k->pid - 1].in >= 0)
		must(close(keepers[k->pid - 1].in) == 0);
	must(close(keepers[k->pid - 1].fd) == 0 && close(k->fd) == 0);
}

static int keeper_says(struct executor *x, uint32_t id, enum keeper_note_kind kind, int value)
{
	const struct command *c = command_find(x, id);
	struct keeper_note note = {.kind = kind, .value = value};

	if (c && !c->ended)
		(void)!send(keepers[c->keeper.pid - 1].fd, &note, sizeof(note), MSG_NOSIGNAL);
	return 0;
}

#define ON(NAME, name, call)                                                                    \
	case WIRE_##NAME: {                                                                     \
		struct wire_##name m;                                                           \
                                                                                                \
		return wire_##name##_decode(&m, in->body, in->h.length) < 0 ? -EPROTO : (call); \
	}

static int frame(struct executor *x, const struct input *in)
{
	switch (in->h.type) {
		ON(EXEC_START, exec_start, command_start(x, &m))
		ON(CLIENT_START, client_start, command_client(x, &m))
		ON(EXEC_DATA, exec_data, command_data(x, &m))
		ON(EXEC_EOF, exec_eof, command_eof(x, &m))
		ON(EXEC_WINDOW, exec_window, command_window(x, &m))
		ON(EXEC_SIGNAL, exec_signal, command_signal(x, &m))
		ON(EXEC_WINSIZE, exec_winsize, command_winsize(x, &m))
		ON(EXEC_CANCEL, exec_cancel, command_cancel(x, &m))
		ON(EXEC_STARTED, exec_started, keeper_says(x, m.id, NOTE_STARTED, 1))
		ON(EXEC_STOPPED, exec_stopped, keeper_says(x, m.id, NOTE_STOPPED, SIGSTOP))
		ON(EXEC_EXIT, exec_exit, keeper_says(x, m.id, NOTE_ENDED, m.status))
	default:
		return 0;
	}
}

static struct loop *loop;
static struct link *silent; /* never flushed: it only keeps what is to be sent */
static int start_dir; /* a client's command changes ours */

static void begin(void)
{
	static const uint8_t psk[32] = {1};
	struct err e = {0};
	int pair[2];

	(void)signal(SIGPIPE, SIG_IGN);
	start_dir = open(".", O_PATH | O_CLOEXEC);
	must(loop_new(&loop) == 0 && socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) == 0);
	must(link_new_psk(&silent, pair[0], true, "x", psk, sizeof(psk), &e) == 0);
}

/* Which of the lowest descriptors are open. */
static uint64_t open_now(void)
{
	uint64_t set = 0;

	for (int fd = 0; fd < 32; fd++)
		set |= (uint64_t)(fcntl(fd, F_GETFD) >= 0) << fd;
	return set;
}

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	struct executor x;
	struct input in;
	uint64_t before;

	if (n < 1)
		return 0;
	if (!loop)
		begin();
	before = open_now();
	x = (struct executor){.loop = loop, .link = silent, .run = "/nonexistent", .client = *p & 1};
	in = (struct input){p + 1, n - 1};
	while (input_next(&in) && frame(&x, &in) == 0) {
		must(loop_once(loop, 0) >= 0);
		executor_flush(&x);
	}
	input_release(&in);
	while (x.commands)
		must(command_cancel(&x, &(struct wire_exec_cancel){.id = x.commands->id}) == 0);
	executor_flush(&x);
	must(x.n_commands == 0 && open_now() == before && fchdir(start_dir) == 0);
	return 0;
}
