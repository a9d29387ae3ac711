/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reading /proc/PID/maps and smaps; see maps.h. The formats are those of proc(5) and fs/proc/task_mmu.c. */
#include "maps.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/uio.h>
#include <unistd.h>

#include "base/file.h"
#include "../base/file.h"
#include "io_uring.h"

#define SEMAPHORES "/dev/shm/sem." /* where glibc keeps named ones: sem_overview(7) */
#define TEXT_AT_ONCE ((size_t)64 << 10) /* many lines: with flags, the whole text has 700 bytes for each mapping */

/* PROCMAP_QUERY of linux/fs.h, since Linux 6.11 */
struct query {
	uint64_t size, query_flags, query_addr, vma_start, vma_end, vma_flags, vma_page_size, vma_offset, inode;
	uint32_t dev_major, dev_minor, vma_name_size, build_id_size;
	uint64_t vma_name_addr, build_id_addr;
};
#define QUERY _IOWR('f', 17, struct query)
#define QUERY_PROT 7U /* the same bits as those of mmap() */
#define QUERY_SHARED 8U
#define QUERY_OR_NEXT 0x10U

void maps_init(struct image_maps *m)
{
	memset(m, 0, sizeof(*m));
}

void maps_release(struct image_maps *m)
{
	free(m->v);
	free(m->files);
	free(m->index);
	maps_init(m);
}

/* Room for two more. */
static int make_room(struct image_maps *m)
{
	size_t cap = m->cap ? m->cap * 2 + 2 : 128;
	void *p;

	if (m->n + 2 <= m->cap)
		return 0;
	p = reallocarray(m->v, cap, sizeof(*m->v));
	if (!p)
		return -ENOMEM;
	m->v = p;
	m->cap = cap;
	return 0;
}

int maps_append(struct image_maps *m, const struct image_vma *v)
{
	int r = make_room(m);

	if (r == 0)
		m->v[m->n++] = *v;
	return r;
}

/* Where the number of that file is in the index, or where it belongs: 0 is there then. The index has twice as many
 * places as there is room for files, a power of two. */
static uint32_t *place_of(const struct image_maps *m, uint64_t dev, uint64_t ino)
{
	size_t mask = 2 * m->files_cap - 1, at = (ino ^ dev >> 17 ^ dev) * 0x9e3779b97f4a7c15 >> 32 & mask;
	uint32_t k;

	while ((k = m->index[at]) && (m->files[k - 1].dev != dev || m->files[k - 1].ino != ino))
		at = (at + 1) & mask;
	return &m->index[at];
}

static int more_files(struct image_maps *m)
{
	size_t cap = m->files_cap ? m->files_cap * 2 : 32;
	uint32_t *index = calloc(2 * cap, sizeof(*index));
	void *p = index ? reallocarray(m->files, cap, sizeof(*m->files)) : nullptr;

	if (!p) {
		free(index);
		return -ENOMEM;
	}
	free(m->index);
	m->index = index;
	m->files = p;
	m->files_cap = cap;
	for (uint32_t k = 1; k <= m->files_n; k++)
		*place_of(m, m->files[k - 1].dev, m->files[k - 1].ino) = k;
	return 0;
}

uint32_t maps_file(struct image_maps *m, uint64_t dev, uint64_t ino)
{
	uint32_t *place, k;

	if (m->files_n == m->files_cap && more_files(m) < 0)
		return 0;
	place = place_of(m, dev, ino);
	k = *place;
	if (k)
		return k;
	m->files[m->files_n].dev = dev;
	m->files[m->files_n].ino = ino;
	m->files[m->files_n].flags = 0;
	return *place = (uint32_t)++m->files_n;
}

int maps_copy(struct image_maps *to, const struct image_maps *from)
{
	int r = 0;

	maps_release(to);
	for (size_t i = 0; r == 0 && i < from->files_n; i++)
		r = maps_file(to, from->files[i].dev, from->files[i].ino) ? 0 : -ENOMEM;
	for (size_t i = 0; r == 0 && i < from->n; i++)
		r = maps_append(to, &from->v[i]);
	if (r < 0)
		maps_release(to);
	return r;
}

size_t maps_above(const void *v, size_t n, size_t size, uint64_t addr)
{
	size_t lo = 0, hi = n;

	while (lo < hi) {
		size_t mid = lo + (hi - lo) / 2;
		const uint64_t *range = (const void *)((const char *)v + mid * size);

		if (range[1] <= addr)
			lo = mid + 1;
		else
			hi = mid;
	}
	return lo;
}

const struct image_vma *maps_find(const struct image_maps *m, uint64_t addr)
{
	size_t i = maps_above(m->v, m->n, sizeof(*m->v), addr);

	return i < m->n && m->v[i].start <= addr ? &m->v[i] : nullptr;
}

static bool is_memory(const struct image_vma *v)
{
	return !v->file && !(v->flags & (VMA_VDSO | VMA_VVAR | VMA_NAMELESS | VMA_SCRATCH | VMA_RESERVED));
}

size_t maps_side_by_side(const struct image_maps *m, size_t i, uint32_t same)
{
	size_t n = i < m->n && is_memory(&m->v[i]);

	while (n && i + n < m->n && is_memory(&m->v[i + n]) && m->v[i + n].start == m->v[i + n - 1].end &&
	       !((m->v[i].flags ^ m->v[i + n].flags) & same))
		n++;
	return n;
}

size_t maps_without_gap(const struct image_maps *m, size_t i)
{
	const uint32_t apart = VMA_VDSO | VMA_VVAR | VMA_SCRATCH | VMA_RESERVED;
	size_t n = i < m->n && !(m->v[i].flags & apart);

	while (n && i + n < m->n && !(m->v[i + n].flags & apart) && m->v[i + n].start == m->v[i + n - 1].end)
		n++;
	return n;
}

/* First multiple of 64 KiB from addr on at which m has `size` bytes free; 0 when beyond the end. */
static uint64_t next_free(const struct image_maps *m, uint64_t addr, uint64_t size)
{
	for (size_t i = 0; m && i < m->n; i++) {
		if (m->v[i].end <= addr)
			continue;
		if (m->v[i].start >= addr + size)
			break;
		addr = (m->v[i].end + 0xffff) & ~0xffffULL;
	}
	return addr + size <= IMAGE_TASK_END ? addr : 0;
}

uint64_t maps_find_gap(const struct image_maps *m, const struct image_maps *other, uint64_t from, uint64_t size)
{
	uint64_t a = (from + 0xffff) & ~0xffffULL, b;

	for (;;) {
		b = next_free(m, a, size);
		if (!b)
			return 0;
		a = next_free(other, b, size);
		if (a == b || !a)
			return a;
	}
}

uint64_t maps_find_below(const struct image_maps *m, uint64_t limit, uint64_t size)
{
	uint64_t end = limit;

	for (size_t i = m->n; i-- > 0;) {
		const struct image_vma *v = &m->v[i];

		if (v->start >= end)
			continue;
		if (v->end <= end && end - v->end >= size)
			return end - size;
		end = v->start;
	}
	return end > size && end - size >= MAPS_LOWEST ? end - size : 0;
}

bool maps_free(const struct image_maps *m, uint64_t start, uint64_t end)
{
	for (size_t i = 0; i < m->n; i++) {
		if (m->v[i].start < end && start < m->v[i].end)
			return false;
	}
	return true;
}

int maps_replace(struct image_maps *m, const struct image_vma *v)
{
	size_t first = maps_above(m->v, m->n, sizeof(*v), v->start), end = first, n = 0;
	struct image_vma parts[3];

	while (end < m->n && m->v[end].start < v->end)
		end++;
	if (first < end && m->v[first].start < v->start) {
		parts[n] = m->v[first];
		parts[n++].end = v->start;
	}
	parts[n++] = *v;
	if (first < end && m->v[end - 1].end > v->end) {
		parts[n] = m->v[end - 1];
		parts[n].offset += parts[n].file || (parts[n].flags & VMA_NAMELESS) ? v->end - parts[n].start : 0;
		parts[n++].start = v->end;
	}
	if (make_room(m) < 0)
		return -ENOMEM;
	memmove(m->v + first + n, m->v + end, (m->n - end) * sizeof(*v));
	memcpy(m->v + first, parts, n * sizeof(*v));
	m->n = m->n - (end - first) + n;
	return 0;
}

int maps_remove(struct image_maps *m, uint64_t start, uint64_t end)
{
	int r = maps_replace(m, &(struct image_vma){.start = start, .end = end});
	size_t i = maps_above(m->v, m->n, sizeof(*m->v), start);

	if (r == 0)
		memmove(m->v + i, m->v + i + 1, (--m->n - i) * sizeof(*m->v));
	return r;
}

static uint32_t flag_of(const char *two)
{
	static const struct {
		char name[3];
		uint32_t flag;
	} flags[] = {
	    {"sh", VMA_SHARED},     {"mw", VMA_MAYWRITE},   {"gd", VMA_GROWSDOWN},    {"nr", VMA_NORESERVE},
	    {"dc", VMA_DONTFORK},   {"wf", VMA_WIPEONFORK}, {"dd", VMA_DONTDUMP},     {"hg", VMA_HUGEPAGE},
	    {"nh", VMA_NOHUGEPAGE}, {"mg", VMA_MERGEABLE},  {"ht", VMA_HUGETLB},      {"pf", VMA_DEVICE},
	    {"io", VMA_DEVICE},     {"lo", VMA_LOCKED},     {"sl", VMA_SEALED},       {"um", VMA_UFFD},
	    {"uw", VMA_UFFD},       {"ui", VMA_UFFD},       {"ss", VMA_SHADOW_STACK}, {"ac", VMA_ACCOUNTED},
	};

	for (size_t i = 0; i < ARRAY_SIZE(flags); i++) {
		if (two[0] == flags[i].name[0] && two[1] == flags[i].name[1])
			return flags[i].flag;
	}
	return 0;
}

static void parse_flags(struct image_vma *v, const char *p)
{
	for (; p[0] && p[1]; p++) {
		if (*p == ' ')
			continue;
		v->flags |= flag_of(p);
		p++;
	}
	/* The vvar pages are pfn mappings of the kernel, not a device. */
	if (v->flags & (VMA_VVAR | VMA_VDSO))
		v->flags &= ~(uint32_t)(VMA_DEVICE | VMA_DONTDUMP | VMA_DONTFORK | VMA_SEALED);
}

void maps_link(char ret[static MAPS_LINK_SIZE], pid_t pid, const struct image_vma *v)
{
	(void)snprintf(ret, MAPS_LINK_SIZE, "/proc/%d/map_files/%" PRIx64 "-%" PRIx64, pid, v->start, v->end);
}

const char *maps_link_name(const char *link, char *buf, size_t cap)
{
	ssize_t n = readlink(link, buf, cap - 1);

	buf[n < 0 ? 0 : n] = '\0';
	for (char *p = buf; *p; p++) {
		if ((unsigned char)*p < ' ' || *p == 127)
			*p = '?'; /* it becomes part of a sentence */
	}
	return buf;
}

bool maps_read_head(pid_t pid, const struct image_vma *v, void *ret, size_t n)
{
	const struct iovec local = {ret, n}, remote = {(void *)v->start, n};

	return !v->offset && process_vm_readv(pid, &local, 1, &remote, 1, 0) == (ssize_t)n;
}

bool maps_is_nameless(const char *name)
{
	return strcmp(name, "/dev/zero (deleted)") == 0 || strncmp(name, "[anon_shmem:", 12) == 0;
}

void maps_mark(const struct image_maps *m, struct image_vma *v)
{
	if (v->file && (v->flags & VMA_SHARED))
		v->flags |= m->files[v->file - 1].flags;
	if (v->flags & VMA_AT_HOME)
		v->flags &= ~(uint32_t)VMA_NAMELESS;
}

static bool is_semaphore(const char *name, const char *perms)
{
	return strncmp(perms, "rw-s", 4) == 0 && strstr(name, SEMAPHORES); /* behind the path of a chroot, too */
}

/* A number and the character behind it; nullptr: something else stands there. sscanf() takes five times as long, and a
 * process may stand still meanwhile. */
static const char *parse_number(const char *p, unsigned base, char behind, uint64_t *ret)
{
	const char *first = p;

	for (*ret = 0; p && ((*p >= '0' && *p <= '9') || (base == 16 && *p >= 'a' && *p <= 'f')); p++)
		*ret = *ret * base + (uint64_t)(*p <= '9' ? *p - '0' : *p - 'a' + 10);
	return p == first ? nullptr : *p == behind ? p + 1 : *p ? nullptr : p;
}

/* "start-end perms offset dev inode   name" */
static int parse_vma(struct image_maps *m, const char *line)
{
	struct image_vma v = {0};
	const char *perms = parse_number(parse_number(line, 16, '-', &v.start), 16, ' ', &v.end), *name;
	uint64_t major, minor, ino;

	if (!perms || strcspn(perms, " ") != 4 || !perms[4] || v.start >= v.end)
		return -EPROTO;
	name = parse_number(parse_number(perms + 5, 16, ' ', &v.offset), 16, ':', &major);
	name = parse_number(parse_number(name, 16, ' ', &minor), 10, ' ', &ino);
	if (!name)
		return -EPROTO;
	name += strspn(name, " ");
	if (v.start >= IMAGE_TASK_END)
		return 0;
	if (m->n && m->v[m->n - 1].end >= v.end)
		return -EPROTO;
	/* A process that runs may join mappings between two lines; the later line tells of the earlier ones again. */
	while (m->n && m->v[m->n - 1].start >= v.start)
		m->n--;
	if (m->n && m->v[m->n - 1].end > v.start)
		m->v[m->n - 1].end = v.start;
	v.prot = (perms[0] == 'r' ? PROT_READ : 0) | (perms[1] == 'w' ? PROT_WRITE : 0) |
		 (perms[2] == 'x' ? PROT_EXEC : 0);
	if (perms[3] == 's')
		v.flags |= VMA_SHARED;
	if (ino) {
		v.file = maps_file(m, major << 32 | minor, ino);
		if (!v.file)
			return -ENOMEM;
	} else {
		v.offset = 0;
	}
	if (strncmp(name, "[vdso]", 6) == 0) {
		v.flags |= VMA_VDSO;
		m->vdso_start = v.start;
		m->vdso_end = v.end;
	} else if (strncmp(name, "[vvar", 5) == 0) {
		v.flags |= VMA_VVAR;
	} else if ((v.flags & VMA_SHARED) && maps_is_nameless(name)) {
		v.flags |= VMA_NAMELESS;
	} else if (ino && !v.offset && v.end - v.start == IMAGE_PAGE && is_semaphore(name, perms)) {
		v.flags |= VMA_AT_HOME;
	} else if (ino && strcmp(name, URING_NAME) == 0) {
		v.flags |= VMA_RING;
	} else if (strncmp(name, "[stack]", 7) == 0) {
		v.flags |= VMA_GROWSDOWN;
	}
	maps_mark(m, &v);
	return maps_append(m, &v);
}

/* What can only be executed has a key of the kernel's, and gets one on any host that has keys. */
static void parse_key(struct image_vma *v, const char *text)
{
	if (strtoul(text, nullptr, 10) && v->prot != PROT_EXEC)
		v->flags |= VMA_KEYED;
}

int maps_parse(struct image_maps *m, char *text)
{
	for (char *line = text, *next; line; line = next) {
		int r = 0;

		next = strchr(line, '\n');
		if (next)
			*next++ = '\0';
		/* Lines of attributes begin with a capital letter, those of mappings with an address. */
		if (*line == 'V' && strncmp(line, "VmFlags:", 8) == 0 && m->n)
			parse_flags(&m->v[m->n - 1], line + 8);
		else if (*line == 'P' && strncmp(line, "ProtectionKey:", 14) == 0 && m->n)
			parse_key(&m->v[m->n - 1], line + 14);
		else if (*line == 'A' && strncmp(line, "Anonymous:", 10) == 0)
			m->own_bytes += strtoull(line + 10, nullptr, 10) << 10;
		else if (*line == 'S' && strncmp(line, "Swap:", 5) == 0)
			m->own_bytes += strtoull(line + 5, nullptr, 10) << 10;
		else if ((*line >= '0' && *line <= '9') || (*line >= 'a' && *line <= 'f'))
			r = parse_vma(m, line);
		if (r < 0)
			return r;
	}
	return 0;
}

int maps_open(struct maps_reader *ret, pid_t pid, bool with_flags)
{
	const char *path = proc_path(pid, "%s", with_flags ? "smaps" : "maps");

	*ret = (struct maps_reader){.fd = open(path, O_RDONLY | O_CLOEXEC)};
	if (ret->fd < 0)
		return -errno;
	ret->text = malloc(TEXT_AT_ONCE + 1);
	if (!ret->text)
		(void)close(ret->fd);
	return ret->text ? 0 : -ENOMEM;
}

void maps_close(struct maps_reader *from)
{
	if (from->text)
		(void)close(from->fd);
	free(take_ptr(from->text));
}

/* Line by line, as the kernel writes them. */
int maps_read_some(struct image_maps *m, struct maps_reader *from)
{
	ssize_t n = read(from->fd, from->text + from->len, TEXT_AT_ONCE - from->len);
	char *end;
	int r;

	if (n < 0)
		return -errno;
	from->len += (size_t)n;
	end = n ? memrchr(from->text, '\n', from->len) : from->text + from->len;
	if (!end) /* a longer name than the kernel allows */
		return -EPROTO;
	*end = '\0';
	r = maps_parse(m, from->text);
	from->len -= n ? (size_t)(end + 1 - from->text) : from->len;
	memmove(from->text, end + 1, from->len);
	return r < 0 ? r : n > 0;
}

int maps_read(struct image_maps *m, pid_t pid, bool with_flags, struct err *e)
{
	_cleanup_(maps_close) struct maps_reader from = {0};
	int r = maps_open(&from, pid, with_flags);

	m->n = 0;
	m->vdso_start = m->vdso_end = m->own_bytes = 0;
	while (from.text && (r = maps_read_some(m, &from)) > 0)
		;
	if (r == -EPROTO)
		return err_set(e, r, "the mappings of process %d are not understood", pid);
	return r < 0 ? err_set(e, r, "the mappings of process %d cannot be read: %s", pid, strerror(-r)) : 0;
}

int maps_query_open(pid_t pid)
{
	return proc_open(pid, "maps");
}

int maps_query(int fd, uint64_t addr, struct image_maps *files, struct image_vma *ret)
{
	struct query q = {.size = sizeof(q), .query_flags = QUERY_OR_NEXT, .query_addr = addr};

	if (ioctl(fd, QUERY, &q) < 0)
		return -errno;
	*ret = (struct image_vma){.start = q.vma_start,
				  .end = q.vma_end,
				  .prot = q.vma_flags & QUERY_PROT,
				  .flags = q.vma_flags & QUERY_SHARED ? VMA_SHARED : 0};
	if (!files || !q.inode)
		return 0;
	ret->offset = q.vma_offset;
	ret->file = maps_file(files, (uint64_t)q.dev_major << 32 | q.dev_minor, q.inode);
	return ret->file ? 0 : -ENOMEM;
}

bool maps_may_write_shared(pid_t pid)
{
	_cleanup_close_ int fd = maps_query_open(pid);
	struct query q = {.size = sizeof(q), .query_flags = QUERY_OR_NEXT | QUERY_SHARED | PROT_WRITE};

	return ioctl(fd, QUERY, &q) == 0 || errno != ENOENT;
}

struct maps_probe maps_probe_open(pid_t pid)
{
	return (struct maps_probe){.pid = pid, .query = maps_query_open(pid)};
}

int maps_probe_at(struct maps_probe *p, uint64_t addr, struct image_vma *ret)
{
	int r = p->query < 0 ? p->query : p->all.n ? -ENOTTY : maps_query(p->query, addr, &p->all, ret);
	const struct image_vma *v;

	if (r != -ENOTTY)
		return r == 0 && ret->start > addr ? -ENOENT : r;
	r = p->all.n ? 0 : maps_read(&p->all, p->pid, false, nullptr);
	v = r == 0 ? maps_find(&p->all, addr) : nullptr;
	if (!v)
		return r < 0 ? r : -ENOENT;
	*ret = *v;
	return 0;
}

void maps_probe_anew(struct maps_probe *p)
{
	p->all.n = 0;
}

void maps_probe_close(struct maps_probe *p)
{
	cleanup_closep(&p->query);
	maps_release(&p->all);
}

int maps_read_one(struct image_maps *m, pid_t pid, uint64_t addr)
{
	_cleanup_close_ int fd = maps_query_open(pid);
	struct image_vma v = {0};
	int r = fd < 0 ? fd : maps_query(fd, addr, m, &v);

	if (r == -ENOTTY)
		return maps_read(m, pid, false, nullptr);
	if (r == 0)
		maps_mark(m, &v);
	return r < 0 ? r : maps_replace(m, &v);
}

static bool same_file(const struct image_maps *a, uint32_t x, const struct image_maps *b, uint32_t y)
{
	return x && y ? a->files[x - 1].dev == b->files[y - 1].dev && a->files[x - 1].ino == b->files[y - 1].ino
		      : x == y;
}

bool maps_same_one(const struct image_maps *a, const struct image_vma *x, const struct image_maps *b,
		   const struct image_vma *y)
{
	return x->start == y->start && x->end == y->end && x->prot == y->prot && x->offset == y->offset &&
	       !((x->flags ^ y->flags) & VMA_SHARED) && same_file(a, x->file, b, y->file);
}

bool maps_is_random_state(const struct image_vma *v)
{
	const uint32_t droppable = VMA_WIPEONFORK | VMA_DONTDUMP | VMA_NORESERVE; /* MAP_DROPPABLE: mm/mmap.c */
	const uint64_t most = 256U << 10; /* 144 bytes for each thread */

	return (v->flags & (droppable | VMA_DONTFORK | VMA_LOCKED)) == droppable && v->end - v->start <= most;
}

bool maps_same_layout(const struct image_maps *a, const struct image_maps *b)
{
	for (size_t i = 0; a->n == b->n && i < a->n; i++) {
		if (!maps_same_one(a, &a->v[i], b, &b->v[i]))
			return false;
	}
	return a->n == b->n;
}
