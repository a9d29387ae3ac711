/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Both ends of a keeper's socket; see keeper.h.
 * Promise: a keeper that does not answer holds the shepherd up for ANSWER_NS at most.
 */
#include "keeper.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/oom.h"
#include "base/sock.h"
#include "wire/wire.h"

#define ANSWER_NS (3 * NSEC_PER_SEC)

enum { PUT, GET, DROP };

struct request {
	uint32_t what, bytes;
	uint64_t at;
};

/* A socket that blocks needs no deadline. */
static int transfer(int sock, short direction, void *p, size_t n)
{
	uint64_t deadline = clock_mono_ns() + ANSWER_NS;

	for (size_t done = 0; done < n;) {
		ssize_t k = direction == POLLIN ? read(sock, (char *)p + done, n - done)
						: send(sock, (char *)p + done, n - done, MSG_NOSIGNAL);

		if (k == 0 || (k < 0 && errno != EAGAIN && errno != EINTR))
			return -ECONNRESET;
		if (k < 0 && errno == EAGAIN && sock_wait(sock, direction, deadline) <= 0)
			return -ETIMEDOUT;
		done += k > 0 ? (size_t)k : 0;
	}
	return 0;
}

/* ---- the keeper -------------------------------------------------------------------------------------------------- */

static int serve(uint8_t **segment, const struct request *r)
{
	void *p = *segment;

	if (r->what == DROP) {
		*segment = nullptr;
		return p ? munmap(p, KEEPER_SEGMENT) : 0;
	}
	if (!p && r->what == PUT)
		p = mmap(nullptr, KEEPER_SEGMENT, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	if (!p || p == MAP_FAILED)
		return -ENOMEM;
	*segment = p;
	return transfer(STDIN_FILENO, r->what == PUT ? POLLIN : POLLOUT, *segment + r->at % KEEPER_SEGMENT, r->bytes);
}

void keeper_main(void)
{
	uint8_t **segments = calloc(SPILL_STORE_MAX / KEEPER_SEGMENT, sizeof(*segments));
	pid_t pid = getpid();
	struct request r;
	int k = segments ? prctl(PR_SET_NAME, KEEPER_COMM) : -ENOMEM;

	(void)!oom_set(OOM_FIRST); /* in place of the shepherd's protection: its end costs only speed */
	if (k == 0)
		k = transfer(STDIN_FILENO, POLLOUT, &pid, sizeof(pid));
	while (k == 0 && transfer(STDIN_FILENO, POLLIN, &r, sizeof(r)) == 0)
		k = r.at < SPILL_STORE_MAX && r.at % KEEPER_SEGMENT + r.bytes <= KEEPER_SEGMENT
			? serve(&segments[r.at / KEEPER_SEGMENT], &r)
			: -EPROTO;
	_exit(k < 0); /* an exit handler that needs home would bring all pages there */
}

/* ---- the shepherd ------------------------------------------------------------------------------------------------ */

/* It is no child of the shepherd, which takes any child's end for news of the process. */
[[noreturn]] static void become_keeper(int sock);
static void become_keeper(int sock)
{
	sigset_t none;

	(void)sigemptyset(&none);
	if (fork() != 0)
		_exit(0);
	if (dup2(sock, STDIN_FILENO) == 0 && close_range(STDIN_FILENO + 1, ~0U, 0) == 0 && setsid() >= 0 &&
	    setpriority(PRIO_PROCESS, 0, 0) == 0 && sigprocmask(SIG_SETMASK, &none, nullptr) == 0)
		(void)execl("/proc/self/exe", KEEPER_COMM, KEEPER_ARGUMENT, nullptr);
	_exit(1);
}

int keeper_start(pid_t *ret_pid)
{
	_cleanup_close_ int ours = -1;
	int pair[2], r;
	pid_t child;

	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) < 0)
		return -errno;
	ours = pair[0];
	child = fork();
	if (child == 0)
		become_keeper(pair[1]);
	r = child < 0 || waitpid(child, nullptr, 0) < 0 || fcntl(ours, F_SETFL, O_NONBLOCK) < 0 ? -errno : 0;
	(void)close(pair[1]);
	if (r == 0)
		r = transfer(ours, POLLIN, ret_pid, sizeof(*ret_pid));
	return r < 0 ? r : take_fd(&ours);
}

static int ask(int sock, struct request r, short direction, void *p)
{
	int k = transfer(sock, POLLOUT, &r, sizeof(r));

	return k < 0 ? k : transfer(sock, direction, p, r.bytes);
}

int keeper_put(int sock, uint64_t at, const void *p, size_t n)
{
	return ask(sock, (struct request){PUT, (uint32_t)n, at}, POLLOUT, (void *)p);
}

int keeper_get(int sock, uint64_t at, void *p, size_t n)
{
	return ask(sock, (struct request){GET, (uint32_t)n, at}, POLLIN, p);
}

int keeper_drop(int sock, uint64_t at)
{
	return ask(sock, (struct request){DROP, 0, at}, POLLOUT, nullptr);
}
