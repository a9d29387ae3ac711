/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Page faults of the guest in ranges that come from files at home.
 * Promise: each fault is answered with the page of home's mapping, or of an equal file here (twins.c), or the guest
 * comes home to have the fault there. Must not: write into pages that are there already (they may be newer).
 *
 * Of a memory that a child shares with its maker (vfork), the faults are the maker's agent's as long as there is one:
 * its other threads go on, and what they map only their home knows. The descriptor tells each fault to one reader.
 *
 * Such ranges are private mappings of one empty memfd, as userfaultfd refuses those of ordinary files. So the kernel
 * keeps track of what the guest unmaps, splits or protects, and write protection tells which pages it has changed.
 */
#include "file_pages.h"
#include "calls.h"
#include "link.h"
#include "map.h"
#include "memory.h"
#include "start.h"
#include "twins.h"
#include "family.h"

#include <errno.h>
#include <linux/userfaultfd.h>
#include <poll.h>
#include <stdlib.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>

#include "../base/clock.h"
#include "../base/log.h"
#include "../image/pages.h"
#include "../wire/reasons.h"

#define WINDOW_MIN 8
#define WINDOW_MAX 128 /* pages; PAGE_REPLY carries 256 */

/* A request for pages that has no answer yet. */
struct agent_asked {
	struct agent *a; /* whose memory it is; NULL: it has ended */
	bool ahead; /* nobody needs them now */
};

struct file_pages {
	struct agent_asked *asked; /* the first one gets the next answer */
	size_t asked_n, asked_room;
	uint64_t fault_window; /* pages to ask for at a fault */
	uint64_t next_fault; /* address after the last answered request */
};

struct file_pages *file_pages_new(void)
{
	struct file_pages *p = calloc(1, sizeof(*p));

	if (p)
		p->fault_window = WINDOW_MIN;
	return p;
}

void file_pages_forget_maker(struct agent *a)
{
	a->file_pages->asked_n = 0;
	twins_forget_maker(a);
}

/* Answers come in the order of the requests. */
static int note_request(struct agent *a, bool ahead)
{
	struct agent *all = a->maker ? a->maker : a;
	size_t room = a->file_pages->asked_room ? a->file_pages->asked_room * 2 : 16;

	if (a->file_pages->asked_n == a->file_pages->asked_room) {
		struct agent_asked *v = reallocarray(a->file_pages->asked, room, sizeof(*v));

		if (!v)
			return -ENOMEM;
		a->file_pages->asked = v;
		a->file_pages->asked_room = room;
	}
	/* One that shares its maker's memory has nothing of its own there. */
	a->file_pages->asked[a->file_pages->asked_n++] = (struct agent_asked){a->uffd == all->uffd ? all : a, ahead};
	return 0;
}

static struct agent_asked next_asked(struct agent *a)
{
	struct agent_asked first = {a, false};

	if (!a->file_pages->asked_n)
		return first;
	first = a->file_pages->asked[0];
	memmove(a->file_pages->asked, a->file_pages->asked + 1,
		--a->file_pages->asked_n * sizeof(*a->file_pages->asked));
	return first;
}

void file_pages_forget(struct agent *a)
{
	for (size_t i = 0; i < a->file_pages->asked_n; i++) {
		if (a->file_pages->asked[i].a == a)
			a->file_pages->asked[i].a = NULL;
	}
}

static int request_window(struct agent *a, uint64_t addr, bool ahead)
{
	struct wire_page_request m = {.addr = addr};
	int r = agent_check_file_ranges(a);
	const struct image_vma *v = maps_find(&a->b.target, addr);
	uint64_t pages;

	if (r < 0 || !v || !v->file)
		return -EFAULT;
	r = twins_fill(a, v, addr);
	if (r != 0)
		return r;
	/* Reading on where the last answer ended: look further ahead; a jump: start small again. */
	if (addr == a->file_pages->next_fault && a->file_pages->fault_window < WINDOW_MAX)
		a->file_pages->fault_window *= 2;
	else if (addr != a->file_pages->next_fault)
		a->file_pages->fault_window = WINDOW_MIN;
	pages = (v->end - addr) / IMAGE_PAGE;
	m.pages = (uint32_t)(pages < a->file_pages->fault_window ? pages : a->file_pages->fault_window);
	r = wire_page_request_encode(&m, link_out(a->link));
	if (r == 0)
		r = note_request(a, ahead);
	return r < 0 ? r : agent_send(a);
}

int agent_request_pages(struct agent *a, uint64_t addr)
{
	return request_window(a, addr, false);
}

/* What a process touches that was just made, the next one will touch, too: so its maker gets it as well, and hands it
 * down to all. */
static void request_for_maker(struct agent *a, uint64_t addr)
{
	if (a->maker && a->uffd != a->maker->uffd && pages_present(a->maker->pagemap, addr) == 0)
		(void)!request_window(a->maker, addr, true);
}

void agent_on_fault(void *arg, int fd, uint32_t events)
{
	struct agent *a = arg;
	struct uffd_msg msg;

	(void)events;
	while (read(fd, &msg, sizeof(msg)) == sizeof(msg)) {
		if (msg.event == UFFD_EVENT_FORK)
			a->family->forked_uffd = (int)msg.arg.fork.ufd;
		if (msg.event != UFFD_EVENT_PAGEFAULT || agent_map_pending(a, msg.arg.pagefault.address))
			continue;
		if (agent_request_pages(a, msg.arg.pagefault.address & ~(IMAGE_PAGE - 1)) < 0)
			(void)!agent_bring_home(a, NULL, REASON_GUEST_FAULT, 0,
						"a page of a file could not be fetched");
		request_for_maker(a, msg.arg.pagefault.address & ~(IMAGE_PAGE - 1));
	}
}

static int watch_faults(struct agent *a)
{
	return a->uffd < 0 || loop_add_fd(a->loop, a->uffd, EPOLLIN, agent_on_fault, a) ? 0 : -ENOMEM;
}

/* The memory is its child's alone from now on; what was asked for last, nobody may have answered. */
static void on_maker_end(void *arg, int fd, uint32_t events)
{
	struct agent *a = arg;

	(void)fd;
	(void)events;
	loop_remove(a->family->maker_watch);
	a->family->maker_watch = NULL;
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
	for (size_t i = 0; a->uffd >= 0 && i < a->b.target.n; i++) {
		const struct image_vma *v = &a->b.target.v[i];
		struct uffdio_range range = {v->start, v->end - v->start};

		if (v->file)
			(void)ioctl(a->uffd, UFFDIO_WAKE, &range);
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
static int install_pages(struct agent *a, const struct wire_page_reply *m)
{
	uint64_t end = m->addr + m->data.len;
	int r = agent_check_file_ranges(a);

	for (uint64_t at = m->addr, until; r == 0 && at < end; at = until) {
		const struct image_vma *v = maps_find(&a->b.target, at);

		until = !v ? at + IMAGE_PAGE : v->end < end ? v->end : end;
		if (v && v->file)
			r = agent_install(a->uffd, a->track ? UFFDIO_COPY_MODE_WP : 0, at,
					  m->data.data + (at - m->addr), until - at);
	}
	return r;
}

int agent_page_reply(struct agent *a, const uint8_t *body, size_t n)
{
	struct agent_asked asked;
	struct wire_page_reply m;
	struct uffdio_range wake;
	uint64_t until = clock_mono_ns() + AGENT_SHORT_NS;
	int r = wire_page_reply_decode(&m, body, n);

	if (r < 0 || (m.addr & (IMAGE_PAGE - 1)) || (m.data.len & (IMAGE_PAGE - 1)))
		return -EPROTO;
	asked = next_asked(a);
	a = asked.a;
	if (!a || (asked.ahead && (m.error || !m.data.len)))
		return 0;
	a->fetched = m.addr;
	if (m.error || !m.data.len) {
		/* Beyond the end of the file: at home the same instruction raises the same SIGBUS. */
		return agent_bring_home(a, NULL, REASON_GUEST_FAULT, 0,
					"it touched a page that its file does not have");
	}
	/* Where guests have all the memory that they may have, as in agent_mem_write(). */
	do {
		r = install_pages(a, &m);
		if (r == -ENOMEM)
			(void)poll(NULL, 0, AGENT_SHORT_LOOK_MS);
	} while ((r == -ENOMEM || r == -EAGAIN) && clock_mono_ns() < until);
	a->file_pages->next_fault = m.addr + m.data.len;
	wake = (struct uffdio_range){m.addr, m.data.len};
	(void)ioctl(a->uffd, UFFDIO_WAKE, &wake);
	return r;
}
