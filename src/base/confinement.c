/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See confinement.h. All that is read here, /proc shows to everybody. Landlock shows as the no_new_privs that it needs.
 */
#include "confinement.h"

#include <errno.h>
#include <linux/capability.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>
#include "clock.h"
#include "file.h"
#include "sock.h"
#include "system_account.h"

#ifndef SO_PEERPIDFD
#define SO_PEERPIDFD 77 /* Linux 6.5 */
#endif

struct confinement {
	uid_t uid;
	uint64_t no_new_privs, filters, bounding_set, capabilities;
	uint64_t root_mount; /* the id of the mount that is its root; 0 in a chroot to a plain directory */
	uint64_t network; /* an inode number, which each network namespace has for itself */
	bool in_view, in_pid_namespace;
	char uid_map[128], profile[128];
};

static uint64_t status_value(const char *status, const char *key, int base)
{
	const char *line = strstr(status, key);

	return line ? strtoull(line + strlen(key), nullptr, base) : 0;
}

static bool has_two_pids(const char *status)
{
	const char *pids = strstr(status, "\nNSpid:\t");

	return pids && pids[8 + strspn(pids + 8, "0123456789")] == '\t';
}

static void read_text(pid_t pid, const char *name, char *ret, size_t cap)
{
	if (file_read_small(proc_path(pid, "%s", name), ret, cap) < 0)
		*ret = '\0';
}

/* Stops at the root if that is the mount `usual`. Paths cannot imitate a field, as their blanks are escaped. */
static void read_mounts(struct confinement *c, pid_t pid, uint64_t usual)
{
	_cleanup_fclose_ FILE *f = nullptr;
	_cleanup_free_ char *line = nullptr;
	char mark[64], point[3];
	unsigned id;
	size_t cap = 0;
	const char *path = proc_path(pid, "mountinfo");

	(void)snprintf(mark, sizeof(mark), " - tmpfs %s ", CONFINEMENT_VIEW);
	f = fopen(path, "re");
	while (f && getline(&line, &cap, f) > 0) {
		c->in_view |= strstr(line, mark) != nullptr;
		if (!c->root_mount && sscanf(line, "%u %*s %*s %*s %2s", &id, point) == 2 && !strcmp(point, "/"))
			c->root_mount = id;
		if (c->root_mount && (!usual || c->root_mount == usual))
			break;
	}
}

static int read_confinement(struct confinement *ret, pid_t pid, uint64_t usual_root)
{
	_cleanup_free_ char *status = nullptr;
	struct stat st = {};
	int r = pid > 0 ? proc_read_status_text(pid, &status) : -ESRCH;

	if (r < 0)
		return r;
	*ret = (struct confinement){.uid = (uid_t)status_value(status, "\nUid:", 10),
				    .no_new_privs = status_value(status, "\nNoNewPrivs:", 10),
				    .filters = status_value(status, "\nSeccomp_filters:", 10),
				    .bounding_set = status_value(status, "\nCapBnd:", 16),
				    .capabilities = status_value(status, "\nCapPrm:", 16)};
	ret->in_pid_namespace = has_two_pids(status);
	(void)stat(proc_path(pid, "net/dev"), &st);
	ret->network = st.st_ino;
	read_text(pid, "uid_map", ret->uid_map, sizeof(ret->uid_map));
	read_text(pid, "attr/apparmor/current", ret->profile, sizeof(ret->profile));
	read_mounts(ret, pid, usual_root);
	return 0;
}

/* Returns what confines the process beyond the node, or nullptr. */
static const char *difference(const struct confinement *p, const struct confinement *node)
{
	bool enforced = strstr(p->profile, "(enforce)") || strstr(p->profile, "(kill)");
	/* A command in a whole-tree view has those of exec/watches.h and exec/kills.h. */
	unsigned own_filters = p->in_view && p->in_pid_namespace ? 2 : 0;

	if (strcmp(p->uid_map, node->uid_map) != 0)
		return "a user namespace";
	/* A shepherd has this capability, with which any process could have another one do its work. */
	if (p->capabilities >> CAP_SYS_PTRACE & 1)
		return nullptr;
	if (p->filters > node->filters + own_filters)
		return "a seccomp filter";
	if (!p->in_view && p->no_new_privs > node->no_new_privs)
		return "no_new_privs";
	if (!p->in_view && p->root_mount != node->root_mount)
		return "a mount namespace or chroot";
	if (p->network != node->network)
		return "a network namespace";
	if (node->bounding_set & ~p->bounding_set)
		return "a capability bounding set";
	return enforced && strcmp(p->profile, node->profile) != 0 ? "an AppArmor profile" : nullptr;
}

static bool is_allowed(uid_t uid)
{
	struct err unused = {};
	char name[65];

	return exec_allow_has("", uid, &unused) > 0 ||
	       (local_account_name(uid, name) && exec_allow_has(name, uid, &unused) > 0);
}

int confinement_check(pid_t pid, pid_t node, struct err *e)
{
	static thread_local struct confinement usual;
	static thread_local pid_t usual_of;
	struct confinement process;
	const char *what;

	if (usual_of != node)
		usual_of = read_confinement(&usual, node, 0) == 0 ? node : 0;
	if (!usual_of || read_confinement(&process, pid, usual.root_mount) < 0)
		return err_set(e, -ESRCH,
			       "process %d may not use other nodes, as /proc does not show whether it is confined; "
			       "run `godwit doctor`",
			       pid);
	what = process.uid == 0 ? nullptr : difference(&process, &usual);
	if (!what || is_allowed(process.uid))
		return 0;
	return err_set(e, -EPERM,
		       "this process is confined by %s, which would not hold on another node; run it without, or have "
		       "root add the user id %u to " EXEC_ALLOW_FILE " on this node",
		       what, process.uid);
}

int confinement_check_often(pid_t pid, struct err *e)
{
	static thread_local struct {
		pid_t pid;
		uint64_t until_ns;
	} passed[64];
	auto slot = &passed[(size_t)pid % ARRAY_SIZE(passed)];
	uint64_t now = clock_mono_ns();

	if (slot->pid == pid && now < slot->until_ns)
		return 0;
	if (confinement_check(pid, getppid(), e) < 0)
		return e->code;
	slot->pid = pid;
	slot->until_ns = now + 20 * NSEC_PER_MSEC;
	return 0;
}

int confinement_check_peer(int socket, pid_t node, struct err *e)
{
	_cleanup_close_ int pidfd = -1;
	socklen_t size = sizeof(pidfd);
	bool gone;
	pid_t pid;
	uid_t uid;

	if (sock_peer_cred(socket, &pid, &uid, nullptr) < 0)
		return err_set(e, -EPERM, "the caller is not known");
	if (uid == 0)
		return 0;
	if (confinement_check(pid, node, e) < 0)
		return e->code;
	/* The pid may be another process's by now. */
	if (getsockopt(socket, SOL_SOCKET, SO_PEERPIDFD, &pidfd, &size) < 0)
		gone = errno != ENOPROTOOPT;
	else
		gone = poll(&(struct pollfd){.fd = pidfd, .events = POLLIN}, 1, 0) == 1;
	return gone ? err_set(e, -EPERM, "the caller has ended") : 0;
}

int confinement_check_neighbour(int socket, struct err *e)
{
	struct err first = {};

	return confinement_check_peer(socket, 1, &first) == 0 ? 0 : confinement_check_peer(socket, getpid(), e);
}
