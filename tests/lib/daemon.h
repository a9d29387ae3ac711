/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * godwitd within a test: node "me" of a cluster of its own, with all methods on its control socket, no network and a
 * launcher that never answers. It knows one more node, n2, which lets everybody connect and says nothing.
 * Promise: daemon_down() leaves nothing behind. Must not: be used twice in one program.
 */
#ifndef GODWIT_TEST_DAEMON_H
#define GODWIT_TEST_DAEMON_H

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/wait.h>

int godwitd_main(int argc, char **argv);
#define main godwitd_main
#include "node/main.c"
#undef main
#include "keys/requests.h"
#include "node/cluster/gossip.h"

static struct node me;
static char daemon_dir[] = "/tmp/godwit-daemon-XXXXXX";
static int daemon_n2 = -1, daemon_launcher = -1;
static pid_t daemon_keys;

static void daemon_must(int r, const char *what)
{
	if (r >= 0)
		return;
	(void)fprintf(stderr, "%s: %s\n", what, strerror(-r));
	abort();
}

static inline void daemon_knows_n2(void)
{
	static uint64_t seq;
	struct sockaddr_in at = {.sin_family = AF_INET};
	socklen_t len = sizeof(at);
	struct wire_node_entry n2 = {.name = wire_str("n2"),
				     .address = wire_str("127.0.0.1"),
				     .incarnation = 1,
				     .seq = ++seq,
				     .state = POLICY_UP,
				     .cpus_milli = 64000,
				     .speed = 2000,
				     .mem_total = 1ULL << 40,
				     .mem_free = 1ULL << 39,
				     .version = wire_str(GODWIT_VERSION)};

	daemon_must(getsockname(daemon_n2, (struct sockaddr *)&at, &len), "the address of n2");
	n2.port = ntohs(at.sin_port);
	policy_entry(&me, &n2, nullptr);
}

static inline void daemon_has_launcher(void)
{
	_cleanup_close_ int listener = -1;
	struct err e = {0};
	char path[100];

	(void)snprintf(path, sizeof(path), "%s/launcher.sock", daemon_dir);
	listener = sock_listen_unix(path, SOCK_SEQPACKET | SOCK_NONBLOCK, 0600, &e);
	daemon_must(listener, e.text);
	launcher_connect(&me);
	daemon_launcher = accept4(listener, nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK);
	daemon_must(daemon_launcher < 0 ? -errno : 0, "the launcher");
}

/* godwit-keys, without its filter. */
static inline void daemon_has_keys(void)
{
	static struct monitor monitor = {.state_dir = daemon_dir, .run_dir = daemon_dir};
	struct err e = {0};
	int pair[2];

	daemon_must(keys_init(daemon_dir, "me", &e), e.text);
	daemon_must(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair), "sockets");
	daemon_keys = fork();
	(void)close(pair[daemon_keys != 0]);
	while (daemon_keys == 0)
		if (requests_serve(&monitor, pair[1]) < 0)
			_exit(0);
	me.keys_fd = pair[0];
	daemon_must(key_monitor_load(&me, &e), e.text);
}

static inline void daemon_up(void)
{
	char path[100];
	struct err e = {0};

	log_open("daemon", LOG_ERROR_);
	daemon_must(make_parts(&me) ? 0 : -ENOMEM, "the parts");
	settings_init(&me.settings);
	daemon_must(mkdtemp(daemon_dir) ? 0 : -errno, daemon_dir);
	(void)snprintf(me.cfg.state_dir, sizeof(me.cfg.state_dir), "%s", daemon_dir);
	(void)snprintf(me.cfg.run_dir, sizeof(me.cfg.run_dir), "%s", daemon_dir);
	(void)snprintf(me.cfg.file, sizeof(me.cfg.file), "%s/none.conf", daemon_dir);
	(void)snprintf(me.name, sizeof(me.name), "me");
	(void)snprintf(me.address, sizeof(me.address), "127.0.0.1");
	me.port = 1;
	me.speed = POLICY_SPEED_STANDARD;
	me.uid = geteuid();
	daemon_must(loop_new(&me.loop), "the loop");
	daemon_has_keys();
	me.incarnation = clock_real_ns();
	me.started_ns = clock_mono_ns();
	sampler_init(me.sampler);
	daemon_must(sampler_step(me.sampler, me.started_ns), "/proc");
	daemon_must(policy_open(&me, &e), e.text);
	daemon_has_launcher();
	(void)snprintf(path, sizeof(path), "%s/control.sock", daemon_dir);
	daemon_must(control_open(me.loop, path, node_methods, &me, me.uid, interface_text, &me.control, &e), e.text);
	daemon_n2 = sock_listen_tcp("127.0.0.1", 0, &e);
	daemon_must(daemon_n2, e.text);
	daemon_knows_n2();
}

/* What the daemon does once a second, now. */
static inline void daemon_second(void)
{
	uint8_t bytes[4096];

	loop_remove(take_ptr(me.second));
	on_second(&me);
	while (recv(daemon_launcher, bytes, sizeof(bytes), MSG_DONTWAIT) > 0)
		;
}

static inline void daemon_down(void)
{
	const struct dirent *entry;
	DIR *dir;

	stop_daemon(&me);
	(void)kill(daemon_keys, SIGKILL);
	(void)waitpid(daemon_keys, nullptr, 0);
	dir = opendir(daemon_dir); /* Btrfs lists no file that is made later */
	(void)close(daemon_launcher);
	(void)close(daemon_n2);
	while (dir && (entry = readdir(dir)))
		(void)unlinkat(dirfd(dir), entry->d_name, 0);
	if (dir)
		(void)closedir(dir);
	(void)rmdir(daemon_dir);
}

#endif
