/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A real call by a detour is stopped behind each of its instructions: it is done once, by the window or by the kernel,
 * and leaves the flags, rcx and r11 as the kernel does. */
#include <errno.h>
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sched.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/ptrace.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <unistd.h>
#include <cmocka.h>

#include "../../../src/image/x86_64/detour.h"
#include "../../../src/image/x86_64/direct.h"
#include "../../../src/image/x86_64/flags.h"
#include "../../../src/image/vdso.h"

#define FD 900 /* is not open: the kernel says EBADF */
#define SITE 7
#define ARITHMETIC 0x8d5 /* flags */
#define DIRECTION 0x400
#define STEP 0x100
#define BEGIN 1000 /* the window has 8 bytes from there on */
#define AT 1002
#define OFFSET 50000
#define LAP (3L * WINDOW_RING) /* a position at the ring's beginning */
#define MASK 0x6d6d6d6d6d6d6d
#define LENT 0x12 /* of the mask */
#define HALVES (1L << 31)
#define REFUSED 0x400 /* flags */

static struct {
	uint8_t code[4096]; /* the program's, and the stubs at their places */
	struct vdso_clock clock;
	alignas(WINDOW_TABLE) struct window_table table;
	char window[8], buffer[8];
	struct iovec vector[4];
	struct sigframe_action given[2]; /* the first word is a set of signals, too */
	struct window_room room;
	long result;
	char ring[WINDOW_RING];
} *m;

static struct detour d;

static void patch(const struct patch *p)
{
	if (p->n)
		memcpy((void *)p->at, p->now, p->n);
}

/* A single step that wakes another processor takes four times as long. */
static void stay_on_processor(void)
{
	cpu_set_t here;

	CPU_ZERO(&here);
	CPU_SET(sched_getcpu(), &here);
	(void)sched_setaffinity(0, sizeof(here), &here);
}

/* The long nop is too far away for one jump. */
static int set_up(void **state)
{
	void *p = mmap(nullptr, 2 * sizeof(*m), PROT_READ | PROT_WRITE | PROT_EXEC, MAP_SHARED | MAP_ANONYMOUS, -1, 0);

	assert_true(p != MAP_FAILED);
	stay_on_processor();
	m = (void *)(((uintptr_t)p + WINDOW_TABLE) & ~(uintptr_t)(WINDOW_TABLE - 1));
	/* mov %rcx, %r10; mov %r8d, %eax; int3; syscall; int3; cld; ret */
	memcpy(m->code, "\x49\x89\xca\x44\x89\xc0\xcc\x0f\x05\xcc\xfc\xc3", 12);
	memcpy(m->code + 200, "\x0f\x1f\x84", 3);
	memcpy(m->code + FLAGS_CODE_AT, flags_code, flags_code_marks.end);
	memcpy(m->code + DIRECT_STUB_AT, direct_stub, direct_stub_marks.end);
	memcpy(m->code + WINDOW_STUB_AT, window_stub, window_stub_marks.end);
	m->clock.windows = (uintptr_t)&m->table;
	d = (struct detour){.call = (uintptr_t)m + SITE, .trampoline.at = (uintptr_t)m + 1024};
	assert_false(detour_plan(&d, m->code, (uintptr_t)m, 512, 0, 0));
	memcpy(m->code + 99, "\x0f\x1f\x44", 3);
	assert_true(detour_plan(&d, m->code, (uintptr_t)m, 512, (uintptr_t)m + FLAGS_CODE_AT, 0));
	patch(&d.trampoline);
	for (int i = 0; i < DETOUR_HOPS; i++)
		patch(&d.hop[i]);
	patch(&d.site);
	return 0;
}

#define BUFFER (-77) /* as an argument: its address */
#define VECTOR (-78) /* three parts of the buffer, one of them empty; a fourth is not the user's */
#define GIVEN (-79) /* m->given; one less for each further word */
#define KERNEL (-EBADF)
#define RUN (1L << 32)
#define WRITTEN (RUN + 2) /* by one write() to FD, into room for 8 bytes */

/* A call, and what it does if the window is open. */
static const struct call {
	long nr, args[4];
	bool last;
	long result, moved;
	const char *buffer, *room; /* afterwards; nullptr: as before */
	bool placed; /* the window knows no position */
	bool pipe;
	bool seeks; /* it meets the window for writing, which takes seeks */
	struct window_run run; /* that it adds */
} calls[] = {
    {SYS_read, {FD, BUFFER, 4}, false, 4, 4, "2345bbb"},
    {SYS_write, {FD, BUFFER, 4}, false, 4, 4, nullptr, "01bbbb6"},
    {SYS_write, {FD + 1, BUFFER, 4}, false, 4, RUN + 4, nullptr, "01bbbb6", .run = {2, FD + 1, WINDOW_UNPLACED}},
    {SYS_writev, {FD, VECTOR, 3}, false, 3, 3, nullptr, "01bbb56"},
    {SYS_readv, {FD, VECTOR, 3}, false, 3, 3, "34bb2bb"},
    {SYS_read, {FD, BUFFER, 7}, true, 6, 6, "23456"},
    {SYS_pread64, {FD, BUFFER, 2, BEGIN}, false, 2, 0, "01bbbbb"},
    {SYS_pwrite64, {FD, BUFFER, 4, OFFSET}, false, 4, RUN + 4, nullptr, "01bbbb6", .run = {2, FD, OFFSET - 2}},
    {SYS_lseek, {FD, -2, SEEK_CUR}, false, BEGIN, -2},
    {SYS_lseek, {FD, BEGIN + 8, SEEK_SET}, false, BEGIN + 8, 6},
    {SYS_lseek, {FD, OFFSET, SEEK_SET}, false, OFFSET, RUN, .seeks = true, .run = {2, FD, WINDOW_PLACE_END + OFFSET}},
    {SYS_ioctl, {FD, TCGETS, BUFFER}, false, -ENOTTY, 0},
    {SYS_ioctl, {FD, 0x802c542a /* TCGETS2 */, BUFFER}, false, -ENOTTY, 0},
    {SYS_rt_sigprocmask, {SIG_BLOCK, 0, BUFFER, 8}, false, 0, 0, "mmmmmmm"},
    {SYS_rt_sigprocmask, {SIG_BLOCK, GIVEN, BUFFER, 8}, false, 0, 1, "mmmmmmm"},
    {SYS_rt_sigaction, {SIGFPE, GIVEN, GIVEN - 4, 8}, false, 0, 1 << SIGFPE},
    {SYS_rt_sigprocmask, {SIG_SETMASK, GIVEN, 0, 8}, false, KERNEL},
    {SYS_rt_sigprocmask, {SIG_SETMASK + 1, GIVEN, 0, 8}, false, KERNEL},
    {SYS_rt_sigprocmask, {SIG_BLOCK, GIVEN, GIVEN, 8}, false, KERNEL},
    {SYS_rt_sigprocmask, {SIG_BLOCK, GIVEN, 0, 16}, false, KERNEL},
    {SYS_rt_sigaction, {SIGFPE, GIVEN, GIVEN - 3, 8}, false, KERNEL},
    {SYS_rt_sigaction, {SIGFPE + 32, GIVEN, 0, 8}, false, KERNEL},
    {SYS_rt_sigaction, {SIGILL, GIVEN, 0, 8}, false, KERNEL},
    {SYS_rt_sigaction, {SIGFPE, GIVEN - 1, 0, 8}, false, KERNEL}, /* SIG_IGN */
    {SYS_rt_sigaction, {SIGFPE, GIVEN - 2, 0, 8}, false, KERNEL}, /* REFUSED */
    {SYS_read, {FD, BUFFER, 7}, false, KERNEL},
    {SYS_read, {FD + FILE_WINDOWS, BUFFER, 1}, false, KERNEL},
    {SYS_write, {FD, BUFFER, 7}, false, KERNEL},
    {SYS_pread64, {FD, BUFFER, 2, BEGIN - 1}, true, KERNEL},
    {SYS_pread64, {FD, BUFFER, 2, BEGIN + 9}, true, KERNEL},
    {SYS_pwrite64, {FD, BUFFER, 4, WINDOW_PLACE_END}, false, KERNEL, .room = "01bbbb6"},
    {SYS_pwrite64, {FD, BUFFER, 4, OFFSET}, false, KERNEL, .room = "01bbbb6", .pipe = true},
    {SYS_write, {FD + 256, BUFFER, 1}, false, KERNEL},
    {SYS_writev, {FD, VECTOR, 4}, false, KERNEL, .room = "01bbb56"},
    {SYS_writev, {FD, VECTOR, 1025}, false, KERNEL},
    {SYS_read, {FD, -4096, 0}, false, KERNEL},
    {SYS_lseek, {FD, -3, SEEK_CUR}, true, KERNEL},
    {SYS_lseek, {FD, INT64_MAX, SEEK_CUR}, true, KERNEL},
    {SYS_lseek, {FD, 0, SEEK_END}, true, KERNEL},
    {SYS_ioctl, {FD, FIONREAD, BUFFER}, false, KERNEL},
    {SYS_fsync, {FD}, false, KERNEL},
    {SYS_pread64, {FD, BUFFER, 2, BEGIN + 1}, false, 2, 0, "12bbbbb", .placed = true},
    {SYS_pread64, {FD, BUFFER, 2, BEGIN + 7}, false, KERNEL, .placed = true},
    {SYS_read, {FD, BUFFER, 1}, false, KERNEL, .placed = true},
    {SYS_lseek, {FD, 0, SEEK_CUR}, false, KERNEL, .placed = true},
};

static unsigned long argument(const struct call *c, int i)
{
	if (c->args[i] == VECTOR)
		return (uintptr_t)m->vector;
	if (c->args[i] <= GIVEN && c->args[i] >= GIVEN - 4)
		return (uintptr_t)m->given + (GIVEN - c->args[i]) * sizeof(uint64_t);
	return c->args[i] == BUFFER ? (uintptr_t)m->buffer : (unsigned long)c->args[i];
}

static bool is_about_signals(const struct call *c)
{
	return c->nr == SYS_rt_sigprocmask || c->nr == SYS_rt_sigaction;
}

/* As the kernel does for FD. */
static void refuse(long nr)
{
	struct sock_filter rules[] = {BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
				      BPF_JUMP(BPF_JMP | BPF_JEQ, nr, 0, 1),
				      BPF_STMT(BPF_RET, SECCOMP_RET_ERRNO | EBADF),
				      BPF_STMT(BPF_RET, SECCOMP_RET_ALLOW)};

	if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0 ||
	    prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &(struct sock_fprog){4, rules}) < 0)
		_exit(1);
}

static uint64_t flags; /* of the program */

/* Stands at the site. Each call has other arithmetic flags, so that all 64 patterns come in turn. */
static pid_t begin_call(const struct call *c)
{
	struct regs regs;
	pid_t pid = fork();

	if (pid == 0) {
		if (is_about_signals(c))
			refuse(c->nr);
		(void)ptrace(PTRACE_TRACEME, 0, 0, 0);
		m->result = ((long (*)(unsigned long, unsigned long, unsigned long, unsigned long, long))(void *)m)(
		    argument(c, 0), argument(c, 1), argument(c, 2), argument(c, 3), c->nr);
		_exit(0);
	}
	assert_true(waitpid(pid, nullptr, 0) == pid && ptrace(PTRACE_GETREGS, pid, 0, &regs) == 0);
	flags = (((flags | ~ARITHMETIC) + 1) & ARITHMETIC) | (flags & DIRECTION);
	regs.eflags = (regs.eflags & ~ARITHMETIC) | flags;
	assert_int_equal(ptrace(PTRACE_SETREGS, pid, 0, &regs), 0);
	return pid;
}

/* As the agent does at a stop. False: the thread is not on the detour. */
static bool take_out(pid_t pid, struct regs *regs)
{
	uint64_t page = (uintptr_t)m, saved[4];

	assert_int_equal(ptrace(PTRACE_GETREGS, pid, 0, regs), 0);
	for (size_t i = 0; direct_has_saved(regs->rip, page + DIRECT_STUB_AT) && i < 4; i++)
		saved[i] = ptrace(PTRACE_PEEKDATA, pid, regs->rsp - DIRECT_SAVED_BELOW + i * sizeof(*saved), 0);
	if (direct_leave_stub(regs, page + DIRECT_STUB_AT, (struct direct_saved *)saved) ||
	    detour_leave_stub(regs, page + WINDOW_STUB_AT, m->table.v) || flags_leave_code(regs, page + FLAGS_CODE_AT))
		flags_put_back(regs);
	if (!detour_has(&d, regs->rip))
		return false;
	regs->rip = detour_to_call(&d, regs->rip);
	assert_int_equal(regs->eflags & (ARITHMETIC | DIRECTION), flags);
	return true;
}

/* From wherever it stands, up to the trap behind the site at the latest. */
static long end_call(pid_t pid)
{
	struct regs regs;

	assert_int_equal(ptrace(PTRACE_GETREGS, pid, 0, &regs), 0);
	if (regs.rip != d.call + 3) {
		assert_true(ptrace(PTRACE_CONT, pid, 0, 0) == 0 && waitpid(pid, nullptr, 0) == pid);
		assert_int_equal(ptrace(PTRACE_GETREGS, pid, 0, &regs), 0);
	}
	assert_int_equal(regs.eflags & (ARITHMETIC | DIRECTION), flags);
	assert_int_equal(regs.rcx, d.call + 2);
	assert_int_equal(regs.r11 & ~STEP, regs.eflags);
	assert_true(ptrace(PTRACE_DETACH, pid, 0, 0) == 0 && waitpid(pid, nullptr, 0) == pid);
	return m->result;
}

static struct window *open_window(const struct call *c)
{
	bool signals = is_about_signals(c);
	bool writes = c->nr == SYS_write || c->nr == SYS_pwrite64 || c->nr == SYS_writev || c->seeks;
	struct window *w = &m->table.v[signals ? SIGNAL_WINDOW : writes ? WRITE_WINDOW : FD % FILE_WINDOWS];

	for (unsigned i = 0; i < WINDOWS; i++)
		m->table.v[i].at = WINDOW_CLOSED;
	*w = (struct window){
	    .at = AT, .begin = BEGIN, .end = BEGIN + 8, .fd = FD, .last = c->last, .wrap = WINDOW_RING - 1};
	w->nr = c->placed ? SYS_pread64 : SYS_read;
	w->base = (uintptr_t)m->window - BEGIN;
	if (signals)
		w->at = HALVES;
	m->table.signals = (struct window_signals){~LENT, REFUSED, 1 << SIGFPE, .of[0][0].mask = MASK};
	m->given[0] = (struct sigframe_action){LENT, (uintptr_t)SIG_IGN, 0, ~0ULL};
	if (writes)
		*w = (struct window){
		    .at = WRITTEN, .end = 8, .base = (uintptr_t)&m->room, .nr = SYS_write, .pipe = c->pipe};
	w->fd = FD;
	m->table.seekable[FD % 256 / 8] = (uint8_t)(c->seeks << FD % 8);
	m->table.writable[FD % 256] = FD;
	m->table.writable[FD % 256 + 1] = FD + 1;
	m->room.runs[0] = (struct window_run){0, FD, WINDOW_UNPLACED};
	m->room.runs[1] = (struct window_run){0};
	memcpy(m->vector, (struct iovec[]){{m->buffer + 4, 1}, {nullptr, 0}, {m->buffer, 2}, {(void *)-4096L, 0}},
	       sizeof(m->vector));
	memcpy(m->room.bytes, "0123456", 8);
	memcpy(m->window, "0123456", 8);
	memcpy(m->buffer, "bbbbbbb", 8);
	return w;
}

/* Single steps are slow, and the way out of the stubs is the same for all calls: a few go through it. */
static bool has_arrived(pid_t pid, const struct call *c, int closed)
{
	uint64_t ip = ptrace(PTRACE_PEEKUSER, pid, offsetof(struct regs, rip), 0);

	return ip == d.call + 2 || (ip == (uintptr_t)m + FLAGS_CALL_AT && (closed >= 0 || c->nr != SYS_read));
}

/* The window is closed after so many steps, and the thread taken out after so many. False: it has come to the kernel's
 * call by then, or beyond. */
static bool meet(const struct call *c, int closed, int steps)
{
	struct window *w = open_window(c);
	pid_t pid = begin_call(c);
	struct regs regs;
	int64_t at = 0, before = w->at;
	bool inside, arrived = false;

	for (int i = 0; i < steps && !(arrived = has_arrived(pid, c, closed)); i++) {
		if (i == closed)
			at = atomic_exchange(&w->at, WINDOW_CLOSED);
		assert_int_equal(ptrace(PTRACE_SINGLESTEP, pid, 0, 0), 0);
		assert_int_equal(waitpid(pid, nullptr, 0), pid);
	}
	inside = take_out(pid, &regs);
	if (inside && steps % 2) /* it moves */
		detour_hide(&d, &regs);
	assert_true(regs.rdi == argument(c, 0) && regs.rsi == argument(c, 1) && regs.rdx == argument(c, 2) &&
		    regs.r10 == argument(c, 3) && !w->busy);
	assert_int_equal(ptrace(PTRACE_SETREGS, pid, 0, &regs), 0);
	(void)end_call(pid);
	assert_true(!at || w->at < 0);
	assert_int_equal(at ? at : w->at, before + (m->result == KERNEL ? 0 : c->moved));
	assert_true(m->result == KERNEL || m->result == c->result);
	return inside && !arrived;
}

static void meet_each_step(const struct call *c, int closed)
{
	for (int steps = closed < 0 ? 1 : closed + 1; meet(c, closed, steps); steps++)
		assert_true(steps < 300);
}

static void each_call_is_answered_or_left_to_the_kernel(void **state)
{
	for (const struct call *c = calls; c < calls + sizeof(calls) / sizeof(*c); c++) {
		meet_each_step(c, -1);
		assert_int_equal(m->result, c->result);
		assert_string_equal(m->buffer, c->buffer ? c->buffer : "bbbbbbb");
		assert_string_equal((char *)m->room.bytes, c->room ? c->room : "0123456");
		assert_memory_equal(&m->room.runs[1], &c->run, sizeof(c->run));
	}
}

static void each_step_meets_each_closing(void **state)
{
	for (const struct call *c = calls; c < calls + sizeof(calls) / sizeof(*c); c++) {
		/* Single steps are slow, so only whole reads and writes get the fine stride. */
		int stride = c->nr == SYS_lseek || c->last || c->run.fd || is_about_signals(c) ? 29 : 7;

		for (int closed = 18; c->moved && c->args[1] != VECTOR && closed < 128; closed += stride)
			meet_each_step(c, closed);
	}
}

static long call_at_once(const struct call *c)
{
	return end_call(begin_call(c));
}

/* A stub would copy downwards. */
static void the_direction_flag_leaves_a_call_to_the_kernel(void **state)
{
	flags = DIRECTION;
	meet_each_step(&calls[0], -1);
	flags = 0;
	assert_int_equal(m->result, KERNEL);
	assert_string_equal(m->buffer, "bbbbbbb");
}

static void each_step_on_a_direct_file(void **state)
{
	static const struct call direct[] = {
	    {SYS_pread64, {FD + 2, BUFFER, 4}, .result = 4},
	    {SYS_writev, {FD + 2, VECTOR, 3}, .result = 3},
	    {SYS_ioctl, {FD + 2, TCGETS, BUFFER}, .result = -ENOTTY},
	    {SYS_read, {FD, BUFFER, 4}, .result = 4, .moved = 4}, /* it fails there, and goes on to a window */
	};
	int fd = open("/dev/zero", O_RDWR | O_CLOEXEC);

	assert_int_equal(dup2(fd, FD + 2), FD + 2);
	m->clock.direct = DIRECT_GATE_ARRIVING;
	for (const struct call *c = direct; c < direct + sizeof(direct) / sizeof(*c); c++) {
		meet_each_step(c, -1);
		assert_int_equal(m->result, c->result);
	}
	m->clock.direct = DIRECT_GATE_CLOSED;
	assert_true(close(fd) == 0 && close(FD + 2) == 0);
}

static void the_runs_have_an_end(void **state)
{
	const struct call other = {SYS_write, {FD + 1, BUFFER, 1}}, same = {SYS_write, {FD, BUFFER, 1}};
	struct window *w = open_window(&same);

	w->at = WINDOW_RUNS * RUN + 2;
	m->room.runs[WINDOW_RUNS - 1] = m->room.runs[0];
	assert_int_equal(call_at_once(&other), KERNEL);
	assert_int_equal(call_at_once(&same), 1);
	assert_int_equal(w->at, WINDOW_RUNS * RUN + 3);
}

static void the_position_follows_seeks_between_writes(void **state)
{
	const struct call seek = {SYS_lseek, {FD, OFFSET, SEEK_SET}, .seeks = true};
	const struct call tell = {SYS_lseek, {FD, 0, SEEK_CUR}};
	struct window *w = open_window(&seek);

	assert_int_equal(call_at_once(&(struct call){SYS_pwrite64, {FD, BUFFER, 1, 0}}), 1);
	assert_int_equal(call_at_once(&tell), KERNEL);
	assert_int_equal(call_at_once(&seek), OFFSET);
	assert_int_equal(call_at_once(&tell), OFFSET);
	assert_int_equal(call_at_once(&(struct call){SYS_write, {FD, BUFFER, 3}}), 3);
	assert_int_equal(call_at_once(&(struct call){SYS_lseek, {FD, -1, SEEK_SET}}), KERNEL);
	assert_int_equal(call_at_once(&(struct call){SYS_lseek, {FD, WINDOW_PLACE_END, SEEK_SET}}), KERNEL);
	assert_int_equal(call_at_once(&(struct call){SYS_lseek, {FD + 1, 0, SEEK_SET}}), KERNEL);
	assert_int_equal(call_at_once(&tell), OFFSET + 3);
	w->begin = WINDOW_UNPLACED; /* others may move it */
	assert_int_equal(call_at_once(&tell), KERNEL);
	m->table.seekable[FD % 256 / 8] <<= 1;
	assert_int_equal(call_at_once(&(struct call){SYS_lseek, {FD + 1, 5, SEEK_SET}}), 5);
	assert_int_equal(call_at_once(&(struct call){SYS_lseek, {FD + 257, 5, SEEK_SET}}), KERNEL);
	assert_int_equal(call_at_once(&seek), KERNEL);
	open_window(&seek)->at = WINDOW_RUNS * RUN;
	assert_int_equal(call_at_once(&seek), KERNEL);
}

static void the_position_is_told_behind_its_own_writes(void **state)
{
	const struct call tell = {SYS_lseek, {FD, 0, SEEK_CUR}}, write = {SYS_write, {FD, BUFFER, 1}};
	struct window *w = open_window(&write);

	w->begin = OFFSET;
	assert_int_equal(call_at_once(&tell), OFFSET + 2);
	assert_int_equal(call_at_once(&(struct call){SYS_lseek, {FD, 1, SEEK_CUR}}), KERNEL);
	assert_int_equal(call_at_once(&(struct call){SYS_lseek, {FD, 0, SEEK_END}}), KERNEL);
	w->at += RUN;
	assert_int_equal(call_at_once(&tell), KERNEL);
	w->at -= RUN;
	m->room.runs[0].shift = 0;
	assert_int_equal(call_at_once(&tell), KERNEL);
	m->room.runs[0] = (struct window_run){0, FD + 1, WINDOW_UNPLACED};
	assert_int_equal(call_at_once(&tell), KERNEL);
	w->at = 0;
	assert_int_equal(call_at_once(&tell), OFFSET);
	w->begin = WINDOW_UNPLACED;
	assert_int_equal(call_at_once(&tell), KERNEL);
}

static void a_read_goes_round_the_ring(void **state)
{
	for (long before = 0; before <= 6; before++) {
		struct window *w = open_window(&calls[0]);
		struct call c = {SYS_read, {FD, BUFFER, 6}};

		w->base = (uintptr_t)m->ring;
		w->begin = w->at = LAP - before;
		w->end = w->begin + 7;
		for (long i = 0; i < 7; i++)
			m->ring[(w->begin + i) % WINDOW_RING] = (char)('0' + i);
		assert_true(call_at_once(&c) == 6 && w->at == w->begin + 6);
		assert_string_equal(m->buffer, "012345b");
	}
}

static void changes_of_signals_add_up(void **state)
{
	const struct call block = {SYS_rt_sigprocmask, {SIG_BLOCK, GIVEN, GIVEN - 4, 8}};
	const struct call unblock = {SYS_rt_sigprocmask, {SIG_UNBLOCK, GIVEN, GIVEN - 4, 8}};
	const struct call set = {SYS_rt_sigaction, {SIGFPE, GIVEN, GIVEN - 4, 8}};
	const struct window_signals *now = &m->table.signals;
	const struct window *w = open_window(&block);

	assert_true(call_at_once(&block) == 0 && m->given[1].handler == MASK);
	assert_true(call_at_once(&set) == 0 && m->given[1].handler == 0);
	assert_true(call_at_once(&unblock) == 0 && m->given[1].handler == (MASK | LENT));
	assert_true(w->at == HALVES + (1 << SIGFPE) && now->of[0][0].mask == MASK);
	m->given[0].handler = 0;
	assert_int_equal(call_at_once(&set), 0);
	assert_true(m->given[1].handler == LENT && m->given[1].flags == 1 &&
		    ~m->given[1].mask == (1 << (SIGKILL - 1) | 1 << (SIGSTOP - 1)));
	assert_true(w->at == HALVES && now->of[SIGFPE][0].handler == 0 && now->changes == 4);
}

/* Without a nop, the way begins at the instruction that sets the number; but not at what only looks like it. */
static void the_number_makes_room(void **state)
{
	static const char *const before[] = {"\x90\x90\x41", "\x90\xc7\x45", "\xc7\x44\x24", "\x90\x90\x90"};
	uint8_t *code = m->code + 600;
	struct detour by = {.call = (uintptr_t)code + 8, .trampoline.at = (uintptr_t)code + 100};
	uint64_t stub = (uintptr_t)m + FLAGS_CODE_AT;

	memcpy(code + 3, "\xb8\x08\0\0\0\x0f\x05\xc3", 8); /* mov $SYS_lseek, %eax; syscall; ret */
	for (int i = 0; i < 4; i++) {
		memcpy(code, before[i], 3);
		assert_false(detour_plan(&by, code, (uintptr_t)code, 16, stub, SYS_read));
		assert_int_equal(detour_plan(&by, code, (uintptr_t)code, 16, stub, SYS_lseek), i == 3);
	}
	assert_memory_equal(by.site.was, code + 3, by.site.n);
	patch(&by.trampoline);
	patch(&by.site);
	(void)open_window(&calls[0]);
	assert_int_equal(((long (*)(long, long, long))(void *)code)(FD, 1, SEEK_CUR), AT + 1);
	assert_int_equal(((long (*)(long, long, long))(void *)code)(FD, 0, SEEK_END), KERNEL);
	assert_int_equal(detour_to_site(&by, by.site.at + 1), by.site.at);
	assert_int_equal(detour_to_site(&by, by.trampoline.at), by.site.at);
	assert_int_equal(detour_to_site(&by, by.trampoline.at + 5), by.call);
}

/* As in Go's programs, which have one site for all calls. */
static void a_gap_makes_room(void **state)
{
	uint8_t *code = m->code + 768;
	struct detour by = {.call = (uintptr_t)code + 2, .trampoline.at = (uintptr_t)code + 100};
	uint64_t stub = (uintptr_t)m + FLAGS_CODE_AT;
	long (*call)(long, long, long, long) = (void *)code;

	memcpy(code, "\x89\xc8\x0f\x05\xc3\x90\x48\xb8\xcd", 9); /* mov %ecx, %eax; syscall; ret; nop; movabs */
	memset(code + 9, 0xcc, 7);
	assert_false(detour_plan(&by, code, (uintptr_t)code, 16, stub, SYS_lseek));
	memset(code + 5, 0xcc, 4);
	assert_false(detour_plan(&by, code, (uintptr_t)code, 15, stub, SYS_lseek));
	assert_true(detour_plan(&by, code, (uintptr_t)code, 16, stub, SYS_read));
	assert_memory_equal(by.hop[0].was, code + 11, by.hop[0].n);
	patch(&by.trampoline);
	patch(&by.hop[0]);
	patch(&by.site);
	(void)open_window(&calls[0]);
	assert_int_equal(call(FD, 1, SEEK_CUR, SYS_lseek), AT + 1);
	assert_int_equal(call(FD, 0, 0, SYS_getppid), getppid());
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(each_call_is_answered_or_left_to_the_kernel),
					   cmocka_unit_test(each_step_meets_each_closing),
					   cmocka_unit_test(the_direction_flag_leaves_a_call_to_the_kernel),
					   cmocka_unit_test(each_step_on_a_direct_file),
					   cmocka_unit_test(the_runs_have_an_end),
					   cmocka_unit_test(the_position_follows_seeks_between_writes),
					   cmocka_unit_test(the_position_is_told_behind_its_own_writes),
					   cmocka_unit_test(a_read_goes_round_the_ring),
					   cmocka_unit_test(changes_of_signals_add_up),
					   cmocka_unit_test(the_number_makes_room),
					   cmocka_unit_test(a_gap_makes_room)};

	return cmocka_run_group_tests(tests, set_up, nullptr);
}
