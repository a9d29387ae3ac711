/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Post-copy: the guest runs while most of its memory is still at home, so that how long a process stands still does not
 * depend on its size. Pages come when they are touched, and all others meanwhile: first
 * those that the guest seems to need next.
 * Promise: the guest never sees anything but what it had there: a page that it has dropped or moved since is not put
 * back, one that home has not is zero. Before anything that needs all of its memory (an image, a fork), the rest is
 * had. Must not: access memory of the guest that may be missing.
 *
 * The ranges have a userfaultfd of their own, which also tells of mremap(2), madvise(2) and munmap(2), and is closed
 * after the last page: from then on the memory is like any other. It does not tell when a mapping grows, which may be
 * over what was unmapped. Documentation/admin-guide/mm/userfaultfd.rst of the kernel.
 */
#include "postcopy.h"
#include "spill.h"
#include "guest/loan/loans.h"
#include "guest/time/cputime.h"
#include "guest/memory/file_pages.h"
#include "guest/memory/huge_pages.h"
#include "guest/core/link.h"
#include "guest/core/memory.h"
#include "guest/orders.h"
#include "guest/core/threads.h"

#include <errno.h>
#include <inttypes.h>
#include <linux/userfaultfd.h>
#include <poll.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <time.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/fault.h"
#include "image/capture.h"
#include "image/layout.h"

#define AT_ONCE (32 * IMAGE_PAGE) /* of a request for what comes next; a call of the guest may wait behind it */
#define IDLE_NS (2 * NSEC_PER_SEC)
#define UNDER_WAY (2 * AT_ONCE) /* at least, so that home always has a request */
#define QUIET_NS NSEC_PER_MSEC /* without a wait for a page, before others come that nobody has asked for */
#define CHANGE_NS (20 * NSEC_PER_USEC)
#define RELEASE_BYTES (64ULL << 20) /* at a time */
#define RELEASE_PARTS 1024 /* at most, of one mapping, which may be huge and empty */
#define RELEASE_NS (500 * NSEC_PER_USEC) /* for parts in a row, and for the guest afterwards */
#define FORESEEN_MOST 16 /* blocks for each wait of a guest that spills */
#define GROWN (4ULL << 20) /* bytes of new memory that godwitd is told of at once */
#define GROWTH_NS (10 * NSEC_PER_MSEC) /* between two looks for that */
#define LOOKS 64 /* at places that are foreseen, and may be there already */

/* A kernel that can track what is written does so: agent_prepare() has asked it. */
static int choose_features(struct agent *a)
{
	struct uffdio_api api = {.api = UFFD_API};

	api.features = UFFD_FEATURE_EVENT_REMAP | UFFD_FEATURE_EVENT_REMOVE | UFFD_FEATURE_EVENT_UNMAP;
	a->postcopy->track = a->track && !a->postcopy->spills;
	if (a->postcopy->track)
		api.features |= AGENT_TRACK;
	return ioctl(a->postcopy->uffd, UFFDIO_API, &api) < 0 ? -errno : 0;
}

int postcopy_spills(struct agent *a, int uffd)
{
	cleanup_closep(&a->postcopy->uffd);
	a->postcopy->uffd = uffd;
	a->postcopy->spills = true;
	return choose_features(a);
}

/* The child's copy is the kernel's. */
bool postcopy_before_fork(struct agent *a, bool shares)
{
	postcopy_finish(a);
	if (!shares && !spill_has_room_for(a, 0, IMAGE_TASK_END))
		return false;
	if (!shares)
		postcopy_fetch(a, 0, IMAGE_TASK_END);
	return true;
}

void postcopy_after_fork(struct agent *a)
{
	struct agent_postcopy *p = a->postcopy;

	spill_after_fork(a);
	cleanup_closep(&p->uffd);
	missing_release(&p->missing);
	buf_release(&p->asked);
	*p = (struct agent_postcopy){.uffd = -1, .left = p->left};
}

int postcopy_announce(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_image_later m;
	struct wire_page_run run;
	int r = wire_image_later_decode(&m, body, n);

	if (r == 0 && !a->postcopy->missing.n)
		r = choose_features(a);
	while (r == 0 && wire_page_run_next(&m.ranges, &run)) {
		if ((run.addr & (IMAGE_PAGE - 1)) || run.addr >= IMAGE_TASK_END || !run.pages ||
		    run.pages > (IMAGE_TASK_END - run.addr) / IMAGE_PAGE)
			return -EPROTO;
		r = missing_add(&a->postcopy->missing, run.addr, run.addr + run.pages * IMAGE_PAGE, run.addr);
	}
	return r;
}

int postcopy_prepare(struct agent *a, struct err *e)
{
	for (size_t i = 0; i < a->postcopy->missing.n; i++) {
		const struct missing_part *p = &a->postcopy->missing.v[i];
		const struct image_vma *v = maps_find(&a->b.target, p->start);
		size_t beside = v ? maps_side_by_side(&a->b.target, (size_t)(v - a->b.target.v), 0) : 0;
		struct uffdio_register reg = {.mode = UFFDIO_REGISTER_MODE_MISSING |
						      (a->postcopy->track ? UFFDIO_REGISTER_MODE_WP : 0)};

		if (!beside || p->end > v[beside - 1].end)
			return err_set(e, -EPROTO, "memory that is to come later is none of the image's");
		/* With its guards, so that it stays one mapping; and all that lies beside it. */
		reg.range = (struct uffdio_range){v->start, v[beside - 1].end - v->start};
		if (ioctl(a->postcopy->uffd, UFFDIO_REGISTER, &reg) < 0)
			return err_set(e, -errno, "registering %#" PRIx64 " for later: %s", p->start, strerror(errno));
	}
	return 0;
}

[[noreturn]] static void out_of_memory(struct agent *a);
static void out_of_memory(struct agent *a)
{
	agent_end(a, 1, "out of memory");
}

/* For what the guest has in [start, end), which is of this part. */
static void request_range(struct agent *a, const struct missing_part *part, uint64_t start, uint64_t end)
{
	struct postcopy_request run = {part->home + (start - part->start), (end - start) / IMAGE_PAGE, start};
	struct wire_postcopy_request m = {.addr = run.addr, .pages = (uint32_t)run.pages};

	if (buf_append(&a->postcopy->asked, &run, sizeof(run)) < 0 ||
	    wire_postcopy_request_encode(&m, link_out(a->link)) < 0)
		out_of_memory(a);
	(void)agent_send(a);
}

static size_t requests_open(const struct agent_postcopy *p)
{
	return p->asked.len / sizeof(struct postcopy_request);
}

static struct postcopy_request request_at(const struct agent_postcopy *p, size_t i)
{
	struct postcopy_request run;

	memcpy(&run, buf_head(&p->asked) + i * sizeof(run), sizeof(run));
	return run;
}

/* So many bytes from the guest's address `at` on, which is of this part, has an open request asked for. */
static uint64_t bytes_asked(const struct agent_postcopy *p, const struct missing_part *part, uint64_t at)
{
	uint64_t home = part->home + (at - part->start);

	for (size_t i = requests_open(p); i-- > 0;) {
		struct postcopy_request run = request_at(p, i);

		if (run.addr <= home && home < run.addr + run.pages * IMAGE_PAGE)
			return MIN(run.addr + run.pages * IMAGE_PAGE - home, part->end - at);
	}
	return 0;
}

/* The guest waits for this page: it gets the block that the page is in. */
static void ask_for(struct agent *a, const struct missing_part *part, uint64_t page)
{
	struct agent_postcopy *p = a->postcopy;
	uint64_t start = page / FORECAST_BLOCK * FORECAST_BLOCK, end = start + FORECAST_BLOCK;

	if (!bytes_asked(p, part, page))
		request_range(a, part, start > part->start ? start : part->start, end < part->end ? end : part->end);
	forecast_note(&p->forecast, page);
	p->waited_ns = clock_mono_ns();
	p->next = end;
	p->foreseen = FORESEEN_MOST;
}

/* Home answers no question about a process that may be about to become another one. */
static bool begins_program(const struct agent *a)
{
	const struct agent_call *c = &a->threads[0]->call;

	return c->phase == CALL_AT_HOME && sysc_begins_program(c->nr, c->args);
}

/* All is here: the memory is the kernel's alone again, which wakes whoever waits. */
static void end_postcopy(struct agent *a)
{
	loop_remove(a->postcopy->watch);
	loop_remove(a->postcopy->quiet);
	loop_remove(a->postcopy->growth);
	a->postcopy->watch = a->postcopy->quiet = a->postcopy->growth = NULL;
	loans_memory_arrived(a);
	buf_release(&a->postcopy->asked);
	(void)close(a->postcopy->uffd);
	a->postcopy->uffd = -1;
	a->postcopy->moved = false;
	missing_release(&a->postcopy->remapped);
	a->postcopy->released = 0;
	missing_release(&a->postcopy->missing);
	if (wire_postcopy_done_encode(&(struct wire_postcopy_done){0}, link_out(a->link)) < 0)
		out_of_memory(a);
	(void)agent_send(a);
	huge_pages_begin(a);
}

static void on_quiet(void *arg);

/* False: no part is left, or it cannot be split off. Never a file's range, which a kernel may take from the other
 * userfaultfd. */
static bool release_part(struct agent *a)
{
	struct agent_postcopy *p = a->postcopy;
	uint64_t start, end, size;

	if (!layout_next_memory(&a->b, p->released, &start, &end))
		return false;
	size = MAX((end - maps_find(&a->b.target, start)->start) / RELEASE_PARTS, RELEASE_BYTES);
	p->released = end - start <= size ? end : (start + size) / RELEASE_BYTES * RELEASE_BYTES;
	/* EINVAL: the guest has unmapped it. */
	return ioctl(p->uffd, UFFDIO_UNREGISTER, &(struct uffdio_range){start, p->released - start}) == 0 ||
	       errno == EINVAL;
}

/* The kernel takes the write protection off each page, 20 ms for a GiB, and neither the guest's page faults nor its
 * calls are served meanwhile: userfaultfd_clear_vma() in mm/userfaultfd.c. So big mappings go part by part. That splits
 * them for the time, which would fail an mremap(2) that is still under way. */
static void release_some(struct agent *a)
{
	struct agent_postcopy *p = a->postcopy;
	uint64_t until = clock_mono_ns() + RELEASE_NS;
	bool more = p->track && !p->remapped.n && !p->moved;

	if (more && p->quiet)
		return;
	while (more && clock_mono_ns() < until)
		more = release_part(a);
	if (more)
		p->quiet = loop_add_timer(a->loop, clock_mono_ns() + RELEASE_NS, on_quiet, a);
	if (!more || !p->quiet)
		end_postcopy(a);
}

void postcopy_finish_release(struct agent *a)
{
	if (a->postcopy->released)
		end_postcopy(a);
}

/* Whoever touches its memory at random would only wait for longer if more was under way. And we go before the guest
 * where there are not enough processors (src/base/prompt.h). */
static bool holds_back(struct agent *a)
{
	struct agent_postcopy *p = a->postcopy;
	uint64_t now = clock_mono_ns(), until = p->waited_ns + QUIET_NS;

	if (p->quiet)
		return true;
	p->starves = false;
	if (p->forecast.step || now >= until) {
		p->starves = agent_cpu_starves(a, now);
		until = p->starves ? now + QUIET_NS : 0;
	}
	if (until)
		p->quiet = loop_add_timer(a->loop, until, on_quiet, a);
	return p->quiet;
}

/* A short request counts as a block. */
static uint64_t bytes_open(const struct agent_postcopy *p)
{
	uint64_t sum = 0;

	for (size_t i = 0; i < requests_open(p); i++)
		sum += MAX(request_at(p, i).pages * IMAGE_PAGE, FORECAST_BLOCK);
	return sum;
}

/* So many bytes the next request may have; 0: enough are open. What only fills a long round trip is not held back. */
static uint64_t room_to_ask(struct agent *a, bool all)
{
	const struct agent_postcopy *p = a->postcopy;
	uint64_t open = bytes_open(p), most = UNDER_WAY + p->depth.bytes;

	if (open + FORECAST_BLOCK > most)
		return 0;
	if (!all && holds_back(a))
		most = p->starves ? 0 : p->depth.bytes;
	return open + AT_ONCE <= most ? AT_ONCE : open + FORECAST_BLOCK <= most ? FORECAST_BLOCK : 0;
}

/* What the guest will want soon. */
static bool ask_foreseen(struct agent *a)
{
	struct agent_postcopy *p = a->postcopy;
	uint64_t at;

	for (int i = 0; i < LOOKS && forecast_next(&p->forecast, &at); i++) {
		const struct missing_part *part = missing_from(&p->missing, at);
		uint64_t end = at + FORECAST_BLOCK;

		if (!part || part->start >= end)
			continue;
		at = at > part->start ? at : part->start;
		if (bytes_asked(p, part, at))
			continue;
		request_range(a, part, at, end < part->end ? end : part->end);
		return true;
	}
	return false;
}

/* Moves `next` up to a page that is missing and not asked for. */
static const struct missing_part *next_unasked(struct agent_postcopy *p)
{
	const struct missing_part *part;

	while ((part = missing_from(&p->missing, p->next))) {
		uint64_t asked;

		p->next = MAX(p->next, part->start);
		asked = bytes_asked(p, part, p->next);
		if (!asked)
			break;
		p->next += asked;
	}
	return part;
}

/* Pages between others may be left when the end is reached; or all of them are under way. */
static bool ask_next(struct agent *a, uint64_t bytes)
{
	struct agent_postcopy *p = a->postcopy;
	const struct missing_part *part = next_unasked(p);
	uint64_t start;

	if (!part) {
		p->next = 0;
		part = next_unasked(p);
	}
	if (!part)
		return false;
	start = p->next;
	p->next = MIN(start + bytes, part->end);
	request_range(a, part, start, p->next);
	return true;
}

/* all: somebody waits for all of it. */
static void ask_on(struct agent *a, bool all)
{
	struct agent_postcopy *p = a->postcopy;
	uint64_t room;

	/* Home has the image, and may be about to have the process. */
	if (a->state == AGENT_FROZEN || (p->leaves && !all))
		return;
	while (p->spills && !all && p->foreseen && !begins_program(a) && ask_foreseen(a))
		p->foreseen--;
	if (p->spills)
		return;
	if (!p->missing.n && !requests_open(p))
		(all ? end_postcopy : release_some)(a);
	while (p->missing.n && !p->idle && !begins_program(a) && (room = room_to_ask(a, all)) &&
	       (ask_foreseen(a) || ask_next(a, room)))
		;
}

static void on_quiet(void *arg)
{
	struct agent *a = arg;

	a->postcopy->quiet = NULL;
	a->postcopy->idle = false;
	/* Others may take its time, not we: so after each pause some comes, whatever the guest has had meanwhile. */
	agent_cpu_look_anew(a);
	ask_on(a, false);
}

/* A page that nobody awaits is one that home does not have. 0, also when it is there or its range gone; -EAGAIN: the
 * guest has just changed something that we have to be told first. */
static int put_zero(struct agent *a, uint64_t page)
{
	struct uffdio_zeropage z = {.range = {page, IMAGE_PAGE}};

	return ioctl(a->postcopy->uffd, UFFDIO_ZEROPAGE, &z) < 0 && (errno == EAGAIN || errno == ENOMEM) ? -errno : 0;
}

static void wake_range(const struct agent_postcopy *p, uint64_t start, uint64_t end)
{
	struct uffdio_range range = {start, end - start};

	(void)ioctl(p->uffd, UFFDIO_WAKE, &range);
}

/* All new memory of a guest that spills comes this way. False: not even the page itself is there. */
static bool put_zero_block(struct agent *a, uint64_t page, const struct missing_part *next)
{
	uint64_t end = MIN(roundup(page + 1, FORECAST_BLOCK), next ? next->start : UINT64_MAX);
	struct uffdio_zeropage z = {.range = {page, end - page}};

	return ioctl(a->postcopy->uffd, UFFDIO_ZEROPAGE, &z) == 0 || z.zeropage > 0;
}

static void on_fault(struct agent *a, uint64_t page)
{
	const struct missing_part *part = missing_from(&a->postcopy->missing, page);

	if (part && part->start <= page) {
		ask_for(a, part, page);
		if (a->postcopy->spills)
			ask_on(a, false);
	} else if (!(a->postcopy->spills && put_zero_block(a, page, part)) &&
		   put_zero(a, page) < 0) { /* it is to fail again */
		wake_range(a->postcopy, page, page + IMAGE_PAGE);
	}
}

/* The guest's thread waits in its call until we have read of it, and no page can be put meanwhile. */
static void take_news(struct agent *a)
{
	struct agent_postcopy *p = a->postcopy;
	struct uffd_msg msg;
	int r = 0;

	while (r == 0 && p->uffd >= 0 && read(p->uffd, &msg, sizeof(msg)) == sizeof(msg)) {
		if (msg.event == UFFD_EVENT_PAGEFAULT) {
			on_fault(a, msg.arg.pagefault.address & ~(IMAGE_PAGE - 1));
		} else if (msg.event == UFFD_EVENT_REMOVE || msg.event == UFFD_EVENT_UNMAP) {
			r = missing_cut(&p->missing, msg.arg.remove.start, msg.arg.remove.end);
			wake_range(p, msg.arg.remove.start, msg.arg.remove.end); /* no reply will */
		} else if (msg.event == UFFD_EVENT_REMAP) {
			p->moved = true;
			r = missing_move(&p->missing, msg.arg.remap.from, msg.arg.remap.to, msg.arg.remap.len);
			if (r == 0)
				r = maps_replace(&a->b.target,
						 &(struct image_vma){.start = msg.arg.remap.to,
								     .end = msg.arg.remap.to + msg.arg.remap.len});
		}
	}
	if (r < 0)
		out_of_memory(a);
}

void postcopy_await_change(struct agent *a)
{
	take_news(a);
	(void)nanosleep(&(struct timespec){.tv_nsec = CHANGE_NS}, NULL);
	take_news(a);
}

static void on_news(void *arg, int fd, uint32_t events)
{
	(void)fd;
	(void)events;
	take_news(arg);
}

void postcopy_meanwhile(void *agent)
{
	take_news(agent);
}

/* godwitd keeps room for what is still to come, by the size that we have told it. It cannot see which pages are new. */
static void tell_growth(void *arg)
{
	struct agent *a = arg;
	struct agent_postcopy *p = a->postcopy;
	uint64_t size = agent_use(a).rss;

	if (size >= MAX(p->told, a->b.head.bytes) + GROWN) {
		p->told = size;
		agent_say_status(a);
	}
	p->growth = loop_add_timer(a->loop, clock_mono_ns() + GROWTH_NS, tell_growth, a);
}

void postcopy_begin(struct agent *a)
{
	if (a->postcopy->uffd < 0)
		return;
	if (!a->postcopy->missing.n && !a->postcopy->spills) {
		(void)close(a->postcopy->uffd);
		a->postcopy->uffd = -1;
		return;
	}
	a->postcopy->watch = loop_add_fd(a->loop, a->postcopy->uffd, EPOLLIN, on_news, a);
	if (!a->postcopy->watch)
		out_of_memory(a);
	if (fault_point(FAULT_GUEST_POSTCOPY) < 0)
		a->postcopy->quiet = loop_add_timer(a->loop, clock_mono_ns() + IDLE_NS, on_quiet, a);
	a->postcopy->idle = a->postcopy->quiet;
	if (!a->postcopy->spills)
		a->postcopy->growth = loop_add_timer(a->loop, clock_mono_ns() + GROWTH_NS, tell_growth, a);
	ask_on(a, false);
}

void postcopy_go_on(struct agent *a)
{
	if (a->postcopy->watch)
		ask_on(a, false);
}

/* missing_of_home(), without a look at all parts as long as none has moved. */
static bool find_awaited(const struct agent_postcopy *p, const struct postcopy_request *run, uint64_t start,
			 uint64_t end, struct missing_part *ret)
{
	const struct missing_part *first = missing_from(&p->missing, run->guest);
	struct missing near = {.v = (struct missing_part *)first};

	if (!p->spills || p->moved)
		return missing_of_home(&p->missing, start, end, ret);
	while (first && first + near.n < p->missing.v + p->missing.n &&
	       first[near.n].start < run->guest + run->pages * IMAGE_PAGE)
		near.n++;
	return missing_of_home(&near, start, end, ret);
}

int postcopy_reply(struct agent *a, const uint8_t *body, size_t n)
{
	struct agent_postcopy *p = a->postcopy;
	struct wire_postcopy_reply m;
	struct postcopy_request run;
	struct missing_part part;
	uint64_t until = 0, useful = 0;
	int r = wire_postcopy_reply_decode(&m, body, n);

	if (r < 0 || !requests_open(p) || ((m.addr | m.at | m.end | m.data.len) & (IMAGE_PAGE - 1)) || m.at < m.addr ||
	    m.end > IMAGE_TASK_END || m.at + m.data.len > m.end || m.end <= m.addr)
		return -EPROTO;
	run = request_at(p, 0);
	buf_consume(&p->asked, sizeof(run));
	if (!p->spills && speed_note(&p->speed, m.data.len, clock_mono_ns()))
		agent_say_speed(a, p->speed.told_mib);
	while (r == 0 && find_awaited(p, &run, m.at, m.at + m.data.len, &part)) {
		r = agent_install(p->uffd, p->track ? UFFDIO_COPY_MODE_WP : 0, part.start,
				  m.data.data + (part.home - m.at), part.end - part.start);
		if (r == 0) {
			useful += part.end - part.start;
			r = missing_cut(&p->missing, part.start, part.end);
		} else if (r == -ENOMEM && p->spills) {
			wake_range(p, IMAGE_PAGE, IMAGE_TASK_END);
			return spill_bears_shortage(a) ? 0 : r;
		} else if (agent_may_retry(r, &until)) {
			postcopy_await_change(a); /* the part may lie elsewhere then */
			r = 0;
		}
	}
	p->come += useful;
	if (p->spills)
		spill_note_come(a, useful);
	depth_note(&p->depth, a->link, useful, clock_mono_ns());
	/* The rest is zero: who waits for it asks again, and gets that. */
	while (r == 0 && find_awaited(p, &run, m.addr, m.end, &part)) {
		r = missing_cut(&p->missing, part.start, part.end);
		wake_range(p, part.start, part.end);
	}
	if (m.end < run.addr + run.pages * IMAGE_PAGE) /* somebody may wait for what did not come with it */
		wake_range(p, IMAGE_PAGE, IMAGE_TASK_END);
	p->moved &= !p->spills || requests_open(p);
	if (r == 0)
		ask_on(a, false);
	return r;
}

/* For what cannot wait until the loop serves it. */
static void wait_for_some(struct agent *a)
{
	take_news(a);
	ask_on(a, true);
	if (a->postcopy->spills ? requests_open(a->postcopy) > 0 : a->postcopy->uffd >= 0)
		agent_await_page(a);
}

/* What is missing has holes, and the image's size counts pages of files, too. */
uint64_t postcopy_to_come(const struct agent *a)
{
	const struct agent_postcopy *p = a->postcopy;
	uint64_t missing = 0;

	for (size_t i = 0; !p->spills && i < p->missing.n; i++)
		missing += p->missing.v[i].end - p->missing.v[i].start;
	return MIN(missing, a->b.head.bytes - MIN(a->b.head.bytes, p->come));
}

void postcopy_finish(struct agent *a)
{
	a->postcopy->idle = false;
	a->postcopy->foreseen = 0;
	while (a->postcopy->spills ? requests_open(a->postcopy) > 0 : a->postcopy->watch != NULL)
		wait_for_some(a);
}

/* The kernel tells of a move when it is done, so the news of two threads may come in the wrong order. */
void postcopy_before_remap(struct agent *a, uint64_t addr, uint64_t n, uint64_t new_n)
{
	uint64_t start = MIN(addr & ~(IMAGE_PAGE - 1), IMAGE_TASK_END), bytes = MIN(MAX(n, new_n), IMAGE_TASK_END);

	postcopy_finish_release(a);
	if (a->postcopy->watch && !a->postcopy->spills &&
	    missing_add(&a->postcopy->remapped, start, start + roundup(MAX(bytes, 1), IMAGE_PAGE), start) < 0)
		out_of_memory(a);
	if (a->threads_n > 1)
		postcopy_fetch(a, addr, n);
}

void postcopy_fetch(struct agent *a, uint64_t addr, uint64_t n)
{
	while (postcopy_absent(a, addr, n)) {
		const struct missing_part *part = missing_from(&a->postcopy->missing, addr);

		ask_for(a, part, part->start > addr ? part->start : addr & ~(IMAGE_PAGE - 1));
		wait_for_some(a);
	}
}

void postcopy_present(struct agent *a, uint64_t addr, uint64_t n)
{
	uint64_t home, until = 0;

	for (uint64_t page = addr & ~(IMAGE_PAGE - 1); a->postcopy->watch && page < addr + n; page += IMAGE_PAGE) {
		const struct image_vma *v = maps_find(&a->b.target, page);
		const struct missing_part *part;

		if (v && v->file)
			continue;
		part = missing_from(&a->postcopy->missing, page);
		if (part && part->start <= page)
			ask_for(a, part, page);
		while (a->postcopy->watch && missing_at(&a->postcopy->missing, page, &home)) {
			if (!requests_open(a->postcopy)) /* other memory has been moved there */
				ask_for(a, missing_from(&a->postcopy->missing, page), page);
			wait_for_some(a);
		}
		while (a->postcopy->watch && put_zero(a, page) == -EAGAIN && agent_may_retry(-EAGAIN, &until))
			postcopy_await_change(a);
	}
}

bool postcopy_hold(struct agent *a)
{
	postcopy_finish_release(a);
	take_news(a);
	if (!a->postcopy->watch || !a->postcopy->track || a->postcopy->moved)
		return false;
	for (size_t i = 0; i < a->threads_n; i++) {
		struct tracee *t = &a->threads[i]->t;
		struct regs regs;
		struct cpu_rseq rseq = {0};

		if (tracee_get_regs(t, &regs) < 0 || cpu_get_rseq(t, &rseq) < 0)
			return false;
		postcopy_present(a, REG_SP(&regs), sizeof(uint64_t));
		postcopy_present(a, REG_IP(&regs) - 1, 1);
		if (rseq.ptr)
			postcopy_present(a, rseq.ptr, rseq.len);
	}
	return a->postcopy->watch;
}

/* A new mapping is not watched, and so does not merge with those that came. */
void postcopy_mark_intact(const struct agent *a, struct image_maps *m)
{
	for (struct image_vma *v = m->v; v < m->v + m->n; v++) {
		const struct missing_part *remapped = missing_from(&a->postcopy->remapped, v->start);

		if (!v->file && (v->flags & VMA_UFFD) && !(remapped && remapped->start < v->end))
			v->flags |= VMA_INTACT;
	}
}

int postcopy_give(struct agent *a, const uint8_t *body, size_t n)
{
	struct capture c = {.t = main_tracee(a), .maps = &a->postcopy->left, .pagemap_fd = a->pagemap};
	struct wire_postcopy_request m;
	int r = wire_postcopy_request_decode(&m, body, n);

	if (r == 0)
		r = capture_give(&c, &m, a->batch, CAPTURE_BATCH, a->link);
	return r < 0 ? r : agent_send(a);
}

bool postcopy_absent(const struct agent *a, uint64_t addr, uint64_t n)
{
	const struct missing_part *p = a->postcopy->watch ? missing_from(&a->postcopy->missing, addr) : NULL;

	return p && p->start < addr + n;
}
