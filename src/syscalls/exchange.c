/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See exchange.h. */
#include "exchange.h"
#include "segment.h"

#include <sys/socket.h>
#include <sys/syscall.h>

struct sysc_exchange sysc_exchange(unsigned nr, const uint64_t args[6])
{
	const struct sysc_transfer t = sysc_transfer_made(nr, args);
	bool sends = nr == SYS_sendto || nr == SYS_sendmsg;

	if (nr == SYS_sendto || nr == SYS_recvfrom)
		return (struct sysc_exchange){!sends, sends, true, args[4], SYSC_BUFFER, (unsigned)args[3]};
	if (nr == SYS_sendmsg || nr == SYS_recvmsg)
		return (struct sysc_exchange){!sends, sends, true, false, SYSC_MESSAGE, (unsigned)args[2]};
	if (t.at || t.flags)
		return (struct sysc_exchange){0};
	return (struct sysc_exchange){t.reads, t.writes, .form = t.vector ? SYSC_VECTOR : SYSC_BUFFER};
}

bool sysc_sends_control(const uint8_t *segments, size_t n)
{
	struct seg_list all SEG_UNINITIALIZED;

	for (unsigned i = 0, count = seg_parse(segments, n, &all) < 0 ? 0 : all.n; i < count; i++) {
		const struct seg *x = &all.seg[i];

		if (x->arg == 1 && x->data && x->len >= sizeof(struct msghdr))
			return seg_get64(x->data + offsetof(struct msghdr, msg_controllen));
	}
	return true;
}

struct sysc_wait sysc_wait(unsigned nr, const uint64_t args[6])
{
	switch (nr) {
	case SYS_poll:
		return (struct sysc_wait){SYSC_POLL, SYSC_MILLISECONDS, 2};
	case SYS_ppoll:
		return (struct sysc_wait){SYSC_POLL, SYSC_TIMESPEC, 2, args[3]};
	case SYS_select:
		return (struct sysc_wait){SYSC_SELECT, SYSC_TIMEVAL, 4};
	case SYS_pselect6:
		return (struct sysc_wait){SYSC_SELECT, SYSC_TIMESPEC, 4, args[5], true};
	case SYS_epoll_wait:
		return (struct sysc_wait){SYSC_EPOLL, SYSC_MILLISECONDS, 3};
	case SYS_epoll_pwait:
		return (struct sysc_wait){SYSC_EPOLL, SYSC_MILLISECONDS, 3, args[4]};
	case SYS_epoll_pwait2:
		return (struct sysc_wait){SYSC_EPOLL, SYSC_FIXED_TIMESPEC, 3, args[4]};
	default:
		return (struct sysc_wait){0};
	}
}
