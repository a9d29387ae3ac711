/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A pipe of the guest, for reading ahead (pipe_reads.c) and writing ahead (pipe_writes.c). */
#ifndef GODWIT_HOME_PIPE_ENDS_H
#define GODWIT_HOME_PIPE_ENDS_H

#include <sys/stat.h>

#include "home/core/shepherd.h"
#include "idle_ancestors.h"

#define PIPE_STREAM_BYTES (1U << 20) /* a pipe that has carried so much is enlarged, to that size */

bool pipe_is_unnamed(const struct shepherd *s, int fd); /* anybody may open one that has a name */
/* A description of our own, with O_NONBLOCK; the guest's if another user has made the pipe; or -errno. access: O_RDONLY
 * or O_WRONLY. */
int pipe_open_end(const struct shepherd *s, int fd, int access);
ssize_t pipe_write_now(int own, const void *p, size_t n); /* by what pipe_open_end() gave; -EAGAIN: it is full */
/* end: S_IRUSR or S_IWUSR. 1, 0 or -errno. */
int pipe_has_end(pid_t pid, const struct stat *pipe, mode_t end);
int pipe_is_end_at(int links, const char *number, const struct stat *pipe, mode_t end); /* in an open /proc/PID/fd */
int pipe_is_end_in(int infos, const char *number, const struct stat *pipe, mode_t end); /* in an open `fdinfo` */
/* True: only the guest and the waiters in *ret have this end. False also if that is not known. */
bool pipe_end_is_own(struct shepherd *s, int fd, const struct stat *pipe, mode_t end, struct waiters *ret);
/* The reply to this thread's call is next. May a pipe be lent with it? Only if no call has come since, and the other
 * threads are in none but waits. to_read: nor may they wait in the read() of a pipe, which might be the same. */
bool pipe_may_be_lent(const struct deputy *d, bool to_read);
uint32_t pipe_pages(int own); /* that it can hold; 0: not known */
/* So many more bytes have passed, which are added to *streamed. True: the pipe was enlarged just now. */
bool pipe_note_stream(int own, uint64_t *streamed, uint64_t bytes);
/* Writes were made ahead behind unread bytes; all take at most this much room. Doubles a pipe that begins to fill. */
void pipe_note_backlog(int own, uint64_t room_used);

#endif
