/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A process arrives: LINK_HELLO, its image, and GO.
 * Promise: home hears why an image cannot be built. Must not: let the guest run before GO.
 */
#include "arrive.h"
#include "guest/loan/loans.h"
#include "guest/time/clock.h"
#include "guest/task/cputime.h"
#include "guest/core/family.h"
#include "guest/memory/file_pages.h"
#include "guest/core/link.h"
#include "guest/memory/postcopy.h"
#include "start.h"
#include "guest/memory/dedup.h"
#include "guest/memory/unmapped.h"
#include "guest/task/barriers.h"
#include "guest/task/status.h"

#include <errno.h>
#include <limits.h>
#include <string.h>

#include "base/clock.h"
#include "base/cpu_numbers.h"
#include "base/fault.h"
#include "wire/direct.h"
#include "wire/reasons.h"
#include "image/sparse.h"

int arrive_hello(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_link_hello m;
	struct wire_link_welcome mine = {.cpus_end = cpu_numbers_allowed(), .has_cid = cpu_numbers_have_cid()};
	char boot[DIRECT_BOOT + 1];
	int r = wire_link_hello_decode(&m, body, n);

	if (r < 0 || m.protocol != WIRE_PROTOCOL || m.mig != a->mig || m.xlayout.len != sizeof(a->home_cpu))
		return -EPROTO;
	memcpy(&a->home_cpu, m.xlayout.data, sizeof(a->home_cpu));
	if (!cpu_layout_valid(&a->home_cpu))
		return -EPROTO;
	if (fault_point(FAULT_GUEST_HELLO) < 0)
		agent_end(a, 1, "fault point guest-hello");
	a->state = a->family->born ? AGENT_READY : AGENT_RECEIVING;
	barriers_begin();
	unmapped_begin();
	if (direct_boot(boot) == 0)
		mine.boot = wire_str(boot);
	if (fault_point(FAULT_GUEST_BOOT) < 0)
		boot[0] = boot[0] == '0' ? '1' : '0';
	r = wire_link_welcome_encode(&mine, link_out(a->link));
	return r < 0 ? r : agent_send(a);
}

static int send_fail(struct agent *a, const struct err *e)
{
	struct wire_image_fail m = {
	    .error = e->code, .reason = e->reason ? e->reason : REASON_INTERNAL, .sentence = wire_str(e->text)};

	if (wire_image_fail_encode(&m, link_out(a->link)) == 0)
		(void)agent_send(a);
	agent_end(a, 1, "process %d could not be built: %s", a->guest.home_pid, e->text);
}

/* What has to be read before the guest runs is read while GO is under way. */
static int say_ready(struct agent *a)
{
	int r = agent_send(a);

	agent_cpu_begin(a);
	return r;
}

int arrive_image(struct agent *a, const struct wire_header *h, const uint8_t *body)
{
	struct err e = {0};
	int r = h->type == WIRE_IMAGE_BEGIN && fault_point(FAULT_GUEST_IMAGE) < 0
		    ? err_reason(&e, REASON_FAULT, -EIO, "fault point guest-image")
		    : builder_frame(&a->b, h, body, &e);

	if ((r == 1 && sparse_check(a->guest.pagemap, &a->b.target, &e) < 0) ||
	    (r == 0 && h->type == WIRE_IMAGE_AHEAD && sparse_check(a->guest.pagemap, &a->b.ahead, &e) < 0))
		r = e.code;
	if (r == 1) {
		r = agent_built(a, &e);
		if (r == 0 && fault_point(FAULT_GUEST_BUILT) < 0)
			r = err_reason(&e, REASON_FAULT, -EIO, "fault point guest-built");
		if (r == 0)
			r = wire_image_ready_encode(&(struct wire_image_ready){0}, link_out(a->link));
		if (r == 0)
			return say_ready(a);
		if (!e.code)
			(void)err_set(&e, r, "the guest cannot be started: %s", strerror(-r));
	}
	if (r == 0 && h->type == WIRE_IMAGE_AHEAD) {
		dedup_fill_ahead(a, body, h->length);
		a->link_heard_ns = clock_mono_ns(); /* having memory ready may have taken long */
		r = fault_point(FAULT_GUEST_AHEAD) < 0
			? err_reason(&e, REASON_FAULT, -EIO, "fault point guest-ahead")
			: wire_image_ahead_done_encode(&(struct wire_image_ahead_done){0}, link_out(a->link));
		if (r == 0)
			return agent_send(a);
	}
	return r < 0 ? send_fail(a, &e) : 0;
}

int arrive_go(struct agent *a, const uint8_t *body, size_t n)
{
	struct wire_go m;
	int r = wire_go_decode(&m, body, n);

	if (r < 0)
		return r;
	agent_clock_sample(a, m.home_mono_ns, m.home_real_ns, m.home_boot_ns);
	loans_note_home(a, m.home_mono_ns);
	if (fault_point(FAULT_GUEST_GO) < 0)
		agent_end(a, 1, "fault point guest-go");
	if (a->family->born) {
		agent_cpu_begin(a);
		r = agent_serve_faults(a);
		agent_fault_again(a); /* its maker's agent may have asked for pages that it will not give */
	}
	if (r == 0)
		r = agent_run(a);
	status_report(a);
	if (r == 0 && fault_point(FAULT_GUEST_STARTED) < 0)
		agent_end(a, 1, "fault point guest-started");
	if (r == 0)
		r = agent_link_last(a);
	if (r == 0)
		r = wire_started_encode(&(struct wire_started){0}, link_out(a->link));
	if (r < 0)
		return r;
	(void)agent_send(a);
	postcopy_begin(a);
	status_watch_growth(a);
	return 0;
}
