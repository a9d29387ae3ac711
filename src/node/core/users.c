/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See users.h. Each query runs in a thread, since a directory server may take minutes, and children of guests are lost
 * while the daemon is blocked.
 * Promise: the loop waits for two seconds in a row at most, and for a fifth of its time in all. The previous answer
 * stands in for a late one. Must not: let lists of processes take the threads that moves and commands need.
 */
#include "users.h"

#include <assert.h>
#include <errno.h>
#include <grp.h>
#include <pthread.h>
#include <pwd.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include "base/clock.h"
#include "base/log.h"
#include "node.h"
#include "wire/reasons.h"

#define USERS_MAX 1024 /* So many answers are cached. */
#define THREADS_MAX 32
#define FRESH_NS NSEC_PER_SEC /* An older answer is refreshed. */
#define TRUSTED_NS (10 * NSEC_PER_SEC) /* For so long, no caller waits for a known user to be refreshed. */
#define FIRST_NS (4 * NSEC_PER_SEC) /* A first answer is awaited for so long, and a later one for NEEDED_NS. */
#define NEEDED_NS (2 * NSEC_PER_SEC)
#define MOMENT_NS (100 * NSEC_PER_MSEC)
#define LEAST_NS (2 * NSEC_PER_MSEC) /* This wait is always allowed, and is enough for /etc/passwd. */
#define WAITS_PART 5
#define GROUP_BYTES (16 << 20) /* This bounds a line of group(5). Only the part that is used takes memory. */
#define GROUPS_MAX 65536 /* A user may be in so many groups. */
#define ENTRY_BYTES (64 << 10) /* This bounds a line of passwd(5). */

struct entry {
	struct user key; /* The query is by name if the key has one, and else by uid. */
	char group[WORDS_NAME_MAX]; /* If this is not "", the query is whether the user is in that group. */
	struct user found;
	int member; /* 1: the user is in the group; 0: is not; -ENOENT: there is no such group */
	int result; /* 0, -ENOENT, or -EAGAIN before the first answer */
	bool asked; /* A thread is waiting for the name service. */
	uint64_t asked_ns, answered_ns;
};

/* The cache is not part of the node, since a thread cannot be ended, and may outlive the node. */
static struct {
	pthread_mutex_t lock;
	pthread_cond_t answered;
	struct entry entries[USERS_MAX];
	unsigned n, threads;
	uint64_t rested_ns; /* From this time on, earlier waits no longer shorten new ones. */
} users = {.lock = PTHREAD_MUTEX_INITIALIZER, .answered = PTHREAD_COND_INITIALIZER};

/* Returns the value for entry.member. */
static int ask_group(const struct passwd *pw, const char *name)
{
	_cleanup_free_ char *text = malloc(GROUP_BYTES);
	_cleanup_free_ gid_t *gids = malloc(GROUPS_MAX * sizeof(gid_t));
	struct group gr, *found = nullptr;
	int n = GROUPS_MAX;

	if (!text || !gids || getgrnam_r(name, &gr, text, GROUP_BYTES, &found) != 0 || !found ||
	    getgrouplist(pw->pw_name, pw->pw_gid, gids, &n) < 0)
		return -ENOENT;
	while (n-- > 0)
		if (gids[n] == gr.gr_gid)
			return 1;
	return 0;
}

static void *ask_service(void *arg)
{
	struct entry *x = arg;
	struct passwd pw, *found = nullptr;
	char text[ENTRY_BYTES];
	int error = *x->key.name ? getpwnam_r(x->key.name, &pw, text, sizeof(text), &found)
				 : getpwuid_r(x->key.uid, &pw, text, sizeof(text), &found);
	int member = found && *x->group ? ask_group(found, x->group) : 0;

	(void)pthread_mutex_lock(&users.lock);
	if (found && strlen(pw.pw_name) <= USER_NAME_MAX) {
		x->found.uid = pw.pw_uid;
		(void)snprintf(x->found.name, sizeof(x->found.name), "%s", pw.pw_name);
		x->member = member;
		x->result = 0;
		/* After any other error the server is down, and a known user may still exist. */
	} else if (x->result < 0 || !error || error == ENOENT) {
		x->result = -ENOENT;
	}
	x->answered_ns = clock_mono_ns();
	assert(x->asked && users.threads);
	x->asked = false;
	users.threads--;
	(void)pthread_cond_broadcast(&users.answered);
	(void)pthread_mutex_unlock(&users.lock);
	return nullptr;
}

static void start_query(struct entry *x, unsigned threads_most)
{
	sigset_t all, before;
	pthread_t thread;

	assert(!x->asked);
	(void)sigfillset(&all);
	(void)pthread_sigmask(SIG_SETMASK, &all, &before);
	x->asked = users.threads < threads_most && pthread_create(&thread, nullptr, ask_service, x) == 0;
	(void)pthread_sigmask(SIG_SETMASK, &before, nullptr);
	if (!x->asked)
		return;
	(void)pthread_detach(thread);
	users.threads++;
	x->asked_ns = clock_mono_ns();
}

static void await_answer(const struct entry *x, uint64_t timeout_ns)
{
	uint64_t began = clock_mono_ns(), owed = (MAX(users.rested_ns, began) - began) / WAITS_PART;
	uint64_t end = began + MAX(MIN(timeout_ns, NEEDED_NS - MIN(owed, NEEDED_NS)), LEAST_NS);
	const struct timespec until = {.tv_sec = (time_t)(end / NSEC_PER_SEC), .tv_nsec = (long)(end % NSEC_PER_SEC)};

	while (x->asked && pthread_cond_clockwait(&users.answered, &users.lock, CLOCK_MONOTONIC, &until) == 0)
		;
	users.rested_ns = MAX(users.rested_ns, began) + (clock_mono_ns() - began) * WAITS_PART;
}

static struct entry *entry_of(const struct user *key, const char *group)
{
	struct entry *x, *oldest = nullptr;

	for (x = users.entries; x < users.entries + users.n; x++) {
		if (x->key.uid == key->uid && !strcmp(x->key.name, key->name) && !strcmp(x->group, group))
			return x;
		if (!x->asked && (!oldest || x->answered_ns < oldest->answered_ns))
			oldest = x;
	}
	if (users.n < USERS_MAX) {
		users.n++;
	} else {
		assert(oldest); /* There are fewer threads than entries. */
		x = oldest;
	}
	*x = (struct entry){.key = *key, .result = -EAGAIN};
	(void)snprintf(x->group, sizeof(x->group), "%s", group);
	return x;
}

static bool is_worth_waiting(const struct entry *x)
{
	uint64_t now = clock_mono_ns(), timeout_ns = x->result == -EAGAIN ? FIRST_NS : NEEDED_NS;
	bool is_trusted = x->result >= 0 && now <= x->answered_ns + TRUSTED_NS;

	return x->asked && !is_trusted && now < x->asked_ns + timeout_ns;
}

enum need { TO_SHOW, SOON, NOW };

/* Root gets a thread even when all others hang. */
static unsigned threads_allowed(const struct user *key, enum need need)
{
	if (key->uid == 0)
		return THREADS_MAX + 1;
	return need == TO_SHOW ? THREADS_MAX / 2 : THREADS_MAX;
}

/* Returns a copy of the key's entry, in which `asked` is set only while the answer is worth waiting for. */
static struct entry query_cache(const struct user *key, const char *group, enum need need)
{
	static const uint64_t timeout_ns[] = {[TO_SHOW] = MOMENT_NS, [SOON] = LEAST_NS, [NOW] = NEEDED_NS};
	struct entry *x, copy;
	bool asks, may_wait;

	(void)pthread_mutex_lock(&users.lock);
	x = entry_of(key, group);
	asks = !x->asked && (x->result == -EAGAIN || clock_mono_ns() > x->answered_ns + FRESH_NS);
	if (asks)
		start_query(x, threads_allowed(key, need));
	may_wait = need == NOW || (asks && (need == SOON || x->result == -EAGAIN));
	if (may_wait && is_worth_waiting(x))
		await_answer(x, timeout_ns[need]);
	copy = *x;
	copy.asked = is_worth_waiting(x);
	(void)pthread_mutex_unlock(&users.lock);
	return copy;
}

bool user_is_awaited(uid_t uid)
{
	return query_cache(&(struct user){.uid = uid}, "", SOON).asked;
}

struct put_off {
	struct request *req;
	void (*again)(struct request *req);
	struct loop_watch *timer;
};

static void ask_again(void *arg)
{
	struct put_off p = *(struct put_off *)arg;

	free(arg);
	p.req->gone = nullptr;
	p.again(p.req);
}

static void client_gone(struct request *req, void *arg)
{
	loop_remove(((struct put_off *)arg)->timer);
	free(arg);
	req_reply(req, nullptr);
}

bool request_put_off(struct request *req, void (*again)(struct request *req))
{
	const struct node *n = req->data;
	struct put_off *p = malloc(sizeof(*p));

	if (!p)
		return false;
	*p = (struct put_off){req, again, loop_add_timer(n->loop, clock_mono_ns() + USER_AGAIN_NS, ask_again, p)};
	if (!p->timer) {
		free(p);
		return false;
	}
	req->gone = client_gone;
	req->gone_arg = p;
	return true;
}

bool user_puts_off(struct request *req, void (*again)(struct request *req))
{
	return user_is_awaited(req->uid) && request_put_off(req, again);
}

static int is_late(const char *who, struct err *e)
{
	log_some(LOG_WARN_, "the name service (LDAP, SSSD, NIS) is slow: it has yet to say who user %s is", who);
	return err_reason(e, REASON_BUSY, -EAGAIN, "the name service has yet to say who user %s is; try again", who);
}

int user_by_uid(uid_t uid, struct user *ret, struct err *e)
{
	const struct entry x = query_cache(&(struct user){.uid = uid}, "", SOON);
	int r = x.result;
	char number[16];

	*ret = x.found;
	(void)snprintf(number, sizeof(number), "%u", uid);
	if (r == -ENOENT)
		return err_reason(e, REASON_USER, r,
				  "user id %u has no name on this node, or one of more than %d bytes", uid,
				  USER_NAME_MAX);
	return r < 0 ? is_late(number, e) : 0;
}

int user_by_name(const char *name, struct user *ret, struct err *e)
{
	struct user key = {.uid = (uid_t)-1};
	struct entry x = {.result = -ENOENT};

	if (*name && snprintf(key.name, sizeof(key.name), "%s", name) <= USER_NAME_MAX)
		x = query_cache(&key, "", NOW);
	*ret = x.found;
	if (x.result == -ENOENT)
		return err_reason(e, REASON_USER, -ENOENT, "there is no user %s on this node", name);
	return x.result < 0 ? is_late(name, e) : 0;
}

int user_in_group(const char *name, const char *group, struct err *e)
{
	struct user key = {.uid = (uid_t)-1};
	struct entry x = {.result = -ENOENT};

	if (*name && snprintf(key.name, sizeof(key.name), "%s", name) <= USER_NAME_MAX)
		x = query_cache(&key, group, NOW);
	if (x.result == -ENOENT)
		return err_reason(e, REASON_USER, -ENOENT, "there is no such user");
	if (x.result < 0)
		return is_late(name, e);
	return x.member < 0 ? err_reason(e, REASON_USER, -ENOENT, "there is no group %s", group) : x.member;
}

struct user user_to_show(uid_t uid)
{
	struct entry x = {.result = -ENOENT};

	if (uid != (uid_t)-1)
		x = query_cache(&(struct user){.uid = uid}, "", TO_SHOW);
	if (x.result < 0)
		(void)snprintf(x.found.name, sizeof(x.found.name), "%u", uid);
	x.found.uid = uid;
	return x.found;
}
