/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The holder's end of the conversation with godwit-gate; see leases.h. */
#include "leases.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/magic.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "clock.h"
#include "file.h"
#include "sock.h"

static constexpr uint64_t GATE_TIMEOUT_NS = 3 * NSEC_PER_SEC;

enum state : uint8_t { UNKNOWN_TO_GATE, HELD, WANTED };

static struct {
	pthread_mutex_t lock;
	int socket; /* -1: there is no gate */
	bool answer_is_due;
	int answer;
	enum state *states; /* by descriptor */
	size_t states_n;
} gate = {.lock = PTHREAD_MUTEX_INITIALIZER, .socket = -1};

bool leases_suffice(void)
{
	char on[32], seconds[32];

	return file_read_small("/proc/sys/fs/leases-enable", on, sizeof(on)) > 0 && strtol(on, nullptr, 10) >= 1 &&
	       file_read_small("/proc/sys/fs/lease-break-time", seconds, sizeof(seconds)) > 0 &&
	       strtol(seconds, nullptr, 10) >= LEASES_LEAST_SECONDS;
}

static enum state state_of(int fd)
{
	return (size_t)fd < gate.states_n ? gate.states[fd] : UNKNOWN_TO_GATE;
}

/* The gate forgets our leases when we hang up, so no opener waits for a message that was lost. */
static void hang_up(void)
{
	if (gate.socket >= 0)
		(void)close(take_fd(&gate.socket));
}

static void tell_gate(enum gate_type type, int value, int passed)
{
	const struct gate_message m = {type, value};
	ssize_t n;

	if (gate.socket < 0)
		return;
	do
		n = sock_send_fd(gate.socket, &m, sizeof(m), passed);
	while (n == -EAGAIN && sock_wait(gate.socket, POLLOUT, clock_mono_ns() + GATE_TIMEOUT_NS) > 0);
	if (n < 0)
		hang_up();
}

/* Returns false if no message has come. */
static bool read_message(void)
{
	struct gate_message m;
	ssize_t n = gate.socket < 0 ? 0 : recv(gate.socket, &m, sizeof(m), MSG_DONTWAIT);

	if (n != sizeof(m)) {
		if (n >= 0 || errno != EAGAIN)
			hang_up();
		return false;
	}
	if (m.type == GATE_HELD) {
		gate.answer_is_due = false;
		gate.answer = m.value;
	} else if (state_of(m.value) == HELD) {
		gate.states[m.value] = WANTED;
	}
	return true;
}

void lease_gate_connect(const char *run_dir)
{
	char path[PATH_MAX];

	(void)snprintf(path, sizeof(path), "%s/" GATE_SOCKET, run_dir);
	gate.socket = sock_connect_unix(path, SOCK_SEQPACKET | SOCK_NONBLOCK, nullptr);
}

void lease_gate_forked(void)
{
	int pair[2] = {-1, -1};

	if (gate.socket >= 0 && socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, pair) == 0) {
		tell_gate(GATE_FORKED, 0, pair[1]);
		(void)close(pair[1]);
	}
	hang_up();
	free(take_ptr(gate.states));
	gate.states_n = 0;
	gate.answer_is_due = false;
	gate.socket = pair[0];
}

static bool grow_states(int fd)
{
	size_t n = 2 * (size_t)fd + 1;
	enum state *states = realloc(gate.states, n * sizeof(*states));

	if (!states)
		return false;
	memset(states + gate.states_n, UNKNOWN_TO_GATE, (n - gate.states_n) * sizeof(*states));
	gate.states = states;
	gate.states_n = n;
	return true;
}

/* A gate that still owes an answer is not asked again, so one that hangs delays its holder only once. */
static int register_lease(enum gate_type type, int fd)
{
	uint64_t deadline = clock_mono_ns() + GATE_TIMEOUT_NS;

	while (gate.answer_is_due && read_message())
		;
	if (gate.socket < 0 || gate.answer_is_due || ((size_t)fd >= gate.states_n && !grow_states(fd)))
		return -ENOLCK;
	tell_gate(type, fd, -1);
	gate.answer_is_due = true;
	while (gate.answer_is_due && gate.socket >= 0 && sock_wait(gate.socket, POLLIN, deadline) > 0)
		(void)read_message();
	gate.states[fd] = HELD;
	return gate.answer_is_due ? -ENOLCK : gate.answer;
}

bool lease_is_local(int fd)
{
	static const uint32_t others[] = {0x2fc12fc1 /* ZFS */, 0xca451a4e /* bcachefs */, F2FS_SUPER_MAGIC,
					  SQUASHFS_MAGIC, EROFS_SUPER_MAGIC_V1};
	struct statfs fs;

	if (fstatfs(fd, &fs) < 0)
		return false;
	for (size_t i = 0; i < ARRAY_SIZE(others); i++) {
		if ((uint32_t)fs.f_type == others[i])
			return true;
	}
	return file_system_type_is_plain((uint32_t)fs.f_type);
}

/* The kernel counts a writer before it looks for the gate's mark. So a writer that has missed the mark makes F_SETLEASE
 * fail. Without F_SETOWN, a thread's id would be taken for that of a process, and no signal would come. */
static int take(enum gate_type type, int fd)
{
	int r;

	if (!lease_is_local(fd))
		return -ENOLCK;
	(void)pthread_mutex_lock(&gate.lock);
	r = register_lease(type, fd);
	(void)pthread_mutex_unlock(&gate.lock);
	if (r == 0 && type == GATE_HOLD && (fcntl(fd, F_SETOWN, getpid()) < 0 || fcntl(fd, F_SETLEASE, F_RDLCK) < 0))
		r = -errno;
	if (r < 0)
		lease_drop(fd);
	return r;
}

int lease_take(int fd)
{
	return take(GATE_HOLD, fd);
}

int lease_bar_opens(int fd)
{
	return take(GATE_BAR, fd);
}

bool lease_is_broken(int fd)
{
	bool wanted;

	(void)pthread_mutex_lock(&gate.lock);
	while (read_message())
		;
	wanted = state_of(fd) == WANTED;
	(void)pthread_mutex_unlock(&gate.lock);
	return wanted || fcntl(fd, F_GETLEASE) != F_RDLCK;
}

void lease_drop(int fd)
{
	(void)fcntl(fd, F_SETLEASE, F_UNLCK);
	(void)pthread_mutex_lock(&gate.lock);
	if (state_of(fd) != UNKNOWN_TO_GATE) {
		gate.states[fd] = UNKNOWN_TO_GATE;
		tell_gate(GATE_DROP, fd, -1);
	}
	(void)pthread_mutex_unlock(&gate.lock);
}

void lease_close(int fd)
{
	bool ours;

	(void)pthread_mutex_lock(&gate.lock);
	ours = state_of(fd) != UNKNOWN_TO_GATE;
	(void)pthread_mutex_unlock(&gate.lock);
	if (ours)
		lease_drop(fd);
	cleanup_closep(&fd);
}
