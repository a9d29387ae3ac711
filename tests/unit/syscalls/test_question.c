/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Calls that ask about names: their arguments are found, and what the kernel would refuse is no question. */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <cmocka.h>

#include "../../../src/syscalls/question.h"
#include "../../../src/syscalls/table.h"

#define CWD ((uint64_t)AT_FDCWD)

static struct sysc_question ask(unsigned nr, uint64_t a0, uint64_t a1, uint64_t a2, uint64_t a3)
{
	return sysc_question(nr, (uint64_t[6]){a0, a1, a2, a3, 1});
}

/* Each argument that the table calls a path, a buffer or a descriptor is taken for that. */
static void agrees_with_table(void **state)
{
	unsigned questions = 0;

	for (unsigned nr = 0; nr <= sysc_max(); nr++) {
		const struct sysc_row *row = sysc_row(nr);
		uint64_t args[6] = {0}, path = 0, out = 0;
		struct sysc_question q;
		int fd = AT_FDCWD;

		for (unsigned i = 0; row && i < row->detail->nargs; i++) {
			const struct sysc_arg *a = &row->detail->arg[i];

			if (a->kind == ARG_PATH)
				path = args[i] = 4096;
			else if (a->kind == ARG_OUT)
				out = args[i] = 8192;
			else if (a->show >= SHOW_SEEN && a->show <= SHOW_DIRFD)
				args[i] = (uint64_t)(fd = 7);
			else if (a->show == SHOW_INT || a->show == SHOW_UINT || a->show == SHOW_SIZE)
				args[i] = 100;
		}
		q = sysc_question(nr, args);
		if (!q.asks)
			continue;
		questions++;
		assert_int_equal(q.path, path);
		assert_int_equal(q.out, out);
		assert_int_equal(q.fd, fd);
		assert_false(sysc_alters(nr) || sysc_enters(nr));
	}
	assert_int_equal(questions, 12);
}

static void refused_or_changing(void **state)
{
	assert_int_equal(ask(SYS_openat, CWD, 1, O_CLOEXEC | O_DIRECTORY, 0).asks, SYSC_ASKS_OPEN);
	assert_false(ask(SYS_openat, CWD, 1, O_CREAT, 0).asks);
	assert_false(ask(SYS_openat, CWD, 1, O_WRONLY, 0).asks);
	assert_false(ask(SYS_open, 1, O_TRUNC, 0, 0).asks);
	assert_false(ask(SYS_stat, 0, 1, 0, 0).asks);
	assert_false(ask(SYS_fstat, CWD, 1, 0, 0).asks);
	assert_false(ask(SYS_newfstatat, CWD, 1, 1, AT_REMOVEDIR).asks);
	assert_false(ask(SYS_statx, CWD, 1, 0, STATX__RESERVED).asks);
	assert_false(ask(SYS_statx, CWD, 1, AT_STATX_SYNC_TYPE, 0).asks);
	assert_false(ask(SYS_readlink, 1, 1, 0, 0).asks);
	assert_false(ask(SYS_readlink, 1, 1, UINT32_MAX, 0).asks);
	assert_false(ask(SYS_access, 1, 8, 0, 0).asks);
	assert_int_equal(ask(SYS_lstat, 1, 1, 0, 0).flags, AT_SYMLINK_NOFOLLOW);
	assert_true(sysc_enters(SYS_chdir) && sysc_enters(SYS_fchdir) && sysc_alters(SYS_setfsuid));
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(agrees_with_table), cmocka_unit_test(refused_or_changing)};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
