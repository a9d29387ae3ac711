/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See threads.h. */
#include "threads.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/kcmp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "file.h"

void thread_walk_release(struct thread_walk *w)
{
	if (w->dir)
		(void)closedir(take_ptr(w->dir));
}

/* Most processes have one. The directory has two links and one for each: proc_task_getattr() in fs/proc/base.c. */
static DIR *open_if_several(pid_t pid)
{
	struct stat st;
	const char *path = proc_path(pid, "task");

	return stat(path, &st) == 0 && st.st_nlink > 3 ? opendir(path) : nullptr;
}

pid_t thread_walk_next(struct thread_walk *w)
{
	const struct dirent *e;

	if (!w->last)
		return w->last = w->pid;
	if (!w->dir)
		w->dir = open_if_several(w->pid);
	while (w->dir && (e = readdir(w->dir))) {
		pid_t tid = (pid_t)strtol(e->d_name, nullptr, 10);

		if (tid > 0 && tid != w->pid)
			return w->last = tid;
	}
	return 0;
}

pid_t thread_walk_next_table(struct thread_walk *w)
{
	pid_t last = w->last, tid;

	while ((tid = thread_walk_next(w)) && last && syscall(SYS_kcmp, last, tid, KCMP_FILES, 0UL, 0UL) == 0)
		continue;
	return tid;
}

ssize_t thread_list(pid_t pid, pid_t **ret)
{
	_cleanup_closedir_ DIR *dir = nullptr;
	_cleanup_free_ pid_t *v = nullptr;
	size_t n = 0, cap = 0;
	struct dirent *d;

	dir = opendir(proc_path(pid, "task"));
	if (!dir)
		return errno == ENOENT ? -ESRCH : -errno;
	while ((d = readdir(dir))) { /* in the order of their making: fs/proc/base.c, first_tid() */
		pid_t tid = (pid_t)strtol(d->d_name, nullptr, 10);

		if (tid <= 0)
			continue;
		if (n == cap) {
			pid_t *bigger = reallocarray(v, cap + 64, sizeof(*v));

			if (!bigger)
				return -ENOMEM;
			v = bigger;
			cap += 64;
		}
		v[n++] = tid;
	}
	if (!n)
		return -ESRCH;
	*ret = take_ptr(v);
	return (ssize_t)n;
}

pid_t thread_process(pid_t tid)
{
	char text[24];

	return proc_read_status(tid, "Tgid", text, sizeof(text)) < 0 ? tid : (pid_t)strtol(text, nullptr, 10);
}

int thread_open_flags(pid_t tid)
{
	char text[256];
	unsigned long args[3];
	long nr;

	if (file_read_small(proc_path(tid, "syscall"), text, sizeof(text)) <= 0)
		return -ESRCH;
	if (strncmp(text, "running", strlen("running")) == 0)
		return -EAGAIN;
	if (sscanf(text, "%ld %lx %lx %lx", &nr, &args[0], &args[1], &args[2]) != 4)
		return -EINVAL;
#ifdef __NR_open
	if (nr == __NR_open)
		return (int)(args[1] & INT_MAX);
	if (nr == __NR_creat)
		return O_WRONLY | O_CREAT | O_TRUNC;
#endif
	if (nr == SYS_execve || nr == SYS_execveat)
		return O_RDONLY;
	return nr == SYS_openat || nr == SYS_open_by_handle_at ? (int)(args[2] & INT_MAX) : -EINVAL;
}
