/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Writes a notice for the user at the process's terminal.
 * Promise: that takes a second at most, even if the terminal is stopped, and the text sends no control sequence. Must
 * not: write to a file or a pipe, which belongs to the program alone, unless the process is lost.
 */
#include "tty_notice.h"
#include "timed_write.h"

#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/readers.h"

#define ANCESTORS_MAX 16

/* Copies the descriptor itself, as a process that has changed its user may not open the terminal again. A `device` of 0
 * accepts any terminal. */
static int copy_terminal(pid_t pid, int number, dev_t device)
{
	mode_t type = proc_fd_type(pid, number); /* Closing the copy of a regular file may take long. */
	_cleanup_close_ int fd = type == S_IFCHR || (!type && !device) ? proc_copy_fd(pid, number) : -1;
	struct stat st;

	if (fd < 0 || !isatty(fd))
		return -1;
	if (device && (fstat(fd, &st) < 0 || st.st_rdev != device))
		return -1;
	return proc_fd_is_read_only(pid, number) ? -1 : take_fd(&fd);
}

/* Finds the process's standard error, or else its controlling terminal, if it or an ancestor in its session has that
 * open. */
static int find_terminal(pid_t pid)
{
	int fd = copy_terminal(pid, STDERR_FILENO, 0);
	struct proc_stat own, st;

	if (fd >= 0 || proc_read_stat(pid, &own) < 0 || !own.tty_nr)
		return fd;
	for (int i = 0; i < ANCESTORS_MAX && proc_read_stat(pid, &st) == 0 && st.session == own.session; i++) {
		for (int number = STDERR_FILENO; number >= STDIN_FILENO; number--)
			if ((fd = copy_terminal(pid, number, (unsigned)own.tty_nr)) >= 0)
				return fd;
		pid = st.ppid;
	}
	return -1;
}

[[gnu::format(printf, 3, 0)]] static void write_line(int fd, bool is_terminal, const char *fmt, va_list ap)
{
	struct pollfd room = {.fd = fd, .events = POLLOUT};
	char text[600];
	size_t n = (size_t)sprintf(text, "%sgodwit: ", is_terminal ? "\r\n" : ""), begin = n;

	if (fd < 0 || poll(&room, 1, 0) != 1 || room.revents != POLLOUT)
		return;
	(void)vsnprintf(text + n, sizeof(text) - n - 2, fmt, ap);
	for (n = strlen(text); begin < n; begin++)
		if ((unsigned char)text[begin] < ' ' || (unsigned char)text[begin] >= 0x7f)
			text[begin] = '?';
	n += (size_t)sprintf(text + n, "%s", is_terminal ? "\r\n" : "\n");
	(void)timed_write(fd, text, n, NSEC_PER_SEC);
}

void tty_notice_owner(pid_t pid, const char *fmt, ...)
{
	_cleanup_close_ int fd = find_terminal(pid);
	va_list ap;

	va_start(ap, fmt);
	write_line(fd, true, fmt, ap);
	va_end(ap);
}

/* Without a terminal, the line goes to standard error, as a script may drop the process's status. A supervisor reports
 * there by itself, and would take the line for the command's output. */
[[gnu::format(printf, 2, 3)]] static void write_loss(pid_t pid, const char *fmt, ...)
{
	_cleanup_close_ int fd = find_terminal(pid);
	mode_t type = proc_fd_type(pid, STDERR_FILENO);
	bool is_terminal = fd >= 0, is_log = type == S_IFREG || type == S_IFIFO;
	va_list ap;

	if (!is_terminal && is_log && !readers_find_supervisor(pid))
		fd = proc_copy_fd(pid, STDERR_FILENO);
	va_start(ap, fmt);
	write_line(fd, is_terminal, fmt, ap);
	va_end(ap);
}

void tty_notice_lost(const struct shepherd *s, const char *why)
{
	struct proc_stat st, parent;

	/* `godwit run --retry` reports the loss by itself. */
	if (proc_read_stat(s->pid, &st) == 0 && proc_read_stat(st.ppid, &parent) == 0 && !strcmp(parent.comm, "godwit"))
		return;
	write_loss(s->pid, "%s (process %d) was lost with %s: %s. `godwit run --retry 3` begins such a program again.",
		   s->facts.comm, s->pid, s->host, why);
}

void tty_notice_silent(const struct shepherd *s, uint64_t silent_ns, uint64_t patience_ns, bool has_checkpoint)
{
	char silent[CLOCK_WORDS_MAX], patience[CLOCK_WORDS_MAX];

	tty_notice_owner(
	    s->pid,
	    "%s, where %s (process %d) computes, has been silent for %s. Godwit waits %s in all; then the process "
	    "%s. Check that machine and the network. If it is gone for good, `sudo godwit node forget %s` "
	    "ends the wait.",
	    s->host, s->facts.comm, s->pid, clock_words(silent, silent_ns), clock_words(patience, patience_ns),
	    has_checkpoint ? "goes back to its checkpoint" : "is lost", s->host);
}

void tty_notice_heard_again(const struct shepherd *s)
{
	tty_notice_owner(s->pid, "%s answers again; %s (process %d) goes on", s->host, s->facts.comm, s->pid);
}
