/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Questions about the table: rows, names, and the class that holds for given arguments.
 * Promise: the same answer at both ends of the link, since only numbers and arguments decide. Must not: look at
 * the guest's memory.
 */
#include <errno.h>
#include <limits.h>
#include <linux/futex.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdckdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#include "table.h"

#define EXECVE_CHECK 0x10000 /* of execveat(2): only tells whether it could */

const struct sysc_row *sysc_row(unsigned nr)
{
	return nr < sysc_row_count && sysc_rows[nr].name ? &sysc_rows[nr] : nullptr;
}

unsigned sysc_max(void)
{
	return sysc_row_count - 1;
}

const char *sysc_name(unsigned nr)
{
	static __thread char unknown[32];
	const struct sysc_row *row = sysc_row(nr);

	if (row)
		return row->name;
	(void)snprintf(unknown, sizeof(unknown), "syscall_%u", nr);
	return unknown;
}

int sysc_number(const char *name)
{
	for (unsigned nr = 0; nr < sysc_row_count; nr++) {
		if (sysc_rows[nr].name && strcmp(sysc_rows[nr].name, name) == 0)
			return (int)nr;
	}
	return -1;
}

enum sysc_meaning sysc_is(unsigned nr, const uint64_t args[6])
{
	const struct sysc_row *row = sysc_row(nr);
	const struct sysc_case *c = nullptr;

	if (!row)
		return SYSC_IS_OTHER;
	if (!row->detail->is)
		(void)sysc_decide(row, args, &c);
	return c ? c->is : row->detail->is;
}

enum sysc_undo sysc_undo(unsigned nr, const uint64_t args[6])
{
	const struct sysc_row *row = sysc_row(nr);
	const struct sysc_case *c = sysc_object_case(row, args);

	if (!row)
		return SYSC_UNDO_NEVER;
	if (!c)
		(void)sysc_decide(row, args, &c);
	return c && !row->detail->undo ? c->undo : row->detail->undo;
}

bool sysc_ends_process(unsigned nr, const uint64_t args[6], bool last_thread)
{
	enum sysc_meaning is = sysc_is(nr, args);

	return is == SYSC_IS_EXIT_PROCESS || (is == SYSC_IS_EXIT_THREAD && last_thread);
}

bool sysc_made_by_host(unsigned nr)
{
	const struct sysc_row *row = sysc_row(nr);

	return row && (row->cls == SYSC_NATIVE || row->cls == SYSC_NATIVE_IF);
}

bool sysc_waits_on_host(unsigned nr, const uint64_t args[6])
{
	int op = (int)args[1] & FUTEX_CMD_MASK;

	if (nr == SYS_futex && op != FUTEX_WAIT && op != FUTEX_WAIT_BITSET) /* futex(2): no other gives EINTR */
		return false;
	return sysc_made_by_host(nr) && sysc_may_block(nr);
}

int sysc_may_block(unsigned nr)
{
	const struct sysc_row *row = sysc_row(nr);

	return row && row->detail->block;
}

struct sysc_transfer sysc_transfer(unsigned nr)
{
	const struct sysc_row *row = sysc_row(nr);
	const struct sysc_detail *d = row ? row->detail : nullptr;

	if (!d || (!d->reads && !d->writes))
		return (struct sysc_transfer){0};
	return (struct sysc_transfer){.reads = d->reads,
				      .writes = d->writes,
				      .vector = d->arg[1].kind == ARG_IOV_IN || d->arg[1].kind == ARG_IOV_OUT,
				      .at = d->nargs > 3,
				      .flags = d->nargs > 5};
}

struct sysc_transfer sysc_transfer_made(unsigned nr, const uint64_t args[6])
{
	struct sysc_transfer t = sysc_transfer(nr);

	if (t.flags) {
		t.at = (int64_t)args[3] != -1;
		t.flags = (uint32_t)args[5] != 0;
	}
	return t;
}

bool sysc_allocates(unsigned nr)
{
	const struct sysc_row *row = sysc_row(nr);

	return row && row->detail->allocates;
}

bool sysc_stores(unsigned nr)
{
	const struct sysc_row *row = sysc_row(nr);

	return row && row->detail->stores;
}

bool sysc_splices(unsigned nr)
{
	const struct sysc_row *row = sysc_row(nr);

	return row && row->detail->splices;
}

const struct sysc_kept *sysc_kept(unsigned nr)
{
	static const struct sysc_kept all[] = {
	    {SYS_poll, 0, 1, 8, true},
	    {SYS_nanosleep, 1, -1, 16, false},
	    {SYS_clock_nanosleep, 3, -1, 16, false},
	    {SYS_restart_syscall, 0, 1, 8, true}, /* of a poll() that was interrupted before: see agent */
	};

	for (size_t i = 0; i < sizeof(all) / sizeof(*all); i++) {
		if (all[i].nr == nr)
			return &all[i];
	}
	return nullptr;
}

uint64_t sysc_kept_bytes(const struct sysc_kept *k, const uint64_t args[6])
{
	return k->size * (k->count_arg >= 0 ? args[k->count_arg] : 1);
}

unsigned sysc_target(unsigned nr)
{
	const struct sysc_row *row = sysc_row(nr);

	for (unsigned i = 0; row && i < row->detail->nargs; i++) {
		if (strcmp(row->detail->arg[i].name, "fd_out") == 0)
			return i;
	}
	return 0;
}

bool sysc_counted(unsigned nr)
{
	const struct sysc_row *row = sysc_row(nr);

	return row && row->detail->counted;
}

bool sysc_waits(unsigned nr)
{
	const struct sysc_row *row = sysc_row(nr);

	return row && row->detail->waits;
}

/* close(2) has given the number up by then, and another thread may have got it. */
bool sysc_did_nothing(unsigned nr, int64_t ret)
{
	return ret == -EINTR && nr != SYS_close;
}

bool sysc_is_passive(unsigned nr)
{
	const struct sysc_row *row = sysc_row(nr);

	return row && (row->detail->waits || row->detail->receives);
}

bool sysc_is_early(unsigned nr, const uint64_t args[6])
{
	const struct sysc_row *row = sysc_row(nr);
	const struct sysc_case *c;

	if (!row || (row->detail->writes && args[2] > PIPE_BUF))
		return false;
	(void)sysc_decide(row, args, &c);
	return row->detail->early || (c && c->early);
}

/* A negative number names the clock of a process or of a descriptor, which may go: clock_getres(2). */
bool sysc_is_stable(unsigned nr, const uint64_t args[6])
{
	const struct sysc_row *row = sysc_row(nr);

	return row && row->detail->stable && (nr != SYS_clock_getres || (int)args[0] >= 0);
}

bool sysc_unsettles(unsigned nr)
{
	const struct sysc_row *row = sysc_row(nr);

	return row && row->detail->unsettles;
}

unsigned sysc_nargs(unsigned nr)
{
	const struct sysc_row *row = sysc_row(nr);

	return row ? row->detail->nargs : 0;
}

bool sysc_cut_by_signal(unsigned nr, const uint64_t args[6])
{
	const struct sysc_row *row = sysc_row(nr);

	return sysc_may_block(nr) && row->restart != SYSC_RESTART_NONE &&
	       (!row->detail->own_mask || !args[row->detail->own_mask - 1]);
}

bool sysc_may_precede_handler(unsigned nr, const uint64_t args[6])
{
	const struct sysc_row *row = sysc_row(nr);

	return sysc_cut_by_signal(nr, args) ||
	       (row && row->cls == SYSC_FORWARD && row->restart == SYSC_RESTART_NONE && !row->detail->signals);
}

bool sysc_begins_program(unsigned nr, const uint64_t args[6])
{
	return nr == SYS_execve || (nr == SYS_execveat && !(args[4] & EXECVE_CHECK));
}

bool sysc_sets_limit(unsigned nr, const uint64_t args[6])
{
	return nr == SYS_setrlimit || (nr == SYS_prlimit64 && args[2]);
}

bool sysc_aborts(unsigned nr, const uint64_t args[6])
{
	return (nr == SYS_tgkill && (int)args[2] == SIGABRT) || (nr == SYS_tkill && (int)args[1] == SIGABRT);
}

bool sysc_touches(unsigned nr, const uint64_t args[6], const struct sysc_range *r)
{
	const struct sysc_row *row = sysc_row(nr);

	/* Whatever the kernel makes of a length that goes round. */
	return row && row->detail->range && args[0] < r->end && (args[0] > r->start || args[1] > r->start - args[0]);
}

static bool case_holds(const struct sysc_case *c, const uint64_t args[6])
{
	for (unsigned i = 0; i < c->nconds; i++) {
		const struct sysc_cond *cond = &c->cond[i];
		uint64_t v = args[cond->arg];

		if (cond->wide ? v != 0 : ((uint32_t)v & cond->mask) != cond->value)
			return false;
	}
	return true;
}

unsigned sysc_decide(const struct sysc_row *row, const uint64_t args[6], const struct sysc_case **ret_case)
{
	const struct sysc_detail *d = row->detail;

	*ret_case = nullptr;
	for (unsigned i = 0; i < d->ncases; i++) {
		if (d->cases[i].cls != CASE_SEMAPHORE && case_holds(&d->cases[i], args)) {
			*ret_case = &d->cases[i];
			return d->cases[i].cls;
		}
	}
	return d->otherwise;
}

const struct sysc_case *sysc_object_case(const struct sysc_row *row, const uint64_t args[6])
{
	for (unsigned i = 0; row && i < row->detail->ncases; i++) {
		const struct sysc_case *c = &row->detail->cases[i];

		if (c->cls == CASE_SEMAPHORE && case_holds(c, args))
			return c;
	}
	return nullptr;
}

bool sysc_suits_object(unsigned nr, const uint64_t args[6])
{
	return sysc_object_case(sysc_row(nr), args);
}

const struct sysc_arg *sysc_arg_of(const struct sysc_row *row, const struct sysc_case *c, unsigned i)
{
	return c && c->arg[i] ? c->arg[i] : &row->detail->arg[i];
}

bool sysc_arg_is_memory(const struct sysc_arg *a)
{
	return a->kind > ARG_VALUE;
}

uint64_t sysc_arg_length(const struct sysc_arg *a, const uint64_t args[6])
{
	uint64_t n;

	if (a->len_kind == LEN_CONST)
		return a->add;
	n = args[a->len_arg];
	if (a->len_kind == LEN_ARG32)
		n = (uint32_t)n;
	if (a->kind == ARG_FDSET) {
		/* The kernel copies whole words of 64 bits. */
		return (int32_t)n < 0 ? UINT64_MAX : ((uint64_t)(uint32_t)n + 63) / 64 * 8;
	}
	if (ckd_mul(&n, n, a->mul) || ckd_add(&n, n, a->add))
		return UINT64_MAX;
	return n;
}

int sysc_permitted(unsigned nr, const uint64_t args[6])
{
	const struct sysc_row *row = sysc_row(nr);
	const struct sysc_case *c;
	unsigned cls;

	if (!row)
		return -EPERM;
	cls = sysc_decide(row, args, &c);
	return cls == SYSC_FORWARD || cls == SYSC_EXIT ? 0 : -EPERM;
}

bool sysc_polls(unsigned nr, const uint64_t args[6])
{
	const struct sysc_row *row = sysc_row(nr);

	for (unsigned i = 0; row && row->detail->waits && i < row->detail->nargs; i++) {
		const struct sysc_arg *a = &row->detail->arg[i];

		if (a->kind == ARG_VALUE && strcmp(a->name, "timeout") == 0)
			return !args || (int)args[i] == 0;
	}
	return false;
}

enum sysc_leaves sysc_leaves(unsigned nr, const uint64_t args[6], int fd)
{
	const struct sysc_row *row = sysc_row(nr);
	enum sysc_leaves leaves = SYSC_LEAVES_ALL;
	const struct sysc_case *c;

	/* A thread has the same descriptors, and not a copy of them. A lower limit may leave no room to replace one. */
	if (!row || sysc_sets_limit(nr, args) ||
	    (row->detail->spreads && !(nr == SYS_clone && (args[0] & CLONE_FILES))))
		return SYSC_LEAVES_NOTHING;
	(void)sysc_decide(row, args, &c);
	for (unsigned i = 0; i < row->detail->nargs; i++) {
		unsigned show = sysc_arg_of(row, c, i)->show;

		if ((int)args[i] != fd)
			continue;
		if (show == SHOW_FD)
			return SYSC_LEAVES_NOTHING;
		if (show == SHOW_MOVED && !sysc_transfer_made(nr, args).at)
			leaves = SYSC_LEAVES_OPEN;
		if (show == SHOW_LOCKED)
			leaves = SYSC_LEAVES_POSITION;
	}
	return leaves;
}

bool sysc_names(unsigned nr, const uint64_t args[6], int fd)
{
	const struct sysc_row *row = sysc_row(nr);
	const struct sysc_case *c;

	if (!row)
		return false;
	(void)sysc_decide(row, args, &c);
	for (unsigned i = 0; i < row->detail->nargs; i++) {
		unsigned show = sysc_arg_of(row, c, i)->show;

		if ((int)args[i] == fd && show >= SHOW_FD && show <= SHOW_DIRFD)
			return true;
	}
	return false;
}

int sysc_path_argument(unsigned nr)
{
	const struct sysc_row *row = sysc_row(nr);

	for (int i = 0; row && i < row->detail->nargs; i++) {
		if (row->detail->arg[i].kind == ARG_PATH)
			return i;
	}
	return -1;
}

bool sysc_has_path(unsigned nr)
{
	return sysc_path_argument(nr) >= 0;
}

static bool find_shown(unsigned nr, const uint64_t args[6], unsigned show, uint64_t *ret)
{
	const struct sysc_row *row = sysc_row(nr);

	for (unsigned i = 0; row && i < row->detail->nargs; i++) {
		if (row->detail->arg[i].show == show) {
			*ret = args[i];
			return true;
		}
	}
	return false;
}

bool sysc_opens(unsigned nr, const uint64_t args[6], uint64_t *ret_flags)
{
	return sysc_has_path(nr) && find_shown(nr, args, SHOW_OFLAGS, ret_flags);
}

bool sysc_awaits_child(unsigned nr, const uint64_t args[6])
{
	uint64_t options;

	return find_shown(nr, args, SHOW_WAITOPTS, &options) && !(options & WNOHANG);
}

bool sysc_sets_id_bit(unsigned nr, const uint64_t args[6])
{
	uint64_t flags, mode;

	return !find_shown(nr, args, SHOW_OFLAGS, &flags) && find_shown(nr, args, SHOW_MODE, &mode) &&
	       (mode & (S_ISUID | S_ISGID));
}
