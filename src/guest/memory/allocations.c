/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A kernel refuses an allocation that is larger than its machine's memory and swap, even if none of it is ever touched.
 * Home may well grant it: mm/util.c, __vm_enough_memory().
 * Promise: a large allocation does not fail for the size of the host, unless the guest cannot go home either. Must not:
 * touch memory.
 *
 * The agent asks the kernel by making the same allocation itself. So it learns of MAP_DROPPABLE, too.
 *
 * A single brk() above the host's memory and swap still fails here. So may an allocation below SYSC_LARGE_BYTES under
 * vm.overcommit_memory=2. A host with Linux 6.11 grants MAP_DROPPABLE even if home is older.
 */
#include "allocations.h"

#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>

#include "base/file.h"
#include "image/pages.h"
#include "image/sparse.h"
#include "syscalls/syscalls.h"

#define MAP_DROPPABLE_ 0x08
#define TRIES_MAX 8 /* to go home; with home's pauses some ten seconds */

/* At most. mprotect(2) and mremap(2) need less if the mapping has MAP_NORESERVE, or is counted already. */
static uint64_t bytes_of(unsigned nr, const uint64_t args[6])
{
	if (nr == SYS_mremap)
		return args[2] > args[1] ? args[2] - args[1] : 0;
	return sysc_allocates(nr) && (args[2] & PROT_WRITE) ? args[1] : 0;
}

static bool is_granted(uint64_t bytes, int flags)
{
	void *p = mmap(nullptr, bytes, PROT_READ | PROT_WRITE, MAP_ANONYMOUS | flags, -1, 0);

	if (p == MAP_FAILED)
		return false;
	(void)munmap(p, bytes);
	return true;
}

static bool allocation_fits(unsigned nr, const uint64_t args[6])
{
	bool uncounted = allocation_is_droppable(nr, args) || (nr == SYS_mmap && (args[3] & MAP_NORESERVE));
	uint64_t bytes = bytes_of(nr, args);

	return bytes < SYSC_LARGE_BYTES || is_granted(bytes, MAP_PRIVATE | (uncounted ? MAP_NORESERVE : 0));
}

bool allocation_is_droppable(unsigned nr, const uint64_t args[6])
{
	return nr == SYS_mmap && (args[3] & MAP_TYPE) == MAP_DROPPABLE_;
}

bool allocation_is_known(unsigned nr, const uint64_t args[6])
{
	return !allocation_is_droppable(nr, args) || is_granted(1, MAP_DROPPABLE_);
}

bool allocation_is_too_vast(unsigned nr, const uint64_t args[6], pid_t guest, int pagemap_fd)
{
	uint64_t bytes = bytes_of(nr, args);
	char kib[32];

	if (bytes < SYSC_LARGE_BYTES || pages_can_skip(pagemap_fd) ||
	    proc_read_status(guest, "VmData", kib, sizeof(kib)) < 0)
		return false;
	return sparse_is_too_much(pagemap_fd, bytes + (strtoull(kib, nullptr, 10) << 10));
}

bool allocation_needs_home(unsigned nr, const uint64_t args[6])
{
	static unsigned tries;

	if (allocation_fits(nr, args))
		return false;
	if (tries++ < TRIES_MAX)
		return true;
	tries = 0;
	return false;
}
