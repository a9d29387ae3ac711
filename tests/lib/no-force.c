/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * To be preloaded into one program: to it the kernel is one that lets nobody write by /proc/PID/mem, as with
 * proc_mem.force_override=never. With READS, nobody can read there what is protected either. Must not: refuse any other
 * read or write.
 */
#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

/* Is it /proc/PID/mem? Then `maps` is the path of that process's mappings. */
static bool is_memory(int fd, char maps[static 64])
{
	char path[40];
	ssize_t len;

	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
	len = readlink(path, maps, 60);
	if (len <= 4 || memcmp(maps + len - 4, "/mem", 4) != 0)
		return false;
	memcpy(maps + len - 4, "/maps", sizeof("/maps"));
	return true;
}

#ifdef READS
static bool is_protected(const char *maps, unsigned long at)
{
	FILE *f = fopen(maps, "re");
	unsigned long start, end;
	bool found = false;
	char access;

	while (f && !found && fscanf(f, "%lx-%lx %c%*[^\n]", &start, &end, &access) == 3)
		found = start <= at && at < end && access != 'r';
	if (f)
		(void)fclose(f);
	return found;
}

ssize_t pread(int fd, void *p, size_t n, off_t at)
{
	char maps[64];

	if (!is_memory(fd, maps) || !is_protected(maps, (unsigned long)at))
		return syscall(SYS_pread64, fd, p, n, at);
	errno = EIO;
	return -1;
}
#endif

ssize_t pwrite(int fd, const void *p, size_t n, off_t at)
{
	char maps[64];

	if (!is_memory(fd, maps))
		return syscall(SYS_pwrite64, fd, p, n, at);
	errno = EIO;
	return -1;
}
