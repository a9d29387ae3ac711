/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Page faults of the guest in ranges that come from files at home.
 * Promise: each fault is answered with the page of home's mapping, or of an equal file here (dedup.c), or the guest
 * comes home to have the fault there. Must not: write into pages that are there already (they may be newer).
 *
 * Of a memory that a child shares with its maker (vfork), the faults are the maker's agent's as long as there is one:
 * its other threads go on, and what they map only their home knows. The descriptor tells each fault to one reader.
 *
 * Such ranges are private mappings of one empty memfd, as userfaultfd refuses those of ordinary files. So the kernel
 * keeps track of what the guest unmaps, splits or protects, and write protection tells which pages it has changed.
 *
 * A guest that goes through a range in order gets pages ahead, as many as it has passed. So home reads and sends while
 * the guest computes. We hear of its progress only by a fault, at which it waits for one piece.
 *
 * Before Linux 6.7, every touched page of a private mapping counts as written if the mapping is or was writable, or has
 * MAP_NORESERVE.
 */
#include "file_pages.h"
#include "absent_pages.h"
#include "guest/core/link.h"
#include "paging.h"
#include "access.h"
#include "guest/core/stats.h"
#include "guest/core/threads.h"
#include "dedup.h"
#include "guest/core/family.h"
#include "guest/core/bring_home.h"
#include "guest/core/young.h"
#include "mappings.h"

#include <errno.h>
#include <linux/userfaultfd.h>
#include <poll.h>
#include <stdlib.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/param.h>

#include "base/clock.h"
#include "base/log.h"
#include "image/pages.h"
#include "wire/reasons.h"

#define BLOCK (16 * IMAGE_PAGE) /* around a fault, as the kernel maps them */
#define BLOCK_OF_DATA (8 * IMAGE_PAGE) /* in a range above DATA_BYTES, where each may be touched only once */
#define DATA_BYTES (16U << 20)
#define DOUBLINGS_MOST 3 /* of a block on a long link; it never exceeds PIECE */
#define PIECE (64 * IMAGE_PAGE) /* of one request */
#define AHEAD_MOST (4U << 20) /* for all scans: the answer to a call waits behind them, 35 ms at 1 Gbit/s */
#define SCANS 128 /* at a time: columns of a table, or threads */
#define START_BYTES (64U << 20) /* to wait for these is the price of a move; for more, that of staying */
#define START_NS (500 * NSEC_PER_MSEC) /* the same for a link on which they would take longer */
#define START_WAITS                                                                                       \
	16 /* fewer say nothing, however long: the first for a file includes its digest on two busy nodes \
	    */

/* A request for pages that has no answer yet. */
struct agent_asked {
	struct guest_process *proc; /* The pages are for this process. It is nullptr once that has ended. */
	uint64_t start, end;
	bool ahead; /* nobody needed them when they were asked for */
	uint64_t needed_ns; /* since when somebody waits for one; 0: nobody does */
};

/* Faults that have followed each other through a range. */
struct page_scan {
	uint64_t start, end; /* of what was asked for */
	uint64_t used; /* the number of its last fault */
};

struct file_pages {
	struct agent_asked *asked; /* the first one gets the next answer */
	size_t asked_n, asked_room;
	struct page_scan scans[SCANS];
	uint64_t faults, bytes, waits, waited_ns; /* so far */
	uint64_t counted_ns; /* when the last wait ended */
	unsigned doublings; /* of a block */
	bool isolated; /* the last fault was far from other pages, and got a plain block */
};

struct file_pages *file_pages_new(void)
{
	return calloc(1, sizeof(struct file_pages));
}

void file_pages_forget_maker(struct agent *a)
{
	a->file_pages->asked_n = 0;
	dedup_forget_maker(a);
}

/* Returns the process whose memory this is: the guest for a young child that shares it. */
static struct guest_process *owner_of(struct guest_process *proc)
{
	return proc->uffd == proc->a->guest.uffd ? &proc->a->guest : proc;
}

/* Answers come in the order of the requests. The guest may have just written the file, which a first touch shows. */
static int ask_home(struct guest_process *proc, uint64_t start, uint64_t end, bool ahead)
{
	struct wire_page_request m = {.addr = start, .pages = (uint32_t)((end - start) / IMAGE_PAGE)};
	struct file_pages *p = proc->a->file_pages;
	int r;

	if (p->asked_n == p->asked_room) {
		size_t room = p->asked_room ? p->asked_room * 2 : 16;
		struct agent_asked *v = reallocarray(p->asked, room, sizeof(*v));

		if (!v)
			return -ENOMEM;
		p->asked = v;
		p->asked_room = room;
	}
	r = process_is_young(proc) ? 0 : proc->a->paging_listener->before_request(proc->a);
	if (r == 0)
		r = wire_page_request_encode(&m, link_out(proc->a->link));
	if (r == 0)
		p->asked[p->asked_n++] = (struct agent_asked){owner_of(proc), start, end, ahead, 0};
	return r;
}

static struct agent_asked next_asked(struct file_pages *p)
{
	struct agent_asked first = p->asked[0];

	memmove(p->asked, p->asked + 1, --p->asked_n * sizeof(*p->asked));
	return first;
}

static struct agent_asked *request_of(struct guest_process *proc, uint64_t addr)
{
	struct file_pages *p = proc->a->file_pages;

	for (size_t i = 0; i < p->asked_n; i++) {
		if (p->asked[i].proc == owner_of(proc) && addr >= p->asked[i].start && addr < p->asked[i].end)
			return &p->asked[i];
	}
	return nullptr;
}

bool file_page_is_awaited(struct guest_process *proc, uint64_t addr)
{
	return request_of(proc, addr);
}

void file_pages_forget(struct guest_process *proc)
{
	for (size_t i = 0; i < proc->a->file_pages->asked_n; i++) {
		if (proc->a->file_pages->asked[i].proc == proc)
			proc->a->file_pages->asked[i].proc = nullptr;
	}
}

/* The one that this fault goes on with, or a new one in the place of the oldest. */
static struct page_scan *scan_of(struct file_pages *p, uint64_t addr, bool awaited)
{
	struct page_scan *oldest = p->scans;

	for (struct page_scan *s = p->scans; s < p->scans + SCANS; s++) {
		if (addr == s->end || (awaited && addr >= s->start && addr < s->end))
			return s;
		oldest = s->used < oldest->used ? s : oldest;
	}
	*oldest = (struct page_scan){.start = addr, .end = addr};
	return oldest;
}

/* Blocks count from the beginning of the range, so that no page comes twice while their size stays. */
static struct uffdio_range block_of(const struct image_vma *v, uint64_t addr, unsigned doublings)
{
	uint64_t least = v->end - v->start > DATA_BYTES && !(v->prot & PROT_EXEC) ? BLOCK_OF_DATA : BLOCK;
	uint64_t size = MIN(least << doublings, PIECE), start = addr - (addr - v->start) % size;

	return (struct uffdio_range){start, MIN(size, v->end - start)};
}

/* A larger one pays only where the guest has been already, or right beside that. */
static struct uffdio_range choose_block(struct guest_process *proc, const struct image_vma *v, uint64_t addr)
{
	struct file_pages *p = proc->a->file_pages;
	struct uffdio_range large = block_of(v, addr, p->doublings);
	uint64_t from = MAX(v->start + IMAGE_PAGE, large.start) - IMAGE_PAGE, at, pages = 0;
	uint64_t until = MIN(v->end, large.start + large.len + IMAGE_PAGE);

	p->isolated = p->doublings && (pages_next(proc->pagemap, from, until, 1, &at, &pages) < 0 || !pages);
	return p->isolated ? block_of(v, addr, 0) : large;
}

static bool may_come_ahead(struct guest_process *proc, uint64_t addr)
{
	return proc->a->file_pages->asked_n < AHEAD_MOST / PIECE && !file_page_is_awaited(proc, addr) &&
	       !mappings_pending_at(proc, addr) && pages_present(proc->pagemap, addr) == 0;
}

/* Asks for the page, unless it is on its way, and for what the guest is likely to touch next. */
static int ask_along(struct guest_process *proc, const struct image_vma *v, uint64_t addr)
{
	struct page_scan *s = scan_of(proc->a->file_pages, addr, file_page_is_awaited(proc, addr));
	struct uffdio_range block = choose_block(proc, v, addr);
	uint64_t passed = (addr - s->start) / block.len * block.len;
	uint64_t until = MIN(v->end, block.start + MIN(passed + block.len, AHEAD_MOST));
	int r = 0;

	s->used = ++proc->a->file_pages->faults;
	while (r == 0 && s->end < until) {
		uint64_t end = MIN(until, s->end + PIECE);
		bool ahead = s->end != addr;

		if (ahead ? (end - s->end < PIECE && end < v->end) || !may_come_ahead(proc, s->end)
			  : file_page_is_awaited(proc, addr))
			break;
		r = ask_home(proc, s->end, end, ahead);
		s->end = end;
	}
	if (r == 0 && block.start < addr && may_come_ahead(proc, block.start))
		r = ask_home(proc, block.start, addr, true);
	return r;
}

/* *ret: its range. 0: home has to give the page; 1: this node had it. */
static int fill_here(struct guest_process *proc, uint64_t addr, const struct image_vma **ret)
{
	int r = agent_check_file_ranges(proc);

	*ret = maps_find(proc->maps, addr);
	return r < 0 || !*ret || !(*ret)->file ? -EFAULT : dedup_fill(proc, *ret, addr);
}

int agent_request_pages(struct guest_process *proc, uint64_t addr)
{
	const struct image_vma *v;
	struct agent_asked *asked;
	int r = fill_here(proc, addr, &v);

	if (r != 0)
		return r;
	r = ask_along(proc, v, addr);
	asked = request_of(proc, addr);
	if (asked && !asked->needed_ns)
		asked->needed_ns = clock_mono_ns();
	return r < 0 ? r : agent_send(proc->a);
}

/* The next child is likely to touch what a young child touches. So the guest gets the page too, and later children
 * inherit it. */
static void request_for_maker(struct guest_process *proc, uint64_t addr)
{
	struct guest_process *maker = &proc->a->guest;
	const struct image_vma *v;
	struct uffdio_range block;

	if (owner_of(proc) == maker || pages_present(maker->pagemap, addr) != 0 || fill_here(maker, addr, &v) != 0)
		return;
	block = block_of(v, addr, 0);
	if (ask_home(maker, block.start, block.start + block.len, true) == 0)
		(void)agent_send(proc->a);
}

/* Several children may have the memory of a maker that has ended. The agent of each knows only its own guest's files,
 * and ends with that. So the fault of another is made again, until that one's agent reads it. */
static bool passes_fault(struct guest_process *proc, const struct uffd_msg *msg)
{
	struct uffdio_range page = {msg->arg.pagefault.address & ~(IMAGE_PAGE - 1), IMAGE_PAGE};

	if (!proc->a->family->shares || thread_of_tid(proc, msg->arg.pagefault.feat.ptid))
		return false;
	(void)ioctl(proc->uffd, UFFDIO_WAKE, &page);
	return true;
}

/* The guest repeats a fault that cannot be served at home. A young child repeats it under its own agent first. */
static int hand_on_fault(struct guest_process *proc, const char *why)
{
	if (process_is_young(proc))
		return young_needs_agent(proc);
	return agent_bring_home(proc->a, nullptr, REASON_GUEST_FAULT, 0, why);
}

void agent_on_fault(void *arg, int fd, uint32_t events)
{
	struct guest_process *proc = arg;
	struct uffd_msg msg;

	(void)events;
	while (read(fd, &msg, sizeof(msg)) == sizeof(msg)) {
		if (msg.event == UFFD_EVENT_FORK)
			proc->a->family->forked_uffd = (int)msg.arg.fork.ufd;
		if (msg.event != UFFD_EVENT_PAGEFAULT || mappings_pending_at(proc, msg.arg.pagefault.address))
			continue;
		if (passes_fault(proc, &msg))
			return;
		absent_note_fault(proc, msg.arg.pagefault.feat.ptid, msg.arg.pagefault.address & ~(IMAGE_PAGE - 1));
		if (agent_request_pages(proc, msg.arg.pagefault.address & ~(IMAGE_PAGE - 1)) < 0)
			(void)!hand_on_fault(proc, "a page of a file could not be fetched");
		request_for_maker(proc, msg.arg.pagefault.address & ~(IMAGE_PAGE - 1));
	}
}

static int watch_faults(struct agent *a)
{
	if (a->guest.uffd < 0)
		return 0;
	return loop_add_fd(a->loop, a->guest.uffd, EPOLLIN, agent_on_fault, &a->guest) ? 0 : -ENOMEM;
}

/* The memory is its children's from now on; what was asked for last, nobody may have answered. */
static void on_maker_end(void *arg, int fd, uint32_t events)
{
	struct agent *a = arg;

	(void)fd;
	(void)events;
	loop_remove(a->family->maker_watch);
	a->family->maker_watch = nullptr;
	if (watch_faults(a) < 0)
		agent_end(a, 1, "out of memory");
	agent_fault_again(a);
}

int agent_serve_faults(struct agent *a)
{
	if (!a->family->shares)
		return watch_faults(a);
	a->family->maker_watch = loop_add_fd(a->loop, a->family->lifeline, EPOLLERR, on_maker_end, a);
	return a->family->maker_watch ? 0 : -ENOMEM;
}

void agent_fault_again(struct agent *a)
{
	for (size_t i = 0; a->guest.uffd >= 0 && i < a->b.target.n; i++) {
		const struct image_vma *v = &a->b.target.v[i];
		struct uffdio_range range = {v->start, v->end - v->start};

		if (v->file)
			(void)ioctl(a->guest.uffd, UFFDIO_WAKE, &range);
	}
}

int agent_install(int uffd, uint64_t mode, uint64_t addr, const uint8_t *data, size_t n)
{
	size_t run = n;

	while (n) {
		struct uffdio_copy c = {.dst = addr, .src = (uintptr_t)data, .len = run, .mode = mode};
		size_t done;

		if (ioctl(uffd, UFFDIO_COPY, &c) == 0 || c.copy > 0) {
			done = (size_t)c.copy;
		} else if (errno == ENOENT && run > IMAGE_PAGE) { /* a run that leaves its mapping is refused whole */
			run = IMAGE_PAGE;
			continue;
		} else if (errno == EEXIST || errno == ENOENT) {
			done = IMAGE_PAGE;
		} else {
			return -errno;
		}
		addr += done;
		data += done;
		n -= done;
		run = n;
	}
	return 0;
}

/* Where the file still is: pre-copy may have begun while the pages were on their way. */
static int install_pages(struct guest_process *proc, const struct wire_page_reply *m)
{
	uint64_t end = m->addr + m->data.len;
	int r = agent_check_file_ranges(proc);

	for (uint64_t at = m->addr, until; r == 0 && at < end; at = until) {
		const struct image_vma *v = maps_find(proc->maps, at);

		until = !v ? at + IMAGE_PAGE : v->end < end ? v->end : end;
		if (v && v->file)
			r = agent_install(proc->uffd, proc->a->track ? UFFDIO_COPY_MODE_WP : 0, at,
					  m->data.data + (at - m->addr), until - at);
	}
	return r;
}

/* Where guests have all the memory that they may have, as in agent_mem_write(). */
static int install_needed(struct guest_process *proc, const struct wire_page_reply *m)
{
	uint64_t until = 0;
	int r;

	do {
		r = install_pages(proc, m);
	} while (agent_may_retry(r, &until));
	return r;
}

/* Blocks grow until sending one takes about as long as the round trip. A wait then takes twice as long, but there are
 * far fewer. */
static void fit_blocks(struct file_pages *p, uint64_t waited_ns, uint64_t trip_ns)
{
	if (2 * waited_ns < 3 * trip_ns)
		p->doublings += p->doublings < DOUBLINGS_MOST;
	else if (waited_ns > 3 * trip_ns)
		p->doublings -= p->doublings > 0;
}

/* A guest that waits for mapped files more than it computes belongs at home. Threads that wait together count once. */
static void count_wait(struct agent *a, const struct agent_asked *asked, size_t bytes)
{
	struct file_pages *p = a->file_pages;
	uint64_t now = clock_mono_ns(), ns = now - MAX(asked->needed_ns, p->counted_ns);

	p->bytes += bytes;
	if (!asked->needed_ns)
		return;
	if (!asked->ahead && !p->isolated)
		fit_blocks(p, now - asked->needed_ns, link_trip_ns(a->link));
	p->counted_ns = now;
	p->waited_ns += ns;
	p->waits++;
	if (p->bytes > START_BYTES || (p->waited_ns > START_NS && p->waits > START_WAITS))
		stats_waited(a, ns);
}

int agent_page_reply(struct agent *a, const uint8_t *body, size_t n)
{
	struct guest_process *proc;
	struct agent_asked asked;
	struct wire_page_reply m;
	int r = wire_page_reply_decode(&m, body, n);

	if (r < 0 || !a->file_pages->asked_n)
		return -EPROTO;
	asked = next_asked(a->file_pages);
	if (m.addr != asked.start || (m.data.len & (IMAGE_PAGE - 1)))
		return -EPROTO;
	proc = asked.proc;
	if (!proc)
		return 0;
	if (!asked.ahead && (m.error || !m.data.len)) {
		/* Beyond the end of the file: at home the same instruction raises the same SIGBUS. */
		absent_fail_calls(proc, asked.start);
		return hand_on_fault(proc, "it touched a page that its file does not have");
	}
	if (!asked.ahead)
		r = install_needed(proc, &m);
	else if (!m.error)
		(void)!install_pages(proc, &m);
	count_wait(a, &asked, m.data.len);
	/* Who waits for a page that has not come asks for it again. */
	(void)ioctl(proc->uffd, UFFDIO_WAKE, &(struct uffdio_range){asked.start, asked.end - asked.start});
	/* A young child may have been killed, which must not end its maker. */
	return r < 0 && process_is_young(proc) ? young_needs_agent(proc) : r;
}
