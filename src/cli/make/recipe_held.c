/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What a recipe says that may have to run again: kept until that is known.
 * Promise: it is said in the order in which it was written, or not at all.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>
#include "recipe.h"

static bool is_same(int a, int b)
{
	struct stat x, y;

	return fstat(a, &x) == 0 && fstat(b, &y) == 0 && x.st_dev == y.st_dev && x.st_ino == y.st_ino &&
	       x.st_rdev == y.st_rdev;
}

void recipe_hold(struct recipe_held *h)
{
	bool same = is_same(1, 2);

	for (int i = 1; i < 3; i++) {
		int own = fcntl(i, F_DUPFD_CLOEXEC, 3), fd = own < 0          ? -1
							     : i == 2 && same ? dup(1)
									      : memfd_create("output", MFD_CLOEXEC);

		h->own[i - 1] = -1;
		if (fd >= 0 && fcntl(fd, F_SETFL, O_APPEND) == 0 && dup2(fd, i) == i)
			h->own[i - 1] = own;
		else if (own >= 0)
			(void)close(own);
		if (fd >= 0)
			(void)close(fd);
	}
}

static int pass_on(int from, int to)
{
	char text[65536];
	off_t at = 0;
	ssize_t n;

	while ((n = pread(from, text, sizeof(text), at)) > 0) {
		n = write(to, text, (size_t)n);
		if (n < 0 && errno == EAGAIN)
			(void)poll(&(struct pollfd){.fd = to, .events = POLLOUT}, 1, -1);
		else if (n < 0 && errno != EINTR)
			return -errno;
		at += n > 0 ? n : 0;
	}
	return 0;
}

int recipe_let_go(struct recipe_held *h, bool counts)
{
	bool same = is_same(1, 2);
	int r = 0;

	if (counts && h->own[0] >= 0)
		r = pass_on(1, h->own[0]);
	if (counts && h->own[1] >= 0 && !same)
		(void)pass_on(2, h->own[1]); /* programs go on without their messages */
	for (int i = 1; i < 3; i++) {
		if (h->own[i - 1] < 0)
			continue;
		(void)dup2(h->own[i - 1], i);
		(void)close(h->own[i - 1]);
	}
	return r;
}
