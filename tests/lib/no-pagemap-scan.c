/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Preloaded: ioctl() does not know PAGEMAP_SCAN, nor madvise() guards, as in Linux before 6.7. */
#include <errno.h>
#include <stdarg.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#define PAGEMAP_SCAN_ 0xc0606610
#define GUARD_INSTALL 102
#define GUARD_REMOVE 103

int ioctl(int fd, unsigned long request, ...)
{
	va_list ap;
	void *arg;

	va_start(ap, request);
	arg = va_arg(ap, void *);
	va_end(ap);
	if (request != PAGEMAP_SCAN_)
		return (int)syscall(SYS_ioctl, fd, request, arg);
	errno = ENOTTY;
	return -1;
}

int madvise(void *addr, size_t length, int advice)
{
	if (advice != GUARD_INSTALL && advice != GUARD_REMOVE)
		return (int)syscall(SYS_madvise, addr, length, advice);
	errno = EINVAL;
	return -1;
}
