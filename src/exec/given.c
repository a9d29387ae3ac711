/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See given.h. */
#include "given.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/kcmp.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>
#include "../base/file.h"
#include "descriptors.h"
#include "input.h"
#include "turns.h"

/* Scripts use the descriptors below this one. Higher ones are mostly what editors and terminals have left open. */
constexpr int SCRIPTS_END = 16;

#define SHARED_INPUT "others may read the command's input meanwhile (give it an input of its own, or use --no-stdin)"

bool given_same_file(int a, int b)
{
	struct stat x, y;
	long r = syscall(SYS_kcmp, getpid(), getpid(), KCMP_FILE, a, b);

	if (r == 0)
		return true;
	/* Opened twice, a pipe or terminal still is one stream; a file only if both append. */
	return fstat(a, &x) == 0 && fstat(b, &y) == 0 && x.st_dev == y.st_dev && x.st_ino == y.st_ino &&
	       (!S_ISREG(x.st_mode) || fcntl(a, F_GETFL) & fcntl(b, F_GETFL) & O_APPEND);
}

/* Does a word of the command name the descriptor, as /dev/fd/63 or, for a shell, <&3? */
static bool is_named(int fd, char *const argv[])
{
	static const char *const forms[] = {"/dev/fd/", "/proc/self/fd/", "<&", ">&", "-u ", "-u"};
	char text[32];
	const char *p;

	for (size_t i = 0; i < ARRAY_SIZE(forms); i++) {
		(void)snprintf(text, sizeof(text), "%s%d", forms[i], fd);
		for (char *const *word = argv; *word; word++)
			for (p = *word; (p = strstr(p, text)); p++)
				if (p[strlen(text)] < '0' || p[strlen(text)] > '9')
					return true;
	}
	return false;
}

static bool parent_has(int fd)
{
	return syscall(SYS_kcmp, getpid(), getppid(), KCMP_FILE, fd, fd) == 0 || errno != EBADF;
}

static bool holds_lock(int fd)
{
	char path[48], text[1024];

	(void)snprintf(path, sizeof(path), "/proc/self/fdinfo/%d", fd);
	return file_read_small(path, text, sizeof(text)) <= 0 || strstr(text, "\nlock:");
}

/* Was it opened for this command alone? What our parent has, too, was not, nor was a lock that is held by being open.
 */
static bool is_ours(int fd)
{
	return !parent_has(fd) && !holds_lock(fd);
}

/* Another node has an offset of its own. It would write over what others write meanwhile, and read what they read.
 * Unless the check is strict, readers may go while no rival is in sight, as a clash is noticed when they end. */
static int check_offset(const struct descriptor *d, bool strict, struct err *e)
{
	bool reads = (d->flags & O_ACCMODE) != O_WRONLY,
	     overwrites = (d->flags & O_ACCMODE) != O_RDONLY && !(d->flags & O_APPEND);
	int fd = d->number;

	if (!S_ISREG(d->mode) || !(reads || overwrites) || !turns_parent_has(fd))
		return 0;
	if (!d->needed && (holds_lock(fd) || (reads && !strict)))
		return 0;
	if (strict || overwrites || fd ? turns_others_wait(fd) : !turns_has_rival(fd))
		return 0;
	if (!fd)
		return err_set(e, -EBUSY, SHARED_INPUT);
	return err_set(
	    e, -EBUSY,
	    "descriptor %d of the command is a file that others may use meanwhile, at an offset that another node "
	    "cannot share (open it for this command alone, append with %d>>FILE, or close it with %d>&-)",
	    fd, fd, fd);
}

/* The descriptor of `flock [OPTION]... NUMBER`, or nullptr. Its lock would end with the command. */
static const char *locked_for_caller(char *const argv[])
{
	const char *slash = strrchr(*argv, '/'), *last = "";

	if (strcmp(slash ? slash + 1 : *argv, "flock") != 0)
		return nullptr;
	while (*++argv) {
		last = *argv;
		if (*last != '-' && last[strspn(last, "0123456789.")])
			return nullptr;
	}
	return *last && *last != '-' ? last : nullptr;
}

static const char *what_is(int fd)
{
	struct stat st;

	if (fstat(fd, &st) < 0 || S_ISREG(st.st_mode) || S_ISDIR(st.st_mode))
		return "a file";
	if (S_ISFIFO(st.st_mode))
		return "a pipe";
	if (S_ISSOCK(st.st_mode))
		return "a socket";
	return S_ISCHR(st.st_mode) ? "a device" : "something";
}

static int add(struct given *g, size_t *n, const struct descriptor *d)
{
	static char word[DESCRIPTOR_WORD];
	int r = descriptor_print(d, word);

	if (r == 0 && !(g->words[*n] = strdup(word)))
		r = -ENOMEM;
	*n += r == 0;
	return r;
}

static int add_input(struct given *g, size_t *n, bool strict, struct err *e)
{
	static struct descriptor d;
	struct stat st;

	if (fstat(0, &st) < 0)
		return 0;
	if (input_can_be_counted()) {
		if (strict && turns_parent_has(0) && turns_has_rival(0))
			return err_set(e, -EBUSY, SHARED_INPUT);
		d = (struct descriptor){.number = 0, .kind = DESCRIPTOR_PIPE};
		return add(g, n, &d);
	}
	if (S_ISSOCK(st.st_mode))
		return err_set(e, -ENOTSUP,
			       "the command's input is a socket with messages, which another node cannot have (use a "
			       "pipe, or --no-stdin)");
	if (!S_ISREG(st.st_mode) || descriptor_look(&d, 0) < 0)
		return 0;
	d.needed = true;
	if (check_offset(&d, strict, e) < 0)
		return e->code;
	d.needed = false; /* It can also come as a stream. */
	return add(g, n, &d);
}

/* Decides whether the command can write to the file by an offset of its own. */
static enum descriptor_kind output_kind(const struct descriptor *d)
{
	struct stat st;

	if (d->flags & O_APPEND) /* Clients of Ceph append at the size that they have last heard of. */
		return d->fs_type == CEPH_SUPER_MAGIC ? DESCRIPTOR_WATCHED : DESCRIPTOR_FILE;
	/* The processes of another user, who may have opened the file, cannot be examined. */
	if (fstat(d->number, &st) < 0 || (geteuid() != 0 && st.st_uid != geteuid()) || given_same_file(0, d->number))
		return DESCRIPTOR_WATCHED;
	if (!turns_parent_has(d->number))
		return turns_is_alone(d->number) ? DESCRIPTOR_FILE : DESCRIPTOR_WATCHED;
	return d->offset == d->size && turns_others_wait(d->number) ? DESCRIPTOR_TURNS : DESCRIPTOR_WATCHED;
}

/* A command that has its output file itself can recognise it, seek in it, and read what it has written. */
static int add_output(struct given *g, size_t *n, int fd, struct err *e)
{
	static struct descriptor d;
	int r;

	if (fd == 2 && g->has_output && given_same_file(1, 2)) {
		d = (struct descriptor){.number = 2, .kind = DESCRIPTOR_SAME, .same = 1, .needed = true};
	} else if (proc_fd_type(getpid(), fd) == S_IFREG && descriptor_look(&d, fd) == 0 && *d.path) {
		d.kind = output_kind(&d);
	} else {
		return 0;
	}
	if (fd == 2 && d.kind == DESCRIPTOR_WATCHED)
		return 0;
	g->has_output |= fd == 1;
	r = add(g, n, &d);
	return r < 0 ? err_set(e, r, "descriptor %d of the command cannot be described: %s", fd, strerror(-r)) : 0;
}

/* Which of 0, 1 and 2 is the same open file, or -1. */
static int like_a_stream(unsigned open, int fd, bool opened_anew)
{
	for (int i = 0; i < 3; i++)
		if (open >> i & 1 && (syscall(SYS_kcmp, getpid(), getpid(), KCMP_FILE, fd, i) == 0 ||
				      (opened_anew && given_same_file(fd, i))))
			return i;
	return -1;
}

/* A lower descriptor above 2 that is the same open file, or 0. */
static int like_another(int fd)
{
	for (int i = 3; i < fd && fd < DESCRIPTORS_END; i++)
		if (!(fcntl(i, F_GETFD) & FD_CLOEXEC) && syscall(SYS_kcmp, getpid(), getpid(), KCMP_FILE, fd, i) == 0)
			return i;
	return 0;
}

static int add_one(struct given *g, size_t *n, unsigned open, int fd, char *const argv[], const char *script,
		   bool strict, struct err *e)
{
	static struct descriptor d;
	bool needed = is_named(fd, argv) || is_named(fd, (char *[]){(char *)(uintptr_t)script, nullptr}) || is_ours(fd);
	int same = like_a_stream(open, fd, false), r = same < 0 ? descriptor_look(&d, fd) : 0;

	if (r < 0) /* opened anew, a terminal or pipe still is what one of the three is */
		same = like_a_stream(open, fd, true);
	if (same >= 0) {
		d = (struct descriptor){.number = fd, .kind = DESCRIPTOR_SAME, .same = same};
		r = 0;
	} else {
		d.same = like_another(fd);
	}
	d.needed = needed;
	g->unsure |= !needed && same < 0;
	if (r == 0 && same < 0 && check_offset(&d, strict, e) < 0)
		return e->code;
	d.needed |= strict && r == 0;
	if (r == 0 && fd < DESCRIPTORS_END && *n < DESCRIPTORS_MAX)
		r = add(g, n, &d);
	else if (r == 0)
		r = -EMFILE;
	if (r == 0 || !needed)
		return 0;
	if (r == -EMFILE)
		return err_set(e, r,
			       "descriptor %d of the command is not passed on: only %d are, with numbers below %d", fd,
			       DESCRIPTORS_MAX, DESCRIPTORS_END);
	return err_set(e, r,
		       "descriptor %d of the command is %s of this node, which another one cannot have (if the command "
		       "does not need it, close it with %d>&-)",
		       fd, what_is(fd), fd);
}

void given_release(struct given *g)
{
	for (size_t i = 0; g->words && g->words[i]; i++)
		free(g->words[i]);
	free(take_ptr(g->words));
}

int given_find(struct given *ret, unsigned open, bool input, bool view, char *const argv[], const char *script,
	       bool strict, struct err *e)
{
	_cleanup_closedir_ DIR *dir = opendir("/proc/self/fd");
	const struct dirent *de;
	size_t n = 0;
	int r, fd;

	*ret = (struct given){.words = calloc(DESCRIPTORS_MAX + 1, sizeof(*ret->words))};
	if (!ret->words)
		return err_set(e, -ENOMEM, "out of memory");
	if (locked_for_caller(argv))
		return err_set(e, -EBUSY, "flock can lock descriptor %s for its caller only on this node",
			       locked_for_caller(argv));
	r = input ? add_input(ret, &n, strict, e) : 0;
	for (fd = 1; fd <= 2 && view && r == 0; fd++)
		r = open >> fd & 1 ? add_output(ret, &n, fd, e) : 0;
	while (r == 0 && dir && (de = readdir(dir))) {
		fd = *de->d_name == '.' ? -1 : (int)strtol(de->d_name, nullptr, 10);
		/* What we have opened ourselves closes when a program is executed, so nobody gave it to us. */
		if (fd > 2 && !(fcntl(fd, F_GETFD) & FD_CLOEXEC))
			r = add_one(ret, &n, open, fd, argv, script, strict && fd < SCRIPTS_END, e);
	}
	if (!n)
		given_release(ret);
	return r;
}
