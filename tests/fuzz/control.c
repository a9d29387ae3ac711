/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The whole daemon, four clients that do not wait for their answers, and six processes that end while they are asked
 * for. Input: three letters for each step: what is done, by which client, to which process. Must hold: the daemon
 * lives, and everybody who still waits at the end is answered when the other node is lost.
 */
#include <sched.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include "lib/daemon.h"
#include "node/cluster/conns.h"

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n);

static const struct {
	char letter;
	const char *method, *parameters, *flags;
} requests[] = {
    {'r', "Register", ",\"node\":\"n2\"", ""},
    {'b', "Register", "", ""},
    {'m', "Migrate", ",\"to\":\"n2\"", ""},
    {'d', "Migrate", ",\"to\":\"n2\",\"dry_run\":true", ""},
    {'w', "Why", "", ""},
    {'t', "Trace", "", ",\"more\":true"},
    {'p', "Pin", ",\"pinned\":true", ""},
    {'i', "Treat", ",\"as\":\"io\"", ""},
    {'n', "Nodes", "", ""},
    {'o', "Processes", ",\"all\":true", ",\"oneway\":true"},
    {'e', "ExecOpen", ",\"node\":\"n2\"", ""},
    {'s', "NodeSet", ",\"node\":\"n2\",\"action\":\"stay\"", ""},
};

#define SECONDS_MOST 2 /* in one input, as each costs more than all its requests */

static int client[4] = {-1, -1, -1, -1};
static pid_t child[6];
static bool ended[6];
static unsigned seconds;

static void rounds(int k)
{
	while (k-- > 0)
		daemon_must(loop_once(me.loop, 0), "the loop");
}

static void hang_up(int i)
{
	if (client[i] >= 0)
		(void)close(take_fd(&client[i]));
}

static void ask(int i, size_t what, pid_t pid)
{
	char text[300];
	int n;

	if (client[i] < 0) {
		(void)snprintf(text, sizeof(text), "%s/control.sock", daemon_dir);
		client[i] = sock_connect_unix(text, SOCK_STREAM | SOCK_NONBLOCK, nullptr);
	}
	n = snprintf(text, sizeof(text), "{\"method\":\"org.godwit.%s\",\"parameters\":{\"pid\":%d%s}%s}",
		     requests[what].method, pid, requests[what].parameters, requests[what].flags);
	(void)!send(client[i], text, (size_t)n + 1, MSG_NOSIGNAL);
}

/* It can still be asked for, until somebody has waited for it. */
static void end_process(int k)
{
	siginfo_t info;

	(void)kill(child[k], SIGKILL);
	(void)waitid(P_PID, (id_t)child[k], &info, WEXITED | WNOWAIT);
	ended[k] = true;
}

/* In our memory, as to copy that of a sanitizer takes milliseconds. */
__attribute__((no_sanitize_address)) static int wait_for_ever(void *arg)
{
	(void)syscall(SYS_prctl, PR_SET_PDEATHSIG, SIGKILL);
	(void)syscall(SYS_close_range, 3, ~0U, 0);
	for (;;)
		(void)syscall(SYS_ppoll, nullptr, 0, nullptr, nullptr, 0);
	return 0;
}

static void begin_process(int k)
{
	static alignas(16) char stacks[ARRAY_SIZE(child)][16384];

	if (child[k])
		(void)waitpid(child[k], nullptr, 0);
	child[k] = clone(wait_for_ever, stacks[k] + sizeof(stacks[k]), CLONE_VM | SIGCHLD, nullptr);
	ended[k] = false;
}

static void lose_n2(void)
{
	struct peer *n2 = peer_find(&me, "n2");
	struct err e = {0};

	(void)err_set(&e, -ECONNRESET, "lost by the test");
	if (n2 && n2->out)
		conn_fail(n2->out, &e);
	if (n2)
		n2->not_before_ns = 0;
}

static void finish(void)
{
	daemon_down();
	for (size_t k = 0; k < ARRAY_SIZE(child); k++) {
		(void)kill(child[k], SIGKILL);
		(void)waitpid(child[k], nullptr, 0);
	}
}

static void step(uint8_t what, int i, int k)
{
	if (what == 'k')
		end_process(k);
	else if (what == 'x')
		hang_up(i);
	else if (what == '1' && seconds++ < SECONDS_MOST)
		daemon_second();
	else if (what == 'l')
		lose_n2();
	else if (what == '.')
		rounds(1 + k);
	for (size_t r = 0; r < ARRAY_SIZE(requests); r++) {
		if (requests[r].letter == what)
			ask(i, r, child[k]);
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	static bool begun;

	if (!begun) {
		for (int k = 0; k < 6; k++)
			begin_process(k);
		daemon_up();
		(void)atexit(finish);
		begun = true;
	}
	daemon_knows_n2();
	seconds = 0;
	for (size_t at = 0; at + 3 <= n && at < 300; at += 3)
		step(p[at], p[at + 1] % 4, p[at + 2] % 6);
	rounds(8);
	for (int i = 0; i < 4; i++)
		hang_up(i);
	rounds(8);
	lose_n2();
	rounds(8);
	for (int k = 0; k < 6; k++) {
		if (ended[k])
			begin_process(k);
	}
	return 0;
}
