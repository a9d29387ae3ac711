/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What godwitd may ask of the launcher; see requests.h.
 */
#include "requests.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include "base/fault.h"
#include "base/file.h"
#include "base/log.h"
#include "children.h"
#include "io.h"
#include "quotas.h"
#include "memory.h"
#include "shares.h"

#define HOOK_VALUES 16 /* as LAUNCH_HOOK has it */
#define CALLS_MAX 32 /* as LAUNCH_CALLS has it */

static pid_t start_helper(struct launcher *l, char *const argv[], struct zygote *z, const char *group, struct err *e)
{
	return children_start(l, argv, z, group, -1, e);
}

static int decode_shepherd(struct order *o, const uint8_t *body, size_t n)
{
	struct wire_launch_shepherd m;
	int r = wire_launch_shepherd_decode(&m, body, n);

	if (r == 0)
		*o = (struct order){.id = m.id, .pid = m.pid};
	return r;
}

static int check_shepherd(struct client *c, const struct order *o, struct err *e)
{
	return check_target(o->pid, c->pid, e) < 0 ? e->code : check_rights(ROLE_SHEPHERD, e);
}

static pid_t do_shepherd(struct client *c, const struct order *o, struct err *e)
{
	char path[320], pid[24], arg_run[] = "--run", arg_pid[] = "--pid";
	char *argv[] = {path, arg_run, c->launcher->run, arg_pid, pid, nullptr};

	(void)snprintf(pid, sizeof(pid), "%" PRId64, o->pid);
	return spawn_find("godwit-shepherd", path, sizeof(path), e) < 0
		   ? e->code
		   : start_helper(c->launcher, argv, &c->launcher->shepherds, nullptr, e);
}

static int decode_agent(struct order *o, const uint8_t *body, size_t n)
{
	struct wire_launch_agent m;
	int r = wire_launch_agent_decode(&m, body, n);

	if (r == 0)
		*o = (struct order){.id = m.id, .mig = m.mig, .bytes = m.bytes};
	return r;
}

static int check_agent(struct client *c, const struct order *o, struct err *e)
{
	return o->mig ? check_rights(ROLE_AGENT, e) : err_set(e, -EINVAL, "an agent needs the number of its move");
}

/* The file by which an agent enters the group, nullptr: there is none. A guest without a bound is better than no guest:
 * the daemon watches its memory all the same, and godwit doctor says that there is no bound. */
static const char *guests_group(struct launcher *l, uint64_t bytes, char *procs, size_t cap)
{
	struct err e = {0};

	if (!l->memory.dir[0])
		return nullptr;
	if (memory_make(&l->memory, bytes, l->user, procs, cap, &e) == 0) {
		patience_begin(&l->patience, l->loop, &l->memory);
		return procs;
	}
	log_some(LOG_WARN_, "the memory of guests has no bound: %s", e.text);
	return e.code == -ENOTSUP ? procs : nullptr; /* limits of the groups above still hold */
}

static pid_t do_agent(struct client *c, const struct order *o, struct err *e)
{
	char path[320], mig[24], procs[600], arg_run[] = "--run", arg_mig[] = "--mig";
	char *argv[] = {path, arg_run, c->launcher->run, arg_mig, mig, nullptr};

	(void)snprintf(mig, sizeof(mig), "%" PRIu64, o->mig);
	if (spawn_find("godwit-agent", path, sizeof(path), e) < 0)
		return e->code;
	return start_helper(c->launcher, argv, &c->launcher->agents,
			    guests_group(c->launcher, o->bytes, procs, sizeof(procs)), e);
}

static int decode_executor(struct order *o, const uint8_t *body, size_t n)
{
	struct wire_launch_executor m;
	int r = wire_launch_executor_decode(&m, body, n);

	if (r == 0)
		*o = (struct order){.id = m.id, .session = m.session, .uid = m.uid};
	return r < 0 ? r : wire_str_copy(o->user, sizeof(o->user), m.user);
}

static int check_executor(struct client *c, const struct order *o, struct err *e)
{
	return check_user(o->user, o->uid, c->launcher->user, c->launcher->who, e);
}

/* It becomes that user by itself, before it hears anything of the network: asking who that is may take long. */
static pid_t do_executor(struct client *c, const struct order *o, struct err *e)
{
	char path[320], session[24], uid[16], user[65], arg_run[] = "--run", arg_session[] = "--session";
	char arg_uid[] = "--uid", arg_user[] = "--user";
	char *argv[] = {path, arg_run, c->launcher->run, arg_session, session, arg_uid, uid, arg_user, user, nullptr};
	struct err why = {0};
	pid_t pid;

	(void)snprintf(session, sizeof(session), "%" PRIu64, o->session);
	(void)snprintf(uid, sizeof(uid), "%u", o->uid);
	memcpy(user, o->user, sizeof(user));
	pid = spawn_find("godwit-executor", path, sizeof(path), e) < 0
		  ? e->code
		  : start_helper(c->launcher, argv, nullptr, nullptr, e);
	/* Only now, so that its start does not have to wait for what the user runs already. */
	if (pid > 0 && c->launcher->commands.dir[0] && shares_enter(&c->launcher->commands, o->uid, pid, &why) < 0)
		log_some(LOG_WARN_, "users of other nodes do not share the processors equally: %s", why.text);
	return pid;
}

static int decode_opener(struct order *o, const uint8_t *body, size_t n)
{
	struct wire_launch_opener m;
	int r = wire_launch_opener_decode(&m, body, n);

	if (r == 0)
		*o = (struct order){.id = m.id, .uid = m.uid};
	return r < 0 ? r : wire_str_copy(o->user, sizeof(o->user), m.user);
}

/* It gives a node no more than an executor of that user would, and so has the same check. */
static pid_t do_opener(struct client *c, const struct order *o, struct err *e)
{
	char path[320], uid[16], user[65];
	char *argv[] = {path, user, uid, nullptr};

	if (o->fd < 0)
		return err_set(e, -EINVAL, "an opener needs the connection to its agent");
	(void)snprintf(uid, sizeof(uid), "%u", o->uid);
	memcpy(user, o->user, sizeof(user));
	return spawn_find("godwit-opener", path, sizeof(path), e) < 0
		   ? e->code
		   : children_start(c->launcher, argv, nullptr, nullptr, o->fd, e);
}

static int decode_hook(struct order *o, const uint8_t *body, size_t n)
{
	struct wire_launch_hook m;
	int r = wire_launch_hook_decode(&m, body, n);

	if (r == 0)
		*o = (struct order){.id = m.id, .uid = m.uid, .hook = m};
	return r < 0 ? r : wire_str_copy(o->user, sizeof(o->user), m.user);
}

static int check_hook_of(struct client *c, const struct order *o, struct err *e)
{
	char program[80];

	(void)!wire_str_copy(program, sizeof(program), o->hook.program);
	if (o->uid == c->launcher->user && o->uid != 0)
		return err_set(e, -EPERM, "nothing is called as the user of the daemon");
	return check_hook(program, e);
}

/* Its environment travels as arguments: the helper becomes the user first. */
static pid_t do_hook(struct client *c, const struct order *o, struct err *e)
{
	char path[320], uid[16], user[65], program[80], event[17], values[HOOK_VALUES][601];
	char *argv[6 + HOOK_VALUES] = {path, user, uid, program, event};
	struct wire_list list = o->hook.values;
	struct wire_hook_value v;

	(void)snprintf(uid, sizeof(uid), "%u", o->uid);
	memcpy(user, o->user, sizeof(user));
	(void)!wire_str_copy(program, sizeof(program), o->hook.program);
	(void)!wire_str_copy(event, sizeof(event), o->hook.event);
	for (size_t n = 0; n < HOOK_VALUES && wire_hook_value_next(&list, &v);) {
		(void)!wire_str_copy(values[n], sizeof(values[n]), v.text);
		if (strncmp(values[n], "GODWIT_", 7) != 0 || !strchr(values[n], '='))
			return err_set(e, -EINVAL, "a hook's variables begin with GODWIT_");
		argv[5 + n] = values[n];
		n++;
	}
	return spawn_find("godwit-hook", path, sizeof(path), e) < 0
		   ? e->code
		   : start_helper(c->launcher, argv, nullptr, nullptr, e);
}

static int decode_kill(struct order *o, const uint8_t *body, size_t n)
{
	struct wire_launch_kill m;
	int r = wire_launch_kill_decode(&m, body, n);

	if (r == 0)
		*o = (struct order){.id = m.id, .pid = m.pid};
	return r;
}

static int check_kill(struct client *c, const struct order *o, struct err *e)
{
	return children_has(c->launcher, o->pid)
		   ? 0
		   : err_set(e, -ESRCH, "%lld is no helper of this launcher", (long long)o->pid);
}

static pid_t do_kill(struct client *c, const struct order *o, struct err *e)
{
	children_end(c->launcher, (pid_t)o->pid);
	return (pid_t)o->pid;
}

static int check_continue(struct client *c, const struct order *o, struct err *e)
{
	struct proc_stat st;
	bool exists = o->pid > 1 && o->pid <= INT32_MAX && proc_read_stat((pid_t)o->pid, &st) == 0;

	return exists && strcmp(st.comm, SHEPHERD_COMM) == 0
		   ? 0
		   : err_set(e, -ESRCH, "%lld is no shepherd", (long long)o->pid);
}

static pid_t do_continue(struct client *c, const struct order *o, struct err *e)
{
	(void)kill((pid_t)o->pid, SIGCONT);
	return (pid_t)o->pid;
}

static int decode_bound(struct order *o, const uint8_t *body, size_t n)
{
	struct wire_launch_bound m;
	int r = wire_launch_bound_decode(&m, body, n);

	if (r == 0)
		*o = (struct order){.id = m.id,
				    .pid = m.pid,
				    .quotas = {.user = m.user,
					       .user_milli = m.user_milli,
					       .job_milli = m.job_milli,
					       .guest_milli = m.guest_milli}};
	return r < 0 ? r : wire_str_copy(o->quotas.job, sizeof(o->quotas.job), m.job);
}

static int check_limit(struct client *c, const struct order *o, struct err *e)
{
	const char *job = o->quotas.job;

	if ((!job[0] && !o->pid) || job[strspn(job, "0123456789abcdef")])
		return err_set(e, -EINVAL, "a job's name has hexadecimal digits");
	return o->pid ? check_kill(c, o, e) : 0;
}

static pid_t do_limit(struct client *c, const struct order *o, struct err *e)
{
	const struct group *all = &c->launcher->jobs;
	int r = o->pid ? quotas_hold(all, &o->quotas, (pid_t)o->pid, e)
		       : quotas_change_job(all, o->quotas.job, o->quotas.job_milli, e);

	return r < 0 ? r : (pid_t)o->pid;
}

/* Answers what processes have read and written, which is no order. One that is asked about may leave soon: then its
 * shepherd need not be linked and set up while others compete for the processors. */
static int count_calls(struct client *c, const uint8_t *body, size_t n)
{
	struct wire_process_io io[CALLS_MAX];
	struct wire_process_id one;
	struct wire_launch_io reply;
	struct wire_launch_calls m;
	struct err e = {0};
	char path[320];
	uint32_t k = 0;
	int r;
	_cleanup_(buf_release) struct buf b = {0};

	buf_init(&b, 0);
	if (wire_launch_calls_decode(&m, body, n) < 0)
		return -EPROTO;
	while (k < CALLS_MAX && wire_process_id_next(&m.processes, &one))
		k += io_read(one.pid, &io[k]) == 0;
	reply.processes = (struct wire_list){.items = io, .count = k};
	r = wire_launch_io_encode(&reply, &b);
	/* A daemon that takes no answer now will ask again. */
	if (r == 0)
		(void)!send(c->fd, buf_head(&b), b.len, MSG_NOSIGNAL | MSG_DONTWAIT);
	if (spawn_find("godwit-shepherd", path, sizeof(path), &e) == 0)
		spawn_zygote(&c->launcher->shepherds, path);
	return 0;
}

static const struct request {
	unsigned type;
	int (*decode)(struct order *o, const uint8_t *body, size_t n);
	int (*check)(struct client *c, const struct order *o, struct err *e);
	pid_t (*run)(struct client *c, const struct order *o, struct err *e);
	int (*question)(struct client *c, const uint8_t *body, size_t n); /* instead of these; answers by itself */
} requests[] = {
    {WIRE_LAUNCH_SHEPHERD, decode_shepherd, check_shepherd, do_shepherd},
    {WIRE_LAUNCH_AGENT, decode_agent, check_agent, do_agent},
    {WIRE_LAUNCH_EXECUTOR, decode_executor, check_executor, do_executor},
    {WIRE_LAUNCH_OPENER, decode_opener, check_executor, do_opener},
    {WIRE_LAUNCH_HOOK, decode_hook, check_hook_of, do_hook},
    {WIRE_LAUNCH_KILL, decode_kill, check_kill, do_kill},
    {WIRE_LAUNCH_CONTINUE, decode_kill, check_continue, do_continue}, /* it has the same fields */
    {WIRE_LAUNCH_BOUND, decode_bound, check_limit, do_limit},
    {WIRE_LAUNCH_CALLS, .question = count_calls},
};

int requests_serve(struct client *c, const uint8_t *p, size_t n, struct order *o, pid_t *ret_pid, struct err *e)
{
	struct wire_header h;
	int fd = o->fd, r;
	size_t i;

	if (n < WIRE_HEADER_SIZE || wire_header_decode(p, &h) < 0 || h.length != n - WIRE_HEADER_SIZE)
		return -EPROTO;
	for (i = 0; i < ARRAY_SIZE(requests) && requests[i].type != h.type; i++)
		;
	if (i < ARRAY_SIZE(requests) && requests[i].question)
		return requests[i].question(c, p + WIRE_HEADER_SIZE, h.length) < 0 ? -EPROTO : 1;
	if (i == ARRAY_SIZE(requests) || requests[i].decode(o, p + WIRE_HEADER_SIZE, h.length) < 0)
		return -EPROTO;
	o->fd = fd;
	r = fault_point(FAULT_LAUNCH_RECEIVED) < 0 ? err_set(e, -EIO, "fault point launch-received")
						   : requests[i].check(c, o, e);
	*ret_pid = r < 0 ? r : requests[i].run(c, o, e);
	if (*ret_pid > 0 && fault_point(FAULT_LAUNCH_FORKED) < 0)
		log_debug("fault point launch-forked"); /* its error means nothing here */
	return 0;
}
