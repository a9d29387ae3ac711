/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A whole daemon and clients that do not wait for their answers, while the processes end that they ask for. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/wait.h>
#include "lib/daemon.h"
#include <cmocka.h>

#define REGISTER "{\"method\":\"org.godwit.Register\",\"parameters\":{\"pid\":%d,\"node\":\"n2\"}}"
#define MIGRATE "{\"method\":\"org.godwit.Migrate\",\"parameters\":{\"pid\":%d,\"to\":\"n2\"}}"

static pid_t child[6];

static int setup(void **state)
{
	daemon_up();
	for (size_t i = 0; i < ARRAY_SIZE(child); i++) {
		child[i] = fork();
		if (child[i] == 0) {
			(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
			(void)pause();
			_exit(0);
		}
	}
	return 0;
}

static int teardown(void **state)
{
	daemon_down();
	for (size_t i = 0; i < ARRAY_SIZE(child); i++) {
		(void)kill(child[i], SIGKILL);
		(void)waitpid(child[i], nullptr, 0);
	}
	return 0;
}

static int client(void)
{
	char path[100];
	int fd;

	(void)snprintf(path, sizeof(path), "%s/control.sock", daemon_dir);
	fd = sock_connect_unix(path, SOCK_STREAM | SOCK_NONBLOCK, nullptr);
	assert_true(fd >= 0);
	return fd;
}

static void rounds(int n)
{
	while (n-- > 0)
		assert_int_equal(loop_once(me.loop, 0), 0);
}

_printf_(2, 3) static void ask(int fd, const char *format, ...)
{
	char text[200];
	va_list ap;
	int n;

	va_start(ap, format);
	n = vsnprintf(text, sizeof(text), format, ap);
	va_end(ap);
	assert_int_equal(send(fd, text, (size_t)n + 1, MSG_NOSIGNAL), n + 1);
}

/* The next answer. It has to come before anybody else's patience is over. */
static const char *answer(int fd)
{
	static char text[4096];
	uint64_t deadline = clock_mono_ns() + 4 * NSEC_PER_SEC;
	size_t n = 0;

	while (clock_mono_ns() < deadline) {
		while (n < sizeof(text) && recv(fd, text + n, 1, MSG_DONTWAIT) == 1)
			if (!text[n++])
				return text;
		assert_int_equal(loop_once(me.loop, 10), 0);
	}
	fail_msg("no answer");
	return nullptr;
}

/* An answer to who waits for his turn lets his client ask the next thing, which ends the turn of another. */
static void turns_end_each_other(void **state)
{
	int fd[7];

	for (int i = 0; i < 7; i++)
		fd[i] = client();
	for (int i = 2; i < 6; i++) { /* as many as may leave at once */
		ask(fd[i], REGISTER, child[i]);
		assert_non_null(strstr(answer(fd[i]), "\"again\":false"));
	}
	ask(fd[0], REGISTER, child[0]);
	ask(fd[0], REGISTER, child[1]);
	rounds(4);
	ask(fd[1], REGISTER, child[1]);
	rounds(4);
	ask(fd[6], REGISTER, child[0]);
	assert_non_null(strstr(answer(fd[0]), "\"again\":true"));
	assert_non_null(strstr(answer(fd[1]), "\"again\":true"));
	for (int i = 0; i < 7; i++)
		(void)close(fd[i]);
	rounds(4);
}

/* One that has ended can be asked for until its parent has taken notice. */
static void a_process_ends_while_it_is_moved(void **state)
{
	int fd = client();
	siginfo_t info;

	ask(fd, MIGRATE, child[0]);
	ask(fd, MIGRATE, child[0]);
	rounds(4);
	assert_non_null(me.moves);
	assert_int_equal(kill(child[0], SIGKILL), 0);
	assert_int_equal(waitid(P_PID, (id_t)child[0], &info, WEXITED | WNOWAIT), 0);
	daemon_second();
	assert_non_null(strstr(answer(fd), "no-process"));
	rounds(4);
	daemon_second();
	assert_non_null(strstr(answer(fd), "zombie"));
	assert_null(me.moves);
	(void)close(fd);
	rounds(2);
}

/* Its node leaves the cluster, or the daemon ends. */
static void who_waits_for_a_move_is_told_its_end(void **state)
{
	int fd = client();

	ask(fd, MIGRATE, child[2]);
	rounds(4);
	assert_non_null(me.moves);
	moves_free(&me);
	assert_non_null(strstr(answer(fd), "leaving"));
	assert_null(me.moves);
	(void)close(fd);
	rounds(2);
}

static int stranger(const char *from, const struct sockaddr_in *to)
{
	struct sockaddr_in at = {.sin_family = AF_INET};
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

	assert_int_equal(inet_pton(AF_INET, from, &at.sin_addr), 1);
	assert_int_equal(bind(fd, (const struct sockaddr *)&at, sizeof(at)), 0);
	assert_int_equal(connect(fd, (const struct sockaddr *)to, sizeof(*to)), 0);
	return fd;
}

/* One address opens all the connections that may wait for their handshake, and says nothing; whoever does is answered,
 * from there and from others. */
static void no_address_keeps_others_out(void **state)
{
	struct wire_preamble other = {.version = WIRE_PROTOCOL + 1, .kind = WIRE_KIND_PEER};
	uint8_t bytes[WIRE_PREAMBLE_SIZE];
	struct sockaddr_in port;
	socklen_t len = sizeof(port);
	int fd[100], honest;
	struct err e = {0};

	(void)snprintf(me.cfg.listen, sizeof(me.cfg.listen), "127.0.0.1");
	me.port = 0; /* any */
	assert_int_equal(peers_listen(&me, &e), 0);
	assert_int_equal(getsockname(me.listen_fd, (struct sockaddr *)&port, &len), 0);
	for (size_t i = 0; i < ARRAY_SIZE(fd); i++) {
		fd[i] = stranger("127.0.0.2", &port);
		rounds(1);
	}
	for (size_t i = 0; i < 2; i++) {
		honest = stranger(i ? "127.0.0.3" : "127.0.0.2", &port);
		wire_preamble_encode(&other, bytes);
		assert_int_equal(send(honest, bytes, sizeof(bytes), MSG_NOSIGNAL), sizeof(bytes));
		rounds(4);
		assert_int_equal(recv(honest, bytes, sizeof(bytes), MSG_DONTWAIT), sizeof(bytes));
		(void)close(honest);
	}
	for (size_t i = 0; i < ARRAY_SIZE(fd); i++)
		(void)close(fd[i]);
	rounds(4);
}

/* A node that went by another name than its certificate's would be refused by all others. */
static void a_damaged_file_changes_no_name(void **state)
{
	static const char *const files[] = {"{\"name\": \"\", \"port\": 65536}", "{\"name\": \"a\\nb\", \"port\": 0}",
					    "{\"name\": \"other\", \"port\": -1}", "{\"name\": 5}", "{"};
	static struct node other;
	char path[100];

	(void)snprintf(path, sizeof(path), "%s/node.json", daemon_dir);
	for (size_t i = 0; i < ARRAY_SIZE(files); i++) {
		struct err e = {0};

		other = (struct node){.cfg = {.run_dir = ""}, .keys_fd = -1};
		(void)snprintf(other.cfg.state_dir, sizeof(other.cfg.state_dir), "%s", daemon_dir);
		assert_int_equal(file_write_atomic(path, files[i], strlen(files[i]), 0600), 0);
		assert_int_equal(state_load(&other, &e), 0);
		assert_string_equal(other.name, "me");
		assert_int_equal(other.port, NODE_PORT);
		keys_free(other.keys);
	}
}

/* The policy makes no step in between. */
static void a_nodes_age_counts_until_the_question(void **state)
{
	_cleanup_close_ int fd = client();
	const char *n2;

	daemon_knows_n2();
	for (uint64_t until = clock_mono_ns() + 30 * NSEC_PER_MSEC; clock_mono_ns() < until;)
		;
	ask(fd, "{\"method\":\"org.godwit.Nodes\"}");
	n2 = strstr(answer(fd), "\"n2\"");
	assert_non_null(n2);
	assert_in_range(atoi(strstr(n2, "\"age_ms\":") + strlen("\"age_ms\":")), 30, 20000);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_nodes_age_counts_until_the_question),
	    cmocka_unit_test(turns_end_each_other),
	    cmocka_unit_test(a_process_ends_while_it_is_moved),
	    cmocka_unit_test(who_waits_for_a_move_is_told_its_end),
	    cmocka_unit_test(no_address_keeps_others_out),
	    cmocka_unit_test(a_damaged_file_changes_no_name),
	};

	return cmocka_run_group_tests(tests, setup, teardown);
}
