/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Preloaded: mmap() refuses MAP_DROPPABLE, as Linux does before 6.11. */
#include <errno.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#define MAP_DROPPABLE_ 0x08

void *mmap(void *addr, size_t length, int prot, int flags, int fd, off_t offset)
{
	if ((flags & MAP_TYPE) != MAP_DROPPABLE_)
		return (void *)syscall(SYS_mmap, addr, length, prot, flags, fd, offset);
	errno = EINVAL;
	return MAP_FAILED;
}
