/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A line for who looks at the process's terminal.
 * Promise: it takes a second at most, also where the terminal is stopped; what is in it sends no control sequence. Must
 * not: write to anything but a terminal, as a file or a pipe belongs to the program alone.
 */
#include "tell.h"
#include "timed_write.h"

#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "../base/clock.h"
#include "../base/file.h"

void tell_owner(pid_t pid, const char *fmt, ...)
{
	/* The descriptor itself: who has become another user may not open the terminal again. */
	_cleanup_close_ int fd = proc_copy_fd(pid, STDERR_FILENO);
	struct pollfd room = {.fd = fd, .events = POLLOUT};
	char text[600] = "\r\ngodwit: ";
	size_t n = strlen(text), begin = n;
	va_list ap;

	if (fd < 0 || !isatty(fd) || poll(&room, 1, 0) != 1 || !(room.revents & POLLOUT))
		return;
	va_start(ap, fmt);
	(void)vsnprintf(text + n, sizeof(text) - n - 2, fmt, ap);
	va_end(ap);
	for (n = strlen(text); begin < n; begin++)
		if ((unsigned char)text[begin] < ' ' || (unsigned char)text[begin] >= 0x7f)
			text[begin] = '?';
	memcpy(text + n, "\r\n", sizeof("\r\n"));
	(void)timed_write(fd, text, n + 2, NSEC_PER_SEC);
}

void tell_lost(const struct shepherd *s, const char *why)
{
	struct proc_stat st, parent;

	/* `godwit run --retry` tells it by itself. */
	if (proc_read_stat(s->pid, &st) == 0 && proc_read_stat(st.ppid, &parent) == 0 && !strcmp(parent.comm, "godwit"))
		return;
	tell_owner(s->pid, "%s (process %d) was lost with %s: %s. `godwit run --retry 3` begins such a program again.",
		   s->facts.comm, s->pid, s->host, why);
}
