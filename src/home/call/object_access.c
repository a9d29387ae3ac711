/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The guest has executed an instruction on a shared object that stays at home: memory/shared_objects.c. */
#include "object_access.h"
#include "home/loan/deferred.h"
#include "home/loan/reply.h"
#include "home/memory/shared_objects.h"
#include "home/transport/stats.h"

#include <errno.h>
#include <sys/syscall.h>

#include "image/access.h"

int object_access(struct shepherd *s, const uint8_t *body, size_t n)
{
	struct wire_object_access m;
	struct wire_object_accessed answer;
	int r = 0;

	if (wire_object_access_decode(&m, body, n) < 0 || !shared_objects_access_is_valid(s, &m))
		return -EPROTO;
	loop_arrived(s->loop, 0);
	call_count(s, &(struct wire_call){.nr = SYS_futex});
	/* A process that sees the store must find the descriptors closed that the guest has closed before it. */
	if (m.op != ACCESS_LOAD)
		r = deferred_make_soon(s);
	if (r < 0)
		return r;
	answer = shared_objects_access(s, &m);
	r = call_before_answer(s, m.tid);
	if (r == 0)
		r = wire_object_accessed_encode(&answer, link_out(s->link));
	return r < 0 ? r : call_send_answer(s);
}
