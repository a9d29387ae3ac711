/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A whole daemon: what becomes of a process stands in the history, whoever was away when it happened. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <sys/utsname.h>
#include <sys/wait.h>
#include <time.h>
#include "lib/daemon.h"
#include "node/core/json.h"
#include <cmocka.h>

static time_t clock_wrong_by;

int clock_gettime(clockid_t id, struct timespec *ts)
{
	int r = (int)syscall(SYS_clock_gettime, id, ts);

	ts->tv_sec += id == CLOCK_REALTIME ? clock_wrong_by : 0;
	return r;
}

static int setup(void **state)
{
	daemon_up();
	lifecycle_open(&me);
	return 0;
}

static int teardown(void **state)
{
	daemon_down();
	return 0;
}

static pid_t child(void)
{
	pid_t pid = fork();

	if (pid == 0) {
		(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
		(void)pause();
		_exit(0);
	}
	return pid;
}

/* The last event of the process is this one. */
static json_t *last(pid_t pid)
{
	const struct history *h = lifecycle_history(&me);

	for (size_t i = history_count(h); i-- > 0;)
		if (history_at(h, i)->pid == pid)
			return json_loads(history_at(h, i)->text, 0, nullptr);
	return nullptr;
}

static bool is(pid_t pid, const char *what)
{
	json_t *event = last(pid);
	bool same = event && !strcmp(json_string_value(json_object_get(event, "event")), what);

	json_decref(event);
	return same;
}

static void await(pid_t pid, const char *what)
{
	uint64_t deadline = clock_mono_ns() + 10 * NSEC_PER_SEC;

	while (!is(pid, what) && clock_mono_ns() < deadline) {
		assert_int_equal(loop_once(me.loop, 20), 0);
		daemon_second();
	}
	assert_true(is(pid, what));
}

static struct tracked *begin(pid_t pid)
{
	struct tracked *t = tracked_get(&me, pid, nullptr);

	assert_non_null(t);
	lifecycle_begun(t, "sh \x1b[31m <b>", 0);
	assert_true(is(pid, "begun"));
	return t;
}

/* Linux 6.15 was the first to say it. */
static bool tells_status(void)
{
	struct utsname u;
	unsigned major = 0, minor = 0;

	assert_int_equal(uname(&u), 0);
	assert_int_equal(sscanf(u.release, "%u.%u", &major, &minor), 2);
	return major > 6 || (major == 6 && minor >= 15);
}

static void an_end_is_told_with_its_status(void **state)
{
	pid_t pid = child();
	json_t *event;
	size_t events;

	(void)begin(pid);
	events = history_count(lifecycle_history(&me));
	lifecycle_begun(tracked_find(&me, pid), "again \x1b[31m <b>", 0); /* no second beginning, but a new name */
	assert_int_equal(history_count(lifecycle_history(&me)), events);
	assert_int_equal(kill(pid, SIGTERM), 0);
	assert_int_equal(waitpid(pid, nullptr, 0), pid);
	await(pid, "ended");
	event = last(pid);
	assert_string_equal(json_string_value(json_object_get(event, "command")), "again ?[31m <b>");
	assert_int_equal(json_get_int(event, "signal", 0), tells_status() ? SIGTERM : 0);
	json_decref(event);
}

/* Its parent may never ask. */
static void an_end_that_nobody_asks_for(void **state)
{
	pid_t pid = child();

	(void)begin(pid);
	assert_int_equal(kill(pid, SIGKILL), 0);
	await(pid, "ended");
	assert_int_equal(waitpid(pid, nullptr, 0), pid);
}

static void a_clock_that_is_set_back(void **state)
{
	pid_t pid = child();
	json_t *event;

	(void)begin(pid);
	clock_wrong_by = -3600;
	assert_int_equal(kill(pid, SIGKILL), 0);
	assert_int_equal(waitpid(pid, nullptr, 0), pid);
	await(pid, "ended");
	clock_wrong_by = 0;
	event = last(pid);
	assert_in_range(json_get_int(event, "time_us", 0) - json_get_int(event, "begun_us", 0) + 1000000, 0, 60000000);
	json_decref(event);
}

static void a_lost_host(void **state)
{
	pid_t pid = child();
	struct tracked *t = begin(pid);

	moves_place(t, wire_str("n2"), REASON_BALANCED);
	assert_true(is(pid, "moved"));
	lifecycle_lost(&me, pid, REASON_LINK_LOST, "n2 was silent");
	assert_true(is(pid, "lost"));
	assert_int_equal(kill(pid, SIGKILL), 0);
	assert_int_equal(waitpid(pid, nullptr, 0), pid);
	daemon_second();
	assert_true(is(pid, "lost")); /* and has not ended once more */
}

static void what_a_restart_has_missed(void **state)
{
	struct timespec up;
	pid_t stays = child(), goes = child();
	char path[100];
	FILE *f;

	(void)begin(stays);
	(void)begin(goes);
	lifecycle_close(&me);
	assert_int_equal(kill(goes, SIGKILL), 0);
	assert_int_equal(waitpid(goes, nullptr, 0), goes);
	(void)snprintf(path, sizeof(path), "%s/history", daemon_dir);
	f = fopen(path, "a");
	assert_non_null(f);
	assert_int_equal(clock_gettime(CLOCK_BOOTTIME, &up), 0);
	assert_true(fprintf(f,
			    "{\"time_us\":%llu,\"event\":\"moved\",\"uid\":1,\"pid\":4194303,\"start\":1,"
			    "\"node\":\"n2\"}\n",
			    (unsigned long long)(clock_real_ns() / 1000 - (uint64_t)(up.tv_sec + 9) * 1000000)) > 0);
	assert_int_equal(fclose(f), 0);
	lifecycle_open(&me);
	assert_true(is(goes, "ended"));
	assert_true(is(stays, "begun"));
	assert_true(is(4194303, "lost") || up.tv_sec > 29 * 24 * 3600); /* older events are forgotten */
	assert_int_equal(kill(stays, SIGKILL), 0);
	assert_int_equal(waitpid(stays, nullptr, 0), stays);
	await(stays, "ended");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(an_end_is_told_with_its_status), cmocka_unit_test(an_end_that_nobody_asks_for),
	    cmocka_unit_test(a_clock_that_is_set_back),       cmocka_unit_test(a_lost_host),
	    cmocka_unit_test(what_a_restart_has_missed),
	};

	return cmocka_run_group_tests(tests, setup, teardown);
}
