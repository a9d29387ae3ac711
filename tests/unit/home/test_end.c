/* SPDX-License-Identifier: GPL-2.0-or-later */
/* How a shepherd ends, by what was noted and what fails meanwhile. The process is a real child that sleeps; all who
 * would do something to it or to the host are ours, and say so when they are called. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>
#include <cmocka.h>

#include "home/cache/cache.h"
#include "home/checkpoint/undo/undo.h"
#include "home/child_start.h"
#include "home/core/child.h"
#include "home/core/daemon.h"
#include "home/core/deputy.h"
#include "home/core/fate.h"
#include "home/core/home_request.h"
#include "home/core/tty_notice.h"
#include "home/end.h"
#include "home/host/messages.h"
#include "home/loan/late_errors.h"
#include "home/loan/loans.h"
#include "home/memory/leases.h"
#include "home/memory/postcopy.h"
#include "home/move/comehome.h"
#include "home/move/exit.h"
#include "home/task/exec.h"
#include "home/task/preexec.h"
#include "home/transport/link.h"

static struct {
	char did[200];
	jmp_buf exited;
	bool executes; /* the deputy is in execve(2), which succeeds */
	bool link_fails; /* while young children are looked after */
	struct deputy deputy, young, *threads[1];
	struct shepherd_child child;
} now;

static void did(const char *what)
{
	(void)strcat(strcat(now.did, *now.did ? " " : ""), what);
}

void shepherd_end(struct shepherd *s, enum helper_end how, unsigned reason, const char *fmt, ...)
{
	did(how == HELPER_END_LOST ? "lost" : how == HELPER_END_DONE ? "done" : "home");
	longjmp(now.exited, 1);
}

void shepherd_is_home(struct shepherd *s, unsigned reason, const struct err *e, uint64_t freeze_ns)
{
	shepherd_end(s, HELPER_END_HOME, reason, "home");
}

int exec_await(struct shepherd *s)
{
	did("await");
	return now.executes ? process_executed(s) : 0;
}

int preexec_ask_all_to_grow(struct shepherd *s)
{
	did("children");
	return now.link_fails ? deputy_lost(s, "the link has failed") : 0;
}

int preexec_look(struct shepherd *s)
{
	return 0;
}

void tty_notice_lost(const struct shepherd *s, const char *why)
{
	did(why);
}

void shepherd_kill_guest(struct link *link)
{
	did("KILL");
}

bool loans_hold_end(const struct shepherd *s)
{
	return false;
}

bool loans_are_awaited(const struct shepherd *s)
{
	return false;
}

int loans_recall_at_end(struct shepherd *s)
{
	return 0;
}

int shepherd_frame(struct shepherd *s, const struct wire_header *h, const uint8_t *body)
{
	return 0;
}

void loans_await_end(struct shepherd *s)
{
}

void loans_forget(struct shepherd *s)
{
}

void late_errors_tell_owner(struct shepherd *s)
{
}

void leases_drop(struct shepherd *s)
{
}

void child_end_unlinked(struct shepherd *s)
{
}

void cache_let_go(struct shepherd *s)
{
}

void postcopy_forget(struct shepherd *s)
{
}

void shepherd_say_call(struct shepherd *s, const struct wire_call *call, uint64_t started_ns, int64_t ret,
		       struct wire_bytes answer)
{
}

void shepherd_want_home(struct shepherd *s, unsigned reason, unsigned nr)
{
}

void undo_end(struct shepherd *s)
{
}

static struct shepherd shepherd;

/* The child keeps no descriptor, or whoever reads the test's output would be killed with it. */
static pid_t start_sleeper(void)
{
	int closed[2];
	pid_t pid = pipe(closed) < 0 ? -1 : fork();

	if (pid == 0) {
		(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
		(void)close_range(0, ~0U, 0);
		for (;;)
			(void)pause();
	}
	if (pid > 0) {
		(void)close(closed[1]);
		(void)!read(closed[0], &(char){}, 1);
		(void)close(closed[0]);
	}
	return pid;
}

static int begin(void **state)
{
	pid_t pid = start_sleeper();

	memset(&now, 0, sizeof(now));
	tracee_init(&now.deputy.t, pid);
	now.threads[0] = &now.deputy;
	now.child.young = &now.young;
	shepherd = (struct shepherd){
	    .pid = pid, .threads = now.threads, .threads_n = 1, .link = (struct link *)&now, .ending = end_new()};
	return pid < 0;
}

static int finish(void **state)
{
	if (now.deputy.t.stop != TRACEE_ENDED) {
		(void)kill(shepherd.pid, SIGKILL);
		(void)waitpid(shepherd.pid, nullptr, 0);
	}
	free(shepherd.ending);
	return 0;
}

static const char *after(int (*handler)(struct shepherd *s))
{
	assert_int_equal(handler(&shepherd), -ECANCELED);
	assert_true(fate_take(&shepherd));
	if (!setjmp(now.exited))
		end_run(&shepherd);
	return now.did;
}

static int find_host_gone(struct shepherd *s)
{
	return deputy_lost(s, "gone");
}

static void a_process_whose_host_is_lost_is_killed_and_its_owner_told(void **state)
{
	assert_string_equal(after(find_host_gone), "await gone lost");
	assert_int_equal(WTERMSIG(now.deputy.t.status), SIGKILL);
}

static void a_process_that_somebody_has_killed_is_not_lost(void **state)
{
	assert_int_equal(kill(shepherd.pid, SIGKILL), 0);
	assert_int_equal(waitid(P_PID, (id_t)shepherd.pid, &(siginfo_t){0}, WEXITED | WNOWAIT), 0);
	assert_string_equal(after(find_host_gone), "KILL done");
}

static void a_program_that_is_about_to_begin_survives_the_host(void **state)
{
	now.executes = true;
	assert_string_equal(after(find_host_gone), "await KILL home");
	assert_false(deputy_ends(&shepherd));
}

static void a_program_that_has_begun_survives_a_link_that_fails_for_a_child(void **state)
{
	int status;

	now.child.pid = start_sleeper();
	assert_true(now.child.pid > 0);
	shepherd.children = &now.child;
	now.link_fails = true;
	assert_string_equal(after(process_executed), "children KILL home");
	assert_int_equal(waitpid(now.child.pid, &status, 0), now.child.pid);
	assert_int_equal(WTERMSIG(status), SIGKILL);
	assert_false(deputy_ends(&shepherd));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(a_process_whose_host_is_lost_is_killed_and_its_owner_told, begin, finish),
	    cmocka_unit_test_setup_teardown(a_process_that_somebody_has_killed_is_not_lost, begin, finish),
	    cmocka_unit_test_setup_teardown(a_program_that_is_about_to_begin_survives_the_host, begin, finish),
	    cmocka_unit_test_setup_teardown(a_program_that_has_begun_survives_a_link_that_fails_for_a_child, begin,
					    finish),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
