/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * With post-copy, the guest runs while most of its memory is still at home, so the length of the freeze does not depend
 * on its size. Pages are fetched when they are touched, and all others in the background, starting with those that the
 * guest seems to need next.
 * Promise: the guest only ever sees the content that it had. A page that it has since dropped or moved is not put back,
 * and a page that home does not have is zero. The rest is fetched before anything that needs all memory, such as an
 * image or a fork. Must not: access guest memory that may be missing.
 *
 * The ranges have a userfaultfd of their own, which also reports mremap(2), madvise(2) and munmap(2). It is closed
 * after the last page, and the memory is then like any other. It does not report that a mapping grows, perhaps over a
 * range that was unmapped. See Documentation/admin-guide/mm/userfaultfd.rst in the kernel.
 */
#include "postcopy.h"
#include "access.h"
#include "file_pages.h"
#include "huge_pages.h"
#include "paging.h"
#include "guest/core/cpu_share.h"
#include "guest/core/daemon.h"
#include "guest/core/link.h"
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

/* A background request has this size. A call of the guest may have to wait behind it. */
#define AT_ONCE (32 * IMAGE_PAGE)
#define IDLE_NS (2 * NSEC_PER_SEC)
#define UNDER_WAY (2 * AT_ONCE) /* At least this much is in flight, so that home always has a request. */
#define QUIET_NS NSEC_PER_MSEC /* Background requests resume after this long without a wait for a page. */
#define CHANGE_NS (20 * NSEC_PER_USEC)
#define RELEASE_BYTES (64ULL << 20) /* Memory is unregistered in parts of this size. */
#define RELEASE_PARTS 1024 /* A mapping, which may be huge and empty, has at most this many parts. */
/* The agent unregisters for this long, and then pauses as long for the guest. */
#define RELEASE_NS (500 * NSEC_PER_USEC)
#define FORESEEN_MOST 16 /* A guest that spills prefetches this many blocks for each wait. */
#define FORECAST_TRIES 64 /* This many predicted places are tried, as they may already be present. */

struct agent_postcopy *postcopy_new(void)
{
	struct agent_postcopy *p = calloc(1, sizeof(*p));

	if (p)
		p->uffd = -1;
	return p;
}

/* Write tracking is enabled if the kernel has it, which agent_prepare() has probed. */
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

void postcopy_after_fork(struct agent *a)
{
	struct agent_postcopy *p = a->postcopy;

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
		/* The range includes the guards, so that it stays one mapping, and all adjacent mappings. */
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

/* Requests the guest's range [start, end), which lies in this part. */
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

/* Returns how many bytes from the guest's address `at` on, which lies in this part, an open request covers. */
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

/* Requests the block around a page for which the guest waits. */
static void ask_for(struct agent *a, const struct missing_part *part, uint64_t page)
{
	struct agent_postcopy *p = a->postcopy;
	uint64_t start = page / FORECAST_BLOCK * FORECAST_BLOCK, end = start + FORECAST_BLOCK;

	if (!bytes_asked(p, part, page))
		request_range(a, part, MAX(start, part->start), MIN(end, part->end));
	forecast_note(&p->forecast, page);
	p->waited_ns = clock_mono_ns();
	p->next = end;
	p->foreseen = FORESEEN_MOST;
}

/* Home answers no request for a process that may be about to execute another program. */
static bool begins_program(const struct agent *a)
{
	const struct agent_call *c = &a->guest.threads[0]->call;

	return c->phase == CALL_AT_HOME && sysc_begins_program(c->nr, c->args);
}

/* Ends post-copy once all pages are here. Closing the userfaultfd wakes all threads that wait. */
static void end_postcopy(struct agent *a)
{
	loop_remove(a->postcopy->watch);
	loop_remove(a->postcopy->quiet);
	a->postcopy->watch = a->postcopy->quiet = nullptr;
	a->paging_listener->all_arrived(a);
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

/* Unregisters the next part. Returns false if none is left, or if it cannot be split off. A file's range is never
 * included, as a kernel may take that from the other userfaultfd. */
static bool release_part(struct agent *a)
{
	struct agent_postcopy *p = a->postcopy;
	uint64_t start, end, size;

	if (!layout_next_memory(&a->b, p->released, &start, &end))
		return false;
	size = MAX((end - maps_find(&a->b.target, start)->start) / RELEASE_PARTS, RELEASE_BYTES);
	p->released = end - start <= size ? end : (start + size) / RELEASE_BYTES * RELEASE_BYTES;
	/* EINVAL means that the guest has unmapped the part. */
	return ioctl(p->uffd, UFFDIO_UNREGISTER, &(struct uffdio_range){start, p->released - start}) == 0 ||
	       errno == EINVAL;
}

/* The kernel removes the write protection from each page, which takes 20 ms for a GiB. Neither the guest's page faults
 * nor its calls are served meanwhile: userfaultfd_clear_vma() in mm/userfaultfd.c. So large mappings are unregistered
 * in parts. That splits them temporarily, which would fail an mremap(2) that is still under way. */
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

/* Returns true if background requests are to pause. A guest that touches its memory at random would only wait longer
 * with more in flight. And the agent has priority over the guest when processors are short (src/base/prompt.h). */
static bool holds_back(struct agent *a)
{
	struct agent_postcopy *p = a->postcopy;
	uint64_t now = clock_mono_ns(), until = p->waited_ns + QUIET_NS;

	if (p->quiet)
		return true;
	p->starves = false;
	if (p->forecast.step || now >= until) {
		p->starves = cpu_share_is_starved(a, now);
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

/* Returns the size of the next request, or 0 if enough are open. Requests that only fill a long round trip do not
 * pause. */
static uint64_t next_request_size(struct agent *a, bool all)
{
	const struct agent_postcopy *p = a->postcopy;
	uint64_t open = bytes_open(p), most = UNDER_WAY + p->depth.bytes;

	if (open + FORECAST_BLOCK > most)
		return 0;
	if (!all && holds_back(a))
		most = p->starves ? 0 : p->depth.bytes;
	if (open + AT_ONCE <= most)
		return AT_ONCE;
	return open + FORECAST_BLOCK <= most ? FORECAST_BLOCK : 0;
}

/* Requests a block that the guest is predicted to need soon. Returns false if there is none. */
static bool ask_foreseen(struct agent *a)
{
	struct agent_postcopy *p = a->postcopy;
	uint64_t at;

	for (int i = 0; i < FORECAST_TRIES && forecast_next(&p->forecast, &at); i++) {
		const struct missing_part *part = missing_from(&p->missing, at);
		uint64_t end = at + FORECAST_BLOCK;

		if (!part || part->start >= end)
			continue;
		at = MAX(at, part->start);
		if (bytes_asked(p, part, at))
			continue;
		request_range(a, part, at, MIN(end, part->end));
		return true;
	}
	return false;
}

/* Advances `next` to a page that is missing and not requested yet. */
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

/* At the end of the address space, pages may be left in between, or all of them may be in flight. */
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

/* Sends further requests. `all` says that the caller waits for all memory. */
static void ask_on(struct agent *a, bool all)
{
	struct agent_postcopy *p = a->postcopy;

	/* Home has the image, and may be about to have the process. */
	if (a->state == AGENT_FROZEN || (p->leaves && !all))
		return;
	while (p->spills && !all && p->foreseen && !begins_program(a) && ask_foreseen(a))
		p->foreseen--;
	if (p->spills)
		return;
	if (!p->missing.n && !requests_open(p))
		(all ? end_postcopy : release_some)(a);
	while (p->missing.n && !p->idle && !begins_program(a)) {
		uint64_t size = next_request_size(a, all);

		if (!size || (!ask_foreseen(a) && !ask_next(a, size)))
			break;
	}
}

static void on_quiet(void *arg)
{
	struct agent *a = arg;

	a->postcopy->quiet = nullptr;
	a->postcopy->idle = false;
	/* Other processes may be what starves the guest. So some pages are requested after each pause, however little
	 * the guest has run meanwhile. */
	cpu_share_restart(a);
	ask_on(a, false);
}

/* Installs a zero page, for an address at which home has nothing. Returns 0 also if the page is present or its range is
 * gone. -EAGAIN means that the guest has just changed a mapping, and that event must be read first. */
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

/* All new memory of a guest that spills is installed here. Returns false if not even the page itself is present. */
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
		   put_zero(a, page) < 0) { /* The thread is to fault again. */
		wake_range(a->postcopy, page, page + IMAGE_PAGE);
	}
}

/* A thread that changes a mapping waits in its call until the event is read. No page can be installed meanwhile. */
static void read_events(struct agent *a)
{
	struct agent_postcopy *p = a->postcopy;
	struct uffd_msg msg;
	int r = 0;

	while (r == 0 && p->uffd >= 0 && read(p->uffd, &msg, sizeof(msg)) == sizeof(msg)) {
		if (msg.event == UFFD_EVENT_PAGEFAULT) {
			on_fault(a, msg.arg.pagefault.address & ~(IMAGE_PAGE - 1));
		} else if (msg.event == UFFD_EVENT_REMOVE || msg.event == UFFD_EVENT_UNMAP) {
			r = missing_cut(&p->missing, msg.arg.remove.start, msg.arg.remove.end);
			wake_range(p, msg.arg.remove.start, msg.arg.remove.end); /* No reply will wake these threads. */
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
	read_events(a);
	(void)nanosleep(&(struct timespec){.tv_nsec = CHANGE_NS}, nullptr);
	read_events(a);
}

static void on_uffd(void *arg, int fd, uint32_t events)
{
	(void)fd;
	(void)events;
	read_events(arg);
}

void postcopy_meanwhile(void *agent)
{
	read_events(agent);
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
	a->postcopy->watch = loop_add_fd(a->loop, a->postcopy->uffd, EPOLLIN, on_uffd, a);
	if (!a->postcopy->watch)
		out_of_memory(a);
	if (fault_point(FAULT_GUEST_POSTCOPY) < 0)
		a->postcopy->quiet = loop_add_timer(a->loop, clock_mono_ns() + IDLE_NS, on_quiet, a);
	a->postcopy->idle = a->postcopy->quiet;
	ask_on(a, false);
}

void postcopy_go_on(struct agent *a)
{
	if (a->postcopy->watch)
		ask_on(a, false);
}

/* Works like missing_of_home(), but does not scan all parts as long as none has moved. */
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

static bool reply_is_valid(const struct wire_postcopy_reply *m)
{
	bool aligned = !((m->addr | m->at | m->end | m->data.len) & (IMAGE_PAGE - 1));
	bool range_is_valid = m->addr < m->end && m->end <= IMAGE_TASK_END;
	bool data_in_range = m->at >= m->addr && m->at + m->data.len <= m->end;

	return aligned && range_is_valid && data_in_range;
}

int postcopy_reply(struct agent *a, const uint8_t *body, size_t n, struct postcopy_outcome *ret)
{
	struct agent_postcopy *p = a->postcopy;
	struct wire_postcopy_reply m;
	struct postcopy_request run;
	struct missing_part part;
	uint64_t until = 0, useful = 0;
	int r = wire_postcopy_reply_decode(&m, body, n);

	if (r < 0 || !requests_open(p) || !reply_is_valid(&m))
		return -EPROTO;
	run = request_at(p, 0);
	buf_consume(&p->asked, sizeof(run));
	if (!p->spills && speed_note(&p->speed, m.data.len, clock_mono_ns()))
		daemon_report_speed(a, p->speed.told_mib);
	while (r == 0 && find_awaited(p, &run, m.at, m.at + m.data.len, &part)) {
		r = agent_install(p->uffd, p->track ? UFFDIO_COPY_MODE_WP : 0, part.start,
				  m.data.data + (part.home - m.at), part.end - part.start);
		if (r == 0) {
			useful += part.end - part.start;
			r = missing_cut(&p->missing, part.start, part.end);
		} else if (r == -ENOMEM && p->spills) {
			wake_range(p, IMAGE_PAGE, IMAGE_TASK_END);
			ret->refused = true;
			return r;
		} else if (agent_may_retry(r, &until)) {
			postcopy_await_change(a); /* The part may have moved afterwards. */
			r = 0;
		}
	}
	p->come += useful;
	ret->installed = useful;
	depth_note(&p->depth, a->link, useful, clock_mono_ns());
	/* The rest is zero. A thread that waits for it faults again, and gets a zero page. */
	while (r == 0 && find_awaited(p, &run, m.addr, m.end, &part)) {
		r = missing_cut(&p->missing, part.start, part.end);
		wake_range(p, part.start, part.end);
	}
	if (m.end < run.addr + run.pages * IMAGE_PAGE) /* A thread may wait for a page that the reply did not cover. */
		wake_range(p, IMAGE_PAGE, IMAGE_TASK_END);
	p->moved &= !p->spills || requests_open(p);
	if (r == 0)
		ask_on(a, false);
	return r;
}

/* Makes progress for a caller that cannot wait for the event loop. */
static void wait_for_some(struct agent *a)
{
	read_events(a);
	ask_on(a, true);
	if (a->postcopy->spills ? requests_open(a->postcopy) > 0 : a->postcopy->uffd >= 0)
		agent_await_page(a);
}

/* Both figures are upper bounds: the missing ranges have holes, and the image's size includes the pages of files. */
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
	while (a->postcopy->spills ? requests_open(a->postcopy) > 0 : a->postcopy->watch != nullptr)
		wait_for_some(a);
}

/* The kernel reports an mremap(2) when it is done, so the events of two threads may arrive in the wrong order. */
void postcopy_before_remap(struct agent *a, uint64_t addr, uint64_t n, uint64_t new_n)
{
	uint64_t start = MIN(addr & ~(IMAGE_PAGE - 1), IMAGE_TASK_END), bytes = MIN(MAX(n, new_n), IMAGE_TASK_END);

	postcopy_finish_release(a);
	if (a->postcopy->watch && !a->postcopy->spills &&
	    missing_add(&a->postcopy->remapped, start, start + roundup(MAX(bytes, 1), IMAGE_PAGE), start) < 0)
		out_of_memory(a);
	if (a->guest.threads_n > 1)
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

void postcopy_present(struct guest_process *proc, uint64_t addr, uint64_t n)
{
	uint64_t home, until = 0;

	for (uint64_t page = addr & ~(IMAGE_PAGE - 1); proc->a->postcopy->watch && page < addr + n;
	     page += IMAGE_PAGE) {
		const struct image_vma *v = maps_find(proc->maps, page);
		const struct missing_part *part;

		if (v && v->file)
			continue;
		part = missing_from(&proc->a->postcopy->missing, page);
		if (part && part->start <= page)
			ask_for(proc->a, part, page);
		while (proc->a->postcopy->watch && missing_at(&proc->a->postcopy->missing, page, &home)) {
			if (!requests_open(proc->a->postcopy)) /* Other memory has been moved to this address. */
				ask_for(proc->a, missing_from(&proc->a->postcopy->missing, page), page);
			wait_for_some(proc->a);
		}
		while (proc->a->postcopy->watch && put_zero(proc->a, page) == -EAGAIN &&
		       agent_may_retry(-EAGAIN, &until))
			postcopy_await_change(proc->a);
	}
}

bool postcopy_hold(struct agent *a)
{
	postcopy_finish_release(a);
	read_events(a);
	if (!a->postcopy->watch || !a->postcopy->track || a->postcopy->moved)
		return false;
	for (size_t i = 0; i < a->guest.threads_n; i++) {
		struct tracee *t = &a->guest.threads[i]->t;
		struct regs regs;
		struct cpu_rseq rseq = {0};

		if (tracee_get_regs(t, &regs) < 0 || cpu_get_rseq(t, &rseq) < 0)
			return false;
		postcopy_present(&a->guest, REG_SP(&regs), sizeof(uint64_t));
		postcopy_present(&a->guest, REG_IP(&regs) - 1, 1);
		if (rseq.ptr)
			postcopy_present(&a->guest, rseq.ptr, rseq.len);
	}
	return a->postcopy->watch;
}

/* A new mapping is not registered, and so does not merge with the mappings of the image. */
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
	struct capture c = {.t = main_tracee(a), .maps = &a->postcopy->left, .pagemap_fd = a->guest.pagemap};
	struct wire_postcopy_request m;
	int r = wire_postcopy_request_decode(&m, body, n);

	if (r == 0)
		r = capture_give(&c, &m, a->batch, CAPTURE_BATCH, a->link);
	return r < 0 ? r : agent_send(a);
}

bool postcopy_absent(const struct agent *a, uint64_t addr, uint64_t n)
{
	const struct missing_part *p = a->postcopy->watch ? missing_from(&a->postcopy->missing, addr) : nullptr;

	return p && p->start < addr + n;
}
