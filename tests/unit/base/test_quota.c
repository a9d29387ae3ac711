/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What is left of a file's quotas. Many kernels are built without them, so this file answers for the kernel. */
#include <errno.h>
#include <fcntl.h>
#include <linux/dqblk_xfs.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <linux/quota.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/quota.h"

#define PROJECT 77

static struct {
	int refusal; /* of a filter: the errno of each call */
	uint16_t flags;
	struct fs_disk_quota of[MAXQUOTAS];
	bool secret[MAXQUOTAS];
	struct fsxattr of_dir;
	uint64_t dir_blocks; /* that it shows as free */
	const char *records; /* that it holds */
} kernel;
static int file;

long __wrap_syscall(long nr, int fd, unsigned command, uint32_t id, void *ret);
int __wrap_ioctl(int fd, unsigned long request, struct fsxattr *ret);
int __wrap_fstatfs64(int fd, struct statfs *ret);
ssize_t __wrap_file_read_small(const char *path, char *ret, size_t cap);

static long fail_with(int error)
{
	errno = error;
	return -1;
}

long __wrap_syscall(long nr, int fd, unsigned command, uint32_t id, void *ret)
{
	const uint32_t ids[] = {[USRQUOTA] = geteuid(), [GRPQUOTA] = getegid()};
	unsigned kind = command & SUBCMDMASK;

	assert_int_equal(nr, SYS_quotactl_fd);
	if (kernel.refusal || fd != file || !kernel.flags)
		return fail_with(kernel.refusal ? kernel.refusal : fd != file ? EBADF : ENOSYS);
	if (command >> SUBCMDSHIFT == Q_XGETQSTATV) {
		((struct fs_quota_statv *)ret)->qs_flags = kernel.flags;
		return 0;
	}
	assert_int_equal(command >> SUBCMDSHIFT, Q_XGETQUOTA);
	assert_in_range(kind, USRQUOTA, GRPQUOTA);
	assert_int_equal(id, ids[kind]);
	if (kernel.secret[kind])
		return fail_with(EPERM);
	memcpy(ret, &kernel.of[kind], sizeof(kernel.of[kind]));
	return 0;
}

int __wrap_ioctl(int fd, unsigned long request, struct fsxattr *ret)
{
	assert_int_equal(request, FS_IOC_FSGETXATTR);
	*ret = fd == file ? (struct fsxattr){.fsx_projid = PROJECT} : kernel.of_dir;
	return 0;
}

int __wrap_fstatfs64(int fd, struct statfs *ret)
{
	*ret = (struct statfs){
	    .f_type = EXT4_SUPER_MAGIC, .f_bsize = 512, .f_bavail = fd == file ? 1 << 30 : kernel.dir_blocks};
	return 0;
}

ssize_t __wrap_file_read_small(const char *path, char *ret, size_t cap)
{
	assert_string_equal(path, "/proc/sys/fs/quota/allocated_dquots");
	return kernel.records ? stpcpy(ret, kernel.records) - ret : -ENOENT;
}

static int begin(void **state)
{
	memset(&kernel, 0, sizeof(kernel));
	kernel.records = "3\n";
	kernel.of_dir = (struct fsxattr){.fsx_projid = PROJECT, .fsx_xflags = FS_XFLAG_PROJINHERIT};
	kernel.dir_blocks = 10;
	return 0;
}

static void test_none_is_enforced(void **state)
{
	assert_false(quota_applies(file));
	assert_int_equal(quota_left(file), QUOTA_NONE);
	kernel.flags = FS_QUOTA_UDQ_ACCT;
	kernel.of[USRQUOTA].d_blk_hardlimit = 1;
	assert_false(quota_applies(file));
	assert_int_equal(quota_left(file), QUOTA_NONE);
}

static void test_the_nearest_limit_counts(void **state)
{
	kernel.flags = FS_QUOTA_UDQ_ENFD | FS_QUOTA_GDQ_ENFD;
	assert_true(quota_applies(file));
	assert_int_equal(quota_left(file), QUOTA_NONE);
	kernel.of[USRQUOTA] = (struct fs_disk_quota){.d_blk_hardlimit = 1000, .d_bcount = 100};
	assert_int_equal(quota_left(file), 900 * 512);
	kernel.of[GRPQUOTA] = (struct fs_disk_quota){.d_blk_hardlimit = 5000, .d_blk_softlimit = 900, .d_bcount = 200};
	assert_int_equal(quota_left(file), 700 * 512);
	kernel.flags |= FS_QUOTA_PDQ_ENFD;
	assert_int_equal(quota_left(file), 10 * 512);
	kernel.of[GRPQUOTA].d_bcount = 901;
	assert_int_equal(quota_left(file), 0);
}

static void test_a_secret_limit_is_used_up(void **state)
{
	kernel.flags = FS_QUOTA_UDQ_ENFD;
	kernel.secret[GRPQUOTA] = true;
	assert_int_equal(quota_left(file), QUOTA_NONE);
	kernel.flags |= FS_QUOTA_GDQ_ENFD;
	assert_int_equal(quota_left(file), 0);
	kernel.flags = FS_QUOTA_PDQ_ENFD;
	kernel.of_dir.fsx_projid++;
	assert_int_equal(quota_left(file), 0);
	kernel.of_dir = (struct fsxattr){.fsx_projid = PROJECT};
	assert_int_equal(quota_left(file), 0);
}

static void test_a_filter_refuses(void **state)
{
	static const int refusals[] = {EPERM, ENOSYS};

	for (size_t i = 0; i < 2; i++) {
		kernel.refusal = refusals[i];
		kernel.records = "3\n";
		assert_true(quota_applies(file));
		assert_int_equal(quota_left(file), 0);
		kernel.records = "0\n";
		assert_false(quota_applies(file));
		assert_int_equal(quota_left(file), QUOTA_NONE);
		kernel.records = nullptr;
		assert_int_equal(quota_left(file), QUOTA_NONE);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup(test_none_is_enforced, begin),
	    cmocka_unit_test_setup(test_the_nearest_limit_counts, begin),
	    cmocka_unit_test_setup(test_a_secret_limit_is_used_up, begin),
	    cmocka_unit_test_setup(test_a_filter_refuses, begin),
	};

	file = open(getenv("TMPDIR") ? getenv("TMPDIR") : "/tmp", O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
