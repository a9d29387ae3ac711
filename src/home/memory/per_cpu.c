/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Restartable sequences index an array by the number of the CPU, which the host's kernel writes into the guest's
 * memory. Google's tcmalloc and the users of librseq size that array by home's /sys/devices/system/cpu/possible.
 * Promise: such code does not run on a host with higher numbers, or on one that lacks home's mm_cid. Must not: open a
 * file for any other host.
 *
 * glibc registers every thread for such sequences, so registration proves nothing. But code that has a sequence
 * describes it in an ELF section of this name, for debuggers: tools/testing/selftests/rseq in Linux. strip(1) leaves
 * the section.
 *
 * This misses sequences in generated code and in files that the user may not read. The files are read only before a
 * move to such a host, so `godwit why` does not foresee the refusal.
 */
#include "per_cpu.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/cpu_numbers.h"
#include "base/file.h"
#include "image/elf_file.h"
#include "wire/reasons.h"

#define SECTION "__rseq_cs"

struct per_cpu {
	/* This describes the host that has greeted last. */
	enum { NUMBERS_FIT, NUMBERS_HIGHER, NUMBERS_LACK_CID } latest;
	bool ever_unfit; /* The guest may still be on an earlier host that is unfit. */
	struct seen_file {
		uint64_t dev, ino;
	} *seen; /* These files have no such code. */
	size_t seen_n;
};

struct per_cpu *per_cpu_new(void)
{
	return calloc(1, sizeof(struct per_cpu));
}

void per_cpu_hello(struct shepherd *s, const struct wire_link_welcome *host)
{
	struct per_cpu *c = s->per_cpu;

	c->latest = NUMBERS_FIT;
	if (!host->cpus_end) /* The host cannot tell. */
		return;
	if (host->cpus_end > cpu_numbers_possible())
		c->latest = NUMBERS_HIGHER;
	else if (!host->has_cid && cpu_numbers_have_cid())
		c->latest = NUMBERS_LACK_CID;
	c->ever_unfit |= c->latest != NUMBERS_FIT;
}

static bool read_at(const struct elf_file *f, uint64_t at, void *ret, size_t n)
{
	return at <= INT64_MAX && pread(*(const int *)f->arg, ret, n, (off_t)at) == (ssize_t)n;
}

static bool file_has_sequences(const char *path)
{
	_cleanup_close_ int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);

	return fd >= 0 && elf_has_section(&(struct elf_file){read_at, &fd}, SECTION);
}

/* Stores the file's name in `name`. In most containers, the link can be read but not followed. */
static bool mapping_has_sequences(pid_t pid, const struct image_vma *v, char name[static PATH_MAX])
{
	char link[MAPS_LINK_SIZE], path[PATH_MAX + 40];

	maps_link(link, pid, v);
	(void)snprintf(path, sizeof(path), "%s%s", proc_path(pid, "root"),
		       proc_path_inside(pid, maps_link_name(link, name, PATH_MAX)));
	return name[0] && file_has_sequences(faccessat(AT_FDCWD, link, F_OK, AT_EACCESS) == 0 ? link : path);
}

static bool is_harmless(const struct per_cpu *c, struct seen_file f)
{
	for (size_t i = 0; i < c->seen_n; i++) {
		if (c->seen[i].dev == f.dev && c->seen[i].ino == f.ino)
			return true;
	}
	return false;
}

/* If the list cannot grow, the file is just checked again. */
static void note_harmless(struct per_cpu *c, struct seen_file f)
{
	struct seen_file *more = reallocarray(c->seen, c->seen_n + 1, sizeof(*more));

	if (!more)
		return;
	c->seen = more;
	c->seen[c->seen_n++] = f;
}

static int refuse(const struct shepherd *s, const char *path, struct err *e)
{
	const char *slash = strrchr(path, '/');

	return err_reason(
	    e, REASON_NODE_CPU, -ENOTSUP, "%.60s in process %d keeps data for each CPU (restartable sequences), and %s",
	    slash ? slash + 1 : path, s->pid,
	    s->per_cpu->latest == NUMBERS_HIGHER ? "that node has more CPUs than home"
						 : "that node's Linux is older than 6.3, which it may need for that");
}

int per_cpu_check(struct shepherd *s, struct err *e)
{
	const struct image_maps *m = &s->maps;
	char name[PATH_MAX];

	for (size_t i = 0; s->per_cpu->latest != NUMBERS_FIT && i < m->n; i++) {
		const struct image_vma *v = &m->v[i];
		struct seen_file f;

		if (!v->file || !(v->prot & PROT_EXEC) || (v->flags & (VMA_VDSO | VMA_NAMELESS)))
			continue;
		f = (struct seen_file){m->files[v->file - 1].dev, m->files[v->file - 1].ino};
		if (is_harmless(s->per_cpu, f))
			continue;
		if (mapping_has_sequences(s->pid, v, name))
			return refuse(s, name, e);
		note_harmless(s->per_cpu, f);
	}
	return 0;
}

bool per_cpu_forbid(const struct shepherd *s, const char *path)
{
	return s->per_cpu->ever_unfit && file_has_sequences(path);
}
