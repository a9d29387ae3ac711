/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * glibc opens, reads and closes a file of sysfs at each sysconf(_SC_NPROCESSORS_ONLN) and
 * std::thread::hardware_concurrency(). The solver HiGHS asks that for each linear program.
 * Promise: home's answers are repeated while the guest makes no other call and hears nothing, and for a second at
 * most. Must not: give out a number that the deputy does not have open.
 *
 * So the deputy keeps the descriptor meanwhile. It was the lowest free one, and nothing has been closed since.
 */
#include "cpu_list.h"
#include "guest/core/memory.h"
#include "guest/core/threads.h"

#include <fcntl.h>
#include <string.h>
#include <sys/syscall.h>

#include "wire/names.h"

#define HOLDS_NS NSEC_PER_SEC

bool cpu_list_is_opened(const struct sysc_question *q, const char *path)
{
	return q->asks == SYSC_ASKS_OPEN && q->flags == (O_RDONLY | O_CLOEXEC) &&
	       strcmp(path, "/sys/devices/system/cpu/online") == 0;
}

/* Might a call of another thread close a descriptor just after ours is opened? */
static bool others_act(const struct agent *a)
{
	for (size_t i = 0; i < a->threads_n; i++) {
		if (a->threads[i]->call.phase == CALL_AT_HOME && !sysc_waits(a->threads[i]->call.nr))
			return true;
	}
	return false;
}

static bool repeat_answer(struct agent *a, struct cpu_list *l, const struct seccomp_notif *req, bool opens,
			  int64_t *ret)
{
	const __u64 *args = req->data.args;

	if (l->state < CPU_LIST_READ || !epoch_is_last(a, &l->moment) || clock_mono_ns() - l->moment.ns > HOLDS_NS)
		return false;
	if (l->state == CPU_LIST_CLOSED) {
		l->state = opens ? CPU_LIST_REOPENED : l->state;
		*ret = l->fd;
		return opens;
	}
	if (req->data.nr == SYS_close && (int)args[0] == l->fd) {
		l->state = CPU_LIST_CLOSED;
		*ret = 0;
		return true;
	}
	if (l->state != CPU_LIST_REOPENED || req->data.nr != SYS_read || (int)args[0] != l->fd || args[2] < l->bytes ||
	    args[2] > IMAGE_PAGE || agent_mem_write(a, args[1], l->text, l->bytes) < 0)
		return false;
	if (l->state != CPU_LIST_REOPENED) /* settled, while we waited for the page */
		return false;
	l->state = CPU_LIST_READ;
	*ret = (int64_t)l->bytes;
	return true;
}

bool cpu_list_serve(struct agent *a, struct cpu_list *l, const struct seccomp_notif *req, bool opens, int64_t *ret)
{
	if (repeat_answer(a, l, req, opens, ret))
		return true;
	if (l->state != CPU_LIST_OPENED || req->data.nr != SYS_read || (int)req->data.args[0] != l->fd)
		cpu_list_missed(l);
	if (opens && l->state < CPU_LIST_CLOSED && !others_act(a))
		*l = (struct cpu_list){.state = CPU_LIST_OPENING, .id = req->id, .moment = {a->news, a->seq}};
	return false;
}

int cpu_list_settle(struct cpu_list *l, bool now, struct buf *out)
{
	struct wire_names_deed deed = {l->state == CPU_LIST_CLOSED ? NAMES_CLOSE : NAMES_REWIND, (uint32_t)l->fd};
	struct wire_names_done m = {.now = now, .deeds = {.items = &deed, .count = 1}};

	if (l->state < CPU_LIST_CLOSED)
		return 0;
	l->state = CPU_LIST_NONE;
	return wire_names_done_encode(&m, out);
}

void cpu_list_replied(const struct guest_thread *g, struct cpu_list *l, int64_t ret, const struct buf *answer)
{
	const struct agent *a = g->a;
	size_t n = answer->len;
	const uint8_t *text;

	if (ret < 0 || !l->moment.news || g->call.seq != l->moment.seq + 1 || g->call.seq != a->seq)
		return;
	if (l->state == CPU_LIST_OPENING && g->call.id == l->id) {
		l->state = CPU_LIST_OPENED;
		l->fd = (int)ret;
	} else if (l->state == CPU_LIST_OPENED && g->call.nr == SYS_read && a->news == l->moment.news + 1 &&
		   (text = sysc_answer_bytes(buf_head(answer), &n)) && n < g->call.args[2] && n <= sizeof(l->text)) {
		l->state = CPU_LIST_READ;
		memcpy(l->text, text, l->bytes = n);
	} else {
		return;
	}
	l->moment = (struct moment){a->news, a->seq, clock_mono_ns()};
}
