/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The user context of a process as data: mappings, memory-manager fields, registers.
 * Promise: these structs are what travels in IMAGE_BEGIN and IMAGE_VMAS; their layout is asserted. Must not: hold
 * anything that stays with the deputy (descriptors, signals, timers, credentials).
 */
#ifndef GODWIT_IMAGE_IMAGE_H
#define GODWIT_IMAGE_IMAGE_H

#include <assert.h>
#include <sched.h>
#include <stdint.h>
#include <string.h>
#include <sys/types.h>
#include "../base/err.h"
#include "machine.h"

#define IMAGE_PAGE 4096ULL
#define DONTNEED_LOCKED 24 /* MADV_DONTNEED_LOCKED, Linux 5.18: as MADV_DONTNEED, also of locked memory */
#define IMAGE_THREADS_MAX 1024 /* of a process that moves */
#define IMAGE_TASK_END MACHINE_TASK_END

/* Flags of clone(2) by which a task shares all that threads share. */
#define IMAGE_THREAD_FLAGS ((uint64_t)(CLONE_VM | CLONE_FS | CLONE_FILES | CLONE_SIGHAND | CLONE_THREAD))

/* Flags of a mapping, from VmFlags in /proc/PID/smaps, proc(5). */
enum vma_flag {
	VMA_SHARED = 1 << 0,
	VMA_GROWSDOWN = 1 << 1,
	VMA_NORESERVE = 1 << 2,
	VMA_VDSO = 1 << 3, /* the vdso: stays at home, a patched copy on hosts */
	VMA_VVAR = 1 << 4, /* its data: stays at home, the stub on hosts */
	VMA_DONTFORK = 1 << 5,
	VMA_WIPEONFORK = 1 << 6,
	VMA_DONTDUMP = 1 << 7,
	VMA_HUGEPAGE = 1 << 8,
	VMA_NOHUGEPAGE = 1 << 9,
	VMA_MERGEABLE = 1 << 10,
	VMA_SCRATCH = 1 << 11, /* ours, in a deputy */
	VMA_GUARD = 1 << 12, /* in a message only: guards.h, which also uses the next three bits */
	VMA_INTACT = 1 << 14, /* after FREEZE_HELD: each part lies where it lay when the process left home */
	/* What confines: never in an image, but for a little locked memory, and shared memory that nobody else has. */
	VMA_MAYWRITE = 1 << 16,
	VMA_HUGETLB = 1 << 17,
	VMA_DEVICE = 1 << 18,
	VMA_LOCKED = 1 << 19,
	VMA_SEALED = 1 << 20,
	VMA_UFFD = 1 << 21,
	VMA_SHADOW_STACK = 1 << 22,
	VMA_NAMELESS = 1 << 23, /* shared, without a file that has a name: alone.h */
	VMA_FILED = 1 << 24, /* is treated so, but is a file, which keeps what is in it */
	VMA_RING = 1 << 25, /* of io_uring(7); only at home, where it may be treated so, too: io_uring.h */
	VMA_AT_HOME =
	    1 << 26, /* a shared object that stays there, and is PROT_NONE in an image and on a host: at_home.h */
	VMA_RESERVED = 1 << 27, /* has no page, and is not searched for any: sparse.h */
	VMA_ACCOUNTED = 1 << 28, /* counts as committed memory */
	VMA_KEYED = 1 << 29, /* by pkey_mprotect(2); it confines */
};
/* Flags of a mapping in an image. */
#define VMA_TRAVELS (0x07ffU | VMA_LOCKED | VMA_NAMELESS | VMA_FILED | VMA_AT_HOME)
#define IMAGE_LIMIT_RESERVE (2 * IMAGE_PAGE) /* of RLIMIT_AS and RLIMIT_DATA, which a guest leaves for coming home */
#define IMAGE_LOCKED_MAX (64ULL << 10) /* bytes of locked memory that travel: what secrets are kept in */
/* Flags that a rebuilt mapping gets by madvise(2). */
#define VMA_ADVICE (VMA_DONTFORK | VMA_WIPEONFORK | VMA_DONTDUMP | VMA_HUGEPAGE | VMA_NOHUGEPAGE | VMA_MERGEABLE)

struct image_vma {
	uint64_t start, end;
	uint64_t offset; /* bytes in the file; of VMA_NAMELESS on a host and in an image: alone_place() */
	uint32_t prot; /* PROT_* */
	uint32_t flags; /* enum vma_flag */
	uint32_t file; /* 0 = anonymous, else it stands for a device and an inode, which files of Btrfs may share */
};

struct image_maps {
	struct image_vma *v;
	size_t n, cap;
	struct {
		uint64_t dev, ino;
		uint32_t flags; /* that its shared mappings have, and /proc does not know of */
	} *files; /* files[k-1] is file number k */
	size_t files_n, files_cap;
	uint32_t *index; /* numbers of files by device and inode: maps_file() */
	uint64_t vdso_start, vdso_end;
	uint64_t own_bytes; /* in pages that no file has, also in swap; only if the flags were read */
};

/* Fields of prctl(PR_SET_MM_MAP), in the order of struct prctl_mm_map, linux/prctl.h. */
struct image_mm {
	uint64_t start_code, end_code, start_data, end_data, start_brk, brk, start_stack;
	uint64_t arg_start, arg_end, env_start, env_end;
};
static_assert(sizeof(struct image_mm) == 88, "image_mm travels as it is");

static inline bool image_page_is_zero(const uint8_t *page)
{
	uint64_t first;

	memcpy(&first, page, sizeof(first));
	return first == 0 && memcmp(page, page + 8, IMAGE_PAGE - 8) == 0;
}

/* CPU time used on hosts, in ns; what home's kernel has counted comes on top. */
struct image_cpu {
	uint64_t user, sys;
};

/* A pause in the middle of a system call is told by its result: the kernel's restart codes, linux/errno.h. */
enum {
	ERESTARTSYS_ = 512,
	ERESTARTNOINTR_ = 513,
	ERESTARTNOHAND_ = 514,
	ERESTART_RESTARTBLOCK_ = 516,
};
/* Is this raw result one of them? */
static inline bool image_is_restart(int64_t ret)
{
	return ret == -ERESTARTSYS_ || ret == -ERESTARTNOINTR_ || ret == -ERESTARTNOHAND_ ||
	       ret == -ERESTART_RESTARTBLOCK_;
}

#endif
