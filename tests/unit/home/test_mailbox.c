/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What becomes of a posted call, for each place at which its deputy can stop. Here the deputy is only registers. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "home/call/post.c" /* NOLINT(bugprone-suspicious-include): its memory is ours here */

#define VDSO_CALL 0x7000
#define MASK 0x500

static struct regs now;
static uint64_t mask_set;

int tracee_get_regs(struct tracee *t, struct regs *ret)
{
	*ret = now;
	return 0;
}

int tracee_set_regs(struct tracee *t, const struct regs *regs)
{
	now = *regs;
	return 0;
}

int tracee_set_mask(struct tracee *t, uint64_t mask)
{
	mask_set = mask;
	return 0;
}

struct regs deputy_asleep(const struct deputy *d)
{
	return (struct regs){.rip = VDSO_CALL, .rax = SYS_pause};
}

size_t deferred_list(const struct shepherd *s, const struct owed_call **ret)
{
	*ret = nullptr;
	return 0;
}

void deferred_paid(struct shepherd *s, size_t n)
{
	assert_int_equal(n, 0);
}

bool actions_are_wanted(const struct deputy *d)
{
	return d->call.nr == SYS_rt_sigaction;
}

struct mailbox_row actions_question(const struct deputy *d, unsigned i)
{
	return (struct mailbox_row){.nr = SYS_rt_sigaction};
}

/* Rows: block, the call, unblock. So many are marked as made; the deputy stands `at` bytes behind their instruction. */
static struct deputy *stopped(unsigned made, int at, int64_t rax)
{
	static alignas(IMAGE_PAGE) uint8_t memory[IMAGE_PAGE + SLOT_SIZE];
	static struct mailbox m = {.memory = memory};
	static struct shepherd s = {.mailbox = &m};
	static struct deputy d;

	d = (struct deputy){
	    .s = &s, .place = m.places, .t.syscall_ip = VDSO_CALL, .call = {.nr = SYS_poll, .blocks = 1}};
	write_rows(&d);
	slot_of(&d)->own[OWN_MASK] = MASK;
	for (unsigned i = 0; i < made; i++)
		slot_of(&d)->rows[i] = (struct mailbox_row){.nr = MAILBOX_MADE, .result = 40 + i};
	now = (struct regs){.rip = MAILBOX_AT + mailbox_marks.call + at,
			    .rbx = MAILBOX_AT + IMAGE_PAGE + offsetof(struct mailbox_slot, rows) +
				   made * sizeof(struct mailbox_row),
			    .rax = (uint64_t)rax,
			    .orig_rax = at == SYSCALL_SIZE ? SYS_poll : REG_NO_CALL};
	mask_set = 0;
	return &d;
}

static void a_call_is_made_once(void **state)
{
	const int stored = mailbox_marks.stored - mailbox_marks.call;
	const struct {
		unsigned made;
		int at;
		int64_t rax;
		enum mailbox_stop where;
		uint64_t mask;
		int64_t result;
	} cases[] = {
	    {0, -mailbox_marks.call, 0, MAILBOX_BEFORE, 0}, {0, 0, SYS_rt_sigprocmask, MAILBOX_BEFORE, 0},
	    {0, SYSCALL_SIZE, 0, MAILBOX_BEFORE, MASK},     {1, 0, SYS_poll, MAILBOX_BEFORE, MASK},
	    {1, SYSCALL_SIZE, 3, MAILBOX_BEHIND, MASK, 3},  {1, SYSCALL_SIZE, -EINTR, MAILBOX_BEHIND, MASK, -EINTR},
	    {1, stored, 3, MAILBOX_BEHIND, MASK, 3},        {2, 0, SYS_rt_sigprocmask, MAILBOX_BEHIND, MASK, 41},
	    {2, SYSCALL_SIZE, 0, MAILBOX_BEHIND, 0, 41},    {3, stored + 20, 0, MAILBOX_BEHIND, 0, 41},
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct deputy *d = stopped(cases[i].made, cases[i].at, cases[i].rax);

		assert_int_equal(mailbox_withdraw(d), cases[i].where);
		assert_int_equal(mask_set, cases[i].mask);
		assert_int_equal(now.rax, SYS_pause);
		if (cases[i].where == MAILBOX_BEHIND)
			assert_int_equal(d->call.result, cases[i].result);
	}
}

/* Also where the kernel has set it back already: the number of restart_syscall() must not be taken for a result. */
static void an_interrupted_call_has_its_restart_code(void **state)
{
	for (int at = 0; at <= SYSCALL_SIZE; at += SYSCALL_SIZE) {
		struct deputy *d = stopped(1, at, at ? -ERESTART_RESTARTBLOCK_ : SYS_restart_syscall);

		assert_int_equal(mailbox_withdraw(d), MAILBOX_WITHIN);
		assert_int_equal(now.rip, VDSO_CALL + SYSCALL_SIZE);
		assert_int_equal(now.orig_rax, SYS_poll);
		assert_int_equal(now.rax, -ERESTART_RESTARTBLOCK_);
		assert_int_equal(mask_set, MASK);
	}
}

static void a_stop_among_the_questions_is_behind_the_call(void **state)
{
	for (unsigned made = 1; made < MAILBOX_ROWS; made++) {
		struct deputy *d = stopped(0, 0, SYS_rt_sigaction);

		d->call.nr = SYS_rt_sigaction;
		d->call.blocks = 0;
		write_rows(d);
		assert_int_equal(slot_of(d)->rows[MAILBOX_ROWS - 1].nr, MAILBOX_END);
		for (unsigned i = 0; i < made; i++)
			slot_of(d)->rows[i] = (struct mailbox_row){.nr = MAILBOX_MADE, .result = i ? 0 : -EFAULT};
		now.rbx += made * sizeof(struct mailbox_row);
		assert_int_equal(mailbox_withdraw(d), MAILBOX_BEHIND);
		assert_int_equal(d->call.result, -EFAULT);
	}
}

/* Rows: reset, block, the call, unblock, alarm, lend. */
static void a_stop_leaves_no_signal_lent(void **state)
{
	enum { RESET = 0x10, LEFT = 0x20 };
	const uint64_t masks[] = {RESET, 0, MASK, MASK, 0, 0, LEFT};

	for (unsigned made = 0; made < ARRAY_SIZE(masks); made++) {
		struct deputy *d = stopped(0, 0, SYS_poll);

		d->call.loan = (struct loan_steps){.resets = true, .lends = true, .mask = RESET, .signals = ~0ULL};
		write_rows(d);
		slot_of(d)->own[OWN_MASK] = MASK;
		slot_of(d)->own[OWN_LEFT] = LEFT;
		for (unsigned i = 0; i < made; i++)
			slot_of(d)->rows[i].nr = MAILBOX_MADE;
		now.rbx += made * sizeof(struct mailbox_row);
		assert_int_equal(mailbox_withdraw(d), made > 2 ? MAILBOX_BEHIND : MAILBOX_BEFORE);
		assert_int_equal(mask_set, masks[made]);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_call_is_made_once),
	    cmocka_unit_test(an_interrupted_call_has_its_restart_code),
	    cmocka_unit_test(a_stop_among_the_questions_is_behind_the_call),
	    cmocka_unit_test(a_stop_leaves_no_signal_lent),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
