/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * See users.h. Each question is asked in a thread, as a directory server may take minutes, and children of guests are
 * lost while the daemon stands still.
 * Promise: the loop waits two seconds in a row at most, and a fifth of its time in all; the last answer stands in for
 * one that is late. Must not: let lists of processes take the threads that moves and commands need.
 */
#include "users.h"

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

#define USERS_MAX 1024 /* that are remembered */
#define THREADS_MAX 32
#define FRESH_NS NSEC_PER_SEC /* then it is asked again */
#define TRUSTED_NS (10 * NSEC_PER_SEC) /* so long nobody waits for that, if there was such a user */
#define FIRST_NS (4 * NSEC_PER_SEC) /* that the first answer is waited for; a later one for NEEDED_NS */
#define NEEDED_NS (2 * NSEC_PER_SEC)
#define MOMENT_NS (100 * NSEC_PER_MSEC)
#define LEAST_NS (2 * NSEC_PER_MSEC) /* also when the time for waits is used up: /etc/passwd answers in it */
#define WAITS_PART 5
#define GROUP_BYTES (16 << 20) /* of a line of group(5); only what is used of it takes memory */
#define GROUPS_MAX 65536 /* of one user */
#define ENTRY_BYTES (64 << 10) /* of a line of passwd(5) */

struct entry {
	struct user key; /* by its name if it has one, else by its uid */
	char group[WORDS_NAME_MAX]; /* not "": the question is whether the user is in it */
	struct user found;
	int member; /* of the group: 1, 0, or -ENOENT: there is no such group */
	int result; /* 0, -ENOENT, or -EAGAIN before the first answer */
	bool asked; /* a thread waits for the name service */
	uint64_t asked_ns, answered_ns;
};

/* Not part of the node: a thread cannot be ended, and may outlive it. */
static struct {
	pthread_mutex_t lock;
	pthread_cond_t answered;
	struct entry entries[USERS_MAX];
	unsigned n, threads;
	uint64_t rested_ns; /* from then on no earlier wait counts any more */
} users = {.lock = PTHREAD_MUTEX_INITIALIZER, .answered = PTHREAD_COND_INITIALIZER};

/* As entry.member. */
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
	} else if (x->result < 0 || !error ||
		   error == ENOENT) { /* else the server is down, and the user may be there */
		x->result = -ENOENT;
	}
	x->answered_ns = clock_mono_ns();
	x->asked = false;
	users.threads--;
	(void)pthread_cond_broadcast(&users.answered);
	(void)pthread_mutex_unlock(&users.lock);
	return nullptr;
}

static void begin_question(struct entry *x, unsigned threads_most)
{
	sigset_t all, before;
	pthread_t thread;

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

static void await_answer(const struct entry *x, uint64_t patience_ns)
{
	uint64_t began = clock_mono_ns(), owed = (MAX(users.rested_ns, began) - began) / WAITS_PART;
	uint64_t end = began + MAX(MIN(patience_ns, NEEDED_NS - MIN(owed, NEEDED_NS)), LEAST_NS);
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
	if (users.n < USERS_MAX)
		users.n++;
	else if (oldest) /* always, as there are fewer threads */
		x = oldest;
	*x = (struct entry){.key = *key, .result = -EAGAIN};
	(void)snprintf(x->group, sizeof(x->group), "%s", group);
	return x;
}

static bool is_worth_waiting(const struct entry *x)
{
	uint64_t now = clock_mono_ns();

	return x->asked && (x->result < 0 || now > x->answered_ns + TRUSTED_NS) &&
	       now < x->asked_ns + (x->result == -EAGAIN ? FIRST_NS : NEEDED_NS);
}

enum need { TO_SHOW, SOON, NOW };

/* A copy of its entry, which is `asked` only while the answer is worth waiting for. */
static struct entry look_up(const struct user *key, const char *group, enum need need)
{
	static const uint64_t patience_ns[] = {[TO_SHOW] = MOMENT_NS, [SOON] = LEAST_NS, [NOW] = NEEDED_NS};
	struct entry *x, copy;
	bool asks;

	(void)pthread_mutex_lock(&users.lock);
	x = entry_of(key, group);
	asks = !x->asked && (x->result == -EAGAIN || clock_mono_ns() > x->answered_ns + FRESH_NS);
	if (asks) /* root gets a thread when all others hang */
		begin_question(x, key->uid == 0 ? THREADS_MAX + 1 : need == TO_SHOW ? THREADS_MAX / 2 : THREADS_MAX);
	if (is_worth_waiting(x) && (need == NOW || (asks && (need == SOON || x->result == -EAGAIN))))
		await_answer(x, patience_ns[need]);
	copy = *x;
	copy.asked = is_worth_waiting(x);
	(void)pthread_mutex_unlock(&users.lock);
	return copy;
}

bool user_is_awaited(uid_t uid)
{
	return look_up(&(struct user){.uid = uid}, "", SOON).asked;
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
	const struct entry x = look_up(&(struct user){.uid = uid}, "", SOON);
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
		x = look_up(&key, "", NOW);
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
		x = look_up(&key, group, NOW);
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
		x = look_up(&(struct user){.uid = uid}, "", TO_SHOW);
	if (x.result < 0)
		(void)snprintf(x.found.name, sizeof(x.found.name), "%u", uid);
	x.found.uid = uid;
	return x.found;
}
