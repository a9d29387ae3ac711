/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Promise: a file that is mapped has its content, whatever threads and children unmap and rewrite around it.
 * Proves: mmap munmap openat
 */
#include <fcntl.h>
#include <pthread.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#define BOUNDARIES_BY_HAND
#include "promise.h"

#define PAGE 4096L
#define PAGES 40 /* a fault brings fewer */
#define THREADS 3
#define FILES 4
#define STEPS 40

struct file {
	char name[20];
	uint64_t mark;
	const char *at;
	long first, end; /* pages that are still mapped */
};

static void rewrite_and_map(struct file *f, uint64_t *luck)
{
	int fd = open(f->name, O_WRONLY | O_CREAT | O_TRUNC, 0600);

	f->mark = xorshift(luck);
	must(fd >= 0 && ftruncate(fd, PAGES * PAGE) == 0);
	for (long page = 0; page < PAGES; page += 13)
		must(pwrite(fd, &f->mark, sizeof(f->mark), page * PAGE) == sizeof(f->mark));
	must(close(fd) == 0);
	fd = open(f->name, O_RDONLY);
	f->at = mmap(nullptr, PAGES * PAGE, PROT_READ, f->mark & 1 ? MAP_SHARED : MAP_PRIVATE, fd, 0);
	must(f->at != MAP_FAILED && close(fd) == 0);
	f->first = 0;
	f->end = PAGES;
}

static void check_page(const struct file *f, long page)
{
	must(*(const uint64_t *)(f->at + page * PAGE) == (page % 13 ? 0 : f->mark));
}

static void unmap_some(struct file *f, uint64_t how)
{
	long n = how & 1 ? f->end - f->first : 1 + (long)(how / 4 % (uint64_t)(f->end - f->first));
	long from = how & 2 ? f->first : f->end - n;

	check_page(f, from);
	must(munmap((void *)(f->at + from * PAGE), (size_t)(n * PAGE)) == 0);
	if (how & 2)
		f->first += n;
	else
		f->end -= n;
}

static void finish_file(struct file *f)
{
	for (long page = f->first; page < f->end; page++)
		check_page(f, page);
	if (f->first < f->end)
		unmap_some(f, 1);
	must(unlink(f->name) == 0);
}

static void *work(void *arg)
{
	uint64_t luck = 1 + (uintptr_t)arg;
	struct file files[FILES];

	for (int i = 0; i < FILES; i++) {
		(void)snprintf(files[i].name, sizeof(files[i].name), "mapped-%d-%d", (int)(uintptr_t)arg, i);
		rewrite_and_map(&files[i], &luck);
	}
	for (int i = 0; i < STEPS; i++) {
		struct file *f = &files[xorshift(&luck) % FILES];

		if (f->first == f->end)
			rewrite_and_map(f, &luck);
		else
			unmap_some(f, xorshift(&luck));
	}
	for (int i = 0; i < FILES; i++)
		finish_file(&files[i]);
	return nullptr;
}

/* The child reads what its maker has unmapped. Meanwhile the maker rewrites a file, which has home ask the host. */
static void leave_to_child(void)
{
	struct file f = {.name = "mapped"}, other = {.name = "other"};
	uint64_t luck = 99;
	int status;
	pid_t pid;

	rewrite_and_map(&f, &luck);
	rewrite_and_map(&other, &luck);
	pid = promise_fork();
	if (pid == 0) {
		burn_ms(10); /* a call that waits would give it helpers of its own */
		finish_file(&f);
		_exit(0);
	}
	must(munmap((void *)f.at, PAGES * PAGE) == 0);
	unmap_some(&other, 1);
	rewrite_and_map(&other, &luck);
	finish_file(&other);
	must(waitpid(pid, &status, 0) == pid);
	say("the child ends with %d", status);
}

static void round_(void)
{
	pthread_t threads[THREADS];

	boundary();
	for (uintptr_t i = 0; i < THREADS; i++)
		must(pthread_create(&threads[i], nullptr, work, (void *)i) == 0);
	for (int i = 0; i < THREADS; i++)
		must(pthread_join(threads[i], nullptr) == 0);
	boundary();
	leave_to_child();
}

int main(void)
{
	return promise_run(round_);
}
