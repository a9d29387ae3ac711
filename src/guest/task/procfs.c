/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The guest reads a file of /proc that tells of itself: what only this host knows of it. Home makes the text of it.
 * Promise: each question is answered, in whatever state the guest is; what cannot be said is an error, and home makes
 * the call where it can. Must not: fetch a page of the guest from home, which waits for the answer.
 */
#include "procfs.h"
#include "cputime.h"
#include "guest/stub/footprint.h"
#include "guest/time/futex_timeout.h"
#include "guest/core/link.h"
#include "guest/memory/access.h"
#include "guest/memory/postcopy.h"
#include "guest/core/threads.h"
#include "guest/stub/windows.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/fault.h"
#include "base/file.h"
#include "image/procfs.h"

static int read_memory(struct agent *a, uint64_t addr, uint64_t n, char **ret)
{
	if (!n || n > VIEW_ARGUMENTS_MAX || addr >= IMAGE_TASK_END || agent_in_file_range(&a->guest, addr, n) ||
	    postcopy_absent(a, addr, n))
		return -EFAULT;
	postcopy_present(&a->guest, addr, n); /* pages of zeros, for which nobody has to be asked */
	*ret = malloc(n);
	return *ret ? tracee_read(main_tracee(a), addr, *ret, n) : -ENOMEM;
}

static int read_text(struct agent *a, enum view_kind kind, char **ret, size_t *ret_len)
{
	bool itself = kind == VIEW_SMAPS || kind == VIEW_ROLLUP;
	int r;

	postcopy_finish_release(a);
	r = file_read_all(proc_path(main_tracee(a)->pid, "%s", itself ? view_name(kind) : "maps"), VIEW_TEXT_MAX, ret,
			  ret_len);
	if (r >= 0)
		*ret_len = windows_hide_text(*ret, *ret_len);
	return r;
}

static int describe_guest(struct agent *a, const struct wire_view_ask *m, struct wire_view_tell *ret, char *status,
			  size_t cap, char **text)
{
	struct guest_thread *g = thread_of_tid(&a->guest, m->about);
	struct image_cpu used;
	ssize_t n;
	size_t len = m->bytes;
	int r;

	if (!g)
		return -ESRCH;
	if (fault_point(FAULT_GUEST_VIEW) < 0)
		return -EIO;
	/* Whatever else it waits for here, a page or an answer of ours, it would not wait for at home. */
	ret->running = !futex_timeout_sleeps(g);
	if (m->kind == VIEW_RIGHT)
		return 0;
	r = m->kind == VIEW_ARGUMENTS ? read_memory(a, m->addr, m->bytes, text) : read_text(a, m->kind, text, &len);
	n = file_read_small(proc_path(main_tracee(a)->pid, "status"), status, cap);
	if (r < 0 || n <= 0)
		return r < 0 ? r : -ESRCH;
	footprint_mend(a, status);
	used = agent_cpu_used(a, m->whole ? nullptr : g);
	ret->cpu_user_ns = used.user;
	ret->cpu_sys_ns = used.sys;
	ret->status = (struct wire_bytes){(const uint8_t *)status, (uint32_t)n};
	ret->text = (struct wire_bytes){(const uint8_t *)*text, (uint32_t)len};
	return 0;
}

int procfs_asked(struct agent *a, const uint8_t *body, size_t n)
{
	_cleanup_free_ char *text = nullptr;
	struct wire_view_tell out = {0};
	struct wire_view_ask m;
	char status[8192];
	int r = wire_view_ask_decode(&m, body, n);

	if (r < 0)
		return r;
	out.seq = m.seq;
	out.tid = m.tid;
	out.error = describe_guest(a, &m, &out, status, sizeof(status), &text);
	r = wire_view_tell_encode(&out, link_out(a->link));
	return r < 0 ? r : agent_send(a);
}
