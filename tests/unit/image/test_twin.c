/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Whatever name a home sends, a host opens nothing outside of /usr and /opt. A node reads each file once. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include <dlfcn.h>
#include <fcntl.h>
#include <openssl/evp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/file.h"
#include "image/twin.h"

static void only_system_files_have_a_name(void **state)
{
	assert_string_equal(twin_name("/usr/bin/env"), "bin/env");
	assert_string_equal(twin_name("/opt/conda/bin/python"), "/opt/conda/bin/python");
	assert_null(twin_name("/options/x"));
	assert_null(twin_name("/home/usr/x"));
}

static void no_name_leads_elsewhere(void **state)
{
	static const char *const names[] = {"../etc/passwd", "/etc/passwd", "/opt/../etc/passwd", "/opt//../etc/passwd",
					    "bin/../../etc/passwd"};
	_cleanup_close_ int fd = twin_find(twin_name("/usr/include/stdio.h"));

	if (fd == -ENOSYS) {
		print_message("there is no openat2(2), as under valgrind 3.19\n");
		skip();
	}
	assert_true(fd >= 0);
	for (size_t i = 0; i < ARRAY_SIZE(names); i++)
		assert_true(twin_find(names[i]) < 0);
}

static uint64_t bytes_read(void)
{
	char text[400];

	return file_read_small("/proc/self/io", text, sizeof(text)) > 0 ? strtoull(text + strlen("rchar:"), nullptr, 10)
									: 0;
}

/* Of a large system file: the library that makes the digests. */
static int digest_library(int table, uint8_t ret[static TWIN_DIGEST])
{
	Dl_info library;
	_cleanup_close_ int fd = dladdr(EVP_sha256(), &library) ? open(library.dli_fname, O_RDONLY | O_CLOEXEC) : -1;
	struct stat st;

	return fstat(fd, &st) < 0 ? -errno : twin_digest(table, fd, &st, TWIN_MAPPED_MOST, ret);
}

static void digest_or_skip(int table, uint8_t ret[static TWIN_DIGEST])
{
	if (digest_library(table, ret) == 0 && bytes_read())
		return;
	print_message("no digest of a system file can be had here: that needs root, and ext4, XFS or Btrfs\n");
	skip();
}

/* 0: it has the digest, and has not read the file for that; 1: it has read the file. */
static int be_helper(int table, const uint8_t want[static TWIN_DIGEST])
{
	uint64_t before = bytes_read();
	uint8_t got[TWIN_DIGEST];

	if (digest_library(table, got) < 0 || memcmp(got, want, sizeof(got)) != 0)
		return 2;
	return bytes_read() - before > TWIN_OPENED_MOST;
}

static int status_of(pid_t child)
{
	int status;

	assert_int_equal(waitpid(child, &status, 0), child);
	assert_true(WIFEXITED(status));
	return WEXITSTATUS(status);
}

/* While we have the lock, we stand for a helper that reads the file. On a busy machine, the child may give up
 * before we have seen it wait. */
static void a_helper_waits_for_one_that_reads_the_same_file(void **state)
{
	_cleanup_close_ int known = memfd_create("digests", MFD_CLOEXEC), table = memfd_create("digests", MFD_CLOEXEC);
	uint8_t want[TWIN_DIGEST];
	int read_itself = 1;

	digest_or_skip(known, want);
	for (int tries = 0; read_itself == 1 && tries < 20; tries++) {
		struct proc_stat st;
		pid_t child;

		assert_int_equal(ftruncate(table, 0), 0);
		assert_int_equal(fcntl(table, F_SETLK, &(struct flock){.l_type = F_WRLCK}), 0);
		child = fork();
		if (child == 0)
			_exit(be_helper(table, want));
		while (proc_read_stat(child, &st) == 0 && st.state != 'S' && st.state != 'Z')
			;
		assert_true(copy_file_range(known, &(off_t){0}, table, &(off_t){0}, 1 << 30, 0) > 0);
		assert_int_equal(fcntl(table, F_SETLK, &(struct flock){.l_type = F_UNLCK}), 0);
		read_itself = status_of(child);
	}
	assert_int_equal(read_itself, 0);
}

static void a_helper_that_stands_still_holds_up_nobody_for_long(void **state)
{
	_cleanup_close_ int table = memfd_create("digests", MFD_CLOEXEC);
	uint8_t want[TWIN_DIGEST];
	pid_t child;

	digest_or_skip(table, want);
	assert_int_equal(ftruncate(table, 0), 0);
	assert_int_equal(fcntl(table, F_SETLK, &(struct flock){.l_type = F_WRLCK}), 0);
	child = fork();
	if (child == 0)
		_exit(be_helper(table, want));
	assert_int_equal(status_of(child), 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(only_system_files_have_a_name),
	    cmocka_unit_test(no_name_leads_elsewhere),
	    cmocka_unit_test(a_helper_waits_for_one_that_reads_the_same_file),
	    cmocka_unit_test(a_helper_that_stands_still_holds_up_nobody_for_long),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
