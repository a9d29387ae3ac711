/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Promise: While the child of one thread's posix_spawn() has their memory, other threads make children and map files.
 * Proves: clone clone3 mmap wait4
 */
#include <fcntl.h>
#include <pthread.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define BOUNDARIES_BY_HAND /* no process moves while a child has its memory */
#include "promise.h"

#define WAITERS 3

static int code_of(pid_t pid)
{
	int status;

	must(waitpid(pid, &status, 0) == pid && WIFEXITED(status));
	return WEXITSTATUS(status);
}

/* Its child opens two FIFOs before it executes the shell, and each open waits for the other end. */
static pid_t spawn_behind(const char *first, const char *second, int flags)
{
	char *argv[] = {"sh", "-c", "exit 7", nullptr};
	posix_spawn_file_actions_t actions;
	pid_t pid;

	must(posix_spawn_file_actions_init(&actions) == 0);
	if (first)
		must(posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, first, flags, 0) == 0);
	must(posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, second, flags, 0) == 0);
	must(posix_spawn(&pid, "/bin/sh", &actions, nullptr, argv, environ) == 0);
	must(posix_spawn_file_actions_destroy(&actions) == 0);
	return pid;
}

struct waiter {
	pthread_t thread;
	char begun[16], go[16];
	int code;
};

static void *spawn_waiter(void *arg)
{
	struct waiter *w = arg;

	w->code = code_of(spawn_behind(w->begun, w->go, O_RDONLY));
	return nullptr;
}

static void start_waiter(struct waiter *w, int i)
{
	(void)snprintf(w->begun, sizeof(w->begun), "begun%d", i);
	(void)snprintf(w->go, sizeof(w->go), "go%d", i);
	must(mkfifo(w->begun, 0600) == 0 && mkfifo(w->go, 0600) == 0);
	must(pthread_create(&w->thread, nullptr, spawn_waiter, w) == 0);
	must(close(open(w->begun, O_WRONLY)) == 0);
}

/* The child is the first to touch the page. */
static int fork_to_release(const struct waiter *w, char byte)
{
	int fd = open("page", O_RDWR | O_CREAT | O_EXCL, 0600), code;
	char *page;
	pid_t pid;

	must(fd >= 0 && write(fd, &byte, 1) == 1 && unlink("page") == 0);
	fd = read_only(fd);
	page = mmap(nullptr, 1, PROT_READ, MAP_PRIVATE, fd, 0);
	must(page != MAP_FAILED && close(fd) == 0);
	pid = promise_fork();
	if (pid == 0)
		_exit(open(w->go, O_WRONLY) < 0 ? 1 : *page);
	code = code_of(pid);
	must(munmap(page, 1) == 0);
	return code;
}

static void round_(void)
{
	struct waiter v[WAITERS];

	boundary();
	for (int i = 0; i < WAITERS; i++)
		start_waiter(&v[i], i);
	say("a forked child ended with %d", fork_to_release(&v[1], 5));
	say("a spawned one ended with %d", code_of(spawn_behind(nullptr, v[0].go, O_WRONLY)));
	say("the last forked one ended with %d", fork_to_release(&v[2], 6));
	for (struct waiter *w = v; w < v + WAITERS; w++) {
		must(pthread_join(w->thread, nullptr) == 0 && unlink(w->begun) == 0 && unlink(w->go) == 0);
		say("a child that waited ended with %d", w->code);
	}
}

int main(void)
{
	return promise_run(round_);
}
