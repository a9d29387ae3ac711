/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Promise: a call that waits until all is written, sent or received returns the whole count, wherever it has waited.
 * Proves: write writev sendto sendmsg sendfile copy_file_range recvfrom recvmsg read
 */
#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "promise.h"

#define TOTAL 400000 /* more than any pipe or socket of ours holds */
#define PIECE 4000
#define FILE_SIZE (64 << 20)

static unsigned char all[TOTAL], got[TOTAL];
static struct iovec parts[] = {{all, 1}, {all + 1, 150000}, {all + 150001, 0}, {all + 150001, TOTAL - 150001}};

static ssize_t by_write(int fd)
{
	return write(fd, all, TOTAL);
}

static ssize_t by_writev(int fd)
{
	return writev(fd, parts, 4);
}

static ssize_t by_send(int fd)
{
	return send(fd, all, TOTAL, 0);
}

static ssize_t by_sendmsg(int fd)
{
	return sendmsg(fd, &(struct msghdr){.msg_iov = parts, .msg_iovlen = 4}, 0);
}

static ssize_t by_recv(int fd)
{
	return recv(fd, got, TOTAL, MSG_WAITALL);
}

static ssize_t by_recvmsg(int fd)
{
	struct iovec v[] = {{got, 70000}, {got + 70000, TOTAL - 70000}};

	return recvmsg(fd, &(struct msghdr){.msg_iov = v, .msg_iovlen = 2}, MSG_WAITALL);
}

/* A child on the other side takes or gives it in small pieces. */
static void try(const char *what, ssize_t (*call)(int fd), int type, bool receives)
{
	int p[2], status;
	pid_t pid;

	must((type ? socketpair(AF_UNIX, type, 0, p) : pipe(p)) == 0);
	pid = promise_fork();
	must(pid >= 0);
	if (pid == 0) {
		must(close(p[1]) == 0);
		for (size_t n = 0; n < TOTAL; n += PIECE) {
			if (receives)
				must(write(p[0], all + n, PIECE) == PIECE);
			for (size_t k = 0; !receives && k < PIECE;) {
				ssize_t r = read(p[0], got + n + k, PIECE - k);

				must(r > 0);
				k += (size_t)r;
			}
		}
		_exit(receives || memcmp(got, all, TOTAL) == 0 ? 0 : 1);
	}
	must(close(p[0]) == 0);
	say_result(what, call(p[1]));
	must(close(p[1]) == 0 && waitpid(pid, &status, 0) == pid);
	say("%s: arrived %d", what, receives ? memcmp(got, all, TOTAL) == 0 : status == 0);
	memset(got, 0, TOTAL);
}

/* Between files nobody has to wait, but it takes its time. */
static void copy(void)
{
	int from = open("from", O_CREAT | O_RDWR | O_TRUNC, 0600), to = open("to", O_CREAT | O_RDWR | O_TRUNC, 0600);
	off_t at = 0;

	must(from >= 0 && to >= 0 && ftruncate(from, FILE_SIZE) == 0);
	say_result("sendfile", sendfile(to, from, &at, FILE_SIZE));
	say("at %ld", (long)at);
	must(lseek(to, 0, SEEK_SET) == 0);
	at = 0;
	say_result("copy_file_range", copy_file_range(from, &at, to, nullptr, FILE_SIZE, 0));
	say("at %ld, position %ld", (long)at, (long)lseek(to, 0, SEEK_CUR));
	must(close(from) == 0 && close(to) == 0 && unlink("from") == 0 && unlink("to") == 0);
}

static void read_zeros(void)
{
	int fd = open("/dev/zero", O_RDONLY);
	size_t n = 8 << 20;
	void *p = mmap(nullptr, n, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

	must(fd >= 0 && p != MAP_FAILED);
	say_result("read of /dev/zero", read(fd, p, n));
	must(munmap(p, n) == 0 && close(fd) == 0);
}

static void round_(void)
{
	for (size_t i = 0; i < TOTAL; i++)
		all[i] = (unsigned char)(i * 31 / 7);
	try("write", by_write, 0, false);
	try("writev", by_writev, 0, false);
	try("send", by_send, SOCK_STREAM, false);
	try("sendmsg", by_sendmsg, SOCK_STREAM, false);
	try("recv", by_recv, SOCK_STREAM, true);
	try("recvmsg", by_recvmsg, SOCK_STREAM, true);
	copy();
	read_zeros();
}

int main(void)
{
	return promise_run(round_);
}
