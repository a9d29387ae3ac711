/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Promise: where memory takes only a part of what a call brings, or the call brings less than it says, the rest of the
 * memory stays as it was, and the rest of the data where they were.
 * Proves: read pread64 preadv recvfrom recvmsg
 */
#include <arpa/inet.h>
#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <unistd.h>

#include "promise.h"

#define PAGE 4096

static void into(const char *what, int prot)
{
	char *p = mmap(nullptr, 2 * PAGE, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0), text[2 * PAGE];
	int fd = open("f", O_CREAT | O_RDWR | O_TRUNC, 0600), pipe_[2];
	struct iovec v[] = {{p, 10}, {p + PAGE - 96, 1000}};

	memset(text, 'x', sizeof(text));
	must(fd >= 0 && p != MAP_FAILED && write(fd, text, sizeof(text)) == sizeof(text));
	must(mprotect(p + PAGE, PAGE, prot) == 0 && lseek(fd, 0, SEEK_SET) == 0);
	say("%s", what);
	say_result("read", read(fd, p + PAGE - 96, 1000));
	say_result("position", lseek(fd, 0, SEEK_CUR));
	say_result("pread", pread(fd, p + PAGE - 96, 1000, 0));
	say_result("preadv", preadv(fd, v, 2, 0));
	must(pipe2(pipe_, O_NONBLOCK) == 0 && write(pipe_[1], text, 3000) == 3000);
	say_result("of a pipe", read(pipe_[0], p + PAGE - 96, 1000));
	say_result("left there", read(pipe_[0], text, sizeof(text)));
	must(close(pipe_[0]) == 0 && close(pipe_[1]) == 0 && close(fd) == 0 && unlink("f") == 0);
	must(munmap(p, 2 * PAGE) == 0);
}

static void thrown_away(void)
{
	struct sockaddr_in a = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	int l = socket(AF_INET, SOCK_STREAM, 0), c = socket(AF_INET, SOCK_STREAM, 0), s;
	socklen_t n = sizeof(a);
	char text[256], b[256];
	struct iovec v = {b, 100};
	struct msghdr m = {.msg_iov = &v, .msg_iovlen = 1};

	must(bind(l, (void *)&a, sizeof(a)) == 0 && listen(l, 1) == 0 && getsockname(l, (void *)&a, &n) == 0);
	must(connect(c, (void *)&a, sizeof(a)) == 0 && (s = accept(l, nullptr, nullptr)) >= 0);
	memset(text, 'T', sizeof(text));
	must(send(c, text, sizeof(text), 0) == sizeof(text) && recv(s, b, 256, MSG_PEEK | MSG_WAITALL) == 256);
	memset(b, '.', sizeof(b));
	say_result("thrown away", recv(s, b, 100, MSG_TRUNC));
	say_result("by recvmsg", recvmsg(s, &m, MSG_TRUNC));
	say("%.*s", 100, b);
	say_result("without a buffer", recv(s, nullptr, 50, MSG_TRUNC));
	say_result("left", recv(s, b, sizeof(b), MSG_DONTWAIT));
	must(close(l) == 0 && close(c) == 0 && close(s) == 0);
}

static void round_(void)
{
	into("hidden", PROT_NONE);
	into("read only", PROT_READ);
	thrown_away();
}

int main(void)
{
	return promise_run(round_);
}
