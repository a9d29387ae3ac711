/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The executor's side of keeper.h: how keepers are made, and told what to begin.
 * Promise: they are forked by a process that does nothing else and has no secret; after a fork of its own, each page
 * that the executor writes to would first have to be copied, for the next command. Must not: need that process; when it
 * is gone, or the kernel does not let it make children for others, the executor forks.
 */
#include "keeper.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>
#include "../base/clock.h"
#include "../base/sock.h"
#include "../base/zygote.h"
#include "../files/files.h"
#include "../files/serve.h"

#define ROOM_BYTES (16UL << 20) /* for more words than execve(2) takes; only what is used becomes memory */
#define RESERVED (MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE)
#define AGAIN_BYTES (256UL << 10) /* who has used more of it gives the memory back by ending */
#define FORK_NS (3 * NSEC_PER_SEC)

/* What the executor writes for its keeper, which finds it at the same address. */
struct keeper_room {
	struct keeper_start start;
	char words[];
};

/* ---- forking ----------------------------------------------------------------------------------------------------- */

/* The keeper's socket follows the memory of its room. Returns its pid, or -errno. */
static pid_t make_keeper(struct keeper_room *room, int fd, int memory)
{
	_cleanup_close_ int orders = -1;
	pid_t pid;

	if (sock_recv_fd(fd, &pid, sizeof(pid), &orders) != sizeof(pid))
		_exit(0);
	pid = zygote_fork();
	if (pid)
		return pid < 0 ? -errno : pid;
	(void)close(fd);
	if (mmap(room, ROOM_BYTES, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_FIXED, memory, 0) == MAP_FAILED)
		_exit(1);
	keeper_live(&room->start, orders);
}

/* A request is a descriptor with the pid for a placeholder, or with 0 for a keeper. The maker ends with the executor.
 */
[[noreturn]] static void make_keepers(struct keeper_room *room, int fd)
{
	sigset_t all;
	pid_t pid;
	int given;

	(void)sigfillset(&all);
	(void)sigprocmask(SIG_SETMASK, &all, nullptr);
	if (fd > 3)
		(void)close_range(3, (unsigned)fd - 1, 0);
	(void)close_range((unsigned)fd + 1, ~0U, 0);
	while (sock_recv_fd(fd, &pid, sizeof(pid), &given) == sizeof(pid)) {
		pid = pid ? serve_fork_placeholder(pid, given, fd) : make_keeper(room, fd, given);
		(void)close(given);
		if (send(fd, &pid, sizeof(pid), MSG_NOSIGNAL) != sizeof(pid))
			break;
	}
	_exit(0);
}

int keeper_maker_start(struct keeper_maker *ret)
{
	int pair[2], r;

	*ret = (struct keeper_maker){.fd = -1};
	ret->room = mmap(nullptr, ROOM_BYTES, PROT_NONE, RESERVED, -1, 0);
	if (ret->room == MAP_FAILED || socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) < 0)
		return -errno;
	ret->pid = fork();
	if (ret->pid == 0)
		make_keepers(ret->room, pair[1]);
	r = ret->pid < 0 ? -errno : 0;
	(void)close(pair[1]);
	ret->fd = pair[0];
	return r;
}

/* Returns the new pid, or -errno: -EPIPE if the maker does not answer. */
static pid_t ask_maker(const struct keeper_maker *m, pid_t pid, const int fds[], size_t n_fds)
{
	for (size_t i = 0; i < n_fds; i++)
		if (sock_send_fd(m->fd, &pid, sizeof(pid), fds[i]) != sizeof(pid))
			return -EPIPE;
	if (sock_wait(m->fd, POLLIN, clock_mono_ns() + FORK_NS) < 0 ||
	    recv(m->fd, &pid, sizeof(pid), MSG_DONTWAIT) != sizeof(pid))
		return -EPIPE;
	return pid;
}

pid_t keeper_fork_placeholder(struct keeper_maker *m, pid_t pid, int socket)
{
	assert(pid > 0);
	pid = ask_maker(m, pid, &socket, 1);
	if (pid == -EPIPE) /* A late answer must not pass for that to the next request. */
		(void)shutdown(m->fd, SHUT_RDWR);
	return pid;
}

static int open_room(const struct keeper_maker *m, int memory)
{
	void *p = mmap(m->room, ROOM_BYTES, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_FIXED, memory, 0);

	return p == MAP_FAILED ? -errno : 0;
}

int keeper_fork(struct keeper_maker *m, struct keeper *ret)
{
	_cleanup_close_ int memory = memfd_create("godwit-keeper", MFD_CLOEXEC);
	_cleanup_close_ int orders = -1;
	int pair[2];
	pid_t pid;

	if (memory < 0 || ftruncate(memory, ROOM_BYTES) < 0 || open_room(m, memory) < 0 ||
	    socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) < 0)
		return -errno;
	orders = pair[1];
	if (m->fd >= 0) {
		pid = ask_maker(m, 0, (int[]){memory, orders}, 2);
	} else {
		pid = fork();
		if (pid == 0)
			keeper_live(&m->room->start, orders);
		pid = pid < 0 ? -errno : pid;
	}
	if (pid < 0)
		(void)close(pair[0]);
	if (m->fd >= 0 && (pid == -EPIPE || pid == -ENOSYS)) { /* what it may have made all the same ends by itself */
		(void)close(m->fd);
		m->fd = -1;
		return keeper_fork(m, ret);
	}
	if (pid < 0)
		return pid;
	*ret = (struct keeper){.pid = pid, .fd = pair[0], .memory = take_fd(&memory), .room = m->room};
	return 0;
}

void keeper_close(struct keeper *k)
{
	(void)close(k->fd);
	(void)close(k->memory);
	k->pid = 0;
}

int keeper_again(struct keeper_maker *m, struct keeper *k)
{
	int r = k->used > AGAIN_BYTES ? -E2BIG : open_room(m, k->memory);

	if (r < 0)
		keeper_close(k);
	else
		(void)madvise(k->room, k->used, MADV_POPULATE_WRITE); /* no page faults when it begins; Linux 5.14 */
	return r;
}

/* ---- beginning --------------------------------------------------------------------------------------------------- */

/* n bytes of the room, for any type; nullptr: it is full. */
static void *take(struct keeper_room *room, size_t *used, size_t n)
{
	char *p = room->words + *used;

	n = (n + 7) & ~7UL;
	if (n > ROOM_BYTES - sizeof(*room) - *used)
		return nullptr;
	*used += n;
	return p;
}

static char *take_copy(struct keeper_room *room, size_t *used, const char *word)
{
	size_t n = strlen(word) + 1;
	char *p = take(room, used, n);

	return p ? memcpy(p, word, n) : nullptr;
}

static char **take_copies(struct keeper_room *room, size_t *used, char *const *words)
{
	char **list;
	size_t n, i;

	for (n = 0; words[n]; n++)
		;
	list = take(room, used, (n + 1) * sizeof(*list));
	for (i = 0; list && i < n; i++)
		if (!(list[i] = take_copy(room, used, words[i])))
			return nullptr;
	if (list)
		list[n] = nullptr;
	return list;
}

uint64_t keeper_view_key(const struct keeper_start *s)
{
	return files_hash(s->view.digest + s->view.root_ns + s->view.server_ns, s->view.top) | 1;
}

int keeper_begin(struct keeper *k, const struct keeper_start *s)
{
	struct keeper_start *its = &k->room->start;
	size_t used = 0;
	int r = 0, i;

	*its = *s;
	its->argv = take_copies(k->room, &used, s->argv);
	its->env = take_copies(k->room, &used, s->env);
	its->given = s->given ? take_copies(k->room, &used, s->given) : nullptr;
	its->tty = s->tty ? take_copy(k->room, &used, s->tty) : nullptr;
	if (!its->argv || !its->env || (s->tty && !its->tty) || (s->given && !its->given))
		r = -E2BIG;
	k->view = keeper_view_key(s);
	k->has_whole_tree = s->view.digest;
	k->used = sizeof(*k->room) + used;
	if (r == 0)
		r = send(k->fd, "", 1, MSG_NOSIGNAL) == 1 ? 0 : -EPIPE;
	for (i = 0; i < 3 && r == 0; i++)
		if (s->fd[i] >= 0)
			r = sock_send_fd(k->fd, "", 1, s->fd[i]) == 1 ? 0 : -EPIPE;
	if (r == 0 && fcntl(k->fd, F_SETFL, O_NONBLOCK) < 0)
		r = -errno;
	/* The room stays mapped until that of another lies there: to unmap it now would hold up the keeper. */
	if (r < 0)
		keeper_close(k);
	return r;
}
