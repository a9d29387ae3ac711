/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Small files and /proc. Each test has a directory of its own under TMPDIR. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include "base/file.h"

static char dir[200];

static const char *at(const char *name)
{
	static char path[400];

	(void)snprintf(path, sizeof(path), "%s/%s", dir, name);
	return path;
}

static int setup(void **state)
{
	const char *tmp = getenv("TMPDIR");

	(void)state;
	(void)snprintf(dir, sizeof(dir), "%s/godwit-file-XXXXXX", tmp ? tmp : "/tmp");
	return mkdtemp(dir) ? 0 : -1;
}

static int teardown(void **state)
{
	static const char *const names[] = {"f", "a/b/c", "a/b", "a", ""};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(names); i++)
		(void)remove(at(names[i]));
	return 0;
}

static void files_are_written_and_read_whole(void **state)
{
	char *text = nullptr, small[4], *big;
	size_t n = 0;
	struct stat st;

	(void)state;
	assert_int_equal(file_write(at("f"), "x", 1), -ENOENT);
	assert_int_equal(file_write_atomic(at("f"), "hello", 5, 0600), 0);
	assert_int_equal(stat(at("f"), &st), 0);
	assert_int_equal(st.st_mode & 0777, 0600);
	assert_int_equal(file_read_all(at("f"), 5, &text, &n), 0);
	assert_int_equal(n, 5);
	assert_string_equal(text, "hello");
	free(text);
	assert_int_equal(file_read_all(at("f"), 4, &text, &n), -EFBIG);
	assert_int_equal(file_read_small(at("f"), small, sizeof(small)), 3);
	assert_string_equal(small, "hel");
	assert_int_equal(file_read_small(at("none"), small, sizeof(small)), -ENOENT);
	assert_int_equal(stat(at("f.new"), &st), -1);

	big = malloc(300000);
	assert_non_null(big);
	for (size_t i = 0; i < 300000; i++)
		big[i] = (char)(i * 31);
	assert_int_equal(file_write_atomic(at("f"), big, 300000, 0644), 0);
	assert_int_equal(file_read_all(at("f"), 1 << 20, &text, &n), 0);
	assert_int_equal(n, 300000);
	assert_memory_equal(text, big, n);
	free(text);
	free(big);
}

static void a_write_that_fails_leaves_the_old_content(void **state)
{
	struct stat st;
	char text[8];

	(void)state;
	assert_int_equal(file_write_atomic(at("f"), "old", 3, 0600), 0);
	assert_true(file_write_atomic(at("none/f"), "new", 3, 0600) < 0);
	assert_int_equal(mkdir(at("a"), 0700), 0);
	assert_true(file_write_atomic(at("a"), "new", 3, 0600) < 0); /* the rename fails */
	assert_int_equal(stat(at("a.new"), &st), -1);
	assert_int_equal(file_read_small(at("f"), text, sizeof(text)), 3);
	assert_string_equal(text, "old");
}

static void directories_are_made_with_their_parents(void **state)
{
	struct stat st;

	(void)state;
	assert_int_equal(file_mkdir_p(at("a/b/c"), 0700), 0);
	assert_int_equal(file_mkdir_p(at("a/b/c"), 0700), 0);
	assert_int_equal(stat(at("a/b/c"), &st), 0);
	assert_true(S_ISDIR(st.st_mode));
	assert_int_equal(file_write_atomic(at("f"), "", 0, 0600), 0);
	assert_true(file_mkdir_p(at("f/g"), 0700) < 0);
}

/* So many that the kernel's list takes more than one read. */
static void children_are_listed_whole(void **state)
{
	pid_t made[1500];
	FILE *children;

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(made); i++) {
		made[i] = fork();
		if (made[i] == 0)
			_exit(0);
	}
	children = proc_open_children(getpid(), getpid());
	for (size_t i = 0; i < ARRAY_SIZE(made); i++)
		assert_int_equal(proc_next_child(children), made[i]);
	assert_int_equal(proc_next_child(children), 0);
	assert_int_equal(fclose(children), 0);
	for (size_t i = 0; i < ARRAY_SIZE(made); i++)
		assert_int_equal(waitpid(made[i], nullptr, 0), made[i]);
	assert_int_equal(proc_next_child(proc_open_children(made[0], made[0])), 0);
}

static void own_stat_is_right(void **state)
{
	struct proc_stat a, b;
	uid_t uids[4];
	gid_t gids[4];

	(void)state;
	/* A name as unkind as names can be. */
	assert_int_equal(prctl(PR_SET_NAME, ") R 1 (x y"), 0);
	assert_int_equal(proc_read_stat(getpid(), &a), 0);
	assert_int_equal(a.pid, getpid());
	assert_int_equal(a.ppid, getppid());
	assert_int_equal(a.pgrp, getpgrp());
	assert_int_equal(a.session, getsid(0));
	assert_string_equal(a.comm, ") R 1 (x y");
	assert_int_equal(a.state, 'R');
	assert_int_equal(a.num_threads, 1);
	assert_int_equal(a.nice, getpriority(PRIO_PROCESS, 0));
	assert_true(a.rss_pages > 10 && a.vsize > 100000 && a.start_time > 0);
	assert_true(a.start_code < (uint64_t)(uintptr_t)own_stat_is_right &&
		    (uint64_t)(uintptr_t)own_stat_is_right < a.end_code);
	assert_true(a.start_stack > (uint64_t)(uintptr_t)&a);
	assert_true(a.arg_start < a.arg_end && a.env_start >= a.arg_end);
	assert_int_equal(proc_read_stat(getpid(), &b), 0);
	assert_true(a.start_time == b.start_time);
	assert_int_equal(proc_read_uids(getpid(), uids, gids), 0);
	assert_int_equal(uids[0], getuid());
	assert_int_equal(uids[1], geteuid());
	assert_int_equal(gids[0], getgid());
}

static void expect_locks(int fd, bool locked, bool holds_lock, bool leased)
{
	struct proc_fd info;

	assert_int_equal(proc_read_fd(getpid(), fd, &info), 0);
	assert_int_equal(info.locked, locked);
	assert_int_equal(info.holds_lock, holds_lock);
	assert_int_equal(info.leased, leased);
}

static void lock_byte(int fd, int command, off_t at)
{
	struct flock byte = {.l_type = F_WRLCK, .l_start = at, .l_len = 1};

	assert_int_equal(fcntl(fd, command, &byte), 0);
}

static void a_descriptor_is_described(void **state)
{
	int fd = memfd_create("described", MFD_CLOEXEC);
	struct proc_fd info;

	(void)state;
	assert_true(lseek(fd, 1LL << 40, SEEK_SET) > 0 && fcntl(fd, F_SETFL, O_APPEND) == 0);
	assert_int_equal(proc_read_fd(getpid(), fd, &info), 0);
	assert_int_equal(info.position, 1LL << 40);
	assert_int_equal(info.flags & (O_ACCMODE | O_APPEND), O_RDWR | O_APPEND);
	expect_locks(fd, false, false, false);
	lock_byte(fd, F_SETLK, 0);
	expect_locks(fd, true, false, false);
	assert_int_equal(flock(fd, LOCK_EX), 0);
	expect_locks(fd, true, true, false);
	assert_int_equal(flock(fd, LOCK_UN), 0);
	for (off_t at = 2; at < 200; at += 2) /* more than are read */
		lock_byte(fd, F_SETLK, at);
	lock_byte(fd, F_OFD_SETLK, 1000);
	expect_locks(fd, true, true, true);
	(void)close(fd);
	assert_int_equal(proc_read_fd(getpid(), fd, &info), -ENOENT);
}

static void what_reads_and_writes_is_counted(void **state)
{
	struct proc_io before, after;
	char c;
	int i, fd = open("/dev/zero", O_RDWR | O_CLOEXEC);

	(void)state;
	assert_int_equal(proc_read_io(getpid(), &before), 0);
	for (i = 0; i < 100; i++) {
		assert_int_equal(read(fd, &c, 1), 1);
		assert_int_equal(write(fd, &c, 1), 1);
	}
	assert_int_equal(proc_read_io(getpid(), &after), 0);
	assert_in_range(after.reads - before.reads, 100, 110); /* those that read the number, too */
	assert_int_equal(after.writes - before.writes, 100);
	assert_in_range(after.read_bytes - before.read_bytes, 100, 600);
	assert_int_equal(after.written_bytes - before.written_bytes, 100);
	(void)close(fd);
}

static void who_wants_a_cpu_is_counted(void **state)
{
	pid_t pids[4];
	int i, n;

	(void)state;
	for (i = 0; i < 4; i++) {
		pids[i] = fork();
		assert_true(pids[i] >= 0);
		while (pids[i] == 0)
			;
	}
	n = proc_running();
	for (i = 0; i < 4; i++) {
		assert_int_equal(kill(pids[i], SIGKILL), 0);
		assert_int_equal(waitpid(pids[i], nullptr, 0), pids[i]);
	}
	assert_in_range(n, 4, 10000);
}

static void a_process_that_is_gone_is_esrch(void **state)
{
	struct proc_stat st;
	uid_t uids[4];
	gid_t gids[4];
	pid_t pid = fork();
	struct proc_io io;
	int status;

	(void)state;
	if (pid == 0)
		_exit(0);
	assert_true(pid > 0);
	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_int_equal(proc_read_stat(pid, &st), -ESRCH);
	assert_int_equal(proc_read_uids(pid, uids, gids), -ESRCH);
	assert_int_equal(proc_read_io(pid, &io), -ESRCH);
}

static void own_directory_is_found(void **state)
{
	char path[4096], small[3];

	(void)state;
	assert_int_equal(file_self_dir(path, sizeof(path)), 0);
	assert_int_equal(path[0], '/');
	assert_int_not_equal(path[strlen(path) - 1], '/');
	assert_int_equal(file_self_dir(small, sizeof(small)), -ENAMETOOLONG);
}

/* What a copy of this test finds of the name when it lies at the place; both are in the test's directory. */
static void expect_found(const char *program, const char *name, const char *place)
{
	char command[1600], found[400], wanted[400];
	FILE *f;

	(void)snprintf(command, sizeof(command),
		       "cd %s || exit; mkdir -p $(dirname %s) $(dirname %s); cp /proc/%d/exe %s; >%s; "
		       "readlink -f $(./%s %s); rm -r ./*",
		       dir, program, place, getpid(), program, place, program, name);
	(void)snprintf(wanted, sizeof(wanted), "%s\n", at(place));
	f = popen(command, "r"); /* NOLINT(cert-env33-c): the words are ours */
	assert_non_null(f);
	assert_non_null(fgets(found, sizeof(found), f));
	assert_int_equal(pclose(f), 0);
	assert_string_equal(found, wanted);
}

static void programs_find_each_other_wherever_they_are_installed(void **state)
{
	(void)state;
	expect_found("build/godwit", "godwit-execd", "build/godwit-execd");
	expect_found("opt/bin/godwit", "godwit-execd", "opt/libexec/godwit/godwit-execd");
	expect_found("usr/bin/godwit", "libgodwit-make.so", "usr/lib/godwit/libgodwit-make.so");
	expect_found("usr/lib/godwit/godwit-executor", "godwit", "usr/bin/godwit");
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(files_are_written_and_read_whole, setup, teardown),
	    cmocka_unit_test_setup_teardown(a_write_that_fails_leaves_the_old_content, setup, teardown),
	    cmocka_unit_test_setup_teardown(directories_are_made_with_their_parents, setup, teardown),
	    cmocka_unit_test(children_are_listed_whole),
	    cmocka_unit_test(own_stat_is_right),
	    cmocka_unit_test(a_descriptor_is_described),
	    cmocka_unit_test(what_reads_and_writes_is_counted),
	    cmocka_unit_test(who_wants_a_cpu_is_counted),
	    cmocka_unit_test(a_process_that_is_gone_is_esrch),
	    cmocka_unit_test(own_directory_is_found),
	    cmocka_unit_test_setup_teardown(programs_find_each_other_wherever_they_are_installed, setup, teardown),
	};
	char path[4096];

	if (argc == 2)
		return file_find_program(argv[1], path, sizeof(path)) < 0 || puts(path) < 0;
	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
