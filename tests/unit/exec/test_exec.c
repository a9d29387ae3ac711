/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What cannot be tried on one machine: when a directory is the same on two; and frames that come in pieces. */
#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>
#include <cmocka.h>
#include "exec/anywhere.h"
#include "exec/descriptors.h"
#include "exec/frames.h"
#include "exec/init.h"
#include "exec/input.h"
#include "exec/mounts.h"
#include "exec/place.h"
#include "wire/reasons.h"

#define NFS 0x6969
#define EXT4 0xef53

static struct place place_on(const char *boot, uint64_t fs_type)
{
	struct place p = {.dev = 7, .ino = 4711, .mtime_ns = 10, .ctime_ns = 11, .fs_type = fs_type, .n_entries = 2};

	(void)strcpy(p.dir, "/work");
	(void)strcpy(p.boot, boot);
	(void)strcpy(p.entries[0].name, "a");
	(void)strcpy(p.entries[1].name, "b");
	p.entries[0].ino = 100;
	p.entries[1].ino = 101;
	return p;
}

static const uint64_t none[PLACE_ENTRIES], one[PLACE_ENTRIES] = {100}, both[PLACE_ENTRIES] = {100, 101},
					   other[PLACE_ENTRIES] = {100, 999};

static void on_one_kernel_numbers_are_exact(void **state)
{
	struct place want = place_on("boot", EXT4), here = place_on("boot", EXT4);
	struct err e = {0};

	here.mtime_ns = 99; /* it may have changed in between */
	assert_int_equal(place_same(&want, &here, none, &e), 0);
	here.dev = 8;
	assert_int_equal(place_same(&want, &here, both, &e), -EXDEV);
	assert_int_equal(e.reason, REASON_DIRECTORY);
	here.dev = 7;
	here.ino = 4712;
	assert_int_equal(place_same(&want, &here, both, &e), -EXDEV);
}

static void disks_of_two_machines_are_never_the_same(void **state)
{
	struct place want = place_on("one", EXT4), here = place_on("two", EXT4);
	struct err e = {0};

	/* as they are when a machine was cloned: equal in everything */
	assert_int_equal(place_same(&want, &here, both, &e), -EXDEV);
	assert_non_null(strstr(e.text, "a disk of their own"));
	/* a kernel that does not tell its boot is no proof of being the same */
	want = place_on("", EXT4);
	here = place_on("", EXT4);
	assert_int_equal(place_same(&want, &here, both, &e), -EXDEV);
}

static void what_is_served_may_be_the_same(void **state)
{
	struct place want = place_on("one", NFS), here = place_on("two", NFS);
	struct err e = {0};

	here.dev = 99; /* which is each client's own */
	assert_int_equal(place_same(&want, &here, none, &e), 0);
	here = place_on("two", EXT4); /* the server's own view */
	assert_int_equal(place_same(&want, &here, none, &e), 0);
	assert_int_equal(place_same(&here, &want, none, &e), 0);
	here = place_on("two", NFS);
	here.mtime_ns = here.ctime_ns = 99; /* it is just being changed: then an entry decides */
	assert_int_equal(place_same(&want, &here, none, &e), -EXDEV);
	assert_int_equal(place_same(&want, &here, one, &e), 0);
	assert_int_equal(place_same(&want, &here, both, &e), 0);
	assert_int_equal(place_same(&want, &here, other, &e), -EXDEV);
	here = place_on("two", NFS);
	here.ino = 1;
	assert_int_equal(place_same(&want, &here, both, &e), -EXDEV);
}

static void a_place_survives_the_wire(void **state)
{
	struct wire_place_entry entries[PLACE_ENTRIES];
	struct wire_exec_start m = {.id = 1}, decoded;
	struct place want, got;
	struct err e = {0};
	struct buf b;

	buf_init(&b, 0);
	assert_int_equal(place_read(&want, &e), 0);
	assert_string_not_equal(want.boot, "");
	place_to_wire(&want, &m, entries);
	assert_int_equal(wire_exec_start_encode(&m, &b), 0);
	assert_int_equal(wire_exec_start_decode(&decoded, buf_head(&b) + WIRE_HEADER_SIZE, b.len - WIRE_HEADER_SIZE),
			 0);
	assert_int_equal(place_from_wire(&got, &decoded), 0);
	assert_memory_equal(&got, &want, sizeof(got));
	assert_int_equal(place_enter(&got, &e), 0);
	/* an entry's name is a name */
	(void)strcpy(want.entries[0].name, "../x");
	want.n_entries = 1;
	place_to_wire(&want, &m, entries);
	assert_int_equal(place_from_wire(&got, &m), -EPROTO);
	want.n_entries = 0;
	(void)strcpy(want.dir, "relative");
	place_to_wire(&want, &m, entries);
	assert_int_equal(place_from_wire(&got, &m), -EPROTO);
	buf_release(&b);
}

static void a_directory_that_is_not_there_is_told(void **state)
{
	struct place want = place_on("boot", EXT4);
	struct err e = {0};

	(void)strcpy(want.dir, "/no/such/directory");
	assert_int_equal(place_enter(&want, &e), -ENOENT);
	assert_int_equal(e.reason, REASON_DIRECTORY);
}

static void any_directory_will_do_if_the_user_says_so(void **state)
{
	struct place p;
	struct err e = {0};
	char dir[64];

	assert_int_equal(place_any(&p, "relative", &e), -EINVAL);
	assert_int_equal(e.reason, REASON_DIRECTORY);
	assert_int_equal(place_any(&p, "/proc", &e), 0);
	assert_int_equal(place_enter(&p, &e), 0);
	assert_string_equal(getcwd(dir, sizeof(dir)), "/proc");
	assert_int_equal(chdir("/"), 0);
}

static void some_commands_need_no_directory(void **state)
{
	static const char *const fit[][5] = {{"uname", "-n"},
					     {"/usr/bin/id"},
					     {"date", "+%F-%r"},
					     {"date", "--rfc-3339=ns"},
					     {"date", "-u", "file"},
					     {"ps", "-F"},
					     {"cat", "/etc/hostname"},
					     {"tail", "-n", "5", "/x"},
					     {"ls", "-l", "/tmp"},
					     {"df", "-h"},
					     {"sort", "-u"},
					     {"grep", "-c", "x", "/etc/passwd"},
					     {"gzip"},
					     {"python3", "--version"}};
	static const char *const none_fit[][5] = {{"ls"},
						  {"ls", "-l"},
						  {"ls", "/tmp", "x"},
						  {"cat", "x"},
						  {"tail", "-n", "5", "x"},
						  {"cat", "5"},
						  {"sort", "-ox"},
						  {"grep", "x", "y"},
						  {"grep", "-r", "x"},
						  {"grep", "-ex", "y"},
						  {"./x", "--version"},
						  {"./uname"},
						  {"/home/x/uname"},
						  {"uname "},
						  {"date", "-ur", "file"},
						  {"date", "--ref=x"},
						  {"date", "-u", "--file", "x"},
						  {""}};
	char dir[64];
	size_t i;

	for (i = 0; i < ARRAY_SIZE(fit); i++)
		assert_true(anywhere_fits((char **)(uintptr_t)fit[i]));
	for (i = 0; i < ARRAY_SIZE(none_fit); i++)
		assert_false(anywhere_fits((char **)(uintptr_t)none_fit[i]));
	assert_int_equal(anywhere_enter(), 0);
	assert_null(getcwd(dir, sizeof(dir)));
	assert_int_equal(open("x", O_WRONLY | O_CREAT | O_CLOEXEC, 0600), -1);
	assert_int_equal(chdir("/"), 0);
}

static void read_table(struct mounts *ret, const char *text)
{
	char path[40];
	int p[2];

	assert_int_equal(pipe(p), 0);
	assert_int_equal(write(p[1], text, strlen(text)), strlen(text));
	(void)close(p[1]);
	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d", p[0]);
	assert_int_equal(mounts_read(ret, path), 0);
	(void)close(p[0]);
}

static void mounts_are_the_same_only_with_proof(void **state)
{
	static const struct {
		const char *path;
		bool on_one_kernel, on_two;
	} cases[] = {
	    {"/", true, false},     {"/usr/bin", true, false}, {"/run", false, false}, {"/run/hidden", false, false},
	    {"/runs", true, false}, {"/a b", false, false},    {"/srv", false, false}, {"/home", false, false},
	    {"/opt/x", true, true}, {"/near", false, false},   {"/ceph", true, true}};
	struct mounts a, b;

	read_table(&a, "2 1 8:1 / / rw shared:1 - ext4 /dev/sda1 rw\n"
		       "3 2 0:9 / /run/hidden rw - tmpfs tmpfs rw\n"
		       "4 2 0:10 / /run rw - tmpfs tmpfs rw\n"
		       "5 2 0:11 / /a\\040b rw - tmpfs tmpfs rw\n"
		       "6 2 0:12 / /home rw - nfs4 server:/home rw,addr=10.0.0.1\n"
		       "7 2 0:13 / /opt ro - nfs4 server:/opt ro,addr=10.0.0.1,x\n"
		       "8 2 0:14 / /near ro - nfs4 server:/near ro,addr=10.0.0.1\n"
		       "9 2 0:15 / /ceph rw - ceph 10.0.0.2:/ rw\n");
	read_table(&b, "12 11 8:1 / / rw - ext4 /dev/sda1 rw\n"
		       "13 12 0:9 / /run/hidden rw - tmpfs tmpfs rw\n"
		       "14 12 8:1 /other /srv rw - ext4 /dev/sda1 rw\n"
		       "16 12 0:22 / /home rw - nfs4 server:/home rw,addr=10.0.0.1\n"
		       "17 12 0:23 / /opt ro - nfs4 server:/opt ro,addr=10.0.0.1\n"
		       "18 12 0:24 / /near ro - nfs4 server:/near ro,addr=10.0.0.11\n"
		       "19 12 0:25 / /ceph rw - ceph 10.0.0.2:/ rw\n");
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
		if (mounts_agree(&a, &b, cases[i].path, true) != cases[i].on_one_kernel ||
		    mounts_agree(&a, &b, cases[i].path, false) != cases[i].on_two)
			fail_msg("%s", cases[i].path);
	mounts_release(&a);
	mounts_release(&b);
}

static void frames_come_in_pieces(void **state)
{
	struct wire_exec_signal m = {.id = 5, .signo = 15, .group = 1}, got;
	struct frames f, out;
	struct wire_header h;
	uint8_t *body;
	size_t i;
	int pair[2];

	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair), 0);
	frames_init(&f, pair[0], WIRE_FROM_CALLER);
	frames_init(&out, pair[1], WIRE_FROM_EXECUTOR);
	assert_int_equal(frames_fill(&f), -EAGAIN);
	assert_int_equal(wire_exec_signal_encode(&m, &out.out), 0);
	for (i = 0; i + 1 < out.out.len; i++) {
		assert_int_equal(write(pair[1], buf_head(&out.out) + i, 1), 1);
		assert_int_equal(frames_fill(&f), 0);
		assert_int_equal(frames_next(&f, &h, &body), 0);
	}
	assert_int_equal(write(pair[1], buf_head(&out.out) + i, 1), 1);
	assert_int_equal(frames_fill(&f), 0);
	assert_int_equal(frames_next(&f, &h, &body), 1);
	assert_int_equal(frame_id(body, h.length), 5);
	/* passed on with another number, and nothing else is changed */
	buf_clear(&out.out);
	assert_int_equal(frame_pass(&out.out, &h, body, 0x01020304), 0);
	assert_int_equal(
	    wire_exec_signal_decode(&got, buf_head(&out.out) + WIRE_HEADER_SIZE, out.out.len - WIRE_HEADER_SIZE), 0);
	assert_int_equal(got.id, 0x01020304);
	assert_int_equal(got.signo, 15);
	assert_int_equal(got.group, 1);
	assert_int_equal(frames_next(&f, &h, &body), 0);
	/* what the other end may not send */
	assert_int_equal(write(pair[1], "\x04\0\0\0\xc7\x02\0\0\0\0\0\0", 12), 12); /* EXEC_STARTED, or so */
	assert_int_equal(frames_fill(&f), 0);
	assert_int_equal(frames_next(&f, &h, &body), -EPROTO);
	(void)close(pair[1]);
	assert_int_equal(frames_fill(&f), -EPIPE);
	(void)close(pair[0]);
	frames_release(&f);
	frames_release(&out);
}

static void a_broker_is_found_by_its_name(void **state)
{
	char name[64];
	int listening, fd;

	(void)snprintf(name, sizeof(name), "/a/test/%d", getpid());
	assert_int_equal(broker_connect(name, 0), -ECONNREFUSED);
	listening = broker_listen(name, 0);
	assert_true(listening >= 0);
	assert_int_equal(broker_listen(name, 0), -EADDRINUSE);
	assert_int_equal(broker_connect(name, 1), -ECONNREFUSED);
	fd = broker_connect(name, 0);
	assert_true(fd >= 0);
	(void)close(fd);
	(void)close(listening);
	assert_int_equal(broker_connect(name, 0), -ECONNREFUSED);
	listening = broker_listen(nullptr, 0);
	fd = broker_connect_to(listening);
	assert_true(listening >= 0 && fd >= 0);
	(void)close(fd);
	(void)close(listening);
}

/* A file that is open is found again by what is said of it, at the same place, and no other is taken for it. */
static void a_file_is_opened_again(void **state)
{
	static struct descriptor d, said, there;
	static char word[DESCRIPTOR_WORD];
	char path[] = "/tmp/godwit with blanks XXXXXX";
	int fd = mkstemp(path), again;
	struct err e = {0};

	assert_int_equal(write(fd, "0123456789", 10), 10);
	assert_int_equal(lseek(fd, 4, SEEK_SET), 4);
	assert_int_equal(descriptor_look(&d, fd), 0);
	assert_int_equal(descriptor_print(&d, word), 0);
	assert_int_equal(descriptor_scan(&said, word), 0);
	assert_memory_equal(&d, &said, sizeof(d));
	again = descriptor_open(&said, nullptr, &e);
	assert_true(again >= 0 && lseek(again, 0, SEEK_CUR) == 4);
	(void)close(again);
	there = d; /* another machine, whose disk happens to have the same numbers; then a server that both see */
	(void)strcpy(there.boot, "another");
	assert_false(descriptor_same(&d, &there));
	there.fs_type = NFS;
	assert_true(descriptor_same(&d, &there));
	there.ino++;
	assert_false(descriptor_same(&d, &there));
	assert_int_equal(unlink(path), 0);
	assert_int_equal(mkfifo(path, 0600), 0); /* does not hold us up */
	assert_true(descriptor_open(&said, nullptr, &e) < 0);
	assert_non_null(strstr(e.text, path));
	assert_int_equal(unlink(path), 0);
	(void)close(fd);
	assert_int_equal(descriptor_scan(&said, "3 f 1"), -EPROTO);
	assert_int_equal(descriptor_scan(&said, ""), -EPROTO);
}

/* What a command has not read stays in the pipe, however much of it was sent; another reader is noticed. */
static void a_pipe_keeps_what_is_not_read(void **state)
{
	int p[2], kept = dup(0);
	struct err e = {0};
	struct input in;
	char b[100];

	assert_int_equal(pipe2(p, O_CLOEXEC), 0);
	assert_int_equal(dup2(p[0], 0), 0);
	assert_int_equal(write(p[1], "one two ", 8), 8);
	input_init(&in, true);
	input_count(&in);
	in.credit = 100;
	assert_int_equal(input_read(&in, b, 4), 4);
	assert_true(in.more);
	assert_int_equal(input_read(&in, b, sizeof(b)), 4);
	assert_memory_equal(b, "two ", 4);
	assert_int_equal(input_read(&in, b, sizeof(b)), -1);
	assert_int_equal(errno, EAGAIN);
	assert_int_equal(write(p[1], "three", 5), 5);
	assert_int_equal(input_read(&in, b, sizeof(b)), 5);
	assert_int_equal(input_used(&in, 4, &e), 0);
	assert_int_equal(write(p[1], "!", 1), 1);
	(void)close(p[1]);
	assert_int_equal(input_read(&in, b, sizeof(b)), 1);
	assert_int_equal(input_read(&in, b, sizeof(b)), 0);
	assert_int_equal(input_end(&in, 8, &e), 0);
	assert_int_equal(read(0, b, sizeof(b)), 6);
	assert_memory_equal(b, "three!", 6);
	assert_int_equal(input_end(&in, 9, &e), -EBUSY); /* which we have read ourselves */
	input_release(&in);
	assert_int_equal(dup2(kept, 0), 0);
	(void)close(kept);
	(void)close(p[0]);
}

static pid_t distance(pid_t a, pid_t b, pid_t pid_max)
{
	return MIN(abs(a - b), pid_max - abs(a - b));
}

static void descendants_of_commands_are_far_apart(void **)
{
	static const pid_t ranges[] = {32768, 65536, 1000000, 4194304};
	static bool taken[65536];

	for (const pid_t *max = ranges; max < ranges + ARRAY_SIZE(ranges); max++) {
		const struct init init = {.pid_max = *max, .step = init_find_step(*max)};
		pid_t first = init_first_descendant(&init, 1000);

		memset(taken, 0, sizeof(taken));
		for (pid_t d = 1; d < *max - 1000 && d < 65536; d++) {
			pid_t start = init_first_descendant(&init, 1000 + d);

			assert_in_range(start, 0, *max - 1);
			assert_true(distance(start, 1000 + d, *max) >= *max / 4);
			assert_true(distance(start, first, *max) >= *max / 10 / d);
			if (*max <= (pid_t)sizeof(taken)) {
				assert_false(taken[start]);
				taken[start] = true;
			}
		}
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(on_one_kernel_numbers_are_exact),
	    cmocka_unit_test(disks_of_two_machines_are_never_the_same),
	    cmocka_unit_test(what_is_served_may_be_the_same),
	    cmocka_unit_test(a_place_survives_the_wire),
	    cmocka_unit_test(a_directory_that_is_not_there_is_told),
	    cmocka_unit_test(any_directory_will_do_if_the_user_says_so),
	    cmocka_unit_test(some_commands_need_no_directory),
	    cmocka_unit_test(mounts_are_the_same_only_with_proof),
	    cmocka_unit_test(a_file_is_opened_again),
	    cmocka_unit_test(a_pipe_keeps_what_is_not_read),
	    cmocka_unit_test(descendants_of_commands_are_far_apart),
	    cmocka_unit_test(frames_come_in_pieces),
	    cmocka_unit_test(a_broker_is_found_by_its_name),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
