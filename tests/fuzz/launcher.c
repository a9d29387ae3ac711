/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What a daemon asks of the launcher, and an agent of its opener. Nothing is started, and there is no control group.
 * Input: frames. Must hold: only a helper of Godwit would be started, never for the daemon's user, and no command for
 * root.
 */
#include <fcntl.h>
#include <sys/socket.h>
#include "input.h"
#include "launch/children.h"
#include "launch/requests.h"

int opener_main(int argc, char **argv);
#define main opener_main
#include "launch/opener.c"
#undef main

#define DAEMON_USER 1234
#define CHILD 77

int __wrap_spawn_find(const char *name, char *buf, size_t cap, struct err *e);
int __wrap_spawn_find(const char *name, char *buf, size_t cap, struct err *e)
{
	return snprintf(buf, cap, "%s", name) < 0 ? -EIO : 0;
}

void __wrap_spawn_zygote(struct zygote *z, char *path);
void __wrap_spawn_zygote(struct zygote *z, char *path)
{
}

pid_t children_start(struct launcher *l, char *const argv[], struct zygote *z, const char *group, int connection,
		     struct err *e)
{
	bool is_hook = !strcmp(argv[0], "godwit-hook");
	const char *uid = !strcmp(argv[0], "godwit-executor") ? argv[6]
			  : is_hook || connection >= 0        ? argv[2]
							      : nullptr;

	must(!strncmp(argv[0], "godwit-", 7) && (z || uid));
	must(!uid || (strtoul(uid, nullptr, 10) != DAEMON_USER && (is_hook || strtoul(uid, nullptr, 10) != 0)));
	for (size_t i = 1; argv[i]; i++)
		must(strlen(argv[i]) <= 600 && (!is_hook || i < 5 || !strncmp(argv[i], "GODWIT_", 7)));
	return CHILD;
}

bool children_has(struct launcher *l, int64_t pid)
{
	return pid == CHILD;
}

void children_end(struct launcher *l, pid_t pid)
{
	must(pid == CHILD);
}

int user_become(const char *name, uid_t uid)
{
	return -EPERM;
}

static void ask_opener(int agent, const struct buf *frame)
{
	_cleanup_close_ int fd = -1;
	int32_t error;

	must(send(agent, buf_head(frame), frame->len, 0) > 0);
	if (serve_request())
		must(sock_recv_fd(agent, &error, sizeof(error), &fd) == sizeof(error) && (fd >= 0) == !error);
}

static void ask_launcher(int connection, const struct buf *frame)
{
	static struct launcher l = {.run = "/nonexistent", .user = DAEMON_USER, .who = EXEC_USERS};
	struct client c = {.launcher = &l, .fd = -1};
	struct order o = {.fd = connection};
	struct err e = {0};
	pid_t pid = 0;

	if (requests_serve(&c, buf_head(frame), frame->len, &o, &pid, &e) == 0)
		must(pid >= 0 || e.text[0]);
}

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	_cleanup_(buf_release) struct buf frame = {0};
	struct input in = {p, n};
	static int pair[2] = {-1};

	if (pair[0] < 0)
		must(socketpair(AF_UNIX, SOCK_SEQPACKET, 0, pair) == 0 && dup2(pair[1], STDIN_FILENO) == 0);
	for (; input_next(&in); buf_clear(&frame)) {
		must(wire_pass_on(&in.h, in.body, &frame) == 0);
		(in.h.type == WIRE_DIRECT_OPEN ? ask_opener : ask_launcher)(pair[0], &frame);
	}
	return 0;
}
