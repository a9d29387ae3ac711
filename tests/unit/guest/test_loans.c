/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The table of loans: each kind against each event and each sort of call, and what its messages carry. */
#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/syscall.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "guest/loan/events.h"
#include "wire/loan_messages.h"

#define FD 7
#define COPY 8
#define OTHER 9

/* A letter for each kind that ends, in the order of loans.def. */
static const char letters[] = " rwsd  SDTC";
static_assert(sizeof(letters) == LOAN_KIND__MAX + 1, "a new kind needs its letter, and its place in the cases");

static const char *ended_by(unsigned (*events)(const struct loan *l, const void *arg), const void *arg)
{
	static char ended[sizeof(letters)];
	char *to = ended;

	for (enum loan_kind kind = LOAN_READ; kind < LOAN_KIND__MAX; kind++) {
		struct loan l = loan_of(kind, 1, kind == LOAN_SIGNALS ? -1 : FD);

		l.copy = kind == LOAN_READ ? COPY : -1;
		if (letters[kind] != ' ' && loan_ends_at(kind, events(&l, arg)))
			*to++ = letters[kind];
	}
	*to = '\0';
	return ended;
}

static unsigned just(const struct loan *l, const void *event)
{
	return *(const unsigned *)event;
}

static void each_kind_against_each_event(void **state)
{
	static const struct {
		unsigned event;
		const char *ends;
	} cases[] = {{LOAN_AT_TRIP, "S"},          {LOAN_AT_POSITION, "rDTC"}, {LOAN_AT_SEEK, "rDTC"},
		     {LOAN_AT_CLOSE, "rwsdDTC"},   {LOAN_AT_EXIT, "rwsdDC"},   {LOAN_AT_FREEZE, "C"},
		     {LOAN_AT_FAULT, "S"},         {LOAN_AT_TERM, "rSD"},      {LOAN_AT_TRIAL, "w"},
		     {LOAN_AT_RECALL, "rwsdSDTC"}, {LOAN_AT_MOVE, "rwsdSDTC"}};
	unsigned tried = 0;

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		assert_string_equal(ended_by(just, &cases[i].event), cases[i].ends);
		tried |= cases[i].event;
	}
	assert_int_equal(tried, LOAN_AT__ALL);
}

struct call {
	const char *ends;
	unsigned nr;
	uint64_t args[6];
	bool threads;
};

static unsigned of_call(const struct loan *l, const void *arg)
{
	const struct call *c = arg;

	return loan_events_of_call(l, c->nr, c->args, !c->threads);
}

static void each_kind_against_each_sort_of_call(void **state)
{
	static const struct call calls[] = {
	    {"S", SYS_getppid},
	    {"S", SYS_fstat, {FD}},
	    {"S", SYS_pread64, {FD}},
	    {"S", SYS_close, {OTHER}},
	    {"S", SYS_kill, {FD}}, /* no descriptor */
	    {"rSDTC", SYS_fcntl, {FD, F_SETLK}},
	    {"rSDTC", SYS_read, {FD}},
	    {"rS", SYS_lseek, {COPY}},
	    {"rwsdSDTC", SYS_close, {FD}},
	    {"rwsdSDTC", SYS_dup2, {OTHER, FD}},
	    {"rwsdSDTC", SYS_fcntl, {FD, F_SETFL}},
	    {"rwsdSDTC", SYS_sendmsg, {OTHER}},
	    {"rwsdSDTC", SYS_execve},
	    {"rwsdSDTC", 100000},
	    {"rwsdSDC", SYS_exit_group, .threads = true},
	    {"rwsdSDC", SYS_exit},
	    {"S", SYS_exit, .threads = true},
	};

	for (size_t i = 0; i < ARRAY_SIZE(calls); i++)
		assert_string_equal(ended_by(of_call, &calls[i]), calls[i].ends);
}

static void a_descriptor_has_one_loan(void **state)
{
	struct loan direct = {.id = 1, .kind = LOAN_DIRECT, .fds = {FD, COPY}, .fds_n = 2};
	struct loan same_fd = loan_of(LOAN_READ, 2, COPY), same_id = loan_of(LOAN_READ, 1, OTHER);
	struct loan device = loan_of(LOAN_DEVICE, 0, OTHER), pipe = loan_of(LOAN_CHANNEL, 0, 0);
	struct loan_table t = {0};

	assert_int_equal(loan_add(&t, &direct), 0);
	assert_int_equal(loan_add(&t, &same_fd), -EEXIST);
	assert_int_equal(loan_add(&t, &same_id), -EEXIST);
	assert_true(loan_add(&t, &device) == 0 && loan_add(&t, &pipe) == 0);
	assert_ptr_equal(loan_by_fd(&t, LOANS_ALL, COPY), &direct);
	assert_ptr_equal(loan_by_id(&t, LOANS_DIRECT, 1), &direct);
	assert_null(loan_by_fd(&t, LOANS_OF(LOAN_READ), FD));
	assert_null(loan_by_id(&t, LOANS_ALL, 0));
	loan_remove(&t, &direct);
	assert_int_equal(loan_add(&t, &same_fd), 0);
	loan_table_release(&t);
}

/* Whichever are removed on the way. */
static void each_is_visited_once(void **state)
{
	for (unsigned removed = 0; removed < 1U << 6; removed++) {
		struct loan_table t = {0};
		struct loan v[6], *l;
		unsigned seen = 0;

		for (int i = 0; i < 6; i++) {
			v[i] = loan_of(i == 2 ? LOAN_WRITE : LOAN_READ, 0, i);
			assert_int_equal(loan_add(&t, &v[i]), 0);
		}
		for (size_t i = 0; (l = loan_next(&t, LOANS_OF(LOAN_READ), &i));) {
			assert_false(seen >> l->fd & 1);
			seen |= 1U << l->fd;
			if (removed >> l->fd & 1)
				loan_remove(&t, l);
		}
		assert_int_equal(seen, 0x3b);
		assert_int_equal(loan_count(&t, LOANS_ALL), 6 - __builtin_popcount(removed & seen));
		loan_table_release(&t);
	}
}

static int read_grant(const struct buf *b, struct loan_grant *ret)
{
	return loan_grant_read(ret, buf_head(b) + WIRE_HEADER_SIZE, b->len - WIRE_HEADER_SIZE);
}

static void a_grant_arrives_whole(void **state)
{
	const struct loan l = {.id = 5, .kind = LOAN_DIRECT, .fds = {FD, OTHER}, .fds_n = 2, .copy = COPY};
	_cleanup_(buf_release) struct buf b = {0};
	struct loan_tags t = {0};
	struct loan_grant m;

	loan_set(&t, LOAN_TAG_POSITION, 0);
	loan_set_data(&t, LOAN_TAG_PATH, "/a", 2);
	assert_true(loan_put_grant(&b, 3, &l, &t) == 0 && read_grant(&b, &m) == 0);
	assert_int_equal(m.seq, 3);
	assert_memory_equal(&m.loan, &l, sizeof(l));
	assert_true(loan_has(&m.tags, LOAN_TAG_POSITION) && !loan_has(&m.tags, LOAN_TAG_SIZE));
	assert_true(wire_str_equal(m.tags.data[LOAN_TAG_PATH], "/a"));
}

static void unknown_tags_are_skipped_and_bad_ones_refused(void **state)
{
	static const int32_t many[LOAN_FDS];
	const struct wire_loan_attribute v[] = {{200, 1, wire_str("new")},
						{LOAN_TAG_SIZE, 9},
						{LOAN_TAG_DESCRIPTORS, 0, {(const void *)many, sizeof(many)}}};

	for (uint32_t n = 2; n <= 3; n++) {
		const struct wire_loan_grant sent = {
		    .loan = 1, .kind = 200, .fd = FD, .attributes = {.items = v, .count = n}};
		_cleanup_(buf_release) struct buf b = {0};
		struct loan_grant m;

		assert_int_equal(wire_loan_grant_encode(&sent, &b), 0);
		assert_int_equal(read_grant(&b, &m), n == 2 ? 0 : -EPROTO);
		assert_int_equal(m.tags.value[LOAN_TAG_SIZE], 9);
		assert_int_equal(m.loan.kind, 200);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(each_kind_against_each_event),
					   cmocka_unit_test(each_kind_against_each_sort_of_call),
					   cmocka_unit_test(a_descriptor_has_one_loan),
					   cmocka_unit_test(each_is_visited_once),
					   cmocka_unit_test(a_grant_arrives_whole),
					   cmocka_unit_test(unknown_tags_are_skipped_and_bad_ones_refused)};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
