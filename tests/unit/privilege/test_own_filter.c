/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The filters of Godwit's own programs: what they refuse is an error and no death, and the C library copes with that.
 */
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <sched.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>
#include <cmocka.h>
#include "privilege/own_filter.h"

#define NO_SECCOMP 77
#define ALL ((1U << OWN__MAX) - 1)
#define BARE (1U << OWN_COURIER | 1U << OWN_METRICS | 1U << OWN_INIT)

/* The arguments would make each of them fail in another way. */
static const struct {
	unsigned programs;
	long nr, first;
} refused[] = {
    {ALL, 999},
    {ALL, SYS_clone3},
    {ALL & ~(1U << OWN_FILES), SYS_mount},
    {ALL, SYS_unshare, -1},
    {ALL, SYS_setns, -1},
    {ALL, SYS_chroot},
    {ALL, SYS_bpf, -1},
    {ALL, SYS_io_uring_setup},
    {ALL, SYS_perf_event_open},
    {ALL, SYS_init_module},
    {ALL, SYS_setuid, -1},
    {ALL, SYS_socket, AF_PACKET},
    {ALL & ~(1U << OWN_KEYS | 1U << OWN_SHEPHERD), SYS_execve},
    {ALL & ~(1U << OWN_AGENT | 1U << OWN_SHEPHERD), SYS_process_vm_readv},
    {BARE | 1U << OWN_KEYS | 1U << OWN_OPENER, SYS_socket, AF_UNIX},
    {BARE | 1U << OWN_KEYS | 1U << OWN_OPENER, SYS_connect, -1},
    {BARE | 1U << OWN_KEYS | 1U << OWN_OPENER, SYS_kill, INT32_MAX},
#ifndef SANITIZED
    {BARE, SYS_openat, -1},
    {ALL, SYS_clone, CLONE_NEWUSER | CLONE_FS},
#endif
};

static void *nothing(void *arg)
{
	return arg;
}

/* 0, or 1 and the number of the row that is let through. */
static int try_calls(enum own_program program)
{
	int r = own_filter_enter(program, nullptr);
	pthread_t thread;

	if (r)
		return r > 0 ? NO_SECCOMP : 100;
	for (size_t i = 0; i < ARRAY_SIZE(refused); i++)
		if (refused[i].programs >> program & 1 &&
		    (syscall(refused[i].nr, refused[i].first, 0, 0, 0, 0, 0) >= 0 || errno != ENOSYS))
			return 1 + (int)i;
	if ((program == OWN_DAEMON || program == OWN_FILES) &&
	    (pthread_create(&thread, nullptr, nothing, nullptr) || pthread_join(thread, nullptr)))
		return 101;
	return 0;
}

static void other_calls_fail_with_enosys(void **state)
{
	for (enum own_program program = 0; program < OWN__MAX; program++) {
		pid_t pid = fork();
		int status;

		if (pid == 0)
			_exit(try_calls(program));
		assert_int_equal(waitpid(pid, &status, 0), pid);
		assert_true(WIFEXITED(status));
		if (WEXITSTATUS(status) == NO_SECCOMP) {
			print_message("there is no seccomp(2) here\n");
			skip();
		}
		assert_int_equal(WEXITSTATUS(status), 0);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(other_calls_fail_with_enosys)};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
