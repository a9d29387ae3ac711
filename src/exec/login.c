/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See login.h. The child answers ASK_CHECK with one byte. When the account is closed, it shuts down its sending side.
 */
#include "login.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>
#include "../base/account.h"
#include "../base/clock.h"
#include "../base/sock.h"
#include "../wire/reasons.h"

constexpr uint64_t RECHECK_NS = 60 * NSEC_PER_SEC;
constexpr uint64_t ANSWER_NS = 6 * NSEC_PER_SEC;
constexpr uint64_t POLL_NS = 5 * NSEC_PER_MSEC; /* Requests for files come too fast to poll for each. */
constexpr char ASK_CHECK = 'c';
constexpr char ASK_SESSION = 's';

static uint64_t state_of_files(void)
{
	static const char *const files[] = {"/etc/passwd", "/etc/shadow"};
	uint64_t sum = 0;

	for (size_t i = 0; i < ARRAY_SIZE(files); i++) {
		struct stat st = {};

		(void)stat(files[i], &st);
		sum = sum * 31 + st.st_ino + (uint64_t)st.st_ctim.tv_sec * NSEC_PER_SEC + (uint64_t)st.st_ctim.tv_nsec;
	}
	return sum;
}

[[noreturn]] static void watch_account(const char *user)
{
	uint64_t due = clock_mono_ns() + RECHECK_NS;
	struct pam_handle *session = nullptr;

	(void)prctl(PR_SET_NAME, "godwit-login");
	(void)close_range(3, ~0U, 0);
	for (;;) {
		struct err e = {};
		char ask = 0;

		if (sock_wait(STDIN_FILENO, POLLIN, due) > 0 && recv(STDIN_FILENO, &ask, 1, 0) != 1)
			break;
		if (ask == ASK_SESSION) {
			session = session ? session : account_open_session(user);
			continue;
		}
		due = clock_mono_ns() + RECHECK_NS;
		if (account_check(user, &e) < 0)
			(void)shutdown(STDIN_FILENO, SHUT_WR);
		else if (ask)
			(void)!send(STDIN_FILENO, &ask, 1, MSG_NOSIGNAL | MSG_DONTWAIT);
	}
	account_close_session(session);
	_exit(0);
}

int login_start(struct login *ret, const char *user, struct err *e)
{
	int pair[2], r;

	*ret = (struct login){.files = state_of_files()};
	if (account_check(user, e) < 0) {
		e->reason = REASON_USER;
		return e->code;
	}
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) < 0)
		return err_reason(e, REASON_INTERNAL, -errno, "no socket: %s", strerror(errno));
	ret->pid = fork();
	r = ret->pid < 0 || dup2(pair[ret->pid == 0], STDIN_FILENO) < 0 ? -errno : 0;
	if (ret->pid == 0)
		watch_account(user);
	(void)close(pair[0]);
	(void)close(pair[1]);
	return r < 0 ? err_reason(e, REASON_INTERNAL, r, "no process can be started: %s", strerror(-r)) : 0;
}

bool login_is_open(struct login *l)
{
	uint64_t now = clock_mono_ns(), files;
	char answer;

	if (!l->pid || l->closed || now < l->polled_ns + POLL_NS)
		return !l->closed;
	l->polled_ns = now;
	files = state_of_files();
	/* A slow name service closes nothing. Its late answer is read by a later call. */
	if (files != l->files && send(STDIN_FILENO, &(char){ASK_CHECK}, 1, MSG_NOSIGNAL | MSG_DONTWAIT) == 1)
		(void)!sock_wait(STDIN_FILENO, POLLIN, now + ANSWER_NS);
	l->files = files;
	l->closed = recv(STDIN_FILENO, &answer, 1, MSG_DONTWAIT) == 0;
	return !l->closed;
}

void login_open_session(struct login *l)
{
	if (l->pid && !l->in_session)
		(void)!send(STDIN_FILENO, &(char){ASK_SESSION}, 1, MSG_NOSIGNAL | MSG_DONTWAIT);
	l->in_session = true;
}
