/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a process reads and writes; see io.h. */
#include "io.h"

#include <ctype.h>
#include <dirent.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>
#include "base/cleanup.h"
#include "base/file.h"

#define DESCRIPTORS_MAX 64 /* of more, these stand for all */
#define READS 1
#define WRITES 2
#define FILES_SHIFT 2 /* the same bits for files */

constexpr uint64_t SHARED_BYTES = 1 << 20;
constexpr suseconds_t MAPS_US = 100'000; /* The mappings of a process are read within this time, or not at all. */

enum kind { KIND_FREE, KIND_FILE, KIND_PIPE, KIND_OTHER /* home has to read and write it */ };

/* What such a link of /proc/PID/fd leads to. Nobody fills or reads a terminal at the speed of a program. */
static enum kind kind_of(const char *target)
{
	static const struct {
		const char *begins;
		enum kind kind;
	} kinds[] = {{"/dev/null", KIND_FREE}, {"/dev/pts/", KIND_FREE}, {"/dev/tty", KIND_FREE},
		     {"/dev/shm/", KIND_FILE}, {"/dev/", KIND_OTHER},    {"/proc/", KIND_OTHER},
		     {"/sys/", KIND_OTHER},    {"/", KIND_FILE},         {"pipe:", KIND_PIPE}};

	for (unsigned i = 0; i < ARRAY_SIZE(kinds); i++)
		if (!strncmp(target, kinds[i].begins, strlen(kinds[i].begins)))
			return kinds[i].kind;
	return KIND_OTHER;
}

/* A host reads and writes ahead in pipes. If others have the same end, the first stay shows that. A pipe that is
 * read counts as both kinds, as short messages each take a trip. */
static unsigned bits_of(enum kind kind, mode_t mode)
{
	unsigned bits = (mode & S_IRUSR ? READS : 0) | (mode & S_IWUSR ? WRITES : 0);

	if (kind == KIND_PIPE && bits != (READS | WRITES))
		return bits << FILES_SHIFT | (bits & READS);
	return kind == KIND_FILE ? bits << FILES_SHIFT : bits;
}

/* The mode of the link itself says for what the descriptor is open, without asking the file system of its target. */
static unsigned others_of(int64_t pid)
{
	_cleanup_closedir_ DIR *d = nullptr;
	unsigned left = DESCRIPTORS_MAX, others = 0;
	const struct dirent *ent;
	char path[40], target[64];
	struct stat st;

	(void)snprintf(path, sizeof(path), "/proc/%lld/fd", (long long)pid);
	d = opendir(path);
	while (d && left && (ent = readdir(d))) {
		enum kind kind;
		ssize_t n;

		if (!isdigit((unsigned char)ent->d_name[0]) || !strcmp(ent->d_name, "2")) /* errors are few */
			continue;
		left--;
		n = readlinkat(dirfd(d), ent->d_name, target, sizeof(target) - 1);
		target[n > 0 ? n : 0] = '\0';
		kind = n > 0 ? kind_of(target) : KIND_FREE;
		if (kind == KIND_FREE || fstatat(dirfd(d), ent->d_name, &st, AT_SYMLINK_NOFOLLOW) < 0)
			continue;
		others |= bits_of(kind, st.st_mode);
	}
	return others;
}

/* Less shared memory holds only locks and counters. A mapping that cannot be written moves with its process. */
static bool lists_shared_memory(const char *path)
{
	_cleanup_fclose_ FILE *maps = fopen(path, "re");
	uint64_t start, end;
	char mode[5];

	while (maps && fscanf(maps, "%" SCNx64 "-%" SCNx64 " %4s%*[^\n]", &start, &end, mode) == 3)
		if (mode[1] == 'w' && mode[3] == 's' && end - start >= SHARED_BYTES)
			return true;
	return false;
}

/* Only a fatal signal ends the wait for another process's mmap lock, so a child reads and its timer kills it. */
bool io_maps_show_sharing(const char *path)
{
	pid_t child = fork();
	sigset_t none;
	int status;

	if (child == 0) {
		(void)signal(SIGALRM, SIG_DFL);
		(void)sigemptyset(&none);
		(void)sigprocmask(SIG_SETMASK, &none, nullptr);
		(void)setitimer(ITIMER_REAL, &(struct itimerval){.it_value.tv_usec = MAPS_US}, nullptr);
		_exit(lists_shared_memory(path) ? EXIT_SUCCESS : EXIT_FAILURE);
	}
	return child > 0 && waitpid(child, &status, 0) == child && status == W_EXITCODE(EXIT_SUCCESS, 0);
}

static bool writes_shared_memory(int64_t pid)
{
	char path[40], kib[32];

	(void)snprintf(path, sizeof(path), "/proc/%lld/maps", (long long)pid);
	return proc_read_status((pid_t)pid, "RssShmem", kib, sizeof(kib)) == 0 &&
	       strtoull(kib, nullptr, 10) >= SHARED_BYTES >> 10 && io_maps_show_sharing(path);
}

int io_read(int64_t pid, struct wire_process_io *ret)
{
	struct proc_io io;
	int r = proc_read_io(pid, &io);

	if (r < 0)
		return r;
	*ret = (struct wire_process_io){.pid = pid,
					.reads = io.reads,
					.writes = io.writes,
					.read_bytes = io.read_bytes,
					.written_bytes = io.written_bytes,
					.others = (uint8_t)others_of(pid),
					.shares = writes_shared_memory(pid)};
	return 0;
}
