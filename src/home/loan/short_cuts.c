/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Two shepherds whose guests have the ends of one channel meet, so that their agents can exchange the bytes directly.
 * They share a ledger, which says for each direction how far the reader has read and what the kernel holds.
 * Promise: when either loan ends, the other is recalled; the ledger stays right until both have ended. Must not: trust
 * the other for more than this channel's bytes, as any process of our user may pose as it.
 *
 * They meet at an abstract socket that is named after the channel's inodes. Whoever comes first listens. The second
 * brings the ledger. The connection then serves to wake each other, and tells of the other's end. The lock is one of
 * fcntl(2): a robust mutex would keep pointers of ours in memory that the other can write.
 */
#include "channel.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/un.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/sock.h"

#define WORTH_MESSAGES 16
#define NAME "godwit/channel-1/%ju-%ju" /* the number stands for the layout of the ledger */
#define SEALS (F_SEAL_SHRINK | F_SEAL_SEAL)
#define QUICK_TRIES 100 /* for the lock, without sleeping */

enum side_state { SIDE_AWAITED, SIDE_LENT, SIDE_GONE };

/* What one writes, it releases by unlocking or by waking the other, who acquires it by locking or by being woken. */
struct ledger {
	struct side {
		_Atomic enum side_state state; /* sequentially consistent */
		int32_t pid, fd; /* of the guest; the shepherd's copy of its end */
		char node[LINK_NAME_MAX + 1];
		struct flow writes;
	} sides[2]; /* the first has listened; its agent does, too */
	uint64_t link_id;
	uint8_t psk[LINK_PSK_SIZE];
};

struct short_cut {
	enum { CUT_NONE, CUT_LISTENS, CUT_CONNECTED, CUT_MET, CUT_ALONE } state; /* the last: the other has gone */
	int socket, memory;
	struct ledger *ledger;
	unsigned we; /* of its sides */
	bool reads; /* the other has paired what our guest reads */
	bool linked; /* the agents have reached each other */
	pid_t shepherd, guest; /* of the other side */
	char node[LINK_NAME_MAX + 1];
};

static struct side *other_side(const struct short_cut *x)
{
	return &x->ledger->sides[!x->we];
}

/* ---- the ledger ------------------------------------------------------------------------------------------------ */

static bool set_lock(const struct short_cut *x, short type)
{
	return fcntl(x->memory, F_SETLK, &(struct flock){.l_type = type}) == 0;
}

void short_cut_lock(struct shepherd *s, struct channel *c)
{
	uint64_t since = 0;

	for (unsigned tries = 0; c->cut && c->cut->ledger && !set_lock(c->cut, F_WRLCK); tries++) {
		since = since ?: clock_mono_ns();
		if (tries < QUICK_TRIES)
			(void)sched_yield();
		else if (!channels_stall(s, -1, 0, since))
			return;
	}
	atomic_thread_fence(memory_order_acquire);
}

void short_cut_unlock(struct channel *c)
{
	atomic_thread_fence(memory_order_release);
	if (c->cut && c->cut->ledger)
		(void)set_lock(c->cut, F_UNLCK);
}

void short_cut_wake(const struct channel *c)
{
	atomic_thread_fence(memory_order_release);
	if (c->cut && c->cut->state == CUT_MET)
		(void)send(c->cut->socket, "", 1, MSG_DONTWAIT | MSG_NOSIGNAL);
}

bool short_cut_is_met(const struct channel *c)
{
	return c->cut && c->cut->state == CUT_MET && other_side(c->cut)->state == SIDE_LENT;
}

int short_cut_other_end(const struct channel *c)
{
	_cleanup_close_ int fd = short_cut_is_met(c) ? proc_copy_fd(c->cut->shepherd, other_side(c->cut)->fd) : -1;
	struct stat st, own;

	if (fd < 0 || fstat(fd, &st) < 0 || fstat(c->stream.own, &own) < 0 || st.st_dev != own.st_dev ||
	    st.st_ino != c->stream.peer)
		return -ESRCH;
	return take_fd(&fd);
}

/* The other finds the same stranger when it wakes. The deadline is for the case that it waits for us likewise. */
void short_cut_await_end(struct shepherd *s, struct channel *c)
{
	short_cut_unlock(c);
	short_cut_wake(c);
	(void)!sock_wait(c->cut->socket, POLLRDHUP, clock_mono_ns() + FILE_SILENT_NS);
	short_cut_lock(s, c);
}

const char *short_cut_node(const struct channel *c, pid_t *ret_pid)
{
	bool direct = short_cut_is_met(c) && c->cut->linked && (c->out.paired || c->cut->reads);

	*ret_pid = direct ? c->cut->guest : 0;
	return direct ? c->cut->node : "";
}

void short_cut_note_link(struct shepherd *s, struct channel *c)
{
	if (!short_cut_is_met(c) || c->cut->linked)
		return;
	c->cut->linked = s->loans->channels->changed = s->status_due = true;
	channel_trace(s, c, "takes a short cut to process %d on %s", c->cut->guest, c->cut->node);
}

/* ---- meeting --------------------------------------------------------------------------------------------------- */

static bool enter_ledger(struct shepherd *s, struct channel *c, int memory)
{
	struct short_cut *x = c->cut;
	int seals = fcntl(memory, F_GET_SEALS);
	struct side *we;
	struct stat st;
	void *p;

	x->memory = memory;
	if (seals < 0 || (seals & SEALS) != SEALS || fstat(memory, &st) < 0 || st.st_size != sizeof(struct ledger))
		return false;
	p = mmap(nullptr, sizeof(struct ledger), PROT_READ | PROT_WRITE, MAP_SHARED, memory, 0);
	if (p == MAP_FAILED)
		return false;
	x->ledger = p;
	we = &x->ledger->sides[x->we];
	short_cut_lock(s, c);
	*we = (struct side){SIDE_LENT, s->pid, c->stream.own, .writes = {we->writes.head, c->out.flow->tail}};
	(void)snprintf(we->node, sizeof(we->node), "%s", s->host);
	other_side(x)->writes.head = c->in.taken;
	c->out.flow = &we->writes;
	c->in.flow = &other_side(x)->writes;
	short_cut_unlock(c);
	return true;
}

static bool take_connection(struct shepherd *s, struct channel *c, int connection)
{
	struct short_cut *x = c->cut;
	uid_t uid;
	gid_t gid;

	stirs_close(s, &x->socket);
	x->socket = connection;
	x->state = CUT_CONNECTED;
	return sock_peer_cred(connection, &x->shepherd, &uid, &gid) == 0 && uid == geteuid() &&
	       stirs_watch(s, connection, EPOLLIN, STIR_SHORT_CUT, c->loan.id) == 0;
}

static bool bring_ledger(struct shepherd *s, struct channel *c)
{
	int memory = memfd_create("godwit-ledger", MFD_CLOEXEC | MFD_ALLOW_SEALING);

	c->cut->we = 1;
	if (memory >= 0 && ftruncate(memory, sizeof(struct ledger)) == 0)
		(void)fcntl(memory, F_ADD_SEALS, SEALS);
	return enter_ledger(s, c, memory) && sock_send_fd(c->cut->socket, "", 1, memory) == 1;
}

/* If both try to listen at once, one of them fails, and connects at its next try. */
static bool look_for_other(struct shepherd *s, struct channel *c)
{
	_cleanup_close_ int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	uintmax_t own = c->stream.ino, peer = c->stream.peer;
	struct sockaddr_un name = {AF_UNIX};

	(void)snprintf(name.sun_path + 1, sizeof(name.sun_path) - 1, NAME, own < peer ? own : peer,
		       own < peer ? peer : own);
	for (int tries = 0; fd >= 0 && tries < QUICK_TRIES; tries++) {
		if (connect(fd, (struct sockaddr *)&name, sizeof(name)) == 0)
			return take_connection(s, c, take_fd(&fd)) && bring_ledger(s, c);
		if (bind(fd, (struct sockaddr *)&name, sizeof(name)) == 0) {
			c->cut->socket = take_fd(&fd);
			c->cut->state = CUT_LISTENS;
			return listen(c->cut->socket, 1) == 0 &&
			       stirs_watch(s, c->cut->socket, EPOLLIN, STIR_SHORT_CUT, c->loan.id) == 0;
		}
		(void)sched_yield();
	}
	return false;
}

/* Before the two have met, nothing depends on the other. */
static int part(struct shepherd *s, struct channel *c)
{
	bool met = c->cut->state == CUT_MET;

	stirs_close(s, &c->cut->socket);
	c->cut->state = CUT_ALONE;
	return met ? loan_recall(s, &c->loan) : 0;
}

int short_cut_seek(struct shepherd *s, struct channel *c)
{
	if (c->cut || !c->stream.peer || c->loan.state != LOAN_HELD || ++c->messages < WORTH_MESSAGES)
		return 0;
	c->cut = malloc(sizeof(*c->cut));
	if (!c->cut)
		return 0;
	*c->cut = (struct short_cut){.socket = -1, .memory = -1};
	return look_for_other(s, c) ? 0 : part(s, c);
}

/* The listener chooses the link's number itself, so that its agent never waits for a link that is another's. */
static int tell_agent(struct shepherd *s, struct channel *c)
{
	struct short_cut *x = c->cut;
	struct ledger now = *x->ledger;
	struct wire_channel_short_cut m = {.loan = c->loan.id, .psk = {now.psk, sizeof(now.psk)}, .dials = x->we};

	if (!m.dials) {
		if (getrandom(&now.link_id, sizeof(now.link_id), 0) < 0 || getrandom(now.psk, sizeof(now.psk), 0) < 0)
			return part(s, c);
		x->ledger->link_id = now.link_id;
		memcpy(x->ledger->psk, now.psk, sizeof(now.psk));
	}
	(void)snprintf(x->node, sizeof(x->node), "%.*s", LINK_NAME_MAX, now.sides[!x->we].node);
	x->guest = now.sides[!x->we].pid;
	x->state = CUT_MET;
	m.node = wire_str(x->node);
	m.link_id = now.link_id;
	short_cut_wake(c);
	return wire_channel_short_cut_encode(&m, link_out(s->link));
}

int short_cut_stirred(struct shepherd *s, struct channel *c)
{
	struct short_cut *x = c->cut;
	_cleanup_close_ int passed = -1;
	ssize_t n;
	char word;

	if (x->state == CUT_LISTENS) {
		int connection = accept4(x->socket, nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK);

		return connection >= 0 && take_connection(s, c, connection) ? 0 : part(s, c);
	}
	n = sock_recv_fd(x->socket, &word, sizeof(word), &passed);
	if (n == -EAGAIN)
		return 0;
	if (n <= 0 || (!x->ledger && !enter_ledger(s, c, take_fd(&passed))))
		return part(s, c);
	while (x->state == CUT_MET && (n = recv(x->socket, &word, sizeof(word), MSG_DONTWAIT)) > 0)
		;
	if (n == 0 || (n < 0 && errno != EAGAIN))
		return part(s, c);
	atomic_thread_fence(memory_order_acquire);
	s->loans->channels->changed |= !x->reads && c->in.flow->paired;
	x->reads = c->in.flow->paired;
	c->out.due = c->in.may_look = true;
	return x->state == CUT_MET ? 0 : tell_agent(s, c);
}

void short_cut_end(struct shepherd *s, struct channel *c)
{
	if (!c->cut)
		return;
	short_cut_lock(s, c);
	if (c->cut->ledger)
		c->cut->ledger->sides[c->cut->we].state = SIDE_GONE;
	short_cut_unlock(c);
	stirs_close(s, &c->cut->socket);
}

void short_cut_forget(struct channel *c)
{
	_cleanup_free_ struct short_cut *x = take_ptr(c->cut);

	if (!x)
		return;
	if (x->ledger)
		(void)munmap(x->ledger, sizeof(struct ledger));
	cleanup_closep(&x->memory);
	cleanup_closep(&x->socket);
}
