/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * From a complete image to a running guest.
 * Promise: the guest does not execute one instruction before its filter is in force and home has said GO.
 * Must not: inject anything into a guest whose filter is in force, but calls that the filter leaves native.
 */
#include "start.h"
#include "guest/task/abilities.h"
#include "guest/memory/exclusive_shm.h"
#include "guest/task/nice.h"
#include "guest/memory/postcopy.h"
#include "guest/mmap/map.h"
#include "guest/memory/shared_maps.h"
#include "guest/mmap/shared_objects.h"
#include "guest/core/affinity.h"
#include "guest/core/threads.h"
#include "guest/signal/cpu_faults.h"
#include "guest/task/cpu_hiding.h"
#include "guest/core/family.h"
#include "guest/stub/detours.h"
#include "guest/answer/answer.h"
#include "guest/memory/file_pages.h"
#include "guest/task/clone.h"

#include <errno.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <sys/syscall.h>

#include "base/prompt.h"

#define OWN_STACK (8U << 20)
#define FILTER_FLAG_WAIT_KILLABLE_RECV_ (1UL << 5) /* 5.19 */

static int inject_call(struct agent *a, int64_t *ret, unsigned nr, uint64_t a0, uint64_t a1, uint64_t a2, uint64_t a3)
{
	int r = tracee_syscall(main_tracee(a), ret, nr, a0, a1, a2, a3, 0, 0);

	return r < 0 ? r : *ret < 0 && *ret > -4096 ? (int)*ret : 0;
}

static uint64_t less_reserve(uint64_t limit)
{
	return limit == RLIM_INFINITY ? limit : limit - MIN(limit, IMAGE_LIMIT_RESERVE);
}

/* When we touch the guest's stack, it grows by our own limit. The launcher has raised that only to place mappings. */
static void follow_stack_limit(uint64_t guests)
{
	struct rlimit own;

	if (getrlimit(RLIMIT_STACK, &own) < 0)
		return;
	own.rlim_cur = MIN(MAX(guests, OWN_STACK), own.rlim_max);
	(void)setrlimit(RLIMIT_STACK, &own);
}

/* The limits of the home hold for the guest's native calls: mmap, brk, growth of the stack. */
static int set_limits(struct agent *a, struct err *e)
{
	const struct {
		int what;
		uint64_t value;
	} limits[] = {
	    {RLIMIT_STACK, a->b.head.limit_stack},
	    {RLIMIT_DATA, less_reserve(a->b.head.limit_data)},
	    {RLIMIT_AS, less_reserve(a->b.head.limit_as)},
	};

	follow_stack_limit(a->b.head.limit_stack);
	for (size_t i = 0; i < ARRAY_SIZE(limits); i++) {
		uint64_t pair[2] = {limits[i].value, ~0ULL}, at;
		int r = builder_data(&a->b, 512 + i * sizeof(pair), pair, sizeof(pair), &at);

		if (r == 0)
			r = builder_call(&a->b, e, "setting a limit", SYS_prlimit64, 0, (uint64_t)limits[i].what, at, 0,
					 0, 0);
		if (r < 0)
			return r;
	}
	return 0;
}

/* Without the vdso a guest could not be taken apart any more. */
static void keep_vdso(struct agent *a)
{
	struct sysc_range *kept = &a->kept[0];

	*kept = (struct sysc_range){UINT64_MAX, 0};
	a->kept_n = 1;
	for (size_t i = 0; i < a->b.target.n; i++) {
		const struct image_vma *v = &a->b.target.v[i];

		if (!(v->flags & (VMA_VDSO | VMA_VVAR)))
			continue;
		kept->start = v->start < kept->start ? v->start : kept->start;
		kept->end = v->end > kept->end ? v->end : kept->end;
	}
}

/* Each range makes the filter longer, so all but the vdso share one. */
static int make_filter(struct agent *a, struct sock_filter **ret, unsigned *ret_count)
{
	uint64_t own = vdso_stub_call(&a->b.copy);
	struct sysc_range kept[2] = {a->kept[0], a->kept[1]};
	struct sysc_fence f = {.own_ip = own ? own + SYSCALL_SIZE : 0, /* a call returns behind its instruction */
			       .own_word = a->family->word,
			       .direct_ip = own ? detours_direct_ip(a) : 0,
			       .kept = kept,
			       .nkept = a->kept_n,
			       .objects = shared_objects_span(a),
			       .first_lacking = abilities_first_lacking(),
			       .refused = abilities_refused()};

	if (f.nkept == 1)
		kept[1] = (struct sysc_range){};
	kept[1] = sysc_span(sysc_span(kept[1], f.objects), shared_maps_memory(a));
	f.nkept = kept[1].end ? 2 : 1;
	shared_maps_begin(a, agent_mmap_base(a, &a->b.target), f.read_only);
	return sysc_filter(&f, ret, ret_count);
}

/* Installs the filter that the system-call table makes, and takes its listener out of the guest. */
static int install_filter(struct agent *a, struct err *e)
{
	_cleanup_free_ struct sock_filter *filter = nullptr;
	_cleanup_close_ int pidfd = -1;
	uint64_t at = a->b.stub + 0x1000;
	struct sock_fprog prog;
	unsigned count;
	int64_t fd;
	int r;

	keep_vdso(a);
	r = exclusive_shm_begin(a);
	if (r < 0)
		return err_set(e, r, "the files that it has mapped cannot be looked at: %s", strerror(-r));
	r = make_filter(a, &filter, &count);
	if (r < 0 || 0x1000 + sizeof(prog) + count * sizeof(*filter) > a->b.stub_size)
		return err_set(e, r < 0 ? r : -E2BIG, "the system-call filter cannot be made");
	prog = (struct sock_fprog){.len = (unsigned short)count, .filter = (void *)(at + sizeof(prog))};
	r = tracee_write(main_tracee(a), at, &prog, sizeof(prog));
	if (r == 0)
		r = tracee_write(main_tracee(a), at + sizeof(prog), filter, count * sizeof(*filter));
	if (r == 0)
		r = inject_call(a, &fd, SYS_seccomp, SECCOMP_SET_MODE_FILTER,
				SECCOMP_FILTER_FLAG_NEW_LISTENER | FILTER_FLAG_WAIT_KILLABLE_RECV_ |
				    SECCOMP_FILTER_FLAG_TSYNC | SECCOMP_FILTER_FLAG_TSYNC_ESRCH,
				at, 0);
	if (r < 0)
		return err_set(e, r, "the system-call filter cannot be installed: %s", strerror(-r));
	pidfd = (int)syscall(SYS_pidfd_open, main_tracee(a)->pid, 0);
	if (pidfd >= 0)
		a->notify = (int)syscall(SYS_pidfd_getfd, pidfd, (int)fd, 0);
	if (a->notify < 0)
		return err_set(e, -errno, "the filter's listener cannot be had: %s", strerror(errno));
	return 0;
}

int agent_built(struct agent *a, struct err *e)
{
	int r = postcopy_prepare(a, e);

	if (r == 0)
		r = builder_finish(&a->b, e);
	if (r == 0)
		r = set_limits(a, e);
	/* The child's own libc had told the kernel of these. */
	if (r == 0)
		r = builder_call(&a->b, e, "forgetting the robust list", SYS_set_robust_list, 0, 24, 0, 0, 0, 0);
	if (r == 0)
		r = builder_call(&a->b, e, "forgetting the tid address", SYS_set_tid_address, 0, 0, 0, 0, 0, 0);
	if (r == 0)
		r = cpu_fault_prepare(a, e);
	if (r == 0)
		r = cpu_hiding_prepare(a, e);
	if (r == 0)
		r = builder_finish_thread(&a->b, main_tracee(a), a->b.threads.v[0], e);
	if (r == 0)
		r = builder_run(&a->b, e);
	if (r == 0)
		r = threads_build(a, e);
	/* The others have it, too: TSYNC. */
	if (r == 0)
		r = install_filter(a, e);
	if (r < 0)
		return r;
	r = builder_drop_stub(&a->b);
	if (r < 0)
		return err_set(e, r, "the stub cannot be unmapped: %s", strerror(-r));
	if (agent_serve_faults(a) < 0)
		return err_set(e, -ENOMEM, "out of memory");
	a->state = AGENT_READY;
	return 0;
}

static int run_thread(struct guest_thread *g)
{
	struct regs regs = g->image->regs;
	int r;

	g->t.patience_ns = AGENT_STEP_NS;
	g->reissue.place = REISSUE_NONE;
	if (g->signal == SIGNAL_FAULT_ASKED) /* it fails again, if it does */
		g->signal = SIGNAL_NONE;
	/* In the middle of a call: it is made again, and the deputy knows what the first time left behind. */
	if ((int64_t)REG_CALL(&regs) >= 0 && image_is_restart((int64_t)REG_RESULT(&regs))) {
		/* What this host's kernel may make is simply made anew, wherever: the deputy must not take up a wait
		 * for a futex of the guest's own memory, as nobody would wake it. */
		g->reissue.code = (int64_t)REG_RESULT(&regs);
		if (sysc_made_by_host((unsigned)REG_CALL(&regs))) {
			g->reissue.place = REISSUE_HERE;
			g->reissue.code = agent_native_code(g->reissue.code);
		} else if (sysc_row((unsigned)REG_CALL(&regs))) {
			g->reissue.place = REISSUE_AT_HOME;
		}
		g->reissue.args[0] = REG_ARG0(&regs);
		g->reissue.args[1] = REG_ARG1(&regs);
		g->reissue.args[2] = REG_ARG3(&regs);
		g->reissue.nr = (unsigned)REG_CALL(&regs);
		regs_repeat_call(&regs);
		g->reissue.ip = REG_IP(&regs);
	}
	REG_CALL(&regs) = REG_NO_CALL;
	r = tracee_set_regs(&g->t, &regs);
	/* The child was as prompt as the agent while it was built. */
	prompt_restore(g->t.pid, &(struct prompt_saved){.nice = nice_here(g), .raised = 1});
	/* A process that is stopped by job control is kept until home says that it goes on. */
	return r == 0 && !g->a->b.head.stopped ? tracee_resume(&g->t, TRACEE_CONT, 0) : r;
}

int agent_run(struct agent *a)
{
	int r = 0;

	for (size_t i = 0; r == 0 && i < a->guest.threads_n; i++)
		r = run_thread(a->guest.threads[i]);
	if (r == 0)
		a->state = AGENT_RUNNING;
	return r;
}
