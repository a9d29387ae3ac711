/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Files that the process maps and does not write by that mapping: on a host it would never see what is written there.
 * Promise: as long as it is on a host nobody can write them; who wants to is held up by the kernel until it is home,
 * which takes some ms. Must not: hold a lease on a file that nobody needs on a host any more, once the process is home.
 *
 * A read lease (base/leases.h) is only given while nobody has the file open for writing, or mapped so. An open() for
 * writing waits until it is given back, of which SIGIO tells.
 *
 * A process on disk reads nothing, and its image has no clean pages of files. So it gives a lease up for a writer.
 *
 * Private mappings of programs, libraries and packaged files get no lease. Every process has dozens, and to write such
 * a file in place crashes it at home, too.
 *
 * If the host is silent, a writer goes on after a while, and the guest misses its writes until it is home.
 * The leases of a process that ends while it has a young child may last a moment longer.
 */
#include "leases.h"
#include "home/shm/exclusive_shm.h"
#include "nscd.h"
#include "home/core/home_request.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/leases.h"
#include "base/log.h"
#include "image/at_home.h"
#include "image/twin.h"
#include "wire/reasons.h"

#define FILE_SEVERAL UINT32_MAX /* it has been mapped by ways that give it different numbers */

/* A file that nobody can write as long as the descriptor is open. */
struct shepherd_lease {
	int fd;
	dev_t dev;
	ino_t ino;
	uint32_t file; /* in s->maps; 0: it has not been mapped */
	bool given_up; /* while the process was on disk */
};

struct leases {
	struct shepherd_lease *v;
	size_t n;
	uint32_t *caches; /* files in s->maps that are nscd's */
	size_t caches_n;
	bool has_read_locks; /* since the process was last at home */
};

struct leases *leases_new(void)
{
	return calloc(1, sizeof(struct leases));
}

/* Parts of the names of files that need no lease. Nearly every program has one of them. */
static const char *const may_be_old[] = {
    /* SSSD always writes its cache of users and groups, and its readers expect that to be old. Each entry says until
     * when it holds, and what does not look right they ask the daemon. */
    "/var/lib/sss/mc/",
    /* The C library's tools replace these. With a lease, each program that starts would have to pass the gate. */
    "/gconv/gconv-modules.cache",
    "/etc/ld.so.cache",
};

/* A memfd, or memory without a file: its writers do not count as such. */
static bool is_memory(const struct stat *st)
{
	_cleanup_close_ int fd = memfd_create("godwit", MFD_CLOEXEC);
	struct stat own;

	return fd < 0 || fstat(fd, &own) < 0 || own.st_dev == st->st_dev;
}

/* In /usr or /opt, and only root may write it. Such files are replaced, and not written, when a package is upgraded.
 * Elsewhere root does write what others map: journald's files, for one. */
static bool is_packaged(const struct stat *st, const char *name)
{
	return st->st_uid == 0 && !(st->st_mode & (S_IWGRP | S_IWOTH)) && twin_name(name);
}

/* No lease is given, whether somebody writes the file or not. Overlayfs would give one although the file is mapped for
 * writing, once the writer has closed its descriptor; so it is among those that lease_take() refuses. */
static bool gives_none(int error)
{
	return error == -ENOLCK || error == -EACCES || error == -EINVAL;
}

static size_t find_lease(const struct shepherd *s, const struct stat *st)
{
	for (size_t i = 0; i < s->leases->n; i++) {
		if (s->leases->v[i].dev == st->st_dev && s->leases->v[i].ino == st->st_ino)
			return i;
	}
	return LEASE_NONE;
}

bool leases_has(const struct shepherd *s, const struct stat *st)
{
	return find_lease(s, st) != LEASE_NONE;
}

static bool is_cache(const struct leases *all, uint32_t file)
{
	for (size_t i = 0; i < all->caches_n; i++) {
		if (all->caches[i] == file)
			return true;
	}
	return false;
}

int leases_note_file(struct shepherd *s, size_t lease, uint32_t file)
{
	struct leases *all = s->leases;

	if (lease < all->n) {
		all->v[lease].file = all->v[lease].file && all->v[lease].file != file ? FILE_SEVERAL : file;
	} else if (lease == LEASE_NSCD && !is_cache(all, file)) {
		uint32_t *caches = reallocarray(all->caches, all->caches_n + 1, sizeof(*caches));

		if (!caches)
			return -ENOMEM;
		all->caches = caches;
		caches[all->caches_n++] = file;
	}
	return 0;
}

void leases_fit_page(const struct shepherd *s, const struct image_vma *v, uint64_t addr, uint8_t *page)
{
	if (addr == v->start && !v->offset && (v->flags & VMA_SHARED) && is_cache(s->leases, v->file))
		nscd_close_cache(page);
}

static bool may_be_cache(const char *link)
{
	char name[PATH_MAX];

	return nscd_is_place(maps_link_name(link, name, sizeof(name)));
}

/* Only nscd may open its caches. The process has got a descriptor from it. */
static bool holds_cache(const struct shepherd *s, int fd, const char *link)
{
	_cleanup_close_ int copy = may_be_cache(link) ? proc_copy_fd(s->pid, fd) : -1;
	struct nscd_head h;

	return copy >= 0 && pread(copy, &h, sizeof(h), 0) == sizeof(h) && nscd_is_head(&h);
}

static bool maps_cache(const struct shepherd *s, const struct image_vma *v, const char *link)
{
	struct nscd_head h;

	return may_be_cache(link) && maps_read_head(s->pid, v, &h, sizeof(h)) && nscd_is_head(&h);
}

/* Returns true if a file that gets no lease may be mapped on a host all the same. Git's packs are read-only, for one.
 */
static bool may_go_without(const struct stat *st, const char *name, bool shared)
{
	return is_packaged(st, name) || (!shared && !(st->st_mode & (S_IWUSR | S_IWGRP | S_IWOTH)));
}

static int lease_by_path(struct shepherd *s, const char *path, bool shared, size_t *ret)
{
	_cleanup_close_ int fd = -1;
	struct shepherd_lease *v;
	char text[PATH_MAX];
	const char *name = proc_path_inside(s->pid, maps_link_name(path, text, sizeof(text)));
	struct stat st;
	int r;

	*ret = LEASE_NONE;
	for (size_t i = 0; i < ARRAY_SIZE(may_be_old); i++) {
		if (strstr(name, may_be_old[i]))
			return 0;
	}
	if (stat(path, &st) < 0)
		return !shared && twin_name(name) ? 0 : -errno;
	if (!shared && (!S_ISREG(st.st_mode) || is_packaged(&st, name)))
		return 0;
	*ret = find_lease(s, &st);
	if (*ret != LEASE_NONE)
		return 0;
	if (exclusive_shm_has_file(s, &st) || is_memory(&st)) /* to open the former we would wait for ourselves */
		return -EBUSY;
	fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	if (fd < 0)
		return -errno;
	v = reallocarray(s->leases->v, s->leases->n + 1, sizeof(*v));
	if (!v)
		return -ENOMEM;
	s->leases->v = v;
	r = lease_take(fd);
	if (r < 0)
		return gives_none(r) && may_go_without(&st, name, shared) ? 0 : r;
	*ret = s->leases->n;
	v[s->leases->n++] = (struct shepherd_lease){.fd = take_fd(&fd), .dev = st.st_dev, .ino = st.st_ino};
	return 0;
}

int leases_take(struct shepherd *s, int fd, bool shared, size_t *ret)
{
	struct proc_fd info;
	const char *link;

	if (proc_read_fd(s->pid, fd, &info) < 0 || info.leased || (info.flags & O_ACCMODE) != O_RDONLY)
		return -EBUSY;
	link = proc_path(s->pid, "fd/%d", fd);
	*ret = LEASE_NSCD;
	return shared && holds_cache(s, fd, link) ? 0 : lease_by_path(s, link, shared, ret);
}

/* By a mapping of our own, as stat(2) tells another device than /proc/PID/maps on Btrfs and overlayfs. */
static bool is_file_of(const struct shepherd *s, const struct image_vma *v, const char *path)
{
	_cleanup_(maps_release) struct image_maps ours = {0};
	_cleanup_close_ int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	void *p = fd < 0 ? MAP_FAILED : mmap(nullptr, IMAGE_PAGE, PROT_NONE, MAP_PRIVATE, fd, 0);
	const struct image_vma *mine;

	if (p == MAP_FAILED)
		return false;
	mine = maps_read(&ours, getpid(), false, nullptr) == 0 ? maps_find(&ours, (uintptr_t)p) : nullptr;
	(void)munmap(p, IMAGE_PAGE);
	return mine && mine->file && ours.files[mine->file - 1].dev == s->maps.files[v->file - 1].dev &&
	       ours.files[mine->file - 1].ino == s->maps.files[v->file - 1].ino;
}

/* To follow a link in map_files takes CAP_CHECKPOINT_RESTORE of the machine, which few containers have. But it can be
 * read, and programs with a locale map a file of the C library in this way. */
static int lease_by_name(struct shepherd *s, const struct image_vma *v, const char *link, size_t *ret)
{
	char path[PATH_MAX + 40], name[PATH_MAX];
	_cleanup_close_ int fd = -1;
	struct stat st;

	(void)snprintf(path, sizeof(path), "%s%s", proc_path(s->pid, "root"),
		       proc_path_inside(s->pid, maps_link_name(link, name, sizeof(name))));
	fd = open(path, O_PATH | O_CLOEXEC);
	if (fd < 0 || fstat(fd, &st) < 0 || !S_ISREG(st.st_mode))
		return -EPERM;
	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
	return is_file_of(s, v, path) ? lease_by_path(s, path, v->flags & VMA_SHARED, ret) : -EPERM;
}

static bool is_mapped_as_code(const struct image_maps *m, uint32_t file)
{
	for (size_t i = 0; i < m->n; i++) {
		if (m->v[i].file == file && (m->v[i].prot & PROT_EXEC))
			return true;
	}
	return false;
}

static bool maps_data(const struct image_maps *m, const struct image_vma *v)
{
	return v->file && !(v->flags & (VMA_VDSO | VMA_VVAR | VMA_RING)) &&
	       ((v->flags & VMA_SHARED) || !is_mapped_as_code(m, v->file));
}

static bool maps_inode(const struct image_maps *m, uint64_t ino)
{
	for (size_t i = 0; i < m->n; i++) {
		if (m->v[i].file && m->files[m->v[i].file - 1].ino == ino)
			return true;
	}
	return false;
}

static bool maps_own_data(const struct shepherd *s)
{
	for (const struct image_vma *v = s->maps.v; v < s->maps.v + s->maps.n; v++) {
		char path[MAPS_LINK_SIZE], name[PATH_MAX];

		if (!maps_data(&s->maps, v))
			continue;
		maps_link(path, s->pid, v);
		if (!twin_name(proc_path_inside(s->pid, maps_link_name(path, name, sizeof(name)))))
			return true;
	}
	return false;
}

/* A write lease outlives its descriptor, so only /proc/locks is sure to show it. That takes some ms to read, so it is
 * not read again during the freeze, nor for packaged files. Btrfs shows another device there than elsewhere. */
static bool maps_file_with_write_lease(struct shepherd *s)
{
	_cleanup_fclose_ FILE *locks = !s->leases->has_read_locks && maps_own_data(s) ? fopen("/proc/locks", "re")
										      : nullptr;
	char line[200];
	uint64_t ino;

	while (locks && fgets(line, sizeof(line), locks)) {
		if (sscanf(line, "%*d: LEASE %*s WRITE %*d %*x:%*x:%" SCNu64, &ino) == 1 && maps_inode(&s->maps, ino))
			return true;
	}
	s->leases->has_read_locks = true;
	return false;
}

int leases_take_all(struct shepherd *s, struct err *e)
{
	if (maps_file_with_write_lease(s)) /* Our open() would break it, and SIGIO would kill the process. */
		return err_reason(e, REASON_SHARED_MEMORY, -EBUSY,
				  "process %d (%s) stays home: it has a write lease on a file that it maps", s->pid,
				  s->facts.comm);
	for (size_t i = 0; i < s->maps.n; i++) {
		const struct image_vma *v = &s->maps.v[i];
		char path[MAPS_LINK_SIZE], name[ERR_TEXT_MAX / 2];
		size_t lease = LEASE_NSCD;
		bool shared = v->flags & VMA_SHARED;
		int r;

		if (!maps_data(&s->maps, v) || (v->flags & (VMA_NAMELESS | VMA_AT_HOME)))
			continue;
		maps_link(path, s->pid, v);
		r = shared && maps_cache(s, v, path) ? 0 : lease_by_path(s, path, shared, &lease);
		if (r == -EPERM)
			r = lease_by_name(s, v, path, &lease);
		if (r == 0)
			r = leases_note_file(s, lease, v->file);
		if (r == -ENOENT) /* it has changed; there is another look when it stands */
			continue;
		if (r < 0 && !(shared && at_home_leave(s->pid, &s->maps, v->file)))
			return err_reason(e, REASON_SHARED_MEMORY, -EBUSY,
					  "process %d (%s) stays home: it maps %s for reading, %s%s", s->pid,
					  s->facts.comm, maps_link_name(path, name, sizeof(name)),
					  r == -EAGAIN || r == -EBUSY ? "which others may write"
								      : "and whether others write it cannot be known: ",
					  r == -EAGAIN || r == -EBUSY ? ""
					  : r == -ENOLCK              ? "this node has no leases there"
								      : strerror(-r));
	}
	return 0;
}

void leases_drop(struct shepherd *s)
{
	s->leases->has_read_locks = false;
	while (s->leases->n)
		lease_close(s->leases->v[--s->leases->n].fd);
}

void leases_drop_unmapped(struct shepherd *s)
{
	_cleanup_free_ bool *mapped = s->leases->n ? calloc(s->maps.files_n + 1, sizeof(*mapped)) : nullptr;
	size_t n = 0;

	if (!mapped)
		return;
	for (size_t i = 0; i < s->maps.n; i++)
		mapped[s->maps.v[i].file] |= s->maps.v[i].file != 0;
	for (size_t i = 0; i < s->leases->n; i++) {
		const struct shepherd_lease *l = &s->leases->v[i];

		if (l->file > s->maps.files_n || mapped[l->file])
			s->leases->v[n++] = *l;
		else
			lease_close(l->fd);
	}
	s->leases->n = n;
}

/* The signal for a lease goes to who has taken it. */
int leases_inherit(struct shepherd *s)
{
	int r = 0;

	for (size_t i = 0; r == 0 && i < s->leases->n; i++) {
		char path[40];
		int fd;

		(void)snprintf(path, sizeof(path), "/proc/self/fd/%d", s->leases->v[i].fd);
		fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
		r = fd < 0 ? -errno : lease_take(fd);
		(void)close(s->leases->v[i].fd);
		s->leases->v[i].fd = fd;
	}
	return r;
}

bool leases_any_broken(const struct shepherd *s)
{
	for (size_t i = 0; i < s->leases->n; i++) {
		if (!s->leases->v[i].given_up && lease_is_broken(s->leases->v[i].fd))
			return true;
	}
	return false;
}

static void give_up_broken(struct leases *all)
{
	for (struct shepherd_lease *l = all->v; l < all->v + all->n; l++) {
		if (l->given_up || !lease_is_broken(l->fd))
			continue;
		lease_drop(l->fd);
		l->given_up = true;
	}
}

int leases_take_again(struct shepherd *s, struct err *e)
{
	for (struct shepherd_lease *l = s->leases->v; l < s->leases->v + s->leases->n; l++) {
		char link[40], name[ERR_TEXT_MAX / 2];

		l->given_up = l->given_up && lease_take(l->fd) < 0;
		if (!l->given_up)
			continue;
		(void)snprintf(link, sizeof(link), "/proc/self/fd/%d", l->fd);
		return err_reason(e, REASON_SHARED_MEMORY, -EBUSY,
				  "process %d (%s) can only go home: it maps %s for reading, which others may write",
				  s->pid, s->facts.comm, maps_link_name(link, name, sizeof(name)));
	}
	return 0;
}

void leases_broken(struct shepherd *s)
{
	if (shepherd_on_disk(s)) {
		give_up_broken(s->leases);
		return;
	}
	if (!s->host[0] || !leases_any_broken(s))
		return;
	log_info("process %d is wanted at home: somebody opens a file for writing that it maps", s->pid);
	shepherd_want_home_now(s, REASON_SHARED_MEMORY);
}
