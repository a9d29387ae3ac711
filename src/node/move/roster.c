/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Which programs are helpers, for a daemon that comes after this one.
 * Promise: a pid counts only together with its start time. Must not: speak to a helper.
 *
 * A helper that was started before this daemon has dropped to its user, and reconnects as that. It is believed because
 * the run directory has its pid and start time (helpers.json), written when the launcher told them. Only root may make
 * files there, so that one stays open. The state directory gets the list a second later, as that takes a while.
 * Until all of those are back, the tables would call their processes at home and this node empty. So clients wait.
 *
 * The shepherd of a child that was made away from home may never have reached a daemon. It proves its rights by a
 * signal, which its user may not send: that takes CAP_KILL. It must also have CAP_SYS_PTRACE.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "base/file.h"
#include "base/log.h"
#include "node/core/control.h"
#include "node/process/helpers.h"
#include "node/core/json.h"
#include "node/core/node.h"
#include "roster.h"

#define FILE_NAME "helpers.json"
#define RETURN_NS (2 * NSEC_PER_SEC) /* a helper looks for its daemon twice a second, unless it is stopped */
#define SAVE_NS NSEC_PER_SEC
#define SWEEP_MORE 32

struct roster {
	json_t *list; /* [pid, start, user, name] of helpers that were believed once */
	int copy; /* in the run directory; -1: none */
	size_t most; /* with so many it is time to leave out those that have ended */
	json_t *awaited; /* those of an earlier daemon that have not greeted yet */
	struct loop_watch *late;
	struct loop_watch *save; /* nullptr: the state directory has the list, or takes no file */
};

struct roster *roster_new(void)
{
	struct roster *r = calloc(1, sizeof(*r));

	if (r)
		r->copy = -1;
	return r;
}

int roster_open_copy(struct node *n, struct err *e)
{
	char path[300];

	(void)snprintf(path, sizeof(path), "%s/" FILE_NAME, n->cfg.run_dir);
	n->roster->copy = open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
	return n->roster->copy < 0 ? err_set(e, -errno, "%s cannot be made: %s", path, strerror(errno)) : 0;
}

static bool write_copy(const struct roster *r)
{
	_cleanup_free_ char *text = json_dumps(r->list, JSON_COMPACT);
	size_t len = text ? strlen(text) : 0;

	return text && pwrite(r->copy, text, len, 0) == (ssize_t)len && ftruncate(r->copy, (off_t)len) == 0;
}

static bool save_list(struct node *n)
{
	_cleanup_free_ char *text = json_dumps(n->roster->list, JSON_COMPACT);
	char path[300];

	loop_remove(take_ptr(n->roster->save));
	(void)snprintf(path, sizeof(path), "%s/" FILE_NAME, n->cfg.state_dir);
	return text && file_write_until_boot(path, text, strlen(text), 0600) == 0;
}

static void on_save(void *arg)
{
	(void)save_list(arg);
}

static bool save_soon(struct node *n)
{
	if (!n->roster->save)
		n->roster->save = loop_add_timer(n->loop, clock_mono_ns() + SAVE_NS, on_save, n);
	return n->roster->save;
}

static pid_t pid_of(const json_t *v)
{
	return (pid_t)json_integer_value(json_array_get(v, 0));
}

static bool is_alive(const json_t *v)
{
	struct proc_stat st;

	return proc_read_stat(pid_of(v), &st) == 0 && st.state != 'Z' &&
	       (uint64_t)json_integer_value(json_array_get(v, 1)) == st.start_time;
}

/* One that /proc hides cannot be believed, but the next daemon may see it. */
static bool is_kept(const json_t *v)
{
	return is_alive(v) || proc_is_hidden(pid_of(v));
}

/* A shepherd that only stays for a call of a process at home never greets. */
static bool is_awaited(const json_t *v)
{
	struct proc_stat st;

	return is_kept(v) && (proc_read_stat(pid_of(v), &st) < 0 || strcmp(st.comm, SHEPHERD_REST_COMM) != 0);
}

/* Leaves out what has ended; not each time, as that means a look at every one of them. */
static void sweep_list(struct node *n)
{
	if (json_array_size(n->roster->list) < n->roster->most)
		return;
	for (size_t i = json_array_size(n->roster->list); i-- > 0;)
		if (!is_kept(json_array_get(n->roster->list, i)))
			(void)json_array_remove(n->roster->list, i);
	n->roster->most = 2 * json_array_size(n->roster->list) + SWEEP_MORE;
}

static void note_process(struct node *n, pid_t pid, const char *user, const char *comm)
{
	struct proc_stat st;

	sweep_list(n);
	for (size_t i = json_array_size(n->roster->list); i-- > 0;)
		if (pid_of(json_array_get(n->roster->list, i)) == pid)
			(void)json_array_remove(n->roster->list, i);
	if (proc_read_stat(pid, &st) == 0)
		(void)json_array_append_new(n->roster->list, json_pack("[i, I, o, o]", pid, (json_int_t)st.start_time,
								       json_text(user), json_text(comm)));
	if (!(write_copy(n->roster) && save_soon(n)) && !save_list(n))
		log_warn("%s/" FILE_NAME " could not be written: a restarted daemon will not know its helpers",
			 n->cfg.state_dir);
}

void roster_note(const struct helper *h)
{
	note_process(h->node, h->os_pid, h->user, h->comm);
}

static bool has_our_users(pid_t pid)
{
	char ours[256], its[256];

	return file_read_small("/proc/self/uid_map", ours, sizeof(ours)) >= 0 &&
	       file_read_small(proc_path(pid, "uid_map"), its, sizeof(its)) >= 0 && strcmp(ours, its) == 0;
}

/* Neither a set-uid program nor a user namespace passes, should one have got the pid of a shepherd. */
bool roster_is_like_shepherd(pid_t pid)
{
	const uint64_t needed = 1ULL << CAP_SYS_PTRACE | 1ULL << CAP_KILL;
	struct proc_stat st;
	char rights[24];
	uid_t uids[4];
	gid_t gids[4];

	return pid > 0 && proc_read_stat(pid, &st) == 0 && strcmp(st.comm, SHEPHERD_COMM) == 0 &&
	       proc_read_uids(pid, uids, gids) == 0 && uids[1] != 0 && has_our_users(pid) &&
	       proc_read_status(pid, "CapEff", rights, sizeof(rights)) == 0 &&
	       (strtoull(rights, nullptr, 16) & needed) == needed;
}

/* What /proc shows would not do alone: who connects may execute a program with capabilities afterwards. */
void roster_signalled(struct node *n, pid_t sender)
{
	if (roster_check(n, sender, nullptr) < 0 && roster_is_like_shepherd(sender))
		note_process(n, sender, "", "");
}

static void load_list(struct node *n)
{
	_cleanup_free_ char *text = nullptr;
	char path[300];

	(void)snprintf(path, sizeof(path), "%s/" FILE_NAME, n->cfg.state_dir);
	json_decref(n->roster->list);
	n->roster->list = file_read_all(path, 1 << 20, &text, nullptr) == 0 ? json_loads(text, 0, nullptr) : nullptr;
	if (!json_is_array(n->roster->list)) {
		json_decref(n->roster->list);
		n->roster->list = json_array();
	}
	/* It may be of an earlier boot, and a hidden process be another one. The copy is of this boot. */
	for (size_t i = json_array_size(n->roster->list); i-- > 0;)
		if (!is_alive(json_array_get(n->roster->list, i)))
			(void)json_array_remove(n->roster->list, i);
}

size_t roster_size(const struct node *n)
{
	return json_array_size(n->roster->list);
}

int roster_check(const struct node *n, pid_t pid, struct err *e)
{
	bool listed = false;
	const json_t *v;
	size_t i;

	json_array_foreach(n->roster->list, i, v)
	{
		if (pid > 0 && pid_of(v) == pid && is_alive(v))
			return 0;
		listed |= pid_of(v) == pid;
	}
	if (!listed || !proc_is_hidden(pid))
		return err_set(e, -EPERM, "it is not known as a helper");
	return err_set(e, -EPERM, "/proc hides it from the daemon (hidepid); run godwit doctor");
}

bool roster_misses_hidden(const struct node *n)
{
	return roster_misses_any(n) && proc_is_hidden(pid_of(json_array_get(n->roster->awaited, 0)));
}

static bool is_listed(const json_t *list, const json_t *entry)
{
	for (size_t i = 0; i < json_array_size(list); i++) {
		const json_t *v = json_array_get(list, i);

		if (pid_of(v) == pid_of(entry) && json_equal(json_array_get(v, 1), json_array_get(entry, 1)))
			return true;
	}
	return false;
}

/* Either file may be the older one. */
static void add_from_copy(struct node *n)
{
	json_t *copy = json_loadfd(n->roster->copy, JSON_DISABLE_EOF_CHECK, nullptr), *v;
	size_t i;

	json_array_foreach(copy, i, v)
	{
		if (is_kept(v) && !is_listed(n->roster->list, v))
			(void)json_array_append(n->roster->list, v);
	}
	json_decref(copy);
}

static void end_awaiting(struct node *n)
{
	loop_remove(take_ptr(n->roster->late));
	control_hold(n->control, false);
}

static void on_return_late(void *arg)
{
	struct node *n = arg;

	n->roster->late = nullptr;
	log_info("%zu helpers of the previous daemon are not back yet", json_array_size(n->roster->awaited));
	end_awaiting(n);
}

static void begin_awaiting(struct node *n)
{
	struct roster *r = n->roster;
	json_t *v;
	size_t i;

	r->awaited = json_array();
	json_array_foreach(r->list, i, v)
	{
		if (is_awaited(v))
			(void)json_array_append(r->awaited, v);
	}
	if (json_array_size(r->awaited))
		r->late = loop_add_timer(n->loop, clock_mono_ns() + RETURN_NS, on_return_late, n);
	if (r->late)
		control_hold(n->control, true);
}

bool roster_misses_any(const struct node *n)
{
	json_t *awaited = n->roster->awaited;

	while (json_array_size(awaited) && !is_awaited(json_array_get(awaited, 0)))
		(void)json_array_remove(awaited, 0);
	return json_array_size(awaited);
}

/* Whose guest an agent has, its greeting does not say. */
static void fill_names(struct helper *h)
{
	const char *user, *comm;
	const json_t *v;
	size_t i;

	json_array_foreach(h->node->roster->list, i, v)
	{
		if (pid_of(v) != h->os_pid || !is_alive(v))
			continue;
		user = json_string_value(json_array_get(v, 2));
		comm = json_string_value(json_array_get(v, 3));
		(void)snprintf(h->user, sizeof(h->user), "%s", user ? user : "");
		(void)snprintf(h->comm, sizeof(h->comm), "%s", comm ? comm : "");
	}
}

void roster_greeted(struct helper *h)
{
	struct node *n = h->node;

	for (size_t i = json_array_size(n->roster->awaited); i-- > 0;)
		if (pid_of(json_array_get(n->roster->awaited, i)) == h->os_pid)
			(void)json_array_remove(n->roster->awaited, i);
	if (n->roster->late && !json_array_size(n->roster->awaited))
		end_awaiting(n);
	fill_names(h);
	roster_note(h);
}

void roster_open(struct node *n)
{
	load_list(n);
	add_from_copy(n);
	begin_awaiting(n);
}

void roster_close(struct node *n)
{
	if (n->roster->save)
		(void)save_list(n);
	loop_remove(take_ptr(n->roster->late));
	json_decref(take_ptr(n->roster->list));
	json_decref(take_ptr(n->roster->awaited));
	if (n->roster->copy >= 0)
		(void)close(take_fd(&n->roster->copy));
}
