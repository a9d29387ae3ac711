/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Small files and /proc; see file.h. */
#include "file.h"

#include <assert.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <linux/magic.h>
#include <signal.h>
#include <stdarg.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <time.h>

#define STATUS_MAX ((size_t)4 << 20) /* bytes; with 65536 groups, NGROUPS_MAX, it has 700 KB */
#define PID_NS_OF_MACHINE 0xEFFFFFFCU /* PROC_PID_INIT_INO in include/linux/proc_ns.h: the same in every kernel */

int file_read_all(const char *path, size_t max, char **ret, size_t *ret_len)
{
	_cleanup_close_ int fd = open(path, O_RDONLY | O_CLOEXEC);
	_cleanup_free_ char *p = nullptr;
	size_t len = 0, cap = 0;

	if (fd < 0)
		return -errno;
	for (;;) {
		ssize_t n;

		if (len + 1 >= cap) {
			char *q = realloc(p, cap ? cap * 2 : 16384);

			if (!q)
				return -ENOMEM;
			p = q;
			cap = cap ? cap * 2 : 16384;
		}
		n = read(fd, p + len, cap - len - 1);
		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0)
			return -errno;
		if (n == 0)
			break;
		len += (size_t)n;
		if (len > max)
			return -EFBIG;
	}
	p[len] = '\0';
	*ret = take_ptr(p);
	if (ret_len)
		*ret_len = len;
	return 0;
}

ssize_t file_read_small(const char *path, char *buf, size_t cap)
{
	_cleanup_close_ int fd = open(path, O_RDONLY | O_CLOEXEC);
	size_t len = 0;

	if (fd < 0)
		return -errno;
	while (len + 1 < cap) {
		ssize_t n = read(fd, buf + len, cap - len - 1);

		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0)
			return -errno;
		if (n == 0)
			break;
		len += (size_t)n;
	}
	buf[len] = '\0';
	return (ssize_t)len;
}

static int write_all(int fd, const void *p, size_t n)
{
	const char *at = p;

	while (n) {
		ssize_t w = write(fd, at, n);

		if (w < 0 && errno == EINTR)
			continue;
		if (w < 0)
			return -errno;
		at += w;
		n -= (size_t)w;
	}
	return 0;
}

int file_write(const char *path, const void *p, size_t n)
{
	_cleanup_close_ int fd = open(path, O_WRONLY | O_CLOEXEC);

	return fd < 0 ? -errno : write_all(fd, p, n);
}

static int write_beside(const char *path, const void *p, size_t n, unsigned mode, bool lasting)
{
	_cleanup_close_ int fd = -1;
	char tmp[PATH_MAX];
	int r;

	if (snprintf(tmp, sizeof(tmp), "%s.new", path) >= (int)sizeof(tmp))
		return -ENAMETOOLONG;
	(void)unlink(tmp);
	fd = open(tmp, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
	if (fd < 0)
		return -errno;
	r = write_all(fd, p, n);
	if (r == 0 && lasting && fsync(fd) < 0)
		r = -errno;
	if (r == 0 && rename(tmp, path) < 0)
		r = -errno;
	if (r < 0)
		(void)unlink(tmp);
	return r;
}

int file_write_atomic(const char *path, const void *p, size_t n, unsigned mode)
{
	return write_beside(path, p, n, mode, true);
}

int file_write_until_boot(const char *path, const void *p, size_t n, unsigned mode)
{
	return write_beside(path, p, n, mode, false);
}

int file_mkdir_p(const char *path, unsigned mode)
{
	char part[PATH_MAX];
	size_t n = strlen(path);

	if (n >= sizeof(part))
		return -ENAMETOOLONG;
	memcpy(part, path, n + 1);
	for (size_t i = 1; i <= n; i++) {
		if (part[i] != '/' && part[i] != '\0')
			continue;
		part[i] = '\0';
		if (mkdir(part, mode) < 0 && errno != EEXIST)
			return -errno;
		part[i] = path[i];
	}
	return 0;
}

static int read_stat(const char *path, pid_t pid, struct proc_stat *ret)
{
	char text[1024];
	const char *open_paren, *p;
	size_t comm_len;
	uint64_t f[53] = {0};
	ssize_t n;

	n = file_read_small(path, text, sizeof(text));
	if (n < 0)
		return n == -ENOENT || n == -ESRCH ? -ESRCH : (int)n;
	open_paren = strchr(text, '(');
	p = strrchr(text, ')'); /* the name itself may hold parentheses */
	if (!open_paren || !p || p < open_paren || p[1] != ' ')
		return -EINVAL;
	memset(ret, 0, sizeof(*ret));
	ret->pid = pid;
	comm_len = (size_t)(p - open_paren - 1);
	if (comm_len >= sizeof(ret->comm))
		comm_len = sizeof(ret->comm) - 1;
	memcpy(ret->comm, open_paren + 1, comm_len);
	ret->state = p[2];
	p += 3;
	for (unsigned i = 4; i < ARRAY_SIZE(f) && *p; i++) { /* numbered as in proc(5) */
		char *end;

		f[i] = *p == ' ' && p[1] == '-' ? (uint64_t)strtoll(p, &end, 10) : strtoull(p, &end, 10);
		if (end == p)
			break;
		p = end;
	}
	ret->ppid = (pid_t)f[4];
	ret->pgrp = (pid_t)f[5];
	ret->session = (pid_t)f[6];
	ret->tty_nr = (int)f[7];
	ret->tpgid = (pid_t)f[8];
	ret->flags = (unsigned)f[9];
	ret->minflt = f[10];
	ret->majflt = f[12];
	ret->children_time = f[16] + f[17];
	ret->utime = f[14];
	ret->stime = f[15];
	ret->nice = (int64_t)f[19];
	ret->num_threads = (int64_t)f[20];
	ret->start_time = f[22];
	ret->vsize = f[23];
	ret->rss_pages = (int64_t)f[24];
	ret->processor = (int)f[39];
	ret->start_code = f[26];
	ret->end_code = f[27];
	ret->start_stack = f[28];
	ret->rt_priority = (unsigned)f[40];
	ret->policy = (unsigned)f[41];
	ret->start_data = f[45];
	ret->end_data = f[46];
	ret->start_brk = f[47];
	ret->arg_start = f[48];
	ret->arg_end = f[49];
	ret->env_start = f[50];
	ret->env_end = f[51];
	return 0;
}

const char *proc_format_path(char ret[static PROC_PATH_SIZE], int64_t pid, const char *format, ...)
{
	int n = snprintf(ret, PROC_PATH_SIZE, "/proc/%lld/", (long long)pid);
	va_list args;

	va_start(args, format);
	n += vsnprintf(ret + n, PROC_PATH_SIZE - (size_t)n, format, args);
	va_end(args);
	assert((size_t)n < PROC_PATH_SIZE);
	return ret;
}

int proc_open(pid_t pid, const char *name)
{
	int fd = open(proc_path(pid, "%s", name), O_RDONLY | O_CLOEXEC);

	return fd < 0 ? -errno : fd;
}

/* They stand behind the dash: proc_pid_mountinfo(5). */
int proc_mount_source(pid_t pid, uint64_t mount, char *ret, size_t cap)
{
	_cleanup_fclose_ FILE *f = nullptr;
	_cleanup_free_ char *line = nullptr;
	size_t line_cap = 0;

	f = fopen(proc_path(pid, "mountinfo"), "re");
	while (f && getline(&line, &line_cap, f) > 0) {
		const char *from = strstr(line, " - "), *to = strrchr(line, ' ');

		if (strtoull(line, nullptr, 10) != mount || !from || to < from + 3)
			continue;
		(void)snprintf(ret, cap, "%.*s", (int)(to - from - 3), from + 3);
		return 0;
	}
	return -ENOENT;
}

mode_t proc_fd_type(pid_t pid, int fd)
{
	struct statx x;

	return statx(AT_FDCWD, proc_path(pid, "fd/%d", fd), AT_STATX_DONT_SYNC, STATX_TYPE, &x) == 0
		   ? x.stx_mode & S_IFMT
		   : 0;
}

/* fs/proc/fd.c writes the head, and show_fd_locks() in fs/locks.c a line for each lock and lease. */
int proc_read_fd(pid_t pid, int fd, struct proc_fd *ret)
{
	char text[2048];
	ssize_t n;
	bool cut;

	n = file_read_small(proc_path(pid, "fdinfo/%d", fd), text, sizeof(text));
	if (n < 0)
		return (int)n;
	if (sscanf(text, "pos: %" SCNu64 " flags: %o", &ret->position, &ret->flags) != 2)
		return -EPROTO;
	cut = (size_t)n == sizeof(text) - 1;
	ret->locked = strstr(text, "\nlock:");
	ret->holds_lock = ret->locked && (cut || strstr(text, " FLOCK ") || strstr(text, " OFDLCK "));
	ret->leased = ret->locked && (cut || strstr(text, " LEASE "));
	return 0;
}

bool proc_fd_is_read_only(pid_t pid, int fd)
{
	struct proc_fd info;

	return proc_read_fd(pid, fd, &info) == 0 && (info.flags & O_ACCMODE) == O_RDONLY;
}

int proc_copy_fd(pid_t pid, int fd)
{
	_cleanup_close_ int process = (int)syscall(SYS_pidfd_open, pid, 0);
	int copy = process < 0 ? -1 : (int)syscall(SYS_pidfd_getfd, process, fd, 0);

	return copy < 0 ? -errno : copy;
}

const char *proc_path_inside(pid_t pid, const char *path)
{
	char root[PATH_MAX];
	ssize_t n;

	n = readlink(proc_path(pid, "root"), root, sizeof(root));
	return n > 1 && strncmp(path, root, (size_t)n) == 0 && path[n] == '/' ? path + n : path;
}

int proc_read_stat(pid_t pid, struct proc_stat *ret)
{
	return read_stat(proc_path(pid, "stat"), pid, ret);
}

bool proc_is_hidden(pid_t pid)
{
	struct proc_stat st;

	return pid > 0 && proc_read_stat(pid, &st) < 0 && kill(pid, 0) < 0 && errno == EPERM;
}

int proc_read_thread_stat(pid_t pid, pid_t tid, struct proc_stat *ret)
{
	return read_stat(proc_path(pid, "task/%d/stat", tid), tid, ret);
}

int proc_read_status_text(pid_t pid, char **ret)
{
	int r;

	r = file_read_all(proc_path(pid, "status"), STATUS_MAX, ret, nullptr);
	return r == -ENOENT ? -ESRCH : r;
}

FILE *proc_open_children(pid_t pid, pid_t tid)
{
	return fopen(proc_path(pid, "task/%d/children", tid), "re");
}

/* Only the space behind a number shows that it is whole. */
pid_t proc_next_child(FILE *children)
{
	pid_t pid;

	return children && fscanf(children, "%d", &pid) == 1 && getc(children) == ' ' ? pid : 0;
}

int proc_read_status(pid_t pid, const char *key, char *ret, size_t cap)
{
	_cleanup_free_ char *text = nullptr;
	char start[40];
	const char *p;
	int r = proc_read_status_text(pid, &text);

	if (r < 0)
		return r;
	(void)snprintf(start, sizeof(start), "\n%s:", key);
	p = strstr(text, start);
	if (!p)
		return -ENOENT;
	p += strlen(start);
	(void)snprintf(ret, cap, "%.*s", (int)strcspn(p, "\n"), p);
	return 0;
}

int proc_read_io(int64_t pid, struct proc_io *ret)
{
	unsigned long long reads, writes, got, put;
	char text[400];
	ssize_t n;

	n = file_read_small(proc_path(pid, "io"), text, sizeof(text));
	if (n < 0)
		return n == -ENOENT ? -ESRCH : (int)n;
	if (sscanf(text, "rchar: %llu wchar: %llu syscr: %llu syscw: %llu", &got, &put, &reads, &writes) != 4)
		return -EINVAL;
	*ret = (struct proc_io){.reads = reads, .writes = writes, .read_bytes = got, .written_bytes = put};
	return 0;
}

/* Of the processes that /proc shows. */
static int count_running(void)
{
	_cleanup_closedir_ DIR *d = opendir("/proc");
	const struct dirent *ent;
	struct proc_stat st;
	int n = 0;

	if (!d)
		return -errno;
	while ((ent = readdir(d)))
		n += ent->d_name[0] >= '1' && ent->d_name[0] <= '9' &&
		     proc_read_stat((pid_t)strtol(ent->d_name, nullptr, 10), &st) == 0 && st.state == 'R';
	return n;
}

bool proc_shows_machine(void)
{
	struct stat ns;

	return stat("/proc/self/ns/pid", &ns) == 0 && ns.st_ino == PID_NS_OF_MACHINE;
}

int proc_running(void)
{
	char text[100];
	ssize_t r;
	int n;

	if (proc_shows_machine()) {
		r = file_read_small("/proc/loadavg", text, sizeof(text));
		if (r < 0)
			return (int)r;
		if (sscanf(text, "%*s %*s %*s %d/", &n) != 1)
			return -EINVAL;
	} else {
		n = count_running();
	}
	return n > 0 ? n - 1 : n;
}

int proc_read_uids(pid_t pid, uid_t ret_uids[4], gid_t ret_gids[4])
{
	_cleanup_free_ char *text = nullptr;
	const char *u, *g;
	int r = proc_read_status_text(pid, &text);

	if (r < 0)
		return r;
	/* NOLINTNEXTLINE(clang-analyzer-core.NonNullParamChecker): -errno is negative */
	u = strstr(text, "\nUid:");
	g = strstr(text, "\nGid:");
	if (!u || !g || sscanf(u + 5, "%u %u %u %u", &ret_uids[0], &ret_uids[1], &ret_uids[2], &ret_uids[3]) != 4 ||
	    sscanf(g + 5, "%u %u %u %u", &ret_gids[0], &ret_gids[1], &ret_gids[2], &ret_gids[3]) != 4)
		return -EINVAL;
	return 0;
}

ssize_t proc_read_groups(pid_t pid, gid_t **ret)
{
	_cleanup_free_ char *text = nullptr;
	char *p, *end;
	ssize_t n = proc_read_status_text(pid, &text);

	if (n < 0)
		return n;
	/* NOLINTNEXTLINE(clang-analyzer-core.NonNullParamChecker): -errno is negative */
	p = strstr(text, "\nGroups:");
	if (!p)
		return -EINVAL;
	p += strlen("\nGroups:");
	p[strcspn(p, "\n")] = '\0';
	*ret = calloc(strlen(p) / 2 + 1, sizeof(gid_t));
	if (!*ret)
		return -ENOMEM;
	for (n = 0; (*ret)[n] = (gid_t)strtoul(p, &end, 10), end != p; p = end)
		n++;
	return n;
}

int file_self_dir(char *buf, size_t cap)
{
	ssize_t n = readlink("/proc/self/exe", buf, cap - 1);
	char *slash;

	if (n < 0)
		return -errno;
	if ((size_t)n == cap - 1)
		return -ENAMETOOLONG;
	buf[n] = '\0';
	slash = strrchr(buf, '/');
	if (!slash)
		return -EINVAL;
	*slash = '\0';
	return 0;
}

int file_find_program(const char *name, char *buf, size_t cap)
{
	/* Beside us; as it was configured, from programs to helpers and back; where packagers have moved them. */
	static const char *const places[] = {"", TO_HELPERS, TO_PROGRAMS, "/../libexec/godwit", "/../lib/godwit"};
	char dir[256];
	size_t i;
	int n, r = file_self_dir(dir, sizeof(dir));

	for (i = 0; r == 0 && i < ARRAY_SIZE(places); i++) {
		n = snprintf(buf, cap, "%s%s/%s", dir, places[i], name);
		if (n >= 0 && (size_t)n < cap && access(buf, F_OK) == 0)
			return 0;
	}
	return -ENOENT;
}

bool file_system_type_is_plain(uint32_t type)
{
	return type == EXT4_SUPER_MAGIC || type == XFS_SUPER_MAGIC || type == BTRFS_SUPER_MAGIC || type == TMPFS_MAGIC;
}

static bool is_plain(int fd, struct statfs *fs)
{
	return fstatfs(fd, fs) == 0 && file_system_type_is_plain((uint32_t)fs->f_type);
}

bool file_system_is_plain(int fd)
{
	struct statfs fs;

	return is_plain(fd, &fs);
}

/* The tmpfs without a size is that of memfd_create(2), whose descriptors do not count as writers. */
bool file_leases_tell_all(int fd)
{
	struct statfs fs;

	return is_plain(fd, &fs) && (fs.f_type != TMPFS_MAGIC || fs.f_blocks);
}

bool file_is_in_memory(int fd)
{
	struct statfs fs;

	return fstatfs(fd, &fs) == 0 && fs.f_type == TMPFS_MAGIC;
}

struct timespec file_time(struct statx_timestamp t)
{
	return (struct timespec){t.tv_sec, t.tv_nsec};
}

static bool is_later(struct timespec a, struct timespec b)
{
	return a.tv_sec > b.tv_sec || (a.tv_sec == b.tv_sec && a.tv_nsec > b.tv_nsec);
}

/* relatime_need_update() in fs/inode.c */
bool file_access_is_due(struct timespec accessed, struct timespec modified, struct timespec changed)
{
	return !is_later(accessed, modified) || !is_later(accessed, changed) ||
	       accessed.tv_sec <= time(nullptr) - 24L * 3600 + 60;
}
