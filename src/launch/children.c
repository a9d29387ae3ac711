/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The helpers that the launcher has started; see children.h.
 */
#include "children.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>
#include "base/clock.h"
#include "base/fault.h"
#include "base/leases.h"
#include "base/log.h"
#include "base/sock.h"
#include "quotas.h"
#include "shares.h"
#include "watchers.h"

#define CHILDREN_MAX 4096
#define SWEEP_NS (100 * NSEC_PER_MSEC)
#define SWEEPS 50
#define TERM_NS (2 * NSEC_PER_SEC) /* from SIGTERM to SIGKILL */
#define FILES_AGAIN_NS (2 * NSEC_PER_SEC)

struct child {
	struct child *next;
	struct launcher *launcher;
	struct loop_watch *killer;
	pid_t pid;
};

pid_t children_start(struct launcher *l, char *const argv[], struct zygote *z, const char *group, int connection,
		     struct err *e)
{
	struct child *c;
	pid_t pid;

	if (l->n_children >= CHILDREN_MAX)
		return err_set(e, -EAGAIN, "%u helpers run already", l->n_children);
	if (fault_point(FAULT_LAUNCH_FORK) < 0)
		return err_set(e, -EIO, "fault point launch-fork");
	c = calloc(1, sizeof(*c));
	if (!c)
		return err_set(e, -ENOMEM, "out of memory");
	if (connection >= 0)
		pid = spawn_connected(argv, connection, e);
	else
		pid = z ? spawn_by_zygote(z, argv, group, e) : spawn_helper(argv, true, group, e);
	if (pid < 0) {
		free(c);
		return pid;
	}
	*c = (struct child){.next = l->children, .launcher = l, .pid = pid};
	l->children = c;
	l->n_children++;
	return pid;
}

static void kill_late(void *arg)
{
	struct child *c = arg;

	c->killer = nullptr;
	(void)kill(c->pid, SIGKILL);
}

static struct child *child_find(struct launcher *l, int64_t pid)
{
	struct child *c;

	for (c = l->children; c && c->pid != pid; c = c->next)
		;
	return c;
}

bool children_has(struct launcher *l, int64_t pid)
{
	return child_find(l, pid) != nullptr;
}

/* A helper that is asked first can clean up behind itself; one that does not listen is ended. */
void children_end(struct launcher *l, pid_t pid)
{
	struct child *c = child_find(l, pid);

	(void)kill(c->pid, SIGTERM);
	if (!c->killer)
		c->killer = loop_add_timer(l->loop, clock_mono_ns() + TERM_NS, kill_late, c);
	if (!c->killer)
		(void)kill(c->pid, SIGKILL);
}

/* A helper has ended, perhaps the last of its group. What lived with it ends a little later. */
static void sweep_groups(void *arg)
{
	struct launcher *l = arg;

	int jobs = quotas_sweep(&l->jobs), guests = group_remove(&l->memory), commands = shares_sweep(&l->commands);

	l->sweep = nullptr;
	if (guests == 0)
		patience_end(&l->patience);
	if ((guests == -EBUSY || commands == -EBUSY || jobs == -EBUSY) && l->sweeps-- > 0)
		l->sweep = loop_add_timer(l->loop, clock_mono_ns() + SWEEP_NS, sweep_groups, l);
}

/* Nothing else depends on it: a node without /dev/fuse has no such files, and no other loss. */
void children_start_files(void *arg)
{
	struct launcher *l = arg;
	char path[320], tree[256], arg_run[] = "--run", arg_tree[] = "--tree";
	char *argv[] = {path, arg_run, l->run, arg_tree, tree, nullptr};
	struct err e = {0};

	if (!l->tree || snprintf(tree, sizeof(tree), "%s", l->tree) >= (int)sizeof(tree) || geteuid() != 0 ||
	    access("/dev/fuse", F_OK) < 0 || spawn_find("godwit-files", path, sizeof(path), &e) < 0)
		return;
	l->files = spawn_helper(argv, false, nullptr, &e);
	if (l->files < 0)
		log_warn("%s", e.text);
}

/* The gate of an earlier launcher keeps the holders that it has. Without the socket, helpers take no leases. */
static const char *remove_gate_socket(const struct launcher *l)
{
	static char path[sizeof(l->run) + sizeof(GATE_SOCKET)];

	(void)snprintf(path, sizeof(path), "%s/" GATE_SOCKET, l->run);
	(void)unlink(path);
	return path;
}

/* We make the socket, so that it is there before the first shepherd. */
void children_start_gate(void *arg)
{
	struct launcher *l = arg;
	_cleanup_close_ int listener = -1;
	char path[320], *argv[] = {path, nullptr};
	struct err e = {};

	if (geteuid() != 0)
		return;
	if (spawn_find("godwit-gate", path, sizeof(path), &e) == 0)
		listener = sock_listen_unix(remove_gate_socket(l), SOCK_SEQPACKET | SOCK_NONBLOCK, 0600, &e);
	l->gate = listener < 0 ? listener : spawn_connected(argv, listener, &e);
	if (l->gate > 0)
		return;
	(void)remove_gate_socket(l);
	log_warn("this node takes no leases: %s", e.text);
}

void children_reap(struct launcher *l)
{
	struct child **p, *c;
	int status;
	pid_t pid;

	while ((pid = waitpid(-1, &status, WNOHANG | WUNTRACED)) > 0) {
		if (WIFSTOPPED(status)) {
			watchers_continue(pid);
			continue;
		}
		if (pid == l->files)
			(void)!loop_add_timer(l->loop, clock_mono_ns() + FILES_AGAIN_NS, children_start_files, l);
		if (pid == l->gate)
			(void)remove_gate_socket(l);
		if (pid == l->gate && (WIFSIGNALED(status) || WEXITSTATUS(status) == 0))
			(void)!loop_add_timer(l->loop, clock_mono_ns() + FILES_AGAIN_NS, children_start_gate, l);
		for (p = &l->children; *p && (*p)->pid != pid; p = &(*p)->next)
			;
		c = *p;
		if (!c)
			continue;
		if (WIFSIGNALED(status))
			log_warn("helper %d was ended by signal %d", pid, WTERMSIG(status));
		*p = c->next;
		l->n_children--;
		loop_remove(c->killer);
		free(c);
	}
	l->sweeps = SWEEPS;
	if (!l->sweep)
		sweep_groups(l);
}

void children_forget(struct launcher *l)
{
	struct child *c;

	while ((c = l->children)) {
		l->children = c->next;
		free(c);
	}
}
