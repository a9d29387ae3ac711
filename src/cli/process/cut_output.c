/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See cut_output.h. */
#include "cut_output.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

struct copy {
	struct copy *next;
	int fd; /* of the file that was cut */
	off_t start; /* of the present try's output in that file */
	bool is_log;
	char path[PATH_MAX];
};

static struct copy *copies;

/* The inherited descriptor may be open only for writing. */
static FILE *read_from(int fd, off_t at)
{
	_cleanup_fclose_ FILE *f = nullptr;
	char path[40];

	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
	f = fopen(path, "re");
	return f && fseeko(f, at, SEEK_SET) == 0 ? take_ptr(f) : nullptr;
}

/* The copy of a file without a name goes to /var/tmp. */
static int create_copy(struct copy *c)
{
	char link[40], name[PATH_MAX - 20] = "/var/tmp/godwit-output";
	struct stat st;
	ssize_t n;

	(void)snprintf(link, sizeof(link), "/proc/self/fd/%d", c->fd);
	if (fstat(c->fd, &st) == 0 && st.st_nlink && (n = readlink(link, name, sizeof(name) - 1)) > 0)
		name[n] = '\0';
	(void)snprintf(c->path, sizeof(c->path), "%s.lost-XXXXXX", name);
	return mkostemp(c->path, O_CLOEXEC);
}

int cut_output(int fd, off_t size, bool is_log)
{
	_cleanup_free_ struct copy *c = malloc(sizeof(*c));
	_cleanup_fclose_ FILE *from = c ? read_from(fd, 0) : nullptr;
	_cleanup_close_ int to = -1;
	ssize_t n;
	int r;

	if (!from)
		return -errno;
	*c = (struct copy){.next = copies, .fd = fd, .start = size, .is_log = is_log};
	to = create_copy(c);
	if (to < 0)
		return -errno;
	for (off_t at = size; (n = sendfile(to, fileno(from), &at, INT_MAX)) > 0;)
		;
	r = n < 0 || fsync(to) < 0 || ftruncate(fd, size) < 0 ? -errno : 0;
	if (r < 0)
		(void)unlink(c->path);
	else
		copies = take_ptr(c);
	return r;
}

bool cut_output_is_needless(int fd, off_t size)
{
	static constexpr char prefix[] = "godwit: ";
	_cleanup_fclose_ FILE *f = read_from(fd, size);
	char line[2000];
	bool any = false;

	for (; f && fgets(line, sizeof(line), f); any = true)
		if (strncmp(line, prefix, strlen(prefix)) != 0 && strcmp(line, "Killed\n") != 0)
			return false;
	return any;
}

void cut_output_note_start(void)
{
	struct stat st;

	for (struct copy *c = copies; c; c = c->next)
		if (fstat(c->fd, &st) == 0)
			c->start = st.st_size;
}

static bool has_come_again(const struct copy *c)
{
	_cleanup_fclose_ FILE *earlier = fopen(c->path, "re"), *now = read_from(c->fd, c->start);
	char a[BUFSIZ], b[BUFSIZ];

	if (!earlier || !now)
		return false;
	for (size_t n; (n = fread(a, 1, sizeof(a), earlier));)
		if (fread(b, 1, n, now) != n || memcmp(a, b, n) != 0)
			return false;
	return !ferror(earlier);
}

bool cut_output_has_come_again(void)
{
	bool all = true;

	while (copies) {
		_cleanup_free_ struct copy *c = copies;

		copies = c->next;
		if (has_come_again(c)) {
			(void)unlink(c->path);
			continue;
		}
		(void)fprintf(stderr,
			      "godwit: a lost try has written output that the last one has not; it is in %s%s\n",
			      c->path, c->is_log ? "" : ". If the command resumes by itself, give it --repeat-output");
		all &= c->is_log;
	}
	return all;
}
