/* SPDX-License-Identifier: GPL-2.0-or-later */
/* When a file on a host is the one that home has open. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include <linux/magic.h>

#include "wire/direct.h"

#define CEPH 0x00c36400
#define FUSE 0x65735546

static const struct direct_id file = {CEPH, 40, 7, 1000, {5, 6}, {1, 2}, "ceph mon1:/"};

#define SAME_BUT(from, change)                   \
	({                                       \
		struct direct_id other = (from); \
		other.change;                    \
		direct_id_same(&(from), &other); \
	})

static void two_machines(void **state)
{
	(void)state;
	assert_true(SAME_BUT(file, dev++)); /* each kernel numbers its mounts */
	assert_true(SAME_BUT(file, born[0] = 0));
	assert_false(SAME_BUT(file, type = FUSE));
	assert_false(SAME_BUT(file, ino++));
	assert_false(SAME_BUT(file, size++));
	assert_false(SAME_BUT(file, changed[1]++));
	assert_false(SAME_BUT(file, born[1]++));
	assert_false(SAME_BUT(file, source[8]++));
}

/* Two machines that were installed from one image have equal files on their own disks. */
static void one_kernel(void **state)
{
	const struct direct_id local = {EXT4_SUPER_MAGIC, 40, 7, 1000, {5, 6}, {1, 2}, "boot"};

	(void)state;
	assert_true(SAME_BUT(local, size++));
	assert_false(SAME_BUT(local, dev++));
	assert_false(SAME_BUT(local, ino++));
	assert_false(SAME_BUT(local, source[0]++));
}

static void kinds(void **state)
{
	const struct direct_id proc = {.type = PROC_SUPER_MAGIC};

	(void)state;
	assert_int_equal(direct_kind_of(CEPH), DIRECT_COHERENT);
	assert_int_equal(direct_kind_of(NFS_SUPER_MAGIC), DIRECT_LOOSE);
	assert_int_equal(direct_kind_of(FUSE), DIRECT_LOOSE);
	assert_int_equal(direct_kind_of(OVERLAYFS_SUPER_MAGIC), DIRECT_NONE);
	assert_false(direct_id_same(&proc, &proc));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(two_machines),
	    cmocka_unit_test(one_kernel),
	    cmocka_unit_test(kinds),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
