/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The agent's access to the guest's memory.
 * Promise: a page that has yet to come from home is fetched first, so the agent never waits for itself.
 * Must not: be used before the guest is built.
 *
 * Under the limit of a version 1 memory cgroup, the page for a call's result may be refused. If it still is after
 * SHORT_NS, the call fails with EFAULT.
 */
#include "access.h"
#include "file_pages.h"
#include "mappings.h"
#include "postcopy.h"
#include "guest/core/family.h"
#include "guest/core/link.h"
#include "guest/core/threads.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/mman.h>

#include "base/clock.h"
#include "image/pages.h"

/* The agent waits this long for a page that the host cannot supply at the moment. */
#define SHORT_NS (4 * NSEC_PER_SEC)
#define SHORT_POLL_MS 5
#define ARGUMENT_BYTES 256 /* Strings are read in pieces of this size. */

bool agent_in_file_range(const struct guest_process *proc, uint64_t addr, uint64_t len)
{
	/* The list may include ranges that the guest has since unmapped or mapped over. fetch_page() detects those. */
	for (uint64_t p = addr & ~(IMAGE_PAGE - 1); p < addr + len; p += IMAGE_PAGE) {
		const struct image_vma *v = maps_find(proc->maps, p);

		if (v && v->file)
			return true;
		/* A mapping is skipped as a whole. Gaps are walked page by page, as the buffers of calls are short. */
		if (v)
			p = v->end - IMAGE_PAGE;
	}
	return false;
}

bool agent_has_kind(const struct guest_process *proc, uint32_t flags, uint64_t start, uint64_t end)
{
	/* Ranges that the guest has since unmapped may still be listed, but there can be no new ones. */
	for (size_t i = 0; i < proc->maps->n; i++) {
		const struct image_vma *v = &proc->maps->v[i];

		if ((v->flags & flags) && v->start < end && start < v->end)
			return true;
	}
	return false;
}

/* A read through /proc/PID/mem brings a page back from swap, and fails at once for a page that the agent must
 * supply. */
bool agent_has_page(struct guest_process *proc, uint64_t addr)
{
	uint8_t byte;

	return pages_resident(proc->pagemap, addr) == 1 ||
	       tracee_read_present(process_tracee(proc), addr, &byte, 1) == 0;
}

/* Reads anew which ranges come from files. */
static int refresh_maps(struct guest_process *proc)
{
	struct image_maps now;
	int r;

	maps_init(&now);
	r = mappings_read(proc, &now);
	if (r < 0) {
		maps_release(&now);
		return r;
	}
	maps_release(proc->maps);
	*proc->maps = now;
	proc->files_covered = false;
	return 0;
}

int agent_check_file_ranges(struct guest_process *proc)
{
	return proc->files_covered ? refresh_maps(proc) : 0;
}

/* An earlier request that includes the page may not bring it. The page then gets a request of its own. */
static int await_page(struct guest_process *proc, uint64_t addr)
{
	bool earlier;
	int r;

	do {
		earlier = file_page_is_awaited(proc, addr);
		r = agent_request_pages(proc, addr);
		while (r == 0 && file_page_is_awaited(proc, addr))
			agent_await_page(proc->a);
	} while (r == 0 && earlier && !agent_has_page(proc, addr));
	return r;
}

static int fetch_page(struct guest_process *proc, uint64_t addr)
{
	const struct image_vma *v;
	int r = await_page(proc, addr);

	if (r < 0 || agent_has_page(proc, addr))
		return r < 0 ? r : 0;
	/* Either the page lies beyond the end of its file, where the kernel would fail too, or something else is mapped
	 * there by now. */
	r = refresh_maps(proc);
	v = maps_find(proc->maps, addr);
	if (r < 0)
		return r;
	return v && v->file ? -EFAULT : 0;
}

static int make_present(struct guest_process *proc, uint64_t addr, size_t n)
{
	if (!n)
		return 0;
	if (addr + n < addr || addr + n > IMAGE_TASK_END)
		return -EFAULT;
	if (proc->files_covered && agent_in_file_range(proc, addr, n) && refresh_maps(proc) < 0)
		return -EFAULT;
	postcopy_present(proc, addr, n);
	if (!agent_in_file_range(proc, addr, n))
		return 0;
	if (agent_has_kind(proc, VMA_AT_HOME, addr, addr + n))
		return -EFAULT;
	for (uint64_t p = addr & ~(IMAGE_PAGE - 1); p < addr + n; p += IMAGE_PAGE) {
		const struct image_vma *v = maps_find(proc->maps, p);
		int r = v && v->file && !agent_has_page(proc, p) ? fetch_page(proc, p) : 0;

		if (r < 0)
			return r;
	}
	return 0;
}

void agent_mem_fetch(struct guest_process *proc, uint64_t addr, size_t n)
{
	(void)make_present(proc, addr, n);
}

/* Returns the mapping by which the guest reaches the address: the one that contains it, or a stack that can grow down
 * to it. When the agent makes a stack grow, the kernel applies the agent's limit, not the guest's: acct_stack_growth()
 * in mm/vma.c. */
static const struct image_vma *mapping_for(const struct guest_process *proc, uint64_t addr)
{
	const struct image_maps *m = proc->maps;

	for (size_t i = 0; i < m->n; i++) {
		const struct image_vma *v = &m->v[i];

		if (addr >= v->end)
			continue;
		if (addr >= v->start)
			return v;
		if (!(v->flags & VMA_GROWSDOWN))
			return nullptr;
		return v->end - (addr & ~(IMAGE_PAGE - 1)) <= proc->a->b.head.limit_stack ? v : nullptr;
	}
	return nullptr;
}

/* Returns true if all bytes of the range allow at least one of the accesses in `prot`. */
static bool allows_access(struct guest_process *proc, uint64_t addr, size_t n, uint32_t prot)
{
	const struct image_vma *v;

	if (refresh_maps(proc) < 0)
		return false;
	for (uint64_t at = addr; at < addr + n; at = v->end) {
		v = mapping_for(proc, at);
		if (!v || !(v->prot & prot))
			return false;
	}
	return true;
}

/* This is the fallback for a kernel that cannot be queried about a mapping. The byte is written back only if no other
 * task can change it meanwhile. Otherwise the check only finds memory that cannot even be read. */
static bool seems_writable(struct guest_process *proc, uint64_t addr, size_t n)
{
	uint64_t last = addr + n - 1;
	uint8_t byte;

	if (make_present(proc, last, 1) < 0 || tracee_read_allowed(process_tracee(proc), last, &byte, 1) < 0)
		return false;
	return proc->threads_n > 1 || !family_has_memory_alone(proc) ||
	       tracee_write_allowed(process_tracee(proc), last, &byte, 1) == 0;
}

int agent_query_mapping(struct guest_process *proc, uint64_t addr, struct image_vma *ret)
{
	if (proc->maps_fd < 0)
		proc->maps_fd = maps_query_open(process_tracee(proc)->pid);
	return proc->maps_fd < 0 ? proc->maps_fd : maps_query(proc->maps_fd, addr, nullptr, ret);
}

/* Advances *at to the end of the writable mapping that contains it. */
static int pass_writable(struct guest_process *proc, uint64_t *at)
{
	struct image_vma v;
	int r = agent_query_mapping(proc, *at, &v);

	if (r < 0 || v.start > *at || !(v.prot & PROT_WRITE))
		return r < 0 ? r : -ENOENT;
	*at = v.end;
	return 0;
}

bool agent_mem_writable(void *ctx, uint64_t addr, size_t n)
{
	struct guest_process *proc = ctx;
	uint64_t at = addr, end = addr + n;
	int r = 0;

	if (end < addr || end > IMAGE_TASK_END)
		return false;
	while (r == 0 && at < end)
		r = pass_writable(proc, &at);
	/* Without such a mapping, the range may still lie in a stack that has yet to grow. */
	return r == 0 || (r == -ENOTTY && seems_writable(proc, addr, n)) || allows_access(proc, addr, n, PROT_WRITE);
}

/* The kernel's copy between processes neither grows a stack, nor knows that a processor can read write-only and
 * execute-only memory. So where the copy fails, the mappings decide. */
int agent_mem_read(void *ctx, uint64_t addr, void *p, size_t n)
{
	struct guest_process *proc = ctx;

	if (make_present(proc, addr, n) < 0)
		return -EFAULT;
	if (tracee_read_allowed(process_tracee(proc), addr, p, n) == 0)
		return 0;
	return allows_access(proc, addr, n, MACHINE_READABLE) ? tracee_read(process_tracee(proc), addr, p, n) : -EFAULT;
}

static struct {
	uint64_t addr;
	size_t n;
	uint8_t bytes[ARGUMENT_BYTES];
} argument; /* This is the argument that was read last. */

void agent_forget_arguments(void)
{
	argument.n = 0;
}

int agent_read_argument(void *ctx, uint64_t addr, void *p, size_t n)
{
	int r;

	if (n && addr == argument.addr && n <= argument.n) {
		memcpy(p, argument.bytes, n);
		return 0;
	}
	r = agent_mem_read(ctx, addr, p, n);
	if (r < 0 || !n || n > sizeof(argument.bytes))
		return r;
	argument.addr = addr;
	argument.n = n;
	memcpy(argument.bytes, p, n);
	return 0;
}

static bool has_time(uint64_t *until)
{
	uint64_t now = clock_mono_ns();

	if (!*until)
		*until = now + SHORT_NS;
	return now < *until;
}

/* The kernel refuses a page while the guests are at their memory limit. godwitd then evicts guests, and raises the
 * limit by what that takes (src/node/host/guest_memory.c). */
bool agent_wait_for_memory(uint64_t *until)
{
	if (!has_time(until))
		return false;
	(void)poll(nullptr, 0, SHORT_POLL_MS);
	return true;
}

bool agent_may_retry(int error, uint64_t *until)
{
	return error == -ENOMEM ? agent_wait_for_memory(until) : error == -EAGAIN && has_time(until);
}

int agent_mem_write(void *ctx, uint64_t addr, const void *p, size_t n)
{
	struct guest_process *proc = ctx;
	uint64_t until = 0;

	if (make_present(proc, addr, n) < 0)
		return -EFAULT;
	while (tracee_write_allowed(process_tracee(proc), addr, p, n) < 0) {
		if (!allows_access(proc, addr, n, PROT_WRITE))
			return -EFAULT;
		if (tracee_write(process_tracee(proc), addr, p, n) == 0)
			return 0;
		/* The attempt may have grown the stack by a page that post-copy has to supply. */
		if (make_present(proc, addr, n) < 0 || !agent_wait_for_memory(&until))
			return -EFAULT;
	}
	return 0;
}

bool agent_read_code(void *arg, uint64_t addr, uint8_t *ret)
{
	struct guest_process *proc = arg;

	return (!agent_in_file_range(proc, addr, 1) || agent_has_page(proc, addr)) &&
	       tracee_read(process_tracee(proc), addr, ret, 1) == 0;
}
