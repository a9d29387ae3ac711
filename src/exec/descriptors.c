/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See descriptors.h. */
#include "descriptors.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>
#include <unistd.h>
#include "../base/cleanup.h"
#include "../base/file.h"
#include "../files/files.h"
#include "far.h"
#include "place.h"

/* Those that open(2) may get again without creating or emptying anything. */
#define LASTING (O_ACCMODE | O_APPEND | O_DIRECTORY | O_DSYNC | O_SYNC | O_NOATIME)

static uint64_t ns_of(struct timespec t)
{
	return (uint64_t)t.tv_sec * 1000000000ULL + (uint64_t)t.tv_nsec;
}

bool descriptor_is_common_device(uint64_t mode, uint64_t rdev)
{
	static const unsigned minors[] = {3, 5, 7, 8, 9};

	for (size_t i = 0; S_ISCHR(mode) && major(rdev) == 1 && i < ARRAY_SIZE(minors); i++)
		if (minor(rdev) == minors[i])
			return true;
	return false;
}

static int look(struct descriptor *ret, int fd, bool syncs)
{
	int flags = fcntl(fd, F_GETFL);
	char link[40], boot[80] = "";
	struct statfs fs;
	struct stat st;
	off_t offset;
	ssize_t n;

	*ret = (struct descriptor){.number = fd, .kind = DESCRIPTOR_FILE, .flags = flags & LASTING};
	if (flags < 0 || fstat(fd, &st) < 0)
		return -errno;
	if (flags & O_PATH ||
	    (!S_ISREG(st.st_mode) && !S_ISDIR(st.st_mode) && !descriptor_is_common_device(st.st_mode, st.st_rdev)))
		return -ENOTSUP;
	if (fstatfs(fd, &fs) < 0)
		return -errno;
	ret->fs_type = (uint64_t)fs.f_type & UINT32_MAX;
	/* What was written here lately must be on the server before another node looks. */
	if (syncs && S_ISREG(st.st_mode) && place_is_shared_type(ret->fs_type) && fsync(fd) == 0)
		(void)fstat(fd, &st);
	offset = S_ISREG(st.st_mode) ? lseek(fd, 0, SEEK_CUR) : 0;
	ret->offset = offset < 0 ? 0 : (uint64_t)offset;
	ret->mode = st.st_mode;
	ret->dev = st.st_dev;
	ret->ino = st.st_ino;
	ret->rdev = st.st_rdev;
	ret->size = (uint64_t)st.st_size;
	ret->mtime_ns = ns_of(st.st_mtim);
	ret->ctime_ns = ns_of(st.st_ctim);
	if (file_read_small("/proc/sys/kernel/random/boot_id", boot, sizeof(boot)) > 0)
		(void)snprintf(ret->boot, sizeof(ret->boot), "%.*s", (int)strcspn(boot, "\n"), boot);
	(void)snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
	n = st.st_nlink ? readlink(link, ret->path, sizeof(ret->path) - 1) : 0;
	ret->path[n > 0 && ret->path[0] == '/' ? n : 0] = '\0';
	return 0;
}

int descriptor_look(struct descriptor *ret, int fd)
{
	return look(ret, fd, true);
}

/* ---- as words ---------------------------------------------------------------------------------------------------- */

#define X " %" PRIx64
#define FORMAT "%d %c %d %d %x" X X X X X X X X X

int descriptor_print(const struct descriptor *d, char word[static DESCRIPTOR_WORD])
{
	int n = snprintf(word, DESCRIPTOR_WORD, FORMAT " %s %s", d->number, (char)d->kind, d->needed, d->same,
			 (unsigned)d->flags, d->offset, d->mode, d->dev, d->ino, d->rdev, d->size, d->mtime_ns,
			 d->ctime_ns, d->fs_type, *d->boot ? d->boot : "-", d->path);

	return n < DESCRIPTOR_WORD ? 0 : -ENAMETOOLONG;
}

int descriptor_scan(struct descriptor *ret, const char *word)
{
	int needed, n = 0;
	unsigned flags;
	char kind;

	*ret = (struct descriptor){.number = -1};
	if (sscanf(word, FORMAT " %64s%n", &ret->number, &kind, &needed, &ret->same, &flags, &ret->offset, &ret->mode,
		   &ret->dev, &ret->ino, &ret->rdev, &ret->size, &ret->mtime_ns, &ret->ctime_ns, &ret->fs_type,
		   ret->boot, &n) != 15 ||
	    word[n] != ' ' || strlen(word + n + 1) >= sizeof(ret->path))
		return -EPROTO;
	memcpy(ret->path, word + n + 1, strlen(word + n + 1) + 1);
	ret->kind = (enum descriptor_kind)kind;
	ret->needed = needed;
	ret->flags = (int)flags & LASTING;
	if (ret->number < 0 || ret->number >= DESCRIPTORS_END || (*ret->path && *ret->path != '/'))
		return -EPROTO;
	switch (ret->kind) {
	case DESCRIPTOR_PIPE:
		return ret->number == 0 ? 0 : -EPROTO;
	case DESCRIPTOR_SAME:
		return ret->number > 1 && ret->same >= 0 && ret->same < 3 ? 0 : -EPROTO;
	case DESCRIPTOR_FILE:
		return 0;
	case DESCRIPTOR_TURNS:
		return ret->number == 1 || ret->number == 2 ? 0 : -EPROTO;
	case DESCRIPTOR_WATCHED:
		return ret->number == 1 ? 0 : -EPROTO;
	}
	return -EPROTO;
}

/* ---- on the other node ------------------------------------------------------------------------------------------- */

bool descriptor_same(const struct descriptor *there, const struct descriptor *here)
{
	if ((there->mode & S_IFMT) != (here->mode & S_IFMT))
		return false;
	if (S_ISCHR(there->mode))
		return there->rdev == here->rdev;
	if (*there->boot && !strcmp(there->boot, here->boot))
		return there->dev == here->dev && there->ino == here->ino;
	return (place_is_shared_type(there->fs_type) || place_is_shared_type(here->fs_type)) &&
	       there->ino == here->ino && (there->mtime_ns == here->mtime_ns || there->ctime_ns == here->ctime_ns) &&
	       (S_ISDIR(there->mode) || there->size == here->size);
}

int descriptor_open(const struct descriptor *d, const char *view_of, struct err *e)
{
	_cleanup_close_ int fd = -1;
	struct descriptor here;
	int r;

	if (!*d->path)
		return err_set(e, -ENOENT, "descriptor %d is a file without a name", d->number);
	/* A pipe or device of that name must not hold us up, nor become our terminal. */
	fd = open(d->path, d->flags | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);
	r = fd < 0 ? -errno : look(&here, fd, !view_of);
	if (r < 0)
		return err_set(e, r, "descriptor %d is %.200s, which cannot be opened there: %s", d->number, d->path,
			       strerror(-r));
	if (!descriptor_same(d, &here) && !(view_of && here.ino == files_ino(view_of, d->dev, d->ino)))
		return err_set(e, -EXDEV, "descriptor %d is %.200s, which is another file there", d->number, d->path);
	if ((S_ISREG(d->mode) && lseek(fd, (off_t)d->offset, SEEK_SET) < 0) || fcntl(fd, F_SETFL, d->flags) < 0)
		return err_set(e, -errno, "descriptor %d cannot be made as it was: %s", d->number, strerror(errno));
	return take_fd(&fd);
}

int descriptor_open_far(const struct descriptor *d, const char *node)
{
	_cleanup_close_ int fd = -1;
	char path[2 * PATH_MAX], root[PATH_MAX];
	struct stat st;

	if (!*d->path || far_root(node, root) < 0)
		return -ENOENT;
	(void)snprintf(path, sizeof(path), "%s%s", root, d->path);
	fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);
	/* It may have got another name since, and another file that one. */
	if (fd < 0 || fstat(fd, &st) < 0 || !S_ISREG(st.st_mode) || (uint64_t)st.st_size != d->size ||
	    ns_of(st.st_mtim) != d->mtime_ns || lseek(fd, (off_t)d->offset, SEEK_SET) < 0)
		return -ENOENT;
	return take_fd(&fd);
}
