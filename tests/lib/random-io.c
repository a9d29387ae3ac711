/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Uses a few files of its working directory in random ways (random-steps.h).
 * Promise: on one file system the output follows from the arguments alone. Must not: look at what a host shows
 * otherwise, by docs/differences.md and docs/guarantees.md.
 */
#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <string.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/uio.h>

#include "random-steps.h"

#define FIRST_FD 3
#define FDS 6 /* it uses so many numbers, open or not */
#define MOST (300 << 10) /* bytes of one call */
#define PAGE 4096

static const char *const names[] = {"a", "b", "c", "d"};
static uint8_t *in, *out; /* MOST bytes each; behind them is no memory */
static int last_fd = FIRST_FD;
static enum { CLOSED, READS, WRITES, BOTH } modes[FIRST_FD + FDS]; /* asking the kernel would be another step */

static int other_fd(void)
{
	return FIRST_FD + (int)below(FDS);
}

/* Mostly the same again, as a host takes only files that are used much; and seldom a closed one. */
static int some_fd(void)
{
	if (below(3) == 0)
		last_fd = other_fd();
	for (int i = 0; i < 4 && modes[last_fd] == CLOSED; i++)
		last_fd = other_fd();
	return last_fd;
}

static size_t some_size(void)
{
	static const size_t most[] = {2, 20, 20, 200, 200, 5000, 5000, 70000};

	return below(below(100) ? PICK(most) : MOST);
}

static off_t some_place(void)
{
	return (off_t)(some_size() * (1 + below(4)));
}

static uint64_t sum_of(uint64_t sum, const uint8_t *p, long n)
{
	for (long i = 0; i < n; i++)
		sum = sum * 31 + p[i];
	return sum;
}

static void note_bytes(const uint8_t *p, long n)
{
	if (n > 0)
		(void)fprintf(said, " %lx", (unsigned long)sum_of(0, p, n));
}

static void note_attributes(int r, const struct stat *st)
{
	if (noted(r) == 0)
		(void)noted(st->st_size + (long)st->st_nlink * MOST + st->st_mode);
}

/* A number beyond those that it uses would never be closed. */
static void keep(int fd, unsigned mode)
{
	if (noted(fd) >= FIRST_FD + FDS)
		(void)close(fd);
	else if (fd >= 0)
		modes[last_fd = fd] = mode;
}

static void drop(int fd)
{
	(void)noted(below(8) ? close(fd) : close_range((unsigned)fd, (unsigned)fd, 0));
	modes[fd] = CLOSED;
}

/* ---- reading and writing --------------------------------------------------------------------------------------- */

enum transfer { READ, WRITE, PREAD, PWRITE, READV, WRITEV, PREADV, PWRITEV, APPEND, SEEK, TRANSFERS };

static const char *const transfers[] = {"read",   "write",  "pread",   "pwrite", "readv",
					"writev", "preadv", "pwritev", "append", "seek"};

/* A stop cuts a write to a pipe or a read of /dev/zero short, at home too. Nothing else may. So SIGCONT is blocked
 * while such a descriptor is used, and tells of the stop. */
static int stoppable = -1;
static sigset_t continued;

static void set_stoppable(int fd)
{
	stoppable = fd;
	(void)sigaddset(&continued, SIGCONT);
	(void)sigprocmask(fd < 0 ? SIG_UNBLOCK : SIG_BLOCK, &continued, nullptr);
}

/* The next stop discards a SIGCONT that waits, perhaps just while we ask. Then its own waits afterwards. */
static bool was_continued(void)
{
	for (int tries = 3; tries; tries--) {
		if (sigtimedwait(&continued, nullptr, &(struct timespec){0}) == SIGCONT)
			return true;
	}
	return false;
}

static long after_stops(long done, typeof(readv) *go_on, int fd, const struct iovec parts[static 2])
{
	while (fd == stoppable && done > 0 && (size_t)done < parts[0].iov_len + parts[1].iov_len && was_continued()) {
		size_t first = MIN((size_t)done, parts[0].iov_len), second = (size_t)done - first;
		const struct iovec rest[] = {{(char *)parts[0].iov_base + first, parts[0].iov_len - first},
					     {(char *)parts[1].iov_base + second, parts[1].iov_len - second}};
		long more = go_on(fd, rest, 2);

		done = more < 0 ? more : done + more;
	}
	return done;
}

static void transfer(enum transfer what, int fd, size_t n, off_t at)
{
	const uint8_t *from = out + below(MOST - n);
	const struct iovec to_parts[] = {{in, n / 3}, {in + n / 3, n - n / 3}};
	const struct iovec from_parts[] = {{(void *)from, n / 3}, {out, n - n / 3}};
	const struct iovec whole[] = {{(void *)from, n / 3}, {(void *)(from + n / 3), n - n / 3}};
	long got = 0;

	(void)fprintf(said, "\n  %s of %d, %zu, %ld:", transfers[what], fd, n, (long)at);
	switch (what) {
	case READ:
		got = noted(after_stops(read(fd, in, n), readv, fd, to_parts));
		break;
	case PREAD:
		got = noted(pread(fd, in, n, at));
		break;
	case READV:
		got = noted(readv(fd, to_parts, 2));
		break;
	case PREADV:
		got = noted(preadv2(fd, to_parts, 2, below(2) ? at : -1, 0));
		break;
	case WRITE:
		(void)noted(after_stops(write(fd, from, n), writev, fd, whole));
		break;
	case PWRITE:
		(void)noted(pwrite(fd, from, n, at));
		break;
	case WRITEV:
		(void)noted(after_stops(writev(fd, from_parts, 2), writev, fd, from_parts));
		break;
	case PWRITEV:
		(void)noted(below(2) ? pwritev(fd, from_parts, 2, at)
				     : pwritev2(fd, from_parts, 2, below(2) ? at : -1, 0));
		break;
	case APPEND:
		(void)noted(pwritev2(fd, from_parts, 2, -1, RWF_APPEND));
		break;
	default:
		(void)noted(lseek(fd, below(2) ? (off_t)n : -(off_t)n, (int)below(3)));
	}
	note_bytes(in, got);
}

/* Mostly one that the descriptor allows. */
static enum transfer some_transfer(int fd)
{
	static const enum transfer reads[] = {READ, READ, PREAD, READV, PREADV, SEEK};
	static const enum transfer writes[] = {WRITE, WRITE, PWRITE, WRITEV, PWRITEV, APPEND, SEEK};

	if (modes[fd] == BOTH || below(8) == 0)
		return (enum transfer)below(TRANSFERS);
	return modes[fd] == READS ? PICK(reads) : PICK(writes);
}

static void once(void)
{
	int fd = some_fd();
	size_t n = some_size();
	off_t at = some_place();

	transfer(some_transfer(fd), fd, n, at);
}

/* One kind of call in a row, as a host wants it for a window; in some rows another one comes between. */
static void row(void)
{
	int fd = some_fd(), other = below(2) ? fd : other_fd();
	enum transfer what = modes[fd] == READS || (modes[fd] == BOTH && below(2)) ? READ : WRITE;
	enum transfer between = some_transfer(other);
	size_t n = some_size() % 9000, every = 1 + below(100);

	if (below(4) == 0)
		what = some_transfer(fd);
	else if (below(3) == 0)
		what = what == READ ? PREAD : PWRITE;
	if (what == READ && below(2)) /* else most would be at the end */
		(void)noted(lseek(fd, 0, SEEK_SET));
	for (size_t i = 1, end = below(100); i <= end; i++) {
		if (what == WRITE && every % 3 == 0) /* records, as Fortran writes them */
			(void)noted(lseek(fd, (off_t)(below(20) * n), SEEK_SET));
		transfer(what, fd, n, (off_t)(i * n));
		if (i % every == 0)
			transfer(between, other, n, (off_t)(i * n / 2));
	}
}

/* Several descriptors, which may stand for one file: then their order shows. */
static void in_turns(void)
{
	static const enum transfer writes[] = {WRITE, WRITE, WRITEV, PWRITE};
	int fds[] = {some_fd(), other_fd(), other_fd()};
	size_t most = 1 + some_size() % 3000;
	bool tells = below(2), seeks = below(2);

	for (size_t i = 0; i < COUNT(fds); i++) {
		if (modes[fds[i]] >= WRITES)
			continue;
		drop(fds[i]);
		fds[i] = open(PICK(names), O_RDWR | O_CREAT | (below(3) ? 0 : O_APPEND), 0600);
		keep(fds[i], BOTH);
	}
	for (uint64_t left = below(400), seldom = 5 + below(300); left; left--) {
		int fd = tells && below(9) ? fds[0] : PICK(fds);
		size_t n = below(most);
		off_t at = (off_t)below(20 * most);

		transfer(below(seldom) ? PICK(writes) : (enum transfer)below(TRANSFERS), fd, n, at);
		if (seeks && below(3) == 0)
			(void)noted(lseek(fd, below(50) ? at : -at, SEEK_SET));
		if (tells)
			(void)noted(lseek(below(9) ? fds[0] : fd, 0, SEEK_CUR));
	}
}

/* A row of vectors, in which some are empty, too many, not the user's, or their own buffer. */
static void vectors(void)
{
	static struct iovec v[IOV_MAX + 1];
	int fd = some_fd();
	bool reads = modes[fd] == READS;

	if (reads)
		(void)noted(lseek(fd, 0, SEEK_SET));
	for (uint64_t left = below(100); left; left--) {
		size_t n = below(30) ? below(5) : IOV_MAX + below(2), odd = below(40);
		long got;

		for (size_t i = 0; i < n; i++)
			v[i] = (struct iovec){(reads ? in : out) + 40 * i, below(3) ? below(40) : 0};
		if (odd == 0)
			v[1] = (struct iovec){(void *)-(uintptr_t)PAGE, 0};
		else if (odd == 1)
			v[1].iov_len = SIZE_MAX;
		else if (odd == 2 && reads)
			v[0] = (struct iovec){&v[1], sizeof(*v)};
		memset(in, 0, 200);
		got = noted(reads ? readv(fd, v, (int)n) : writev(fd, v, (int)n));
		note_bytes(in, got > 0 ? 200 : 0);
	}
}

/* As a database: it writes page after page, and reads them again while it changes some that lie ahead. */
static void scan(void)
{
	int fd = some_fd(), other = below(2) ? fd : other_fd();
	size_t n = 1 + some_size() % 9000, pages = below(200), every = 1 + below(40);
	enum transfer between = below(2) ? PWRITE : some_transfer(other);

	for (size_t i = 0; i < pages; i++)
		transfer(PWRITE, fd, n, (off_t)(i * n));
	for (size_t i = 0; i < pages; i++) {
		transfer(PREAD, fd, n, (off_t)(i * n));
		if (i % every == 0)
			transfer(between, other, n, (off_t)((i + below(3)) * n));
	}
}

/* For reading only; -1 if fd is closed. */
static int open_reader(int fd)
{
	char path[40];

	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
	return open(path, O_RDONLY);
}

/* So quickly and so far that content comes ahead of it. It reads by the descriptor that writes, or by another. */
static void long_scan(void)
{
	int fd = some_fd(), other = below(2) ? fd : other_fd(), reader = below(2) ? fd : open_reader(fd);
	size_t n = below(2) ? PAGE : 1000 + below(9000), size = (4 + below(8)) * MOST;
	uint64_t sum = 0, seldom = 20 + below(1000);
	bool placed = below(2);

	for (size_t at = 0; at < size; at += MOST)
		transfer(PWRITE, fd, MOST - 1 - below(9), (off_t)at);
	(void)noted(lseek(fd, 0, SEEK_SET));
	for (size_t at = 0; at < size + n; at += n) {
		off_t from = (off_t)(at + (below(seldom) ? 0 : below(size / 2)));
		long got = placed || from != (off_t)at ? pread(reader, in, n, from) : read(reader, in, n);

		sum = sum_of(sum + (uint64_t)got, in, got);
		if (!below(seldom))
			transfer(below(2) ? PWRITE : some_transfer(other), other, n, (off_t)(at + below(MOST)));
	}
	(void)fprintf(said, " %lx", (unsigned long)sum);
	if (reader != fd)
		(void)close(reader);
	(void)noted(ftruncate(fd, some_place()));
}

static void without_buffer(void)
{
	int fd = some_fd();
	size_t at = MOST - below(2) * PAGE; /* none of it is there, or half */

	(void)noted(below(2) ? read(fd, in + at, 2 * PAGE) : write(fd, out + at, 2 * PAGE));
}

static void copy(void)
{
	int from = some_fd(), to = other_fd();
	size_t n = some_size();
	struct stat a, b;

	/* What comes of copying a file onto itself depends on its cache. */
	if (fstat(from, &a) == 0 && fstat(to, &b) == 0 && a.st_ino != b.st_ino)
		(void)noted(below(2) ? sendfile(to, from, nullptr, n)
				     : copy_file_range(from, nullptr, to, nullptr, n, 0));
}

static void copy_by_pipe(void)
{
	int from = some_fd(), to = other_fd(), ends[2];
	size_t n = some_size() % PAGE;

	if (modes[from] == CLOSED || modes[to] == CLOSED || pipe2(ends, O_NONBLOCK) < 0)
		return;
	if (noted(splice(from, nullptr, ends[1], nullptr, n, 0)) > 0)
		(void)noted(splice(ends[0], nullptr, to, nullptr, n, 0));
	(void)close(ends[0]);
	(void)close(ends[1]);
}

static void map(void)
{
	int fd = some_fd();
	struct stat st;
	size_t n = fstat(fd, &st) < 0 || st.st_size > MOST ? 0 : (size_t)st.st_size;
	uint8_t *p = mmap(nullptr, n, PROT_READ, below(4) ? MAP_PRIVATE : MAP_SHARED, fd, 0);

	if (noted(p == MAP_FAILED ? -1 : 0) < 0)
		return;
	note_bytes(p, (long)n);
	(void)munmap(p, n);
}

/* ---- descriptors ----------------------------------------------------------------------------------------------- */

/* Only a guest itself may open with O_NONBLOCK what it has mapped: docs/guarantees.md. */
static int allowed(int flags)
{
	return is_child ? flags & ~O_NONBLOCK : flags;
}

static int some_flags(void)
{
	static const int ways[] = {O_RDONLY, O_RDONLY, O_RDONLY, O_WRONLY, O_WRONLY | O_CREAT, O_RDWR | O_CREAT};
	static const int more[] = {0, 0, 0, 0, 0, 0, O_APPEND, O_TRUNC, O_CLOEXEC, O_NONBLOCK, O_PATH};
	int way = PICK(ways);

	return allowed(way | PICK(more));
}

static void open_name(void)
{
	int flags = some_flags();

	drop(other_fd());
	keep(open(PICK(names), flags, 0600), READS + (flags & O_ACCMODE));
}

/* Home lends only a file that nobody has open for writing. Now and then it is written anew while it is open. */
static void open_input(void)
{
	const char *name = below(2) ? "input" : "other input";

	if (access(name, F_OK) < 0 || below(8) == 0) {
		int fd = open(name, O_WRONLY | O_CREAT | allowed(below(2) ? O_TRUNC : O_NONBLOCK), 0600);

		for (uint64_t left = 1 + below(10); left; left--)
			transfer(WRITE, fd, below(name[0] == 'i' ? MOST : 3000), 0);
		(void)noted(close(fd));
	}
	drop(other_fd());
	keep(open(name, O_RDONLY), READS);
}

static void ask_as_runtimes(int fd)
{
	static const int flags[] = {0, O_NONBLOCK, O_NONBLOCK, O_APPEND, O_APPEND | O_NONBLOCK};

	if (below(4))
		(void)noted(fcntl(fd, F_SETFL, PICK(flags)));
	else
		(void)noted(ioctl(fd, below(3) ? FIOCLEX : FIONCLEX));
}

/* As libraries do it: they ask about the file at once, and write little. */
static void open_and_ask(void)
{
	static const int ways[] = {O_RDONLY, O_WRONLY | O_CREAT, O_WRONLY | O_CREAT | O_TRUNC,
				   O_RDWR | O_CREAT | O_TRUNC};
	static const int more[] = {0,        O_APPEND,   O_CLOEXEC, O_NOFOLLOW, O_NOATIME,
				   O_NOCTTY, O_NONBLOCK, O_DSYNC,   O_ASYNC,    1 << 30};
	int flags = PICK(ways), fd;
	struct stat st;

	flags |= PICK(more);
	drop(other_fd());
	fd = open(PICK(names), flags, 0600);
	for (uint64_t left = fd < 0 ? 0 : below(8); left; left--) {
		int on = (int)below(2);

		if (below(3) == 0)
			transfer(on ? WRITE : (enum transfer)below(TRANSFERS), fd, some_size(), 0);
		else if (below(8) == 0)
			(void)noted(below(2) ? ioctl(fd, FIONBIO, &on)
					     : copy_file_range(last_fd, nullptr, fd, nullptr, on, 0));
		else if (below(3) == 0)
			ask_as_runtimes(fd);
		note_attributes(fstat(fd, &st), &st);
		(void)noted(below(2) ? fcntl(fd, F_GETFL) : lseek(fd, 0, below(3) ? SEEK_CUR : SEEK_END));
		(void)noted(below(2) ? isatty(fd) : posix_fadvise(fd, 0, on - 1, POSIX_FADV_SEQUENTIAL));
	}
	keep(fd, READS + (flags & O_ACCMODE));
}

static void open_nameless(void)
{
	drop(other_fd());
	keep(open(".", O_RDWR | O_TMPFILE, 0600), BOTH);
}

static void open_again(void)
{
	int flags = some_flags() & ~O_PATH; /* that would show an old size of a temporary file */
	char path[40];

	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d", some_fd());
	keep(open(path, flags, 0600), READS + (flags & O_ACCMODE));
}

static void close_some(void)
{
	drop(some_fd());
}

static void duplicate(void)
{
	int fd = some_fd(), to = other_fd();

	keep(below(2) ? dup2(fd, to) : below(2) ? dup(fd) : fcntl(fd, F_DUPFD, to), modes[fd]);
}

static void set_flags(void)
{
	int fd = some_fd();

	(void)noted(fcntl(fd, F_SETFL, below(2) ? O_APPEND : 0));
}

static void ask(void)
{
	int fd = some_fd(), n = 0;
	struct stat st;

	note_attributes(fstat(fd, &st), &st);
	(void)noted(below(2) ? lseek(fd, 0, SEEK_CUR) : fcntl(fd, below(2) ? F_GETFL : F_GETFD));
	if (below(4) == 0)
		(void)noted(ioctl(fd, FIONREAD, &n) < 0 ? -1 : labs(n) + isatty(fd));
}

static void advise(void)
{
	struct pollfd p = {.fd = some_fd(), .events = POLLIN | POLLOUT};

	if (below(2))
		(void)noted(poll(&p, 1, 0) + p.revents);
	else if (below(8))
		(void)noted(posix_fadvise(p.fd, 0, 0, POSIX_FADV_SEQUENTIAL));
	else
		(void)noted(fchmod(p.fd, below(2) ? 0600 : 0640));
}

/* The limit holds for a few steps. */
static void limit(void)
{
	struct rlimit size = {(rlim_t)some_place(), RLIM_INFINITY};

	(void)noted(setrlimit(RLIMIT_FSIZE, &size));
	row();
	row();
	size.rlim_cur = RLIM_INFINITY;
	(void)noted(setrlimit(RLIMIT_FSIZE, &size));
}

static void lock(void)
{
	struct flock all = {.l_type = below(2) ? F_WRLCK : below(2) ? F_RDLCK : F_UNLCK};
	int fd = some_fd();

	if (!below(3)) { /* that fails if it begins before the file does */
		all.l_whence = SEEK_CUR;
		all.l_start = -some_place();
	}
	if (below(2))
		(void)noted(fcntl(fd, below(2) ? F_SETLK : F_OFD_SETLK, &all));
	else
		(void)noted(flock(fd, LOCK_NB | (below(2) ? LOCK_EX : LOCK_UN)));
}

/* To itself. */
static void pass(void)
{
	union {
		struct cmsghdr head;
		char all[CMSG_SPACE(sizeof(int))];
	} c = {.head = {.cmsg_len = CMSG_LEN(sizeof(int)), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS}};
	struct msghdr m = {.msg_control = &c, .msg_controllen = sizeof(c)};
	int fd = some_fd(), pair[2];

	memcpy(CMSG_DATA(&c.head), &fd, sizeof(fd));
	if (fcntl(fd, F_GETFD) < 0 || socketpair(AF_UNIX, SOCK_DGRAM, 0, pair) < 0)
		return;
	if (noted(sendmsg(pair[0], &m, 0)) == 0) {
		for (int i = 0; i < 20; i++)
			transfer(READ, fd, 10, 0);
		if (noted(recvmsg(pair[1], &m, 0)) == 0)
			memcpy(&fd, CMSG_DATA(&c.head), sizeof(fd));
	}
	(void)close(pair[0]);
	(void)close(pair[1]);
	keep(fd, modes[last_fd]);
}

/* ---- files ----------------------------------------------------------------------------------------------------- */

static void resize(void)
{
	static const int ways[] = {0, FALLOC_FL_KEEP_SIZE, FALLOC_FL_KEEP_SIZE | FALLOC_FL_PUNCH_HOLE};
	int fd = some_fd(), way = PICK(ways);
	off_t at = some_place();

	(void)noted(below(2) ? ftruncate(fd, at) : below(2) ? truncate(PICK(names), at) : fallocate(fd, way, at, 5000));
}

static void rename_some(void)
{
	const char *from = PICK(names), *to = PICK(names);
	char path[40];

	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d", some_fd());
	if (below(2))
		(void)noted(below(2) ? rename(from, to) : unlink(from));
	else
		(void)noted(linkat(AT_FDCWD, below(2) ? from : path, AT_FDCWD, to, AT_SYMLINK_FOLLOW));
}

static void look(void)
{
	DIR *dir = below(2) ? opendir(".") : nullptr;
	const struct dirent *e;
	struct stat st;
	long all = 0;

	note_attributes(stat(PICK(names), &st), &st);
	while (dir && (e = readdir(dir))) /* in any order */
		all += e->d_name[0] != '.' && fstatat(dirfd(dir), e->d_name, &st, 0) == 0 ? st.st_size + e->d_name[0]
											  : 0;
	(void)noted(dir ? all + closedir(dir) : 0);
}

/* ---- others who use them --------------------------------------------------------------------------------------- */

static void *in_thread(void *unused)
{
	row();
	return unused;
}

static void thread(void)
{
	pthread_t t;

	if (pthread_create(&t, nullptr, in_thread, nullptr) == 0)
		(void)pthread_join(t, nullptr);
}

static void child(void)
{
	static const struct step steps[] = {STEP(row, 2),       STEP(once, 2), STEP(open_name, 2), STEP(close_some, 2),
					    STEP(duplicate, 4), STEP(ask, 2),  STEP(look, 1)};

	in_child(steps, COUNT(steps));
}

static void program(void)
{
	posix_spawn_file_actions_t actions;
	int fd = some_fd(), flags = some_flags() & ~O_NONBLOCK;

	if (posix_spawn_file_actions_init(&actions) != 0)
		return;
	(void)(below(2) && posix_spawn_file_actions_adddup2(&actions, fd, other_fd()));
	fd = other_fd();
	(void)(below(2) && posix_spawn_file_actions_addopen(&actions, fd, PICK(names), flags, 0600));
	spawn(&actions, nullptr);
	(void)posix_spawn_file_actions_destroy(&actions);
}

static void on_signal(int signo)
{
	int error = errno;

	row();
	errno = error;
}

static void handler(void)
{
	(void)raise(SIGUSR1);
}

/* A child reads what is written into a pipe between the reads of a file. */
static void through_pipe(void)
{
	int fd = some_fd(), ends[2];
	pid_t pid = fcntl(fd, F_GETFD) < 0 || pipe(ends) < 0 ? -1 : fork_anew();
	size_t n = some_size() % 9000;

	if (pid < 0)
		return;
	(void)close(ends[pid == 0]);
	if (pid == 0) {
		uint64_t sum = 0;

		for (ssize_t got; (got = read(ends[0], in, MOST)) > 0;)
			sum = sum_of(sum, in, got);
		(void)noted((long)(sum / 2));
		_exit(print_all());
	}
	set_stoppable(ends[1]);
	for (uint64_t left = below(200); left; left--) {
		transfer(READ, fd, n, 0);
		transfer(below(4) ? WRITE : WRITEV, ends[1], n, 0);
	}
	set_stoppable(-1);
	(void)close(ends[1]);
	note_end(pid);
}

static void use_pipe(int fd, int other)
{
	int left = 0;

	switch (below(8)) {
	case 0:
		(void)noted(ioctl(fd, FIONREAD, &left) < 0 ? -1 : left);
		break;
	case 1:
		(void)noted(lseek(fd, 0, (int)below(7)));
		break;
	case 2:
		(void)noted(pread(fd, in, 1, (off_t)below(2000)));
		break;
	case 3:
		(void)noted(isatty(fd) - 1);
		break;
	case 4:
		(void)noted(read(fd, in + MOST, 1));
		break;
	case 5:
		handler();
		break;
	default:
		transfer(READ, other, below(300), 0);
		break;
	}
}

/* Reads in rows from a pipe that it fills itself, at times with packets. */
static void from_pipe(void)
{
	int ends[2], other = pipe2(ends, O_NONBLOCK) < 0 ? -1 : dup(ends[0]);

	if (other < 0)
		return;
	for (uint64_t rows = below(30); rows; rows--) {
		size_t n = some_size() % 6000;

		(void)fcntl(ends[1], F_SETFL, O_NONBLOCK | (below(5) ? 0 : O_DIRECT));
		transfer(WRITE, ends[1], below(30000), 0);
		for (uint64_t left = below(60); left; left--) {
			transfer(below(8) ? READ : READV, ends[0], n, 0);
			if (!below(15))
				use_pipe(ends[0], other);
		}
	}
	(void)close(ends[0]);
	(void)close(ends[1]);
	(void)close(other);
}

/* Its number may stand for a file next. No other step may meet it: some change the attributes of what is open. */
static void device(void)
{
	int fd;

	drop(other_fd());
	fd = open(below(2) ? "/dev/null" : "/dev/zero", O_RDWR);
	set_stoppable(fd);
	for (uint64_t left = below(200); left; left--) {
		int by = below(20) ? fd : some_fd();

		transfer(by != fd ? some_transfer(by) : below(4) ? WRITE : READ, by, some_size(), some_place());
	}
	set_stoppable(-1);
	(void)noted(close(fd));
}

/* In a file that nobody else has open, and that may be larger than a ring. */
static void jumps(void)
{
	size_t size = below(4) ? below(MOST) : (6 + below(12)) * MOST;
	int fd = open("jumps", O_WRONLY | O_CREAT | O_TRUNC, 0600);
	uint64_t sum = 0, seldom = 50 + below(2000);

	for (size_t at = 0; at < size; at += MOST)
		(void)noted(write(fd, out + below(9), size - at < MOST - 9 ? size - at : MOST - 9));
	(void)close(fd);
	fd = open("jumps", O_RDONLY);
	for (size_t i = below(600); i > 0; i--) {
		off_t at = (off_t)below(size + 99);
		long got = below(2)                      ? pread(fd, in, some_size(), at)
			   : lseek(fd, at, SEEK_SET) < 0 ? -1
							 : read(fd, in, some_size());

		sum = sum_of(sum + (uint64_t)got, in, got);
		if (!below(seldom))
			(void)noted(truncate("jumps", at));
	}
	(void)fprintf(said, " %lx", (unsigned long)sum);
	(void)close(fd);
	(void)noted(unlink("jumps"));
}

static const struct step steps[] = {
    STEP(row, 90),         STEP(once, 60),       STEP(without_buffer, 1), STEP(copy, 6),       STEP(map, 2),
    STEP(open_name, 20),   STEP(open_input, 20), STEP(open_nameless, 5),  STEP(open_again, 3), STEP(close_some, 8),
    STEP(duplicate, 5),    STEP(set_flags, 4),   STEP(ask, 30),           STEP(lock, 4),       STEP(pass, 1),
    STEP(resize, 8),       STEP(rename_some, 8), STEP(look, 12),          STEP(thread, 2),     STEP(child, 3),
    STEP(handler, 3),      STEP(program, 1),     STEP(limit, 1),          STEP(advise, 6),     STEP(copy_by_pipe, 3),
    STEP(through_pipe, 1), STEP(scan, 6),        STEP(open_and_ask, 20),  STEP(from_pipe, 2),  STEP(long_scan, 1),
    STEP(jumps, 1),        STEP(device, 3),      STEP(in_turns, 8),       STEP(vectors, 10),
};

static uint8_t *new_buffer(void)
{
	uint8_t *p = mmap(nullptr, MOST + PAGE, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

	if (p == MAP_FAILED || mprotect(p + MOST, PAGE, PROT_NONE) < 0)
		exit(2);
	for (size_t i = 0; i < MOST; i++)
		p[i] = (uint8_t)below(256);
	return p;
}

static void begin(void)
{
	if (signal(SIGUSR1, on_signal) == SIG_ERR || signal(SIGXFSZ, SIG_IGN) == SIG_ERR)
		exit(2);
	in = new_buffer();
	out = new_buffer();
}

int main(int argc, char **argv)
{
	return take_steps(argc, argv, begin, steps, COUNT(steps));
}
