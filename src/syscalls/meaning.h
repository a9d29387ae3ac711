/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What a call means: `is=` in syscalls.tbl. Calls that differ only in their form share a meaning, and the cases of
 * fcntl(2) and ioctl(2) have their own. So agent and shepherd need not know the numbers of an architecture.
 */
#ifndef GODWIT_SYSCALLS_MEANING_H
#define GODWIT_SYSCALLS_MEANING_H

#include <stdint.h>

enum sysc_meaning {
	SYSC_IS_OTHER,
	SYSC_IS_OPEN, /* opens a path, and returns the descriptor */
	SYSC_IS_MAKE, /* returns the descriptor of a new socket or epoll set */
	SYSC_IS_CLOSE,
	SYSC_IS_CLOSE_RANGE,
	SYSC_IS_DUP, /* returns a copy of its descriptor, at a free number */
	SYSC_IS_REPLACE, /* the same at the number in its second argument, which it closes silently */
	SYSC_IS_SEEK,
	SYSC_IS_GET_FLAGS, /* of an open file */
	SYSC_IS_SET_FLAGS,
	SYSC_IS_GET_CLOEXEC,
	SYSC_IS_SET_CLOEXEC, /* to its third argument */
	SYSC_IS_CLOEXEC_ON,
	SYSC_IS_LOCK, /* takes a lock that any close() of the file ends */
	SYSC_IS_ISATTY, /* as any C library asks */
	SYSC_IS_UNREAD, /* how many bytes can be read */
	SYSC_IS_ADVISE,
	SYSC_IS_SYNC_FILE,
	SYSC_IS_SYNC_ALL,
	SYSC_IS_LINK, /* may give a name to an open file */
	SYSC_IS_CLONE_FILE, /* shares blocks with the file in its third argument */
	SYSC_IS_CLONE_RANGE, /* the same with one that it names in memory */
	SYSC_IS_SET_INODE_FLAGS,
	SYSC_IS_RMDIR,
	SYSC_IS_UNLINK, /* or removes a directory, by the flags in its third argument */
	SYSC_IS_STAT,
	SYSC_IS_LSTAT,
	SYSC_IS_STATX,
	SYSC_IS_READLINK,
	SYSC_IS_ACCESS,
	SYSC_IS_RECEIVE, /* from a socket, with flags in its fourth argument */
	SYSC_IS_TAKE_DESCRIPTORS, /* may get some from another process */
	SYSC_IS_SEND_MESSAGE, /* may send descriptors in the message that it points to */
	SYSC_IS_SEND_MESSAGES,
	SYSC_IS_EPOLL_CTL,
	SYSC_IS_EPOLL_WAIT, /* with a timeout in milliseconds */
	SYSC_IS_CLONE, /* makes a thread or a process, by the flags in its first argument */
	SYSC_IS_FORK, /* any other call for that; home gets it as a CLONE */
	SYSC_IS_EXEC,
	SYSC_IS_EXIT_THREAD,
	SYSC_IS_EXIT_PROCESS,
	SYSC_IS_SET_TID_ADDRESS,
	SYSC_IS_SET_UID,
	SYSC_IS_SET_POLICY, /* chooses another scheduling policy than the normal one */
	SYSC_IS_WAIT_CHILD,
	SYSC_IS_SIGACTION,
	SYSC_IS_SIGMASK,
	SYSC_IS_SIGRETURN,
	SYSC_IS_SIGSTACK,
	SYSC_IS_SIGSUSPEND,
	SYSC_IS_SIGWAIT,
	SYSC_IS_SEND_SIGNAL,
	SYSC_IS_MAP,
	SYSC_IS_REMAP,
	SYSC_IS_MADVISE,
	SYSC_IS_BARRIER,
	SYSC_IS_FUTEX,
	SYSC_IS_FUTEX2, /* its words may be anywhere */
	SYSC_IS_SLEEP,
	SYSC_IS_RESTART,
	SYSC_IS_CLOCK, /* reads the one in its first argument */
	SYSC_IS_TIME, /* in seconds */
	SYSC_IS_USAGE,
	SYSC_IS__MAX
};

/* What home has to take back of a call when the process goes back to its checkpoint: `undo=` in syscalls.tbl. */
enum sysc_undo {
	SYSC_UNDO_NEVER, /* it cannot: the call is an effect */
	SYSC_UNDO_NOTHING, /* it only asks or sleeps */
	SYSC_UNDO_SAMPLE, /* nothing; but its answer cannot be had again, so output that follows is an effect */
	SYSC_UNDO_FLUSH, /* nothing, unless it fails: the kernel reports an error of write-back only once */
	SYSC_UNDO_WAIT, /* nothing, as long as it fails without having taken anything */
	SYSC_UNDO_POLL, /* the same; also its result 0 means that */
	SYSC_UNDO_MASK, /* the thread's signal mask */
	SYSC_UNDO_POSITION, /* of a file or directory; on other descriptors it is a WAIT */
	SYSC_UNDO_APPEND, /* what it adds to a file */
	SYSC_UNDO_OPEN, /* the descriptor, if that only reads a file or directory */
	SYSC_UNDO_CLOSE, /* of such a one */
	SYSC_UNDO_CLOEXEC, /* nothing, if the descriptor is younger than the checkpoint */
};

enum sysc_meaning sysc_is(unsigned nr, const uint64_t args[6]);
enum sysc_undo sysc_undo(unsigned nr, const uint64_t args[6]);
bool sysc_ends_process(unsigned nr, const uint64_t args[6], bool last_thread);

#endif
