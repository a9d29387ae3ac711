/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Makes the memory that has left the deputy unreadable. With UFFD_FEATURE_SIGBUS, a missing page fails every access:
 * process_vm_readv(2) with EFAULT, /proc/PID/mem with EIO. The protection ends with the last copy of the descriptor.
 * The protection cannot cover private mappings of files.
 * Promise: the process still moves if the kernel refuses a step. Must not: cover the deputy's scratch memory.
 */
#include "absent.h"
#include "buffers.h"

#include <fcntl.h>
#include <linux/userfaultfd.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/file.h"

static int faults = -1;

/* A container's seccomp filter usually refuses userfaultfd(), and may kill the process for it. */
static bool has_filter(pid_t pid)
{
	char mode[8];

	return proc_read_status(pid, "Seccomp", mode, sizeof(mode)) < 0 || atoi(mode) != 0;
}

int absent_prepare(struct deputy *d)
{
	struct uffdio_api api = {.api = UFFD_API, .features = UFFD_FEATURE_SIGBUS};
	int64_t fd = -1, ignored;
	int r = 0;

	absent_end();
	if (!has_filter(d->s->pid))
		r = tracee_syscall(&d->t, &fd, SYS_userfaultfd, O_CLOEXEC | UFFD_USER_MODE_ONLY, 0, 0, 0, 0, 0);
	if (r < 0 || fd < 0)
		return r;
	faults = proc_copy_fd(d->s->pid, (int)fd);
	if (faults >= 0 && ioctl(faults, UFFDIO_API, &api) < 0)
		absent_end();
	return tracee_syscall(&d->t, &ignored, SYS_close, (uint64_t)fd, 0, 0, 0, 0, 0);
}

/* The kernel may write the remaining time of an interrupted sleep to an address that it does not tell:
 * call/restart.c. */
static bool resumes_unknown_call(const struct shepherd *s)
{
	for (size_t i = 0; i < s->threads_n; i++) {
		if (sysc_is(s->threads[i]->restart.nr, s->threads[i]->restart.args) == SYSC_IS_RESTART)
			return true;
	}
	return false;
}

void absent_protect(const struct shepherd *s)
{
	if (faults < 0 || resumes_unknown_call(s))
		return;
	for (const struct image_vma *v = s->maps.v; v < s->maps.v + s->maps.n; v++) {
		struct uffdio_register range = {{v->start, v->end - v->start}, UFFDIO_REGISTER_MODE_MISSING};
		bool is_anonymous = !v->file && !(v->flags & (VMA_VDSO | VMA_VVAR | VMA_SHARED | VMA_RING));

		if (is_anonymous && !buffers_overlap_scratch(s, v->start, v->end))
			(void)ioctl(faults, UFFDIO_REGISTER, &range);
	}
}

void absent_fill(uint64_t at, uint64_t bytes)
{
	for (uint64_t page = at & ~(IMAGE_PAGE - 1); faults >= 0 && page < at + bytes; page += IMAGE_PAGE)
		(void)ioctl(faults, UFFDIO_ZEROPAGE, &(struct uffdio_zeropage){.range = {page, IMAGE_PAGE}});
}

void absent_end(void)
{
	if (faults >= 0)
		(void)close(faults);
	faults = -1;
}
