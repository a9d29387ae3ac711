/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Promise: poll writes only revents, so another thread may change the array meanwhile; select leaves alone what lies
 * behind its sets; getsockopt tells the length that it needs.
 * Proves: poll getsockopt
 */
#include <errno.h>
#include <grp.h>
#include <poll.h>
#include <pthread.h>
#include <sys/select.h>
#include <sys/socket.h>
#include <unistd.h>

#define BOUNDARIES_BY_HAND /* no move is to come between the two threads */
#include "promise.h"

static struct pollfd fds[2];

static void *wait_for_first(void *arg)
{
	must(poll(fds, 2, -1) >= 1);
	return arg;
}

static void changed_meanwhile(const int p[2])
{
	pthread_t thread;

	fds[0] = (struct pollfd){.fd = p[0], .events = POLLIN};
	fds[1] = (struct pollfd){.fd = -1};
	must(pthread_create(&thread, nullptr, wait_for_first, nullptr) == 0);
	burn_ms(20);
	fds[1].fd = p[1];
	must(write(p[1], "x", 1) == 1 && pthread_join(thread, nullptr) == 0);
	say("it is still there %d", fds[1].fd == p[1]);
}

/* As select(getdtablesize(), ...) asks for. The kernel looks only at as many as the process has room for. */
static void more_than_a_set(const int p[2])
{
	fd_set sets[6] = {0};

	FD_SET(p[1], &sets[0]);
	FD_SET(p[0], &sets[1]);
	say_result("select", select(4 * FD_SETSIZE, &sets[1], &sets[0], nullptr, nullptr));
	say("writable %d, readable %d", FD_ISSET(p[1], &sets[0]), FD_ISSET(p[0], &sets[1]));
}

static void length_needed(void)
{
	gid_t groups[] = {1, 2, 3};
	socklen_t n = sizeof(*groups);
	int s[2];

	must(setgroups(3, groups) == 0 && socketpair(AF_UNIX, SOCK_STREAM, 0, s) == 0);
	must(getsockopt(s[0], SOL_SOCKET, SO_PEERGROUPS, groups, &n) < 0 && errno == ERANGE && n == sizeof(groups));
	must(close(s[0]) == 0 && close(s[1]) == 0);
}

static void round_(void)
{
	int p[2];

	boundary();
	must(pipe(p) == 0);
	more_than_a_set(p);
	changed_meanwhile(p);
	length_needed();
	must(close(p[0]) == 0 && close(p[1]) == 0);
}

int main(void)
{
	return promise_run(round_);
}
