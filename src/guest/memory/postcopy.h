/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Post-copy fetches the guest's memory while the guest already runs. */
#ifndef GODWIT_GUEST_POSTCOPY_H
#define GODWIT_GUEST_POSTCOPY_H

#include "image/forecast.h"
#include "image/missing.h"
#include "link/depth.h"
#include "link/speed.h"
#include "guest/core/agent.h"

struct postcopy_request {
	uint64_t addr, pages; /* The range is given by home's addresses. */
	uint64_t guest; /* The guest had the range at this address when it was requested. */
};

/* This struct tracks the guest's memory that is still at home. */
struct agent_postcopy {
	int uffd; /* This descriptor reports faults in that memory. It is -1 if there is none. */
	struct loop_watch *watch; /* This is null before the guest runs, and once it has all pages. */
	struct missing missing;
	struct buf asked; /* Each unanswered request has a struct postcopy_request here. */
	struct forecast forecast; /* This predicts the pages that the guest will need. */
	struct speed speed;
	struct depth depth;
	uint64_t come; /* This many bytes have arrived. */
	uint64_t reported; /* status_watch_growth() has last reported this size to godwitd. */
	uint64_t next; /* Background requests continue at this address of the guest. */
	uint64_t waited_ns; /* The guest last waited for a page then. */
	struct loop_watch *quiet; /* This timer resumes the requests when the guest has not waited for a while. */
	bool starves; /* During that pause, the guest is to have the processor. */
	/* Once all has arrived, the memory below this address is unregistered. Until then, this is 0. */
	uint64_t released;
	struct missing remapped; /* The guest may have got these ranges by mremap(2) meanwhile, at the old address. */
	bool moved; /* Some of the memory is no longer at the address where home has it. */
	bool track; /* The kernel tracks which pages were written since they arrived. */
	bool leaves; /* The guest is about to go home, where the rest is. Only pages that it waits for are fetched. */
	/* The guest spills (spill/spill.c). Home's addresses are then offsets in its store, pages come only on demand,
	 * and post-copy never ends. */
	bool spills;
	unsigned foreseen; /* A guest that spills may prefetch this many more blocks. */
	bool idle; /* A fault point sets this. Until `quiet` fires, only needed pages are requested. */
	/* These are the mappings of the frozen guest, while another host has its image but not all of its memory. */
	struct image_maps left;
};

struct postcopy_outcome {
	uint64_t installed; /* The guest has received this many bytes. */
	bool refused; /* The host had no memory for a page of a guest that spills. The page will be requested again. */
};

/* Returns true if the guest runs while the rest of its image arrives. */
static inline bool postcopy_is_arriving(const struct agent *a)
{
	return a->postcopy->watch && !a->postcopy->spills;
}

/* Returns null if memory is short. */
struct agent_postcopy *postcopy_new(void);
/* Handles IMAGE_LATER. */
[[nodiscard]] int postcopy_announce(struct agent *a, const uint8_t *body, size_t n);
/* Registers the missing ranges after IMAGE_END, so that an access to them waits. */
[[nodiscard]] int postcopy_prepare(struct agent *a, struct err *e);
/* Starts the requests, once the guest runs. */
void postcopy_begin(struct agent *a);
/* Resumes requests that have paused. Each LINK_PING calls this. */
void postcopy_go_on(struct agent *a);
/* Handles POSTCOPY_REPLY. *ret must be zero at first, and is also valid after an error. */
[[nodiscard]] int postcopy_reply(struct agent *a, const uint8_t *body, size_t n, struct postcopy_outcome *ret);
/* Switches to spilling, and takes over the descriptor. No post-copy may be under way. */
[[nodiscard]] int postcopy_spills(struct agent *a, int uffd);
/* Resets the state in the agent of a child. */
void postcopy_after_fork(struct agent *a);
/* Returns when all memory is here. For a guest that spills, it returns when no page is in flight. */
void postcopy_finish(struct agent *a);
/* Ends post-copy if that takes no round trip. This serves callers that rely on write tracking, or on unsplit
 * mappings. */
void postcopy_finish_release(struct agent *a);
/* Returns true if home can do without the pages that are missing here or unwritten. The memory from which an image is
 * made is then present. After false, all memory has to be fetched. */
bool postcopy_hold(struct agent *a);
/* Makes one range present, so that the agent can access it. */
void postcopy_present(struct guest_process *proc, uint64_t addr, uint64_t n);
/* Fetches only the pages of the range that are still at home. */
void postcopy_fetch(struct agent *a, uint64_t addr, uint64_t n);
/* Sets VMA_INTACT for the image, after postcopy_hold(). */
void postcopy_mark_intact(const struct agent *a, struct image_maps *m);
/* Prepares for an mremap(2) of the range. With several threads, the whole range is present when this returns. */
void postcopy_before_remap(struct agent *a, uint64_t addr, uint64_t n, uint64_t new_n);
/* Waits after EAGAIN from the userfaultfd. The thread that has changed a mapping must run first, perhaps on the agent's
 * processor. */
void postcopy_await_change(struct agent *a);
/* Serves as tracee.meanwhile. An injected call that unmaps such memory returns only when its event has been read. */
void postcopy_meanwhile(void *agent);
/* Handles POSTCOPY_REQUEST. The guest has moved on to another host, which requests the pages that were left here. */
[[nodiscard]] int postcopy_give(struct agent *a, const uint8_t *body, size_t n);
/* Returns about how many bytes have yet to arrive. Spilled pages do not count. */
uint64_t postcopy_to_come(const struct agent *a);
/* Returns true if any page of the range is missing. */
bool postcopy_absent(const struct agent *a, uint64_t addr, uint64_t n);

#endif
