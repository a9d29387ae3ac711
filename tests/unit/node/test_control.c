/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The control socket: framing of any bytes, and a server with clients that are slow, silent, wrong or gone. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>
#include <cmocka.h>
#include "base/clock.h"
#include "base/loop.h"
#include "base/sock.h"
#include "node/core/control.h"

#define BOTH_ENDS (2 * CONTROL_CLIENTS_MAX + 100) /* The test may open so many files. */

static void complete_messages_are_found(void **state)
{
	static const char two[] = "{\"method\":\"a.B\"}\0{\"method\":\"c.D\"}";
	json_t *msg = nullptr;

	assert_int_equal(control_frame(two, sizeof(two), &msg), 17);
	assert_string_equal(json_string_value(json_object_get(msg, "method")), "a.B");
	json_decref(msg);
	assert_int_equal(control_frame(two, 16, &msg), 0);
	assert_int_equal(control_frame(two, 0, &msg), 0);
}

static void what_is_no_call_is_refused(void **state)
{
	static const char *const bad[] = {"",
					  "{}",
					  "[]",
					  "null",
					  "{\"method\":1}",
					  "{\"method\":\"a\"",
					  "{\"method\":\"a\"}x",
					  "\xff\xfe",
					  "{\"method\":\"\xc3\"}",
					  "{\"method\":\"a\",\"method\":\"b\"}"};
	json_t *msg = nullptr;
	size_t i;

	for (i = 0; i < ARRAY_SIZE(bad); i++)
		assert_int_equal(control_frame(bad[i], strlen(bad[i]) + 1, &msg), -EBADMSG);
	assert_null(msg);
}

/* ---- a server ------------------------------------------------------------------------------------------------- */

struct server {
	struct loop *loop;
	struct control *control;
	char dir[32], path[64];
	struct request *kept;
	unsigned gone, counted, big, jobs;
};

static void echo(struct request *req)
{
	const char *text = nullptr;

	if (req_string(req, "text", true, 100000, &text) == 0)
		req_reply(req, json_pack("{s:s, s:i}", "text", text, "uid", (int)req->uid));
}

static void keep(struct request *req)
{
	struct server *s = req->data;

	s->kept = req;
}

static void client_gone(struct request *req, void *arg)
{
	struct server *s = arg;

	s->gone++;
	s->kept = nullptr;
	req_reply(req, nullptr);
}

static void keep_until_gone(struct request *req)
{
	keep(req);
	req->gone = client_gone;
	req->gone_arg = req->data;
}

static void job(struct request *req)
{
	((struct server *)req->data)->jobs++;
	if (req_join_queue(req) == 0)
		keep_until_gone(req);
}

static void flood(struct request *req)
{
	static char big[100001];
	struct server *s = req->data;
	int i;

	memset(big, 'x', sizeof(big) - 1);
	req->gone = client_gone;
	req->gone_arg = s;
	for (i = 0; i < CONTROL_REPLY_MAX / 100000 + 10; i++)
		req_continue(req, json_pack("{s:s}", "text", big));
}

static void big(struct request *req)
{
	static char text[(2U << 20) + 100000];
	struct server *s = req->data;

	s->big++;
	memset(text, 'x', sizeof(text) - 1);
	req_reply(req, json_pack("{s:s}", "text", text));
}

static void count(struct request *req)
{
	((struct server *)req->data)->counted++;
	req_reply(req, nullptr);
}

static const struct control_method methods[] = {
    {"t.Echo", echo, ACCESS_ALL, false},
    {"t.Keep", keep, ACCESS_ALL, false},
    {"t.Gone", keep_until_gone, ACCESS_ALL, false},
    {"t.Job", job, ACCESS_ALL, false},
    {"t.Flood", flood, ACCESS_ALL, true},
    {"t.Count", count, ACCESS_ALL, false},
    {"t.Big", big, ACCESS_ALL, false},
    {nullptr, nullptr, ACCESS_ALL, false},
};

static int setup(void **state)
{
	struct server *s = calloc(1, sizeof(*s));
	struct err e = {0};

	assert_non_null(s);
	strcpy(s->dir, "/tmp/godwit-control-XXXXXX");
	assert_non_null(mkdtemp(s->dir));
	assert_int_equal(chmod(s->dir, 0711), 0); /* for other users */
	(void)snprintf(s->path, sizeof(s->path), "%s/control.sock", s->dir);
	assert_int_equal(loop_new(&s->loop), 0);
	assert_int_equal(control_open(s->loop, s->path, methods, s, 0, "interface t\n", &s->control, &e), 0);
	*state = s;
	return 0;
}

static int teardown(void **state)
{
	struct server *s = *state;

	control_free(s->control);
	loop_free(s->loop);
	(void)unlink(s->path);
	(void)rmdir(s->dir);
	free(s);
	return 0;
}

static int client(struct server *s)
{
	struct err e = {0};
	int fd = sock_connect_unix(s->path, SOCK_STREAM | SOCK_NONBLOCK, &e);

	assert_true(fd >= 0);
	return fd;
}

static void say(int fd, const char *text)
{
	assert_int_equal(send(fd, text, strlen(text) + 1, MSG_NOSIGNAL), (ssize_t)strlen(text) + 1);
}

/* Runs the server until the client has one more message, or its connection's end (""). */
static const char *hear(struct server *s, int fd)
{
	static char buf[8192];
	uint64_t deadline = clock_mono_ns() + 5 * NSEC_PER_SEC;
	size_t n = 0;
	ssize_t k;

	while (clock_mono_ns() < deadline) {
		assert_int_equal(loop_once(s->loop, 10), 0);
		while (n < sizeof(buf) - 1 && (k = recv(fd, buf + n, 1, MSG_DONTWAIT)) == 1)
			if (!buf[n++])
				return buf;
		if (n == 0 && (k == 0 || (k < 0 && errno == ECONNRESET)))
			return "";
	}
	fail_msg("no answer within 5 s");
	return nullptr;
}

static void one_request_one_reply(void **state)
{
	int fd = client(*state);

	say(fd, "{\"method\":\"t.Echo\",\"parameters\":{\"text\":\"h\xc3\xa4llo\"}}");
	assert_non_null(strstr(hear(*state, fd), "\"text\":\"h\xc3\xa4llo\""));
	say(fd, "{\"method\":\"org.varlink.service.GetInfo\"}");
	assert_non_null(strstr(hear(*state, fd), "\"vendor\":\"Godwit\""));
	(void)close(fd);
}

static void errors_have_varlink_names(void **state)
{
	static const char *const cases[][2] = {
	    {"{\"method\":\"t.Nothing\"}", "org.varlink.service.MethodNotFound"},
	    {"{\"method\":\"t.Echo\"}", "org.varlink.service.InvalidParameter"},
	    {"{\"method\":\"t.Echo\",\"parameters\":{\"text\":1}}", "org.varlink.service.InvalidParameter"},
	    {"{\"method\":\"t.Echo\",\"parameters\":{\"text\":\"a\\u0000b\"}}", ""},
	    {"{\"method\":\"t.Flood\"}", "org.varlink.service.ExpectedMore"},
	    {"{\"method\":\"org.varlink.service.GetInterfaceDescription\",\"parameters\":{\"interface\":\"x.y\"}}",
	     "org.varlink.service.InterfaceNotFound"},
	    {"{\"method\":\"t.Echo\",\"parameters\":[]}", ""},
	};
	const char *answer;
	size_t i;
	int fd;

	for (i = 0; i < ARRAY_SIZE(cases); i++) {
		fd = client(*state);
		say(fd, cases[i][0]);
		answer = hear(*state, fd);
		if (cases[i][1][0])
			assert_non_null(strstr(answer, cases[i][1]));
		else
			assert_string_equal(answer, ""); /* disconnected */
		(void)close(fd);
	}
}

static void requests_in_pieces_and_together(void **state)
{
	static const char text[] = "{\"method\":\"t.Echo\",\"parameters\":{\"text\":\"1\"}}\0{\"method\":\"t.Echo\","
				   "\"parameters\":{\"text\":\"2\"}}";
	struct server *s = *state;
	int fd = client(s);
	size_t i;

	for (i = 0; i < 60; i++) {
		assert_int_equal(send(fd, text + i, 1, 0), 1);
		assert_int_equal(loop_once(s->loop, 0), 0);
	}
	assert_true(send(fd, text + i, sizeof(text) - i, 0) > 0);
	assert_non_null(strstr(hear(s, fd), "\"1\""));
	assert_non_null(strstr(hear(s, fd), "\"2\""));
	(void)close(fd);
}

/* The second request of a connection waits for the first; another connection does not. */
static void a_pending_request_holds_its_connection_only(void **state)
{
	struct server *s = *state;
	int a = client(s), b = client(s);

	say(a, "{\"method\":\"t.Keep\"}");
	say(a, "{\"method\":\"t.Echo\",\"parameters\":{\"text\":\"later\"}}");
	say(b, "{\"method\":\"t.Echo\",\"parameters\":{\"text\":\"now\"}}");
	assert_non_null(strstr(hear(s, b), "now"));
	while (!s->kept)
		assert_int_equal(loop_once(s->loop, 1000), 0);
	req_refuse(s->kept, 50, "first %s", "\"quoted\" \xff");
	assert_non_null(strstr(hear(s, a), "already-there"));
	assert_non_null(strstr(hear(s, a), "later"));
	(void)close(a);
	(void)close(b);
}

/* Who answers a request still has others in hand; the next request might end them. */
static void an_answer_begins_nothing(void **state)
{
	struct server *s = *state;
	int fd = client(s);

	say(fd, "{\"method\":\"t.Keep\"}");
	say(fd, "{\"method\":\"t.Count\"}");
	while (!s->kept)
		assert_int_equal(loop_once(s->loop, 1000), 0);
	req_reply(s->kept, nullptr);
	assert_int_equal(s->counted, 0);
	(void)hear(s, fd);
	(void)hear(s, fd);
	assert_int_equal(s->counted, 1);
	(void)close(fd);
}

/* The same for an answer to a client that has gone, whose other requests have gone with it. */
static void an_answer_ends_no_request(void **state)
{
	struct server *s = *state;
	int fd = client(s);

	say(fd, "{\"method\":\"t.Gone\"}");
	while (!s->kept)
		assert_int_equal(loop_once(s->loop, 1000), 0);
	(void)close(fd);
	req_continue(s->kept, nullptr);
	assert_int_equal(s->gone, 0);
	while (!s->gone)
		assert_int_equal(loop_once(s->loop, 1000), 0);
}

static void who_asks_much_does_not_hold_up_others(void **state)
{
	static const char once[] = "{\"method\":\"t.Count\",\"oneway\":true}";
	struct server *s = *state;
	int much[10], fd = client(s);
	size_t i, k;

	for (i = 0; i < ARRAY_SIZE(much); i++) {
		much[i] = client(s);
		for (k = 0; k < 50; k++)
			say(much[i], once);
	}
	while (!s->counted) /* all have been let in, and what they say has been read */
		assert_int_equal(loop_once(s->loop, 1000), 0);
	say(fd, "{\"method\":\"t.Echo\",\"parameters\":{\"text\":\"one\"}}");
	assert_non_null(strstr(hear(s, fd), "one"));
	assert_true(s->counted < 50);
	while (s->counted < 50 * ARRAY_SIZE(much))
		assert_int_equal(loop_once(s->loop, 1000), 0);
	for (i = 0; i < ARRAY_SIZE(much); i++)
		(void)close(much[i]);
	(void)close(fd);
}

static void a_client_that_goes_is_told_to_its_request(void **state)
{
	struct server *s = *state;
	int fd = client(s);
	uint64_t deadline = clock_mono_ns() + 5 * NSEC_PER_SEC;

	say(fd, "{\"method\":\"t.Gone\"}");
	while (!s->kept && clock_mono_ns() < deadline)
		assert_int_equal(loop_once(s->loop, 10), 0);
	assert_non_null(s->kept);
	(void)close(fd);
	while (!s->gone && clock_mono_ns() < deadline)
		assert_int_equal(loop_once(s->loop, 10), 0);
	assert_int_equal(s->gone, 1);
	assert_int_equal(control_clients(s->control), 0);
}

static void a_client_that_does_not_read_is_cut(void **state)
{
	struct server *s = *state;
	int fd = client(s);
	uint64_t deadline = clock_mono_ns() + 120 * NSEC_PER_SEC; /* valgrind takes long for so many answers */

	say(fd, "{\"method\":\"t.Flood\",\"more\":true}");
	while (!s->gone && clock_mono_ns() < deadline)
		assert_int_equal(loop_once(s->loop, 10), 0);
	assert_int_equal(s->gone, 1);
	assert_int_equal(control_clients(s->control), 0);
	(void)close(fd);
}

static void too_long_a_request_is_cut(void **state)
{
	static char big[100000];
	struct server *s = *state;
	uint64_t deadline = clock_mono_ns() + 5 * NSEC_PER_SEC;
	int fd = client(s);
	ssize_t k = 1;

	memset(big, ' ', sizeof(big));
	while (k > 0 || errno == EAGAIN) {
		assert_true(clock_mono_ns() < deadline);
		k = send(fd, big, sizeof(big), MSG_NOSIGNAL | MSG_DONTWAIT);
		assert_int_equal(loop_once(s->loop, 10), 0);
	}
	assert_int_equal(errno, EPIPE);
	(void)close(fd);
}

static void oneway_has_no_reply(void **state)
{
	struct server *s = *state;
	int fd = client(s);

	say(fd, "{\"method\":\"t.Echo\",\"oneway\":true,\"parameters\":{\"text\":\"quiet\"}}");
	say(fd, "{\"method\":\"t.Echo\",\"parameters\":{\"text\":\"loud\"}}");
	assert_non_null(strstr(hear(s, fd), "loud"));
	(void)close(fd);
}

static void clients_are_bounded(void **state)
{
	struct server *s = *state;
	int fds[CONTROL_CLIENTS_MAX + CONTROL_CLIENTS_ROOT + 8];
	size_t i;

	for (i = 0; i < ARRAY_SIZE(fds); i++) {
		fds[i] = client(s);
		assert_int_equal(loop_once(s->loop, 0), 0);
	}
	assert_true(control_clients(s->control) <= CONTROL_CLIENTS_MAX + CONTROL_CLIENTS_ROOT);
	assert_true(control_clients(s->control) >= CONTROL_CLIENTS_PER_USER);
	for (i = 0; i < ARRAY_SIZE(fds); i++)
		(void)close(fds[i]);
}

/* Each stays below its own bound. */
static void what_a_user_leaves_lying_is_bounded(void **state)
{
	enum { FIT = CONTROL_USER_BYTES / (4 << 20) - 1 }; /* a reply takes 4 MiB, and the requests a bit */
	struct server *s = *state;
	int fds[FIT + 1];
	size_t i;

	for (i = 0; i < ARRAY_SIZE(fds); i++) {
		fds[i] = client(s);
		say(fds[i], "{\"method\":\"t.Big\"}");
		while (s->big == i)
			assert_int_equal(loop_once(s->loop, 1000), 0);
	}
	assert_int_equal(loop_once(s->loop, 0), 0);
	assert_int_equal(control_clients(s->control), FIT);
	for (i = 0; i < ARRAY_SIZE(fds); i++)
		(void)close(fds[i]);
}

static int client_of(struct server *s, uid_t uid)
{
	int fd;

	assert_int_equal(seteuid(uid), 0);
	fd = client(s);
	assert_int_equal(seteuid(0), 0);
	assert_int_equal(loop_once(s->loop, 0), 0);
	return fd;
}

/* Two users take all the places that one can have; root and a third one are served all the same. */
static void nobody_is_locked_out_by_silence(void **state)
{
	static const char echo_it[] = "{\"method\":\"t.Echo\",\"parameters\":{\"text\":\"here\"}}";
	struct server *s = *state;
	int fds[CONTROL_CLIENTS_MAX], root, third;
	uint64_t until;
	size_t i;

	if (geteuid() != 0) {
		print_message("only root can connect as several users\n");
		skip();
	}
	for (i = 0; i < ARRAY_SIZE(fds); i++)
		fds[i] = client_of(s, 4242 + i % 2);
	assert_int_equal(control_clients(s->control), CONTROL_CLIENTS_MAX);
	root = client_of(s, 0);
	say(root, echo_it);
	assert_non_null(strstr(hear(s, root), "here"));
	(void)close(root);
	until = clock_mono_ns() + CONTROL_SILENT_NS;
	while (clock_mono_ns() < until)
		assert_int_equal(loop_once(s->loop, 100), 0);
	third = client_of(s, 4244);
	say(third, echo_it);
	assert_non_null(strstr(hear(s, third), "here"));
	assert_int_equal(control_clients(s->control), CONTROL_CLIENTS_MAX);
	(void)close(third);
	for (i = 0; i < ARRAY_SIZE(fds); i++)
		(void)close(fds[i]);
}

/* Lets the server take one more job, which waits or is refused. */
static int submit(struct server *s, int fd)
{
	unsigned before = s->jobs;

	say(fd, "{\"method\":\"t.Job\"}");
	for (int round = 0; s->jobs == before; round++) {
		assert_in_range(round, 0, 10);
		assert_int_equal(loop_once(s->loop, 1000), 0);
	}
	return fd;
}

static void assert_answer(struct server *s, int fd, const char *part)
{
	assert_non_null(strstr(hear(s, fd), part));
	assert_int_equal(close(fd), 0);
}

static void waiting_jobs_leave_room_for_questions(void **state)
{
	enum { PLACES = BOTH_ENDS / 2, OF_ONE = PLACES * 3 / 4, OF_ALL = PLACES * 7 / 8 };
	struct server *s = *state;
	int fds[OF_ALL], fd;
	size_t n = 0;

	static_assert(OF_ONE > CONTROL_CLIENTS_PER_USER);
	if (geteuid() != 0) {
		print_message("only root can connect as several users\n");
		skip();
	}
	while (n < OF_ONE)
		fds[n++] = submit(s, client_of(s, 4242));
	assert_answer(s, submit(s, client_of(s, 4242)), "jobs of yours are waiting");
	while (n < OF_ALL)
		fds[n++] = submit(s, client_of(s, 4243));
	assert_answer(s, submit(s, client_of(s, 4244)), "\"full\"");
	fd = client_of(s, 4242);
	say(fd, "{\"method\":\"t.Echo\",\"parameters\":{\"text\":\"here\"}}");
	assert_answer(s, fd, "here");

	/* A job that begins makes room for the next, and so does one that goes. */
	req_reply(take_ptr(s->kept), nullptr);
	fd = submit(s, client_of(s, 4244));
	assert_non_null(s->kept);
	assert_int_equal(close(fd), 0);
	assert_int_equal(loop_once(s->loop, 1000), 0);
	assert_null(s->kept);
	fd = submit(s, client_of(s, 4244));
	assert_non_null(s->kept);
	assert_int_equal(close(fd), 0);
	while (n)
		assert_int_equal(close(fds[--n]), 0);
}

/* The CPU time of the cheapest of many batches of short connections. */
static uint64_t cost_of_requests(struct server *s)
{
	uint64_t least = UINT64_MAX;

	for (int batch = 0; batch < 20; batch++) {
		uint64_t begun = clock_cpu_ns(), took;

		for (int i = 0; i < 10; i++) {
			int fd = client(s);

			say(fd, "{\"method\":\"t.Count\"}");
			for (unsigned before = s->counted; s->counted == before;)
				assert_int_equal(loop_once(s->loop, 1000), 0);
			assert_int_equal(close(fd), 0);
		}
		took = clock_cpu_ns() - begun;
		least = MIN(least, took);
	}
	return least;
}

static void waiting_jobs_slow_no_request(void **state)
{
	struct server *s = *state;
	uint64_t alone = cost_of_requests(s), beside;
	int fds[6000];

	for (size_t i = 0; i < ARRAY_SIZE(fds); i++)
		fds[i] = submit(s, client(s));
	beside = cost_of_requests(s);
	for (size_t i = 0; i < ARRAY_SIZE(fds); i++)
		assert_int_equal(close(fds[i]), 0);
	assert_in_range(beside, 0, 4 * alone);
}

int main(void)
{
	struct rlimit files;

	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(complete_messages_are_found),
	    cmocka_unit_test(what_is_no_call_is_refused),
	    cmocka_unit_test_setup_teardown(one_request_one_reply, setup, teardown),
	    cmocka_unit_test_setup_teardown(errors_have_varlink_names, setup, teardown),
	    cmocka_unit_test_setup_teardown(requests_in_pieces_and_together, setup, teardown),
	    cmocka_unit_test_setup_teardown(a_pending_request_holds_its_connection_only, setup, teardown),
	    cmocka_unit_test_setup_teardown(a_client_that_goes_is_told_to_its_request, setup, teardown),
	    cmocka_unit_test_setup_teardown(a_client_that_does_not_read_is_cut, setup, teardown),
	    cmocka_unit_test_setup_teardown(too_long_a_request_is_cut, setup, teardown),
	    cmocka_unit_test_setup_teardown(oneway_has_no_reply, setup, teardown),
	    cmocka_unit_test_setup_teardown(clients_are_bounded, setup, teardown),
	    cmocka_unit_test_setup_teardown(what_a_user_leaves_lying_is_bounded, setup, teardown),
	    cmocka_unit_test_setup_teardown(nobody_is_locked_out_by_silence, setup, teardown),
	    cmocka_unit_test_setup_teardown(waiting_jobs_leave_room_for_questions, setup, teardown),
	    cmocka_unit_test_setup_teardown(waiting_jobs_slow_no_request, setup, teardown),
	    cmocka_unit_test_setup_teardown(an_answer_begins_nothing, setup, teardown),
	    cmocka_unit_test_setup_teardown(an_answer_ends_no_request, setup, teardown),
	    cmocka_unit_test_setup_teardown(who_asks_much_does_not_hold_up_others, setup, teardown),
	};

	if (getrlimit(RLIMIT_NOFILE, &files) < 0 || files.rlim_max < BOTH_ENDS) {
		(void)puts("so many files may not be open here");
		return 77;
	}
	files.rlim_cur = BOTH_ENDS;
	(void)!setrlimit(RLIMIT_NOFILE, &files);
	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
