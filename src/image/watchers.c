/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See watchers.h. Libraries are recognized by their messages, which survive static linking, renaming and stripping. */
#include "watchers.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "../base/file.h"
#include "../base/threads.h"
#include "maps.h"

static constexpr size_t CHUNK_BYTES = 64 << 10;
static constexpr off_t LIBRARY_MAX_BYTES = 64 << 20; /* Larger ones, such as CUDA's, would take seconds to read. */
static constexpr uint64_t SANITIZER_MIN_BYTES = 1ULL << 40; /* Its allocator reserves at least this address space. */
static constexpr size_t STRINGS_MAX_BYTES = 8 << 20;
static constexpr unsigned ANCESTORS_MAX = 256;

static bool file_contains(int fd, const char *text)
{
	size_t length = strlen(text);
	char chunk[CHUNK_BYTES];
	ssize_t n;

	for (off_t at = 0; (n = pread(fd, chunk, sizeof(chunk), at)) >= (ssize_t)length; at += n - (off_t)length + 1) {
		if (memmem(chunk, (size_t)n, text, length))
			return true;
	}
	return false;
}

/* Opens the file in a line of /proc/PID/maps if it is mapped as code. map_files also has files that an upgrade has
 * replaced, but it is closed to other users. */
static int open_code(pid_t pid, const char *line)
{
	char permissions[5], link[MAPS_LINK_SIZE], path[PATH_MAX + 32];
	const char *name = strchr(line, '/');
	struct image_vma v = {};
	struct stat st;
	bool parsed = sscanf(line, "%" SCNx64 "-%" SCNx64 " %4s", &v.start, &v.end, permissions) == 3;

	if (!parsed || !name || strcmp(permissions, "r-xp") != 0)
		return -1;
	maps_link(link, pid, &v);
	(void)snprintf(path, sizeof(path), "/proc/%d/root%.*s", pid, (int)strcspn(name, "\n"), name);
	name = stat(link, &st) == 0 ? link : stat(path, &st) == 0 ? path : nullptr;
	if (!name || !S_ISREG(st.st_mode) || (st.st_size > LIBRARY_MAX_BYTES && strstr(line, ".so")))
		return -1;
	return open(name, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
}

/* Returns true if the program or one of its libraries contains `text`, and not `unless`, which may be null. */
static bool code_contains(pid_t pid, const char *text, const char *unless)
{
	_cleanup_fclose_ FILE *maps = nullptr;
	_cleanup_free_ char *line = nullptr;
	size_t size = 0;

	maps = fopen(proc_path(pid, "maps"), "re");
	while (maps && getline(&line, &size, maps) > 0) {
		_cleanup_close_ int fd = open_code(pid, line);

		if (fd >= 0 && file_contains(fd, text) && !(unless && file_contains(fd, unless)))
			return true;
	}
	return false;
}

static DIR *open_directory(pid_t pid, const char *name)
{
	return opendir(proc_path(pid, "%s", name));
}

static bool holds_pidfd(pid_t holder, pid_t pid)
{
	_cleanup_closedir_ DIR *dir = open_directory(holder, "fdinfo");
	char wanted[32], path[300], text[256];

	(void)snprintf(wanted, sizeof(wanted), "\nPid:\t%d\n", pid);
	for (const struct dirent *d; dir && (d = readdir(dir));) {
		(void)snprintf(path, sizeof(path), "/proc/%d/fdinfo/%s", holder, d->d_name);
		if (file_read_small(path, text, sizeof(text)) > 0 && strstr(text, wanted))
			return true;
	}
	return false;
}

/* The pidfd of a traced zombie is readable before its parent can have the status, and these versions report status 0
 * then. A tracer cannot avoid that for a process that is already exiting when it attaches. GLib has had the first
 * message since it uses pidfds, and the second since it checks the result of waitid(2). */
bool watchers_old_glib(pid_t pid, pid_t parent)
{
	return parent > 1 && holds_pidfd(parent, pid) &&
	       code_contains(parent, "pidfd_open(%i) failed with error", "pidfd signaled");
}

static bool is_named_perf(pid_t pid)
{
	char name[32];

	return file_read_small(proc_path(pid, "comm"), name, sizeof(name)) > 0 &&
	       (!strcmp(name, "perf\n") || !strncmp(name, "perf_", 5));
}

/* Only the name tells of another user's process, as after sudo. */
static bool holds_perf_event(pid_t pid)
{
	static const char wanted[] = "anon_inode:[perf_event]";
	_cleanup_closedir_ DIR *dir = open_directory(pid, "fd");
	char target[sizeof(wanted)];

	for (const struct dirent *d; dir && (d = readdir(dir));) {
		ssize_t n = readlinkat(dirfd(dir), d->d_name, target, sizeof(target));

		if (n == sizeof(wanted) - 1 && !memcmp(target, wanted, (size_t)n))
			return true;
	}
	return !dir && is_named_perf(pid);
}

/* Returns the file's strings as one, with spaces between them, or null. The caller frees it. */
static char *read_strings(pid_t pid, const char *name)
{
	char *text = nullptr;
	size_t n = 0;

	if (file_read_all(proc_path(pid, "%s", name), STRINGS_MAX_BYTES, &text, &n) < 0)
		return nullptr;
	for (size_t i = 0; i < n; i++)
		text[i] = text[i] ? text[i] : ' ';
	return text;
}

/* The kernel does not show whose events a descriptor counts, so the arguments of `perf -p` or `perf -t` decide. */
static bool names_any(pid_t profiler, const pid_t *pids, size_t n)
{
	_cleanup_free_ char *arguments = read_strings(profiler, "cmdline");

	for (char *rest = arguments, *digits; rest && (digits = strpbrk(rest, "123456789"));) {
		long number = strtol(digits, &rest, 10);
		pid_t named = number <= INT_MAX ? thread_process((pid_t)number) : 0;

		for (size_t i = 0; i < n; i++) {
			if (pids[i] == named)
				return true;
		}
	}
	return false;
}

/* Children inherit events, so a profiler of an ancestor counts, too. */
pid_t watchers_profiler(pid_t pid)
{
	_cleanup_closedir_ DIR *all = opendir("/proc");
	pid_t lineage[ANCESTORS_MAX] = {pid};
	struct proc_stat st;
	size_t n = 1;

	for (; n < ANCESTORS_MAX && proc_read_stat(lineage[n - 1], &st) == 0 && st.ppid > 1; n++) {
		lineage[n] = st.ppid;
		if (holds_perf_event(st.ppid))
			return st.ppid;
	}
	for (const struct dirent *d; all && (d = readdir(all));) {
		pid_t other = isdigit(d->d_name[0]) ? atoi(d->d_name) : 0;

		if (other && is_named_perf(other) && names_any(other, lineage, n) && holds_perf_event(other))
			return other;
	}
	return 0;
}

bool watchers_leak_check(pid_t pid)
{
	_cleanup_free_ char *environment = nullptr;
	struct proc_stat st;

	if (proc_read_stat(pid, &st) < 0 || st.vsize < SANITIZER_MIN_BYTES)
		return false;
	environment = read_strings(pid, "environ");
	if (environment && (strstr(environment, "detect_leaks=0") || strstr(environment, "detect_leaks=false")))
		return false;
	return code_contains(pid, "LeakSanitizer has encountered a fatal error", nullptr);
}
