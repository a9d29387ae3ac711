/* SPDX-License-Identifier: GPL-2.0-or-later */
/* An old GLib and LeakSanitizer are recognized in any file that is mapped as code, whatever its name. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/pidfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "image/watchers.h"

static constexpr size_t PAGE = 4096;
static constexpr off_t ACROSS_CHUNKS = (64 << 10) - 10;

/* Maps a deleted file with this text as code. */
static void *map_library(const char *text)
{
	FILE *file = tmpfile();
	void *at;

	assert_non_null(file);
	assert_int_equal(pwrite(fileno(file), text, strlen(text), ACROSS_CHUNKS), strlen(text));
	at = mmap(nullptr, PAGE, PROT_READ | PROT_EXEC, MAP_PRIVATE, fileno(file), 0);
	(void)fclose(file);
	if (at == MAP_FAILED || geteuid() != 0) /* Only root may open map_files. */
		skip();
	return at;
}

static bool misleads(const char *library, bool watches)
{
	void *at = map_library(library);
	pid_t child = fork();
	int pidfd;
	bool found;

	if (child == 0)
		_exit(0);
	pidfd = pidfd_open(watches ? child : getpid(), 0);
	found = watchers_old_glib(child, getpid());
	assert_int_equal(waitpid(child, nullptr, 0), child);
	assert_int_equal(close(pidfd) | munmap(at, PAGE), 0);
	return found;
}

static void only_old_glib_with_a_pidfd_of_the_child_counts(void **state)
{
	assert_true(misleads("pidfd_open(%i) failed with error: %s", true));
	assert_false(misleads("pidfd_open(%i) failed with error: %s", false));
	assert_false(misleads("pidfd_open(%i) failed with error: %s; pidfd signaled but pid %i didn't exit", true));
	assert_false(misleads("another library", true));
}

static void a_leak_check_needs_its_library_and_its_address_space(void **state)
{
	constexpr size_t vast = 1ULL << 40;
	void *library = map_library("LeakSanitizer has encountered a fatal error.");
	void *space = mmap(nullptr, vast, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);

	if (space == MAP_FAILED || getenv("ASAN_OPTIONS"))
		skip();
	assert_true(watchers_leak_check(getpid()));
	assert_int_equal(munmap(space, vast), 0);
	assert_false(watchers_leak_check(getpid()));
	assert_int_equal(munmap(library, PAGE), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(only_old_glib_with_a_pidfd_of_the_child_counts),
	    cmocka_unit_test(a_leak_check_needs_its_library_and_its_address_space),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
