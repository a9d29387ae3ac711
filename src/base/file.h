/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Whole small files at once, and the files of /proc.
 * Promise: reads are bounded, writes are atomic where said. Must not: follow what the content means beyond
 * the fixed formats of proc(5).
 */
#ifndef GODWIT_BASE_FILE_H
#define GODWIT_BASE_FILE_H

#include <stdint.h>
#include <stddef.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/types.h>
#include "cleanup.h"

/* Reads the whole file into a new NUL-terminated buffer; *ret_len may be nullptr. max bounds it (-EFBIG). */
[[nodiscard]] int file_read_all(const char *path, size_t max, char **ret, size_t *ret_len);
/* Reads at most cap-1 bytes into buf and terminates them; bytes read or -errno. No allocation. */
[[nodiscard]] ssize_t file_read_small(const char *path, char *buf, size_t cap);
[[nodiscard]] int file_write(const char *path, const void *p, size_t n); /* plain write, no create */
/* Writes beside and renames; a crash leaves the old or the new content. */
[[nodiscard]] int file_write_atomic(const char *path, const void *p, size_t n, unsigned mode);
/* The same for what is of use to processes of this boot only: the disk is not waited for, and when the machine itself
 * crashes, anything may be left. */
[[nodiscard]] int file_write_until_boot(const char *path, const void *p, size_t n, unsigned mode);
[[nodiscard]] int file_mkdir_p(const char *path, unsigned mode);

/* proc_path(pid, "fd/%d", fd) is "/proc/PID/fd/FD". The text lives until the end of the enclosing block. The format
 * must not take a name of unbounded length. */
constexpr size_t PROC_PATH_SIZE = 128;
#define proc_path(pid, ...) proc_format_path((char[PROC_PATH_SIZE]){}, pid, __VA_ARGS__)
[[gnu::format(printf, 3, 4)]] const char *proc_format_path(char ret[static PROC_PATH_SIZE], int64_t pid,
							   const char *format, ...);

/* In proc_stat.flags: PF_* of the kernel's linux/sched.h. */
#define PROC_EXITING 0x4U
#define PROC_IO_WORKER 0x10U
#define PROC_FORKED 0x40U /* no execve() since its fork() */
#define PROC_SIGNALED 0x400U /* it has taken a signal that ends it */
#define PROC_KTHREAD 0x200000U

/* Fields of /proc/PID/stat that we use; times in clock ticks. proc(5). */
struct proc_stat {
	pid_t pid, ppid, pgrp, session, tpgid;
	char comm[64];
	char state;
	int tty_nr;
	int processor; /* on which it runs or waits, or has run last */
	uint64_t utime, stime, start_time; /* start_time: ticks after boot; with pid it names a process */
	uint64_t children_time; /* user and system time of those that it has waited for */
	uint64_t vsize;
	int64_t rss_pages, num_threads, nice;
	uint64_t minflt, majflt;
	unsigned rt_priority, policy, flags;
	uint64_t start_code, end_code, start_stack, start_data, end_data, start_brk;
	uint64_t arg_start, arg_end, env_start, env_end;
};
/* The state is the main thread's, which is a zombie also while others go on, or one of them executes a program. */
static inline bool proc_has_ended(char state, int64_t threads)
{
	return state == 'X' || (state == 'Z' && threads <= 1);
}

/* What /proc/PID/fdinfo says of a descriptor. Where it has too many locks to read them all, it may have any kind. */
struct proc_fd {
	uint64_t position;
	unsigned flags; /* O_ */
	bool locked; /* it has a lock or lease of any kind */
	bool holds_lock; /* one that lasts as long as the open file: flock(2), F_OFD_SETLK */
	bool leased;
};
[[nodiscard]] int proc_read_fd(pid_t pid, int fd, struct proc_fd *ret);

[[nodiscard]] int proc_open(pid_t pid, const char *name); /* /proc/PID/NAME for reading: a descriptor, or -errno */
/* "TYPE SOURCE" of the mount with that id, as the process sees it; cut to fit. 0, or -ENOENT. */
[[nodiscard]] int proc_mount_source(pid_t pid, uint64_t mount, char *ret, size_t cap);
mode_t proc_fd_type(pid_t pid, int fd); /* S_IFREG ...; 0: not known. Asks no file server */
bool proc_fd_is_read_only(pid_t pid, int fd); /* false also if that cannot be found out */
/* Our descriptor for the same open file as its fd, or -errno. To close it flushes a file of FUSE or NFS. */
[[nodiscard]] int proc_copy_fd(pid_t pid, int fd);
/* /proc shows us the paths of a chroot with the chroot's own path in front. Returns `path` as the process sees it, or
 * unchanged if it lies outside. */
const char *proc_path_inside(pid_t pid, const char *path);
/* -ESRCH when gone, -EINVAL when unreadable. */
[[nodiscard]] int proc_read_stat(pid_t pid, struct proc_stat *ret);
/* There is a process with that pid, but /proc does not show it to us (hidepid). */
bool proc_is_hidden(pid_t pid);
bool proc_shows_machine(void); /* false: we are in a pid namespace, as of a container */
/* As proc_read_stat(), of one thread: utime and stime are its own. */
[[nodiscard]] int proc_read_thread_stat(pid_t pid, pid_t tid, struct proc_stat *ret);
/* All of /proc/PID/status, which may be a thread's; *ret is the caller's. How long it is, the groups of the user
 * decide. -ESRCH when gone. */
[[nodiscard]] int proc_read_status_text(pid_t pid, char **ret);
/* The value of one line of /proc/PID/status, which may be a thread's; cut to cap. -ESRCH, -ENOENT: no such line. */
[[nodiscard]] int proc_read_status(pid_t pid, const char *key, char *ret, size_t cap);
/* The children of one thread, for proc_next_child(); the caller closes it. nullptr: the thread is gone. */
[[nodiscard]] FILE *proc_open_children(pid_t pid, pid_t tid);
pid_t proc_next_child(FILE *children); /* 0: there is no further one, or children is nullptr */
/* Calls that read and write, and their bytes, of all its threads since it began: /proc/PID/io, which the kernel shows
 * only to who might trace it. -ESRCH when gone, -EACCES. */
struct proc_io {
	uint64_t reads, writes, read_bytes, written_bytes;
};
[[nodiscard]] int proc_read_io(int64_t pid, struct proc_io *ret);
/* How many tasks want a CPU at this moment, without the one that asks: on the machine, or in our pid namespace if that
 * is not the machine's. There it costs a look at each process, and counts only their first threads. -errno */
[[nodiscard]] int proc_running(void);
/* real uid of the process by /proc/PID/status (all four when ret_uids has 4). */
[[nodiscard]] int proc_read_uids(pid_t pid, uid_t ret_uids[4], gid_t ret_gids[4]);
/* Its supplementary groups, in the kernel's order: their number, or -errno. The caller frees *ret. */
[[nodiscard]] ssize_t proc_read_groups(pid_t pid, gid_t **ret);
/* Directory of the running executable, no slash at the end: helpers are found beside it. */
[[nodiscard]] int file_self_dir(char *buf, size_t cap);

/* Finds the file `name` of Godwit from where this program is: beside it, or where programs or helpers are installed. 0
 * or -ENOENT. */
[[nodiscard]] int file_find_program(const char *name, char *buf, size_t cap);

/* Ext4, XFS, Btrfs or tmpfs: only processes of this machine can open files there, and each file is one inode. */
bool file_system_is_plain(int fd);
bool file_system_type_is_plain(uint32_t type); /* by its f_type of statfs(2) */
/* Do leases on this file's file system tell of all writers? On overlayfs a file can be mapped for writing behind one,
 * and by FUSE it can be written from behind. */
bool file_leases_tell_all(int fd);
bool file_is_in_memory(int fd); /* on tmpfs */
struct timespec file_time(struct statx_timestamp t);
/* relatime, mount(8): may a read in the next minute change the access time of a file that has these times? */
bool file_access_is_due(struct timespec accessed, struct timespec modified, struct timespec changed);

#endif
