/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Takes the processes that compute into families of their own, for the users who want that.
 * Promise: a process that does not compute costs nothing beyond its sample, and nothing about it is changed. Must not:
 * take one for its parent's sake, unless it was born on a host.
 *
 * A user's choice outranks the setting [programs] auto. The choices are in auto.json:
 * {"format": 1, "users": {"UID": true}}.
 */
#include "automatic.h"

#include <errno.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "base/file.h"
#include "base/system_account.h"
#include "node/core/json.h"
#include "node/core/node.h"
#include "node/core/users.h"
#include "processes.h"
#include "sample.h"

#define FORMAT 1
#define FILE_MAX (16U << 20)
#define BUSY_SAMPLES 5 /* in a row, in which it wants at least */
#define BUSY_MILLI 700 /* of a processor */
#define KERNEL_PART 3 /* a server under load, or a copy, spends more than this part of its time in the kernel */
#define ANCESTORS_MOST 32
#define ANSWER_NS (5 * NSEC_PER_SEC) /* for which the setting is not applied to a user anew */

/* Names of shells, editors, desktops and servers. They may compute for a while, but somebody waits for each of their
 * answers, and would lose more than a job with their host. */
static const char *const residents[] = {
    /* shells and terminals */
    "sh",
    "ash",
    "bash",
    "csh",
    "dash",
    "fish",
    "ksh",
    "mksh",
    "nu",
    "tcsh",
    "xonsh",
    "zsh",
    "tmux*",
    "screen",
    "SCREEN",
    "zellij",
    "ssh",
    "ssh-agent",
    "mosh-*",
    "*term",
    "*terminal*",
    "alacritty",
    "foot",
    "kitty",
    "konsole",
    "*rxvt*",
    /* editors */
    "code",
    "codium",
    "emacs*",
    "gedit",
    "gvim",
    "hx",
    "joe",
    "kate",
    "micro",
    "nano",
    "nvim",
    "rstudio",
    "soffice*",
    "sublime_text",
    "vi",
    "vim",
    "vim.*",
    /* desktops */
    "X",
    "Xorg",
    "Xvnc",
    "Xtigervnc",
    "Xwayland",
    "chrome",
    "chromium*",
    "cinnamon",
    "dbus-*",
    "firefox*",
    "gnome-*",
    "Isolated Web Co",
    "kwin*",
    "pipewire*",
    "plasmashell",
    "pulseaudio",
    "sway",
    "thunderbird*",
    "Web Content",
    "xfce4-*",
    "xfwm4",
    /* servers */
    "apache2",
    "caddy",
    "containerd*",
    "dockerd",
    "gunicorn*",
    "httpd",
    "jupyter*",
    "mariadbd",
    "memcached",
    "mongod",
    "mysqld",
    "nginx",
    "php-fpm*",
    "postgres",
    "redis-server",
    "sshd*",
    "systemd*",
    "uvicorn",
    "uwsgi",
    "valkey-server",
};

struct choices {
	json_t *users; /* nullptr: nobody has chosen */
	struct answer {
		uid_t uid;
		bool on;
		uint64_t until_ns;
	} answers[64];
};

/* ---- who wants it ------------------------------------------------------------------------------------------------ */

static void choices_path(const struct node *n, char *buf, size_t cap)
{
	(void)snprintf(buf, cap, "%s/auto.json", n->cfg.state_dir);
}

struct choices *automatic_new(void)
{
	return calloc(1, sizeof(struct choices));
}

int automatic_load(struct node *n, struct err *e)
{
	_cleanup_free_ char *text = nullptr;
	char path[300];
	json_t *doc;
	int r;

	choices_path(n, path, sizeof(path));
	r = file_read_all(path, FILE_MAX, &text, nullptr);
	if (r < 0)
		return r == -ENOENT ? 0 : err_set(e, r, "%s cannot be read: %s", path, strerror(-r));
	doc = json_loads(text, 0, nullptr);
	if (json_get_int(doc, "format", 0) == FORMAT && json_is_object(json_object_get(doc, "users")))
		n->choices->users = json_incref(json_object_get(doc, "users"));
	json_decref(doc);
	return n->choices->users ? 0
				 : err_set(e, -EINVAL,
					   "%s is damaged or of a newer Godwit; if you delete it, users must "
					   "repeat their \"godwit auto\"",
					   path);
}

void automatic_free(struct node *n)
{
	json_decref(take_ptr(n->choices->users));
}

static int save_choices(const struct node *n, json_t *users)
{
	json_t *doc = json_pack("{s:i, s:O}", "format", FORMAT, "users", users);
	_cleanup_free_ char *text = json_dumps(doc, JSON_COMPACT);
	char path[300];

	json_decref(doc);
	choices_path(n, path, sizeof(path));
	return text ? file_write_atomic(path, text, strlen(text), 0600) : -ENOMEM;
}

/* nullptr: the user has not chosen. */
static const json_t *choice_of(const struct node *n, uid_t uid)
{
	char key[16];

	(void)snprintf(key, sizeof(key), "%u", uid);
	return json_object_get(n->choices->users, key);
}

/* Who may be in a group that is excluded counts as a member. */
static bool is_member(void *arg, const char *user, const char *group, bool excludes)
{
	struct err e = {0};
	int r = user_in_group(user, group, &e);

	return r < 0 ? excludes : r;
}

static bool setting_names(const struct node *n, uid_t uid)
{
	struct err e = {0};
	struct user user;

	return *n->settings.programs_auto.text && !is_system_account(uid) && user_by_uid(uid, &user, &e) == 0 &&
	       words_match_user(&n->settings.programs_auto, user.name, is_member, nullptr);
}

static bool is_on(const struct node *n, uid_t uid)
{
	struct answer *a = &n->choices->answers[uid % ARRAY_SIZE(n->choices->answers)];
	const json_t *choice = choice_of(n, uid);

	if (choice)
		return json_is_true(choice);
	if (a->uid != uid || clock_mono_ns() >= a->until_ns)
		*a = (struct answer){uid, setting_names(n, uid), clock_mono_ns() + ANSWER_NS};
	return a->on;
}

int automatic_choose(struct node *n, uid_t uid, struct automatic_state to)
{
	json_t *users = n->choices->users ? json_copy(n->choices->users) : json_object();
	char key[16];
	int r = users ? 0 : -ENOMEM;

	(void)snprintf(key, sizeof(key), "%u", uid);
	if (r == 0 && !to.chosen)
		(void)json_object_del(users, key);
	else if (r == 0 && json_object_set_new(users, key, json_boolean(to.on)) < 0)
		r = -ENOMEM;
	if (r == 0)
		r = save_choices(n, users);
	json_decref(r < 0 ? users : n->choices->users);
	if (r == 0)
		n->choices->users = users;
	return r;
}

struct automatic_state automatic_state_of(const struct node *n, uid_t uid)
{
	const json_t *choice = choice_of(n, uid);

	return (struct automatic_state){.on = choice ? json_is_true(choice) : setting_names(n, uid), .chosen = choice};
}

/* ---- which processes --------------------------------------------------------------------------------------------- */

static bool is_resident(const char *comm)
{
	for (size_t i = 0; i < ARRAY_SIZE(residents); i++)
		if (fnmatch(residents[i], comm, 0) == 0)
			return true;
	return false;
}

unsigned automatic_reason(const struct node *n, const struct tracked *t)
{
	return !is_on(n, t->ruid) ? REASON_NOT_FAMILY : is_resident(t->comm) ? REASON_RESIDENT : REASON_NOT_COMPUTING;
}

/* Each run of BUSY_SAMPLES is judged by itself, so that a program's start is not held against it. */
static bool has_computed(struct sample_proc *p)
{
	struct proc_stat st;
	uint64_t kernel, user;

	p->busy = p->load_milli >= BUSY_MILLI ? p->busy + 1 : 0;
	if (p->busy % (BUSY_SAMPLES - 1) != 1 || proc_read_stat(p->pid, &st) < 0)
		return false;
	kernel = st.stime - p->busy_stime;
	user = st.utime - p->busy_utime;
	p->busy_stime = st.stime;
	p->busy_utime = st.utime;
	return p->busy > 1 && user && kernel * KERNEL_PART <= user + kernel;
}

/* `godwit pin` and `treat` hold for later children, too. */
static enum process_treat inherited_treat(const struct node *n, const struct sample_proc *p)
{
	for (int i = 0; p && i < ANCESTORS_MOST; i++, p = sampler_find(n->sampler, p->ppid)) {
		const struct tracked *t = tracked_find(n, p->pid);

		if (t && t->treat != TREAT_AUTO)
			return t->treat;
	}
	return TREAT_AUTO;
}

static void take(struct node *n, struct sample_proc *p)
{
	struct tracked *t;
	uid_t uids[4];
	gid_t gids[4];

	if (sample_is_unmovable(p->comm) || is_resident(p->comm) || proc_read_uids(p->pid, uids, gids) < 0 ||
	    !is_on(n, uids[0]))
		return;
	t = tracked_get(n, p->pid, nullptr);
	if (!t || t->family)
		return;
	t->family = p->family = t->pid;
	t->treat = inherited_treat(n, p);
	t->automatic.is = true;
	n->families_dirty = true;
}

/* The planner lets such a process go, and also one that rests. */
static void check_wanted(struct node *n, struct tracked *t, void *arg)
{
	struct automatic *a = &t->automatic;

	if (!a->is)
		return;
	if (!a->program)
		a->program = t->measured.keys[0];
	a->is_unwanted = (t->measured.keys[0] && a->program != t->measured.keys[0]) || !is_on(n, t->ruid);
}

void automatic_second(struct node *n)
{
	bool wanted = *n->settings.programs_auto.text || json_object_size(n->choices->users);

	tracked_each(n, check_wanted, nullptr);
	for (size_t i = 0; wanted && i < n->sampler->n_procs; i++) {
		struct sample_proc *p = &n->sampler->procs[i];

		if (!p->family && !p->kernel && p->pid > 1 && has_computed(p))
			take(n, p);
	}
}
