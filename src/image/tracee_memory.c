/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The memory of a traced task; see tracee.h. */
#include "tracee.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/uio.h>
#include <unistd.h>

#include "base/file.h"

static int mem_fd(struct tracee *t)
{
	if (t->mem_fd >= 0)
		return t->mem_fd;
	t->mem_fd = open(proc_path(t->pid, "mem"), O_RDWR | O_CLOEXEC);
	return t->mem_fd >= 0 ? t->mem_fd : -errno;
}

/* By process_vm_readv(2) and its counterpart, which keep to what the task itself may; force: by /proc/PID/mem where
 * they do not do it. */
static int copy(struct tracee *t, uint64_t addr, void *p, size_t n, bool write, bool force)
{
	size_t done = 0;

	while (done < n) {
		struct iovec local = {(char *)p + done, n - done}, remote = {(void *)(addr + done), n - done};
		size_t part = n - done < 4096 ? n - done : 4096 - ((addr + done) & 4095);
		ssize_t r = (write ? process_vm_writev : process_vm_readv)(t->pid, &local, 1, &remote, 1, 0);
		int fd;

		if (r <= 0 && force) {
			fd = mem_fd(t);
			if (fd < 0)
				return fd;
			r = write ? pwrite(fd, (char *)p + done, part, (off_t)(addr + done))
				  : pread(fd, (char *)p + done, part, (off_t)(addr + done));
		}
		if (r <= 0)
			return -EFAULT;
		done += (size_t)r;
	}
	return 0;
}

int tracee_read(struct tracee *t, uint64_t addr, void *p, size_t n)
{
	return copy(t, addr, p, n, false, true);
}

/* By /proc/PID/mem the kernel does not wait: fs/userfaultfd.c, FAULT_FLAG_ALLOW_RETRY. */
int tracee_read_present(struct tracee *t, uint64_t addr, void *p, size_t n)
{
	int fd = mem_fd(t);

	if (fd < 0)
		return fd;
	return pread(fd, p, n, (off_t)addr) == (ssize_t)n ? 0 : -EFAULT;
}

int tracee_write(struct tracee *t, uint64_t addr, const void *p, size_t n)
{
	return copy(t, addr, (void *)p, n, true, true);
}

int tracee_write_allowed(struct tracee *t, uint64_t addr, const void *p, size_t n)
{
	return copy(t, addr, (void *)p, n, true, false);
}

int tracee_read_allowed(struct tracee *t, uint64_t addr, void *p, size_t n)
{
	return copy(t, addr, p, n, false, false);
}

int tracee_find_syscall(struct tracee *t, uint64_t start, uint64_t end)
{
	uint8_t page[4096];

	for (uint64_t a = start; a < end; a += sizeof(page)) {
		int r = tracee_read(t, a, page, sizeof(page));

		if (r < 0)
			return r;
		for (size_t i = 0; i + SYSCALL_SIZE <= sizeof(page); i += SYSCALL_ALIGN) {
			if (memcmp(page + i, SYSCALL_CODE, SYSCALL_SIZE) == 0) {
				t->syscall_ip = a + i;
				return 0;
			}
		}
	}
	return -ENOENT;
}
