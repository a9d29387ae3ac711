/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What the administrator has decided about guests, by `godwit node` or the configuration file, and whether the
 * machine's owner is there.
 * Promise: a process that comes back to its home is never refused here. Must not: look at anything of a terminal but
 * the time of its last use.
 */
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <stdlib.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "base/fault.h"
#include "base/log.h"
#include "base/prompt.h"
#include "admission.h"
#include "bounds.h"
#include "node/core/compress.h"
#include "node/core/config.h"
#include "exec.h"
#include "node/process/helpers.h"
#include "node/core/node.h"
#include "node/core/planner.h"
#include "offers.h"
#include "node/core/users.h"
#include "node/move/moves.h"
#include "node/process/sample.h"

#define GUESTS_NICE 10 /* a ninth of what another process gets: sched(7) */

struct owner {
	bool here;
	int nice_fd, guests_nice; /* what the agents are told; -1: not known */
	uint64_t look_ns; /* when an idle node looks at the terminals again */
};

struct owner *owner_new(void)
{
	struct owner *v = calloc(1, sizeof(*v));

	if (v)
		v->nice_fd = -1;
	return v;
}

const char *admission_closed(const struct node *n)
{
	const struct settings *s = &n->settings;

	if (s->node_gatekeeper)
		return "is a gatekeeper and takes no guests";
	if (n->drained)
		return "is out of service and takes no guests";
	if (n->blocked || !s->guests_take)
		return "takes no guests";
	if (n->owner->here && s->owner_then >= OWNER_BLOCK)
		return "takes no guests while its owner is there";
	if (s->guests_most && helpers_guests(n) + offers_count(n) >= s->guests_most)
		return "has as many guests as it takes";
	return nullptr;
}

static void tell_policy(struct node *n, enum policy_admin_op op)
{
	struct policy_event ev = {.type = POLICY_EV_ADMIN, .now_ns = clock_mono_ns()};

	ev.admin.op = op;
	(void)policy_event(n, &ev, nullptr);
}

void admission_tell(struct node *n)
{
	bool closed = admission_closed(n) != nullptr, kept = n->stay || n->drained;

	if (kept != n->kept) {
		n->kept = kept;
		tell_policy(n, kept ? POLICY_ADMIN_STAY : POLICY_ADMIN_NOSTAY);
	}
	exec_close(n);
	if (closed == n->closed)
		return;
	n->closed = closed;
	n->expelling &= closed;
	tell_policy(n, closed ? POLICY_ADMIN_BLOCK : POLICY_ADMIN_UNBLOCK);
}

void admission_expel(struct node *n)
{
	if (n->expelling)
		return;
	n->expelling = true;
	tell_policy(n, POLICY_ADMIN_EXPEL);
}

static bool is_unused(const void *words, const char *feature)
{
	return words_match(words, feature);
}

int admission_check_cpu(const struct node *n, const char *home, struct cpu_features *cpu, struct err *e)
{
	const struct cpu_lack *lack;
	struct cpu_features ours;
	const struct cpu_comparison c = {&ours, cpu, is_unused, &n->settings.guests_unused_features};
	char names[CPU_NAMES_MAX];

	cpu_features_here(&ours);
	if (fault_point(FAULT_OFFER_CPU) < 0)
		cpu_features_drop(&ours, "popcnt");
	if (fault_point(FAULT_OFFER_LESSER) < 0)
		cpu_features_drop(cpu, "popcnt");
	switch (cpu_features_compare(&c, names)) {
	case CPU_FITS:
		cpu->n = 0;
		return 0;
	case CPU_HAS_MORE:
		if (cpu_features_can_hide() && fault_point(FAULT_OFFER_HIDE) == 0)
			return 0;
		return err_reason(e, REASON_NODE_CPU, -ENOTSUP,
				  "the CPU of %s cannot hide instructions that %s lacks (%s): the process might begin "
				  "to use them, and then fail at home",
				  n->name, home, names);
	case CPU_LACKS:
		return err_reason(
		    e, REASON_NODE_CPU, -ENOTSUP,
		    "the CPU of %s lacks instructions that %s has (%s): the process may use them and cannot go there",
		    n->name, home, names);
	case CPU_SAVES_MORE:
		return err_reason(e, REASON_NODE_CPU, -ENOTSUP,
				  "the CPU of %s has registers that %s lacks (%s): the C library of the process has no "
				  "room to save them",
				  n->name, home, names);
	case CPU_FOREIGN:
		return err_reason(e, REASON_NODE_CPU, -ENOTSUP, "%s is an %s machine, and %s is %s", n->name,
				  machine_kind_name(MACHINE_KIND), home, machine_kind_name(cpu_features_kind(cpu)));
	case CPU_UNFIT:
		break;
	}
	lack = cpu_features_lack(&ours) ?: cpu_features_lack(cpu);
	return err_reason(e, REASON_NODE_CPU, -ENOTSUP, "the CPU of %s %s; %s",
			  cpu_features_lack(&ours) ? n->name : home, lack->what, lack->advice);
}

/* Whoever may be in a group that is excluded counts as a member; `doubt` then says why that is not known. */
static bool is_member(void *doubt, const char *user, const char *group, bool excludes)
{
	struct err e = {0};
	int r = user_in_group(user, group, &e);

	if (r < 0 && (excludes || r == -EAGAIN))
		*(struct err *)doubt = e;
	return r < 0 ? excludes : r;
}

int admission_check(const struct node *n, const char *home, const char *user, struct err *e)
{
	const char *closed = admission_closed(n);

	return closed ? err_reason(e, REASON_NODE_BLOCKED, -EBUSY, "%s %s", n->name, closed)
		      : admission_check_user(n, home, user, e);
}

int admission_check_user(const struct node *n, const char *home, const char *user, struct err *e)
{
	const struct words *users = &n->settings.guests_users;
	struct err doubt = {0};

	if (!words_match(&n->settings.guests_nodes, home))
		return err_reason(e, REASON_NODE_BLOCKED, -EBUSY, "%s takes no guests from %s", n->name, home);
	/* Who has no name may be one of those whose name service is down. */
	if (words_match_user(users, user, is_member, &doubt) && (*user || !words_exclude_some(users)))
		return 0;
	if (doubt.code == -EAGAIN)
		return err_reason(e, REASON_BUSY, -EBUSY, "%s: %s", n->name, doubt.text);
	return err_reason(e, REASON_NODE_BLOCKED, -EBUSY, "%s" BARS_USER "%s%s%s", n->name,
			  *user ? user : "without a name",
			  doubt.code ? ": it excludes a group, and cannot tell who is in it: " : "", doubt.text);
}

/* ---- the owner's presence -------------------------------------------------------------------------------------- */

#define IDLE_LOOK_NS (4 * NSEC_PER_SEC)
#define AHEAD_SECONDS 10

/* The kernel sets a terminal's access time when somebody types, to within 8 s (tty_update_time()). A time in the future
 * is from before the clock was set back. */
static bool used_lately(const char *pattern, time_t idle)
{
	time_t now = (time_t)(clock_real_ns() / NSEC_PER_SEC);
	glob_t found = {0};
	struct stat st;
	bool used = false;
	size_t i;

	if (glob(pattern, GLOB_NOSORT, nullptr, &found) == 0)
		for (i = 0; i < found.gl_pathc && !used; i++)
			used = stat(found.gl_pathv[i], &st) == 0 && st.st_atime >= now - idle &&
			       st.st_atime <= now + AHEAD_SECONDS;
	globfree(&found);
	return used;
}

static bool is_here(const struct settings *s)
{
	char list[WORDS_MAX], *word, *save = nullptr;
	bool here = false;

	memcpy(list, s->owner_terminals.text, sizeof(list));
	for (word = strtok_r(list, " ", &save); word && !here; word = strtok_r(nullptr, " ", &save))
		here = used_lately(word, (time_t)s->owner_idle);
	return here;
}

/* A machine has some sixty terminals. While nothing follows from the owner's presence, fewer looks are enough. */
static bool look_for_owner(struct node *n)
{
	const struct settings *s = &n->settings;
	uint64_t now = clock_mono_ns();

	if (now < n->owner->look_ns && s->owner_then < OWNER_BLOCK && !helpers_guests(n))
		return n->owner->here;
	n->owner->look_ns = now + IDLE_LOOK_NS;
	return *s->owner_terminals.text && is_here(s);
}

int admission_open(struct node *n, struct err *e)
{
	char path[300];

	(void)snprintf(path, sizeof(path), "%s/" GUESTS_NICE_FILE, n->cfg.run_dir);
	n->owner->nice_fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0644);
	n->owner->guests_nice = -1; /* what the daemon before has left */
	return n->owner->nice_fd < 0 ? err_set(e, -errno, "%s cannot be made: %s", path, strerror(errno)) : 0;
}

/* Agents look now and then, and when they are told to. They outlive daemons; hence a file. */
static void tell_nice(struct node *n, int nice)
{
	char text[8];
	int len = snprintf(text, sizeof(text), "%-2d\n", nice);

	if (nice == n->owner->guests_nice)
		return;
	if (pwrite(n->owner->nice_fd, text, (size_t)len, 0) != len) {
		log_warn("the agents cannot be told how nice guests are to be: %s", strerror(errno));
		return; /* it is tried again in a second */
	}
	n->owner->guests_nice = nice;
	helpers_tell_agents(n, NODE_FRAME(n, helper_nice, &(struct wire_helper_nice){0}));
}

void admission_second(struct node *n)
{
	const struct settings *s = &n->settings;
	bool here = look_for_owner(n);

	if (here != n->owner->here && s->owner_then >= OWNER_BLOCK) /* else it is nothing to tell each time */
		log_info("the owner of %s %s", n->name, here ? "is there" : "has left");
	n->owner->here = here;
	tell_nice(n, here && s->owner_then >= OWNER_YIELD ? GUESTS_NICE : 0);
	admission_tell(n);
	/* Also for guests that came in the moment before. */
	if (((here && s->owner_then == OWNER_EXPEL) || n->drained || n->expelled) && helpers_guests(n))
		admission_expel(n);
}

/* ---- reload ----------------------------------------------------------------------------------------------------- */

static void log_needs_restart(void *arg, const char *name)
{
	log_warn("%s counts when godwitd starts next", name);
}

int admission_reload(struct node *n, struct err *e)
{
	static struct settings s; /* too big for a stack */
	unsigned files = 0;
	bool other_cpus;

	if (config_read(&n->cfg, false, &s, &files, e) < 0)
		return e->code;
	settings_late(&n->settings, &s, log_needs_restart, nullptr);
	other_cpus = s.guests_each_cpus != n->settings.guests_each_cpus ||
		     s.guests_user_cpus != n->settings.guests_user_cpus;
	n->settings = s;
	if (other_cpus)
		bounds_reloaded(n);
	sampler_limits(n->sampler, n->cfg.cpus_milli ? n->cfg.cpus_milli : s.node_cpus,
		       n->cfg.memory ? n->cfg.memory : s.node_memory, s.guests_keep_cpus, s.guests_keep_memory);
	policy_reconfigure(n);
	compress_tell(n);
	n->owner->look_ns = 0;
	admission_second(n);
	log_info("the configuration was read again: %s and %u more", n->cfg.file, files ? files - 1 : 0);
	return 0;
}

void admission_close(struct node *n)
{
	if (n->owner->nice_fd >= 0)
		(void)close(take_fd(&n->owner->nice_fd));
}
