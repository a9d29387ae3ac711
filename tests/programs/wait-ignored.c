/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Promise: A signal that is ignored, also by default, cuts no wait short; one that gets a handler meanwhile does.
 * Proves: epoll_wait epoll_pwait setitimer rt_sigtimedwait semtimedop recvfrom
 */
#include <pthread.h>
#include <signal.h>
#include <sys/epoll.h>
#include <sys/ipc.h>
#include <sys/sem.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "promise.h"

/* Those that the kernel ends, and does not make again, when a signal is there. */
static void never_made_again(void)
{
	const struct timespec t = {.tv_nsec = 30000000};
	const struct timeval limit = {.tv_usec = 30000};
	struct sembuf take = {.sem_op = -1};
	int sem = semget(IPC_PRIVATE, 1, 0600), s[2];
	sigset_t set;
	pid_t pid;
	char c;

	must(signal(SIGUSR2, SIG_IGN) != SIG_ERR);
	pid = promise_fork();
	if (pid == 0) {
		while (getppid() != 1 && kill(getppid(), SIGUSR2) == 0)
			must(usleep(5000) == 0);
		_exit(0);
	}
	must(sem >= 0 && socketpair(AF_UNIX, SOCK_STREAM, 0, s) == 0);
	must(setsockopt(s[0], SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit)) == 0);
	must(sigemptyset(&set) == 0);
	say_result("sigtimedwait", sigtimedwait(&set, nullptr, &t));
	must(sigaddset(&set, SIGUSR2) == 0);
	say_result("for one that is ignored", sigtimedwait(&set, nullptr, &t));
	say_result("semtimedop", semtimedop(sem, &take, 1, &t));
	say_result("recv", recv(s[0], &c, 1, 0));
	say_result("read", read(s[0], &c, 1));
	must(kill(pid, SIGKILL) == 0 && waitpid(pid, nullptr, 0) == pid);
	must(semctl(sem, 0, IPC_RMID) == 0 && close(s[0]) == 0 && close(s[1]) == 0);
}

static int waits_on;

static void handler(int sig)
{
}

static void *wait_for_byte(void *result)
{
	char c;

	*(int *)result = read(waits_on, &c, 1) < 0 ? errno : 0;
	return nullptr;
}

static void heard_after_all(void)
{
	struct sigaction sa = {.sa_handler = handler};
	int p[2], result = 0;
	pthread_t t;

	must(signal(SIGUSR2, SIG_IGN) != SIG_ERR && pipe(p) == 0);
	waits_on = p[0];
	must(pthread_create(&t, nullptr, wait_for_byte, &result) == 0);
	must(usleep(10000) == 0);
	must(sigaction(SIGUSR2, &sa, nullptr) == 0);
	do
		must(pthread_kill(t, SIGUSR2) == 0 && usleep(3000) == 0);
	while (pthread_tryjoin_np(t, nullptr) != 0);
	say("a handler that is set while a thread waits: %s", strerrorname_np(result));
	must(close(p[0]) == 0 && close(p[1]) == 0);
}

static void round_(void)
{
	const struct itimerval often = {{0, 3000}, {0, 3000}}, never = {0};
	struct epoll_event ready, all = {.events = EPOLLIN};
	int e = epoll_create1(0), p[2];

	must(e >= 0 && pipe(p) == 0 && epoll_ctl(e, EPOLL_CTL_ADD, p[0], &all) == 0);
	must(signal(SIGALRM, SIG_IGN) != SIG_ERR && setitimer(ITIMER_REAL, &often, nullptr) == 0);
	for (int i = 0; i < 4; i++) {
		uint64_t start = now_ns();
		int r;

		must(raise(SIGWINCH) == 0);
		r = i % 2 ? epoll_pwait(e, &ready, 1, 30, nullptr) : epoll_wait(e, &ready, 1, 30);
		say_result("nothing", r);
		must(took_ms(start, 30, 5000));
	}
	must(write(p[1], "x", 1) == 1);
	say_result("something", epoll_wait(e, &ready, 1, -1));
	never_made_again();
	heard_after_all();
	must(setitimer(ITIMER_REAL, &never, nullptr) == 0);
	must(close(e) == 0 && close(p[0]) == 0 && close(p[1]) == 0);
}

int main(void)
{
	return promise_run(round_);
}
