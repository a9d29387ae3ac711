/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The file of events: bounded, fair to users, and readable whatever has become of it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <signal.h>
#include <unistd.h>
#include <cmocka.h>

#include "base/file.h"
#include "node/report/history.h"

#define SECOND 1000000ULL
#define NOW (1000000 * SECOND)
#define SIZE 100000

static char path[] = "history-test-XXXXXX";

static int setup(void **state)
{
	int fd = mkstemp(path);

	(void)state;
	return fd < 0 ? -1 : close(fd);
}

static int teardown(void **state)
{
	(void)state;
	return unlink(path);
}

static void put(const char *text, size_t n)
{
	FILE *f = fopen(path, "w");

	assert_non_null(f);
	assert_int_equal(fwrite(text, 1, n, f), n);
	assert_int_equal(fclose(f), 0);
}

static struct history *open_it(size_t max, uint64_t age, uint64_t now)
{
	struct history *h = nullptr;

	assert_int_equal(history_open(&h, path, max, age, now), 0);
	return h;
}

static void add(struct history *h, uint64_t at, unsigned uid, int pid)
{
	json_t *e = json_pack("{s:I, s:i, s:i, s:I, s:s}", "time_us", (json_int_t)at, "uid", (int)uid, "pid", pid,
			      "start", (json_int_t)77, "command", "a \"b\"\n\x1b[31m");

	assert_int_equal(history_add(h, e, at), 0);
	json_decref(e);
}

static size_t of(const struct history *h, unsigned uid)
{
	size_t k = 0;

	for (size_t i = 0; i < history_count(h); i++)
		k += history_at(h, i)->uid == uid;
	return k;
}

static size_t file_size(void)
{
	struct stat st;

	assert_int_equal(stat(path, &st), 0);
	return (size_t)st.st_size;
}

static void events_survive(void **state)
{
	struct history *h;
	char text[200];

	(void)state;
	put("", 0);
	h = open_it(SIZE, 0, NOW);
	assert_int_equal(history_count(h), 0);
	add(h, NOW, 1000, 5);
	add(h, NOW + 1, 1001, 6);
	assert_int_equal(history_trouble(h), 0);
	history_free(h); /* nothing is written by it: a crash would leave the same */
	h = open_it(SIZE, 0, NOW);
	assert_int_equal(history_count(h), 2);
	assert_int_equal(history_at(h, 1)->uid, 1001);
	assert_int_equal(history_at(h, 1)->pid, 6);
	assert_int_equal(history_at(h, 1)->start, 77);
	assert_int_equal(history_at(h, 1)->time_us, NOW + 1);
	assert_null(strchr(history_at(h, 0)->text, '\n'));
	history_free(h);
	assert_true(file_read_small(path, text, sizeof(text)) > 0);
	assert_memory_equal(text, "{\"godwit-history\":1}\n", 21);
}

static void damage_costs_its_line_only(void **state)
{
	static const char text[] = "{\"godwit-history\":9}\n"
				   "{\"time_us\":1,\"uid\":1,\"pid\":1,\"start\":1,\"new\":[1,2]}\n"
				   "\0\0\0\0\0\0\0\0\n"
				   "{\"time_us\":2,\"uid\":1,\"pid\":-1,\"start\":1}\n"
				   "{\"time_us\":\"2\",\"uid\":1,\"pid\":1,\"start\":1}\n"
				   "[]\n\n\xff\xfe{}\n"
				   "{\"time_us\":3,\"uid\":4294967295,\"pid\":2,\"start\":1}\n"
				   "{\"time_us\":4,\"uid\":1,\"pid\":3,\"sta";
	struct history *h;

	(void)state;
	put(text, sizeof(text) - 1);
	h = open_it(SIZE, 0, NOW);
	assert_int_equal(history_count(h), 2);
	assert_non_null(strstr(history_at(h, 0)->text, "[1,2]"));
	assert_int_equal(history_at(h, 1)->pid, 2);
	add(h, NOW, 7, 9);
	history_free(h);
	h = open_it(SIZE, 0, NOW);
	assert_int_equal(history_count(h), 3);
	assert_int_equal(history_at(h, 2)->pid, 9);
	history_free(h);
}

/* Whatever has been cut off or changed: what comes afterwards is kept. */
static void any_cut_and_any_byte(void **state)
{
	_cleanup_free_ char *whole = nullptr;
	struct history *h;
	size_t n;

	(void)state;
	put("", 0);
	h = open_it(SIZE, 0, NOW);
	for (int i = 0; i < 3; i++)
		add(h, NOW, 1, i + 1);
	history_free(h);
	assert_int_equal(file_read_all(path, SIZE, &whole, &n), 0);
	for (size_t i = 0; i < n; i += 3) {
		char was = whole[i];
		size_t left;

		put(whole, i);
		h = open_it(SIZE, 0, NOW);
		left = history_count(h);
		add(h, NOW, 2, 100);
		history_free(h);
		h = open_it(SIZE, 0, NOW);
		assert_int_equal(history_count(h), left + 1);
		assert_int_equal(history_at(h, left)->pid, 100);
		history_free(h);

		whole[i] ^= 0x15;
		put(whole, n);
		h = open_it(SIZE, 0, NOW);
		assert_in_range(history_count(h), 1, 3); /* a newline that is gone takes two */
		history_free(h);
		whole[i] = was;
	}
}

static void the_oldest_of_who_has_most_go(void **state)
{
	struct history *h;

	(void)state;
	put("", 0);
	h = open_it(SIZE, 0, NOW);
	for (int i = 0; i < 5; i++)
		add(h, NOW, 1000, i + 1);
	for (int i = 0; i < 5000; i++) {
		add(h, NOW + 1, 1001, i + 1);
		assert_true(file_size() <= SIZE + 64);
	}
	assert_int_equal(of(h, 1000), 5);
	assert_true(of(h, 1001) > 300);
	assert_int_equal(history_at(h, history_count(h) - 1)->pid, 5000);
	history_limit(h, SIZE / 10, 0, NOW);
	assert_true(file_size() <= SIZE / 10);
	assert_int_equal(of(h, 1000), 5);
	history_limit(h, 0, 0, NOW);
	assert_int_equal(history_count(h), 0);
	add(h, NOW, 1, 1);
	assert_int_equal(history_count(h), 0);
	assert_true(file_size() < 64);
	history_free(h);
}

static void old_ones_go_within_a_day(void **state)
{
	uint64_t age = 100 * SECOND, day = 24 * 3600 * SECOND;
	struct history *h;

	(void)state;
	put("", 0);
	h = open_it(SIZE, age, NOW);
	add(h, NOW, 1, 1);
	add(h, NOW + age + 1, 1, 2);
	assert_int_equal(history_count(h), 1);
	assert_int_equal(history_at(h, 0)->pid, 2);
	history_settle(h, NOW + 2 * day);
	assert_int_equal(history_count(h), 0);
	assert_true(file_size() < 64);
	history_free(h);
}

/* A limit of the file's size stands for a full disk: it also writes a part of a line. */
static void a_full_disk(void **state)
{
	struct rlimit all, little;
	struct history *h;
	size_t before;

	(void)state;
	put("", 0);
	(void)signal(SIGXFSZ, SIG_IGN);
	assert_int_equal(getrlimit(RLIMIT_FSIZE, &all), 0);
	h = open_it(SIZE, 0, NOW);
	add(h, NOW, 1, 1);
	before = file_size();
	little = all;
	little.rlim_cur = before + 30;
	assert_int_equal(setrlimit(RLIMIT_FSIZE, &little), 0);
	add(h, NOW, 1, 2);
	add(h, NOW, 1, 3);
	assert_int_not_equal(history_trouble(h), 0);
	assert_int_equal(file_size(), before);
	assert_int_equal(history_count(h), 3);
	assert_int_equal(setrlimit(RLIMIT_FSIZE, &all), 0);
	history_settle(h, NOW + 100 * SECOND);
	assert_int_equal(history_trouble(h), 0);
	history_free(h);
	h = open_it(SIZE, 0, NOW);
	assert_int_equal(history_count(h), 3);
	history_free(h);
}

static void what_cannot_be_read_is_left_alone(void **state)
{
	struct history *h = nullptr;

	(void)state;
	assert_int_equal(history_open(&h, "/", SIZE, 0, NOW), 0);
	add(h, NOW, 1, 1);
	assert_int_not_equal(history_trouble(h), 0);
	assert_int_equal(history_count(h), 1);
	history_free(h);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(events_survive),
	    cmocka_unit_test(damage_costs_its_line_only),
	    cmocka_unit_test(any_cut_and_any_byte),
	    cmocka_unit_test(the_oldest_of_who_has_most_go),
	    cmocka_unit_test(old_ones_go_within_a_day),
	    cmocka_unit_test(a_full_disk),
	    cmocka_unit_test(what_cannot_be_read_is_left_alone),
	};

	return cmocka_run_group_tests(tests, setup, teardown);
}
