/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See own_filter.h. */
#include "own_filter.h"

#include <errno.h>
#include <linux/filter.h>
#include <linux/sched.h>
#include <linux/seccomp.h>
#include <seccomp.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "rights.h"

#define CODE_MAX 320 /* instructions */
#define NAMESPACES \
	(CLONE_NEWNS | CLONE_NEWCGROUP | CLONE_NEWUTS | CLONE_NEWIPC | CLONE_NEWUSER | CLONE_NEWPID | CLONE_NEWNET)

enum {
	DAEMON = 1 << OWN_DAEMON,
	KEYS = 1 << OWN_KEYS,
	METRICS = 1 << OWN_METRICS,
	FILES = 1 << OWN_FILES,
	SHEPHERD = 1 << OWN_SHEPHERD,
	AGENT = 1 << OWN_AGENT,
	OPENER = 1 << OWN_OPENER,
	GATE = 1 << OWN_GATE,
	WATCHER = 1 << OWN_WATCHER,
	ALL = (1 << OWN__MAX) - 1,
	TRACERS = SHEPHERD | AGENT,
	SERVERS = DAEMON | FILES | TRACERS,
};

static const struct row {
	unsigned programs;
	const char *names;
	uint64_t mask, value; /* of the first argument */
} rows[] = {
#define CALLS(programs, names) {programs, names, 0, 0},
#define CALL_IF(programs, name, mask, value) {programs, name, mask, value},
#include "own_calls.def"
};

static struct compiled {
	struct sock_filter code[CODE_MAX];
	unsigned short n;
} compiled[OWN__MAX];

static bool is_on, found_no_new_privs;

/* libseccomp passes over a call that this architecture does not have. */
static int allow(scmp_filter_ctx ctx, const struct row *row)
{
	const struct scmp_arg_cmp first = {0, SCMP_CMP_MASKED_EQ, row->mask, row->value};
	char name[32];
	int r = 0, n;

	for (const char *p = row->names; r == 0 && sscanf(p, "%31s%n", name, &n) == 1; p += n)
		r = seccomp_rule_add_array(ctx, SCMP_ACT_ALLOW, seccomp_syscall_resolve_name(name), row->mask != 0,
					   &first);
	return r;
}

static int compile(enum own_program program)
{
	struct compiled *c = &compiled[program];
	_cleanup_close_ int fd = memfd_create("filter", MFD_CLOEXEC);
	scmp_filter_ctx ctx = fd < 0 ? nullptr : seccomp_init(SCMP_ACT_ERRNO(ENOSYS));
	int r = ctx ? seccomp_attr_set(ctx, SCMP_FLTATR_ACT_BADARCH, SCMP_ACT_ERRNO(ENOSYS)) : -errno;
	ssize_t n;

	for (size_t i = 0; r == 0 && i < ARRAY_SIZE(rows); i++)
		r = rows[i].programs & 1U << program ? allow(ctx, &rows[i]) : 0;
	if (r == 0)
		r = seccomp_export_bpf(ctx, fd);
	seccomp_release(ctx);
	if (r < 0)
		return r;
	n = pread(fd, c->code, sizeof(c->code), 0);
	if (n <= 0 || n == sizeof(c->code))
		return -E2BIG;
	c->n = (unsigned short)((size_t)n / sizeof(*c->code));
	return 0;
}

void own_filter_warm(enum own_program program)
{
	(void)compile(program); /* own_filter_enter() tries again */
}

/* Without SPEC_ALLOW, Linux before 5.16 would slow the processor down for whoever has a filter. */
int own_filter_enter(enum own_program program, struct err *e)
{
	const unsigned flags = SECCOMP_FILTER_FLAG_TSYNC | SECCOMP_FILTER_FLAG_TSYNC_ESRCH |
			       SECCOMP_FILTER_FLAG_SPEC_ALLOW;
	struct compiled *c = &compiled[program];
	int r = c->n ? 0 : compile(program);

	if (r < 0)
		return err_set(e, r, "libseccomp makes no system-call filter: %s", strerror(-r));
	found_no_new_privs = own_filter_found_no_new_privs();
	if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0)
		return err_set(e, -errno, "no_new_privs cannot be set: %s", strerror(errno));
	is_on = syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, flags, &(struct sock_fprog){c->n, c->code}) == 0;
	if (is_on)
		return 0;
	r = err_set(e, -errno, "the kernel takes no system-call filter: %s", strerror(errno));
	return r == -ENOSYS ? 1 : r;
}

int own_filter_drop_and_enter(enum own_program program, struct err *e)
{
	return rights_keep(program) < 0 ? err_set(e, -EPERM, "the capabilities cannot be dropped")
					: own_filter_enter(program, e);
}

bool own_filter_is_on(void)
{
	return is_on;
}

bool own_filter_found_no_new_privs(void)
{
	return is_on ? found_no_new_privs : prctl(PR_GET_NO_NEW_PRIVS, 0, 0, 0, 0) > 0;
}
