/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The arguments and results of poll(), select(), epoll_wait() and their variants, in one form.
 * Promise: memory is written as fs/select.c would leave it. Must not: judge arguments that the kernel may refuse.
 */
#include "channel.h"
#include "guest/memory/access.h"

#include <errno.h>
#include <limits.h>
#include <string.h>
#include <sys/param.h>

#define SELECT_MOST 4096 /* descriptors that select() may number */
#define SETS 3
#define SECONDS_MOST UINT32_MAX

static const struct {
	short asks, counts;
} select_sets[SETS] = {{POLLIN, POLLIN | POLLHUP | POLLERR}, {POLLOUT, POLLOUT | POLLERR}, {POLLPRI, POLLPRI}};

/* A struct timeval or timespec. */
struct seconds {
	uint64_t whole, parts;
};

static uint64_t ns_of_part(const struct sysc_wait *is)
{
	return is->unit == SYSC_TIMEVAL ? NSEC_PER_USEC : 1;
}

static bool read_timeout(struct agent *a, const uint64_t args[6], struct wait_list *l)
{
	uint64_t given = args[l->is.timeout];
	struct seconds t;

	l->timeout_ns = FOR_EVER;
	if (l->is.unit == SYSC_MILLISECONDS && (int)given >= 0)
		l->timeout_ns = (uint64_t)(int)given * NSEC_PER_MSEC;
	if (l->is.unit == SYSC_MILLISECONDS || !given)
		return true;
	if (agent_mem_read(&a->guest, given, &t, sizeof(t)) < 0 || t.whole > SECONDS_MOST ||
	    t.parts >= NSEC_PER_SEC / ns_of_part(&l->is))
		return false;
	l->timeout_ns = t.whole * NSEC_PER_SEC + t.parts * ns_of_part(&l->is);
	return true;
}

void wait_list_shorten(struct agent *a, unsigned nr, uint64_t args[6], uint64_t left_ns)
{
	const struct sysc_wait is = sysc_wait(nr, args);
	const struct seconds t = {left_ns / NSEC_PER_SEC, left_ns % NSEC_PER_SEC / ns_of_part(&is)};

	if (left_ns == FOR_EVER)
		return;
	if (is.unit == SYSC_MILLISECONDS)
		args[is.timeout] = howmany(left_ns, NSEC_PER_MSEC);
	else /* the kernel, too, passes over memory that cannot be written */
		(void)!answer_write(&a->guest, (struct answer_out){args[is.timeout], &t, sizeof(t)});
}

static size_t set_bytes(const uint64_t args[6])
{
	return howmany((uint32_t)args[0], 64) * sizeof(uint64_t);
}

static bool read_sets(struct agent *a, const uint64_t args[6], struct wait_list *l)
{
	uint8_t sets[SETS][SELECT_MOST / CHAR_BIT] = {0};

	if ((uint32_t)args[0] > SELECT_MOST)
		return false;
	for (unsigned k = 0; k < SETS; k++) {
		if (args[1 + k] && agent_mem_read(&a->guest, args[1 + k], sets[k], set_bytes(args)) < 0)
			return false;
	}
	for (int fd = 0; fd < (int)args[0]; fd++) {
		int events = 0;

		for (unsigned k = 0; k < SETS; k++)
			events |= isset(sets[k], fd) ? select_sets[k].asks : 0;
		if (events && l->n == WATCHES_MOST)
			return false;
		if (events)
			l->v[l->n++] = (struct pollfd){fd, (short)events};
	}
	return true;
}

bool wait_list_read(struct agent *a, unsigned nr, const uint64_t args[6], struct wait_list *l)
{
	uint64_t pack[2];

	l->is = sysc_wait(nr, args);
	l->n = 0;
	if (l->is.packed && l->is.mask && agent_mem_read(&a->guest, l->is.mask, pack, sizeof(pack)) == 0)
		l->is.mask = pack[0];
	if (!l->is.form || !read_timeout(a, args, l))
		return false;
	if (l->is.form != SYSC_POLL)
		return l->is.form == SYSC_EPOLL || read_sets(a, args, l);
	l->n = (uint32_t)args[1];
	return l->n <= WATCHES_MOST && agent_mem_read(&a->guest, args[0], l->v, l->n * sizeof(*l->v)) == 0;
}

static bool is_in_result(const struct wait_list *l, size_t i, unsigned set)
{
	return (l->v[i].events & select_sets[set].asks) && (l->found[i] & select_sets[set].counts);
}

bool wait_list_counts(const struct wait_list *l, size_t i)
{
	if (l->is.form == SYSC_POLL)
		return l->found[i];
	return is_in_result(l, i, 0) || is_in_result(l, i, 1) || is_in_result(l, i, 2);
}

/* A call that fails must find its sets as they were. */
static int64_t write_sets(struct agent *a, const uint64_t args[6], const struct wait_list *l)
{
	int64_t ready = 0;

	for (unsigned k = 0; k < SETS; k++) {
		if (args[1 + k] && k && !agent_mem_writable(&a->guest, args[1 + k], set_bytes(args)))
			return -EFAULT;
	}
	for (unsigned k = 0; k < SETS; k++) {
		uint8_t set[SELECT_MOST / CHAR_BIT] = {0};

		for (size_t i = 0; i < l->n; i++) {
			if (!is_in_result(l, i, k))
				continue;
			setbit(set, l->v[i].fd);
			ready++;
		}
		if (args[1 + k] && answer_write(&a->guest, (struct answer_out){args[1 + k], set, set_bytes(args)}) < 0)
			return -EFAULT;
	}
	return ready;
}

/* Only what changes is written, as another thread may change the rest. */
int64_t wait_list_write(struct agent *a, const uint64_t args[6], const struct wait_list *l)
{
	int64_t ready = 0;

	if (l->is.form == SYSC_SELECT)
		return write_sets(a, args, l);
	for (size_t i = 0; i < l->n; i++) {
		uint64_t at = args[0] + i * sizeof(*l->v) + offsetof(struct pollfd, revents);

		if (l->found[i] != l->v[i].revents &&
		    answer_write(&a->guest, (struct answer_out){at, &l->found[i], sizeof(*l->found)}) < 0)
			return -EFAULT;
		ready += l->found[i] != 0;
	}
	return ready;
}
